//! The name of an instance's commands in the picture of the cluster.

use crate::model::context::Context;
use epaxos_observe::view::interference::namesake;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::InstanceId;

/// Returns the command that the story names, and the number of further ones.
pub(crate) fn of(id: InstanceId, payload: &Payload, cx: &Context) -> String {
    match (
        namesake(payload, cx.derived.subject.counterpart(id, cx.selection.instance, cx.view())),
        payload.commands().len(),
    ) {
        (Some(command), count @ 2..) => format!("{command} +{}", count - 1),
        _ => payload.to_string(),
    }
}
