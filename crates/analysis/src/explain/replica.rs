//! Explains why a replica is behind the others, or else why its clients wait.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::evidence::Evidence;
use crate::explain::execution;
use crate::explain::open_request::waits_for;
use crate::explain::phrase::{named, shorten};
use epaxos_observe::text::count::counted;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// Adds the clauses of the answer, and returns the question as a sentence.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, at: ReplicaId) -> String {
    let evidence = builder.evidence;
    let question = format!("What keeps {at} behind?");
    if let Some(reason) = &evidence.replica(at).unreachable {
        let text = format!(
            "The monitor cannot reach {at}: {reason}. Its process has ended, or its host is cut off. Once it runs \
             again, it fetches what it has missed."
        );
        builder.add(text, ClauseLink::Replica(at));
        return question;
    }
    if let Some((by, first)) = evidence.replica(at).lagging {
        let text = format!(
            "{at} has not executed {first}, which {by} has truncated. {at} fetches a snapshot, and \
             takes part again after it has installed it."
        );
        builder.add(text, ClauseLink::Replica(at));
        return question;
    }
    match missing(evidence, at) {
        (0, _) => {
            if let Some(question) = explain_clients(builder, at) {
                return question;
            }
            let down = if evidence.replica(at).up { "" } else { " It is down." };
            let text = format!("Nothing: {at} has executed all that other replicas have.{down}");
            builder.add(text, ClauseLink::Replica(at));
        }
        (count, first) => {
            let first = first.expect("there is a first one");
            let instances = counted(count, "instance");
            let begins = if count > 1 { ", starting with " } else { ": " };
            let text = format!(
                "{at} has not executed {instances} that another replica has executed{begins}{}.",
                named(evidence, first)
            );
            builder.add(text, ClauseLink::Instance(first, Some(at)));
            execution::explain(builder, first);
        }
    }
    question
}

/// Explains the oldest request that a replica has not answered. Returns the question, or `None` if no client waits.
fn explain_clients(builder: &mut AnswerBuilder<'_>, at: ReplicaId) -> Option<String> {
    let view = builder.evidence.0;
    let mut waiting = view.series.open_requests().filter(|request| request.at == at);
    let oldest = waiting.next()?;
    let (instance, _) = oldest.instance?;
    let reason = waits_for(view, &oldest.command.request)?;
    let text = format!(
        "{at} has executed all that other replicas have, but owes {}.",
        counted(waiting.count() + 1, "answer")
    );
    builder.add(text, ClauseLink::Replica(at));
    let command = shorten(&oldest.command.operation.to_string());
    builder.add(
        format!("The oldest request is {command}: {reason}."),
        ClauseLink::Instance(instance, Some(at)),
    );
    Some(format!("Why do clients wait at {at}?"))
}

/// Returns how many instances other replicas have executed and this one has not, and the first of
/// them in the order of the most advanced replica that has executed any. Looks only at the last
/// [`SEARCHED`] instances of each replica.
fn missing(evidence: Evidence<'_>, at: ReplicaId) -> (usize, Option<InstanceId>) {
    let mut others: Vec<_> = evidence.replicas().filter(|other| *other != at).collect();
    others.sort_by_key(|other| Reverse(evidence.replica(*other).executed_total()));
    let (mut missing, mut first) = (BTreeSet::new(), None);
    for other in others {
        let executed = &evidence.replica(other).executed;
        let last = executed.iter().skip(executed.len().saturating_sub(SEARCHED));
        let own: Vec<_> = last.filter(|id| !evidence.is_executed(at, **id)).copied().collect();
        first = first.or(own.first().copied());
        missing.extend(own);
    }
    (missing.len(), first)
}

/// The longest search in the execution order of one replica, in instances.
const SEARCHED: usize = 10_000;
