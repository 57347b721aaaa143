//! The replicas that a command needs. If the command fails while one of them is unavailable, that is the likely cause.

use epaxos_core::script::command::{Inspection, MessageSelector, ScriptCommand};
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The replicas to which a command goes.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Addressees {
    /// The replica at which it proposes. Any other one could take its place.
    pub proposer: Option<ReplicaId>,
    pub all: ReplicaSet,
}

impl Addressees {
    /// Returns the addressees that exist. `target` receives a proposal that names no replica.
    pub(crate) fn of(command: &ScriptCommand, target: ReplicaId, view: &View) -> Self {
        let exists = |id: &ReplicaId| id.index() < view.replicas.len();
        let proposer = match command {
            ScriptCommand::Propose { at, .. } => Some(at.unwrap_or(target)).filter(exists),
            _ => None,
        };
        let receivers = match messages(command) {
            Some(MessageSelector::Id(id)) => Vec::from_iter(view.in_flight.get(id)),
            Some(MessageSelector::Filter(filter)) => view.in_flight.matching(filter).collect(),
            None => Vec::new(),
        };
        let receivers = receivers.into_iter().map(|flight| flight.envelope.to);
        let all = receivers.chain(proposer).chain(controlled(command)).filter(exists).collect();
        Self { proposer, all }
    }
}

/// Returns the replica that a command tells to act.
fn controlled(command: &ScriptCommand) -> Option<ReplicaId> {
    match command {
        ScriptCommand::Wake { replica }
        | ScriptCommand::Clock { replica, .. }
        | ScriptCommand::Crash { replica }
        | ScriptCommand::Restart { replica }
        | ScriptCommand::Wipe { replica }
        | ScriptCommand::Reconnect { replica, .. }
        | ScriptCommand::Unreachable { replica, .. }
        | ScriptCommand::Inspect(Inspection::Preview(PendingInput::Wake(replica)))
        | ScriptCommand::Members { at: Some(replica), .. } => Some(*replica),
        _ => None,
    }
}

/// Returns the held messages on which a command acts. Their receivers hold them.
fn messages(command: &ScriptCommand) -> Option<MessageSelector> {
    match command {
        ScriptCommand::Inspect(Inspection::Preview(PendingInput::Deliver(id))) => {
            Some(MessageSelector::Id(*id))
        }
        ScriptCommand::Deliver(which) | ScriptCommand::Drop(which) | ScriptCommand::Dup(which) => {
            Some(*which)
        }
        _ => None,
    }
}
