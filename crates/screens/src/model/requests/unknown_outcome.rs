//! The commands whose clients got an error after the proposal. Their outcome is unknown to the client, but
//! the monitor sees what becomes of them.

use epaxos_observe::view::View;
use epaxos_protocol::terms::command::{Payload, RequestId};
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::{Path, Phase};

/// A command with an unknown outcome.
#[derive(Debug)]
pub(crate) struct Doubt {
    pub request: RequestId,
    pub name: String,
    pub instance: InstanceId,
}

impl Doubt {
    /// Says what has become of the command. `None` while that is open.
    pub(crate) fn fate(&self, view: &View) -> Option<String> {
        let Self { name, instance, .. } = self;
        let known = view.best_known(*instance)?;
        if known.phase.is_committed() && known.payload == Payload::Noop {
            return Some(format!("{name} was not executed: {instance} became a no-op"));
        }
        let has_it = known.payload.commands().iter().any(|it| it.request == self.request);
        let how = if known.path == Some(Path::Recovery) { ", after a recovery" } else { "" };
        (known.phase == Phase::Executed && has_it)
            .then(|| format!("{name} was executed{how}, although its client got no answer"))
    }
}
