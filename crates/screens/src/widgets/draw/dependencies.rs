//! The dependencies of an instance as text.

use crate::cells::graph::relation::named;
use epaxos_analysis::explain::proposal;
use epaxos_observe::view::View;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Message, MessageKind};

/// Formats the dependencies that the replica `at` has, for a table. A word replaces the rows that end
/// with a truncated instance, or with the start of the epoch.
pub(crate) fn listed(view: &View, at: ReplicaId, deps: &Dependencies) -> String {
    let (named, membership) = (named(view, at, deps), &view.replica(at).membership);
    let mut others = deps.iter().filter(|last| named.last(last.replica).is_none());
    if named == *deps {
        deps.to_string()
    } else if others.all(|last| membership.base().contains(last)) {
        format!("{named} +epoch {}", membership.number().saturating_sub(1))
    } else {
        format!("{named} +truncated")
    }
}

/// Names the dependencies of an instance that its leader has not proposed, such as `+R2.0`. This is what
/// matters about them in a cell that is too narrow for all.
pub(crate) fn added(view: &View, id: InstanceId, deps: &Dependencies) -> Option<String> {
    let proposed = proposal(view, id)?.deps;
    let added: Vec<_> = deps.iter().filter(|last| !proposed.contains(*last)).collect();
    match added[..] {
        [] => None,
        [one] => Some(format!("+{one}")),
        _ => Some(format!("+{} new", added.len())),
    }
}

/// Whether a message is a reply that has the dependencies of the proposal.
pub(crate) fn is_same_reply(view: &View, message: &Message) -> bool {
    let both = message.attributes().zip(proposal(view, message.instance()));
    message.kind() == MessageKind::PreAcceptReply
        && both.is_some_and(|(reply, proposal)| reply.deps == proposal.deps)
}
