//! Explains the path on which an instance was decided.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::phrase::{named, names};
use crate::explain::rule::explain_rule;
use crate::explain::{ballot, epoch_end, noop, progress, slow_path};
use epaxos_protocol::event::{Cause, StatusChange};
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Adds the clauses of the answer, and returns the question as a sentence.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, id: InstanceId) -> String {
    let named = named(builder.evidence, id);
    if epoch_end::explain_void(builder, id) {
        return format!("Why does {named} take no path?");
    }
    match builder.evidence.path(id) {
        None => {
            progress::explain_undecided(builder, id);
            format!("Why is {named} not decided yet?")
        }
        Some(Path::Fast) => {
            fast(builder, id);
            format!("Why did {named} take the fast path?")
        }
        Some(Path::Slow) => {
            slow_path::explain(builder, id);
            format!("Why did {named} take the slow path?")
        }
        Some(Path::Recovery) => {
            recovered(builder, id);
            format!("Why was {named} decided by recovery?")
        }
    }
}

fn fast(builder: &mut AnswerBuilder<'_>, id: InstanceId) {
    let evidence = builder.evidence;
    let leader = id.replica;
    let quorum = evidence.0.quorums().fast();
    if let Some(commit) = evidence.quorum_commit(id)
        && let Cause::SingleAcceptor { acceptor } = commit.fact.cause
    {
        let text = format!(
            "{leader} asked only {acceptor}, and committed its reply ({}). The two are a majority, \
             and a recovery can find no other reply.",
            commit.fact.after
        );
        return builder.add(text, ClauseLink::Entry(commit.id()));
    }
    let Some((count, equal)) =
        evidence.quorum_commit(id).and_then(|count| match &count.fact.cause {
            Cause::FastQuorum { equal } => Some((count, *equal)),
            _ => None,
        })
    else {
        let text = format!("A fast quorum had {leader}'s proposal unchanged.");
        builder.add(text, ClauseLink::Instance(id, None));
        builder.add("The log no longer shows which replicas.".to_owned(), None);
        return;
    };
    let text = format!(
        "{} had {leader}'s proposal unchanged ({}), and a fast quorum needs {quorum} replicas.",
        names(equal.iter()),
        count.fact.after,
    );
    builder.add(text, ClauseLink::Entry(count.id()));
    let others = equal.without(ReplicaSet::from_iter([leader]));
    let text = format!("{} knew no other interfering instance.", names(others.iter()));
    let answered = others.iter().find_map(|at| evidence.change(at, id, is_pre_accept));
    builder.add(text, answered.map(|answered| ClauseLink::Entry(answered.id())));
    let own = evidence.replica(leader);
    let is_truncated = |id| own.truncated.contains(id) && !own.membership.base().contains(id);
    if count.fact.after.deps.iter().any(is_truncated) {
        let text = "A proposal lists the instances that its leader has truncated, even if they do \
                    not interfere.";
        builder.add(text.to_owned(), None);
    }
}

fn is_pre_accept(change: &StatusChange) -> bool {
    matches!(change.cause, Cause::PreAccept { .. })
}

fn recovered(builder: &mut AnswerBuilder<'_>, id: InstanceId) {
    let evidence = builder.evidence;
    let count = evidence.quorum_commit(id).and_then(|count| match &count.fact.cause {
        Cause::RecoveryQuorum { accepted } => Some((count, *accepted)),
        _ => None,
    });
    let Some((count, accepted)) = count else {
        if evidence.0.is_reserved(id) {
            noop::explain(builder, id);
            return;
        }
        let text = "Another replica finished it in place of the command leader.".to_owned();
        builder.add(text, ClauseLink::Instance(id, None));
        builder.add("The log no longer shows which replica, or how.".to_owned(), None);
        return;
    };
    let (recoverer, ballot) = (count.at(), count.fact.ballot);
    ballot::explain_recovery_start(builder, id, ballot);
    explain_rule(builder, id, recoverer, ballot);
    let text = format!("{} accepted this.", names(accepted.iter()));
    builder.add(text, ClauseLink::Entry(count.id()));
}
