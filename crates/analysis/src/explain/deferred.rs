//! Explains why a leader holds commands back.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::evidence::Evidence;
use crate::explain::phrase::{names, short};
use crate::explain::{execution, membership};
use epaxos_observe::text::count::counted;
use epaxos_protocol::event::{Event, HeldFor};
use epaxos_protocol::terms::command::{Payload, SCANS};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// Returns what a replica does in an [`Event::HeldBack`], without the subject.
pub(super) fn action(event: &Event) -> Option<String> {
    let Event::HeldBack { commands, cause, behind } = event else { return None };
    let payload = short(&Payload::Commands(commands.clone()));
    let (instances, waits) =
        (names(behind.iter().take(3)), if behind.len() == 1 { "waits" } else { "wait" });
    Some(match cause {
        HeldFor::Change => format!("defers {payload} until the next epoch"),
        HeldFor::Key(key) if *key == SCANS => {
            format!("defers {payload}, because {instances} with lists {waits} in a conflict")
        }
        HeldFor::Key(_) => format!(
            "defers {payload}, because {instances} of the same {cause} {waits} in a conflict"
        ),
        HeldFor::Batches => format!(
            "defers the batch {payload}, because {instances} with several keys {waits} in a conflict"
        ),
    })
}

/// Explains the commands that a replica holds back. Returns the question, or `None` if it holds none.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, at: ReplicaId) -> Option<String> {
    let evidence = builder.evidence;
    let (count, event) = evidence.replica(at).held_back.summary()?;
    builder.add(format!("{at} {}.", action(event)?), ClauseLink::Replica(at));
    let question = format!("Why does {at} defer {}?", counted(count, "command"));
    // A sealed replica proposes nothing, whatever has held the commands first.
    if membership::explain(builder, at).is_some() {
        return Some(question);
    }
    let text = format!(
        "Further instances would keep the chain of dependencies growing, and none of it could execute. \
         When it has executed, {at} proposes what it has deferred as one batch."
    );
    builder.add(text, None);
    if let Some(first) = first_open(evidence, at, event) {
        execution::explain(builder, first);
    }
    Some(question)
}

pub(super) fn first_open(
    evidence: Evidence<'_>,
    at: ReplicaId,
    event: &Event,
) -> Option<InstanceId> {
    let Event::HeldBack { behind, .. } = event else { return None };
    behind.iter().copied().find(|id| !evidence.is_executed(at, *id))
}
