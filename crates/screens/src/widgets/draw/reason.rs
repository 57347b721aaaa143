//! The reasons for the states of instances and replicas, in words.

use crate::model::context::Context;
use crate::model::derived::neighbourhood::observer;
use epaxos_observe::view::{InstanceView, View};
use epaxos_protocol::event::{Cause, SlowPathReason};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Phase;

/// Returns the reason for the state of the selected instance in one sentence.
pub fn in_short(cx: &Context) -> Option<String> {
    let id = cx.selection.instance?;
    let replica = observer(cx.view(), id, cx.selection.observer)?;
    let instance = cx.view().replica(replica).instances.get(id)?;
    let phase = if instance.cause.is_some() {
        instance.phase.min(Phase::Committed)
    } else {
        instance.phase
    };
    if cx.view().is_reserved(id) && instance.payload == Payload::Noop {
        return Some(format!(
            "{phase} as a no-op: {} had reserved the slot before a crash.",
            id.replica
        ));
    }
    Some(format!("{phase} at {replica}: {}", since(instance)))
}

/// Returns the cause of the last change of an instance.
pub(crate) fn since(instance: &InstanceView) -> String {
    match &instance.cause {
        Some(cause) => sentence(cause),
        None => "unknown, because the monitor skipped that step.".to_owned(),
    }
}

/// Returns a cause as a clause that ends a sentence.
fn sentence(cause: &Cause) -> String {
    match cause {
        Cause::BeyondCut => "a no-op, since it lies beyond the cut of its epoch.".to_owned(),
        Cause::Proposed => "it leads the instance and has recorded its own proposal.".to_owned(),
        Cause::PreAccept { from, .. } => format!("the leader {from} sent a PreAccept."),
        Cause::SingleAcceptor { acceptor } => {
            format!("fast path, {acceptor} is the only acceptor.")
        }
        Cause::FastQuorum { equal } => format!("fast path, {equal} recorded exactly the proposal."),
        Cause::SlowPath { votes, .. } if votes.is_empty() => {
            "slow path, for a reason that no message shows.".to_owned()
        }
        Cause::SlowPath { votes, timed_out } => match SlowPathReason::of(votes, *timed_out) {
            SlowPathReason::Differ => "slow path, the replies differ from the proposal.",
            SlowPathReason::TimedOut => "slow path, no fast quorum replied in time.",
            SlowPathReason::TooFew => "slow path, too few replicas replied.",
        }
        .to_owned(),
        Cause::Accept { from } => format!("{from} sent an Accept."),
        Cause::SlowQuorum { accepted } => format!("slow path, {accepted} accepted."),
        Cause::Recovery(rule) => format!("it recovers the instance by rule {rule}."),
        Cause::RecoveryQuorum { accepted } => format!("recovery, {accepted} accepted."),
        Cause::Committed { from, path } => format!("{from} sent a Commit, {path} path."),
    }
}

/// Returns why a replica is down.
pub(crate) fn down(view: &View, id: ReplicaId) -> String {
    match &view.replica(id).panic {
        Some(sentence) => format!("{id} is down, its program failed: {sentence}"),
        None if view.replica(id).steps == 0 => format!("{id} has not been started"),
        None => format!("{id} is down after a crash"),
    }
}
