//! Explains why a command leader took the slow path.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::evidence::RecordedChange;
use crate::explain::known_conflicts::why_differs;
use crate::explain::phrase::names;
use epaxos_protocol::event::{Cause, SlowPathReason};
use epaxos_protocol::terms::id::InstanceId;

/// Explains why an instance was decided on the slow path.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, id: InstanceId) {
    let evidence = builder.evidence;
    let leader = id.replica;
    let Some(slow) = evidence.slow_path(id) else {
        let text = format!(
            "No fast quorum had {leader}'s proposal unchanged, so {leader} asked for votes."
        );
        builder.add(text, ClauseLink::Instance(id, None));
        builder.add("The log no longer shows the replies.".to_owned(), None);
        return;
    };
    let differs = explain_slow_path(builder, id, slow);
    if let Some(count) = evidence.quorum_commit(id)
        && let Cause::SlowQuorum { accepted } = &count.fact.cause
    {
        let union = if differs { "the union of the replies" } else { "the proposal" };
        let text = format!(
            "So {leader} asked for votes on {union}, {}, and {} accepted it.",
            slow.fact.after,
            names(accepted.iter().filter(|voter| *voter != leader)),
        );
        builder.add(text, ClauseLink::Entry(count.id()));
    }
}

/// Explains why the leader took the slow path. Returns whether any reply differed from the
/// proposal.
pub(super) fn explain_slow_path(
    builder: &mut AnswerBuilder<'_>,
    id: InstanceId,
    slow: RecordedChange<'_>,
) -> bool {
    let Cause::SlowPath { votes, timed_out } = &slow.fact.cause else { return false };
    let Some((leader, proposal)) = votes.first() else { return false };
    let evidence = builder.evidence;
    let proposed = evidence.proposal(id).map(|proposed| ClauseLink::Entry(proposed.id()));
    builder.add(format!("{leader} proposed {proposal}."), proposed);
    let differ: Vec<_> = votes.iter().filter(|(_, vote)| vote != proposal).collect();
    for (voter, vote) in &differ {
        let (why, link) = why_differs(evidence, *voter, id, proposal, vote);
        builder.add(format!("{voter} replied {vote}, because {why}."), link);
    }
    let equal = votes.iter().filter(|(_, vote)| vote == proposal).map(|(voter, _)| *voter);
    let quorum = evidence.0.quorums().fast();
    let text = match SlowPathReason::of(votes, *timed_out) {
        SlowPathReason::TimedOut => format!(
            "When the fast-path timer fired, only {} had the proposal unchanged, and a fast \
             quorum needs {quorum} replicas.",
            names(equal)
        ),
        SlowPathReason::Differ => {
            format!(
                "This ruled out the fast path, which needs {quorum} replicas with the unchanged \
                 proposal."
            )
        }
        SlowPathReason::TooFew => format!(
            "A fast quorum needs {quorum} replicas. Only {} had the proposal, and {leader} does \
             not wait for replicas that were already silent.",
            names(equal)
        ),
    };
    builder.add(text, ClauseLink::Entry(slow.id()));
    !differ.is_empty()
}
