//! The replicas that a command needs. If the command fails while one of them is unavailable, that is the likely cause.

use epaxos_core::control::pending_input::PendingInput;
use epaxos_core::observe::view::View;
use epaxos_core::script::grammar::{BatchWord, ScriptCommand};
use epaxos_core::script::members::ReplaceWord;
use epaxos_core::script::words::{At, Duplication, MessageSelector};
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::quorum::ReplicaSet;

/// The replicas to which a command goes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Addressees {
    /// The replica at which it proposes. Any other one could take its place.
    pub proposer: Option<ReplicaId>,
    pub all: ReplicaSet,
}

impl Addressees {
    /// Returns the addressees that exist. `target` receives a proposal that names no replica.
    pub(crate) fn of(command: &ScriptCommand, target: ReplicaId, view: &View) -> Self {
        let exists = |id: &ReplicaId| id.index() < view.replicas.len();
        let proposer = proposer(command, target).filter(exists);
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

/// Returns the replica at which a command proposes, if it proposes at one.
fn proposer(command: &ScriptCommand, target: ReplicaId) -> Option<ReplicaId> {
    let named = match command {
        ScriptCommand::Batch { parts } => parts.iter().find_map(|part| match part {
            BatchWord::At(at) => Some(at.0),
            BatchWord::Operation(_) => None,
        }),
        command => command.proposal()?.1,
    };
    Some(named.unwrap_or(target))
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
        | ScriptCommand::Preview { next: PendingInput::Wake(replica) }
        | ScriptCommand::Resize { at: Some(At(replica)), .. } => Some(*replica),
        ScriptCommand::Replace { words } => words.iter().find_map(|word| match word {
            ReplaceWord::At(replica) => Some(*replica),
            ReplaceWord::Replica(_) => None,
        }),
        _ => None,
    }
}

/// Returns the held messages on which a command acts. Their receivers hold them.
fn messages(command: &ScriptCommand) -> Option<MessageSelector> {
    match command {
        ScriptCommand::Preview { next: PendingInput::Deliver(id) } => {
            Some(MessageSelector::Id(*id))
        }
        ScriptCommand::Deliver { which } | ScriptCommand::Drop { which } => {
            MessageSelector::from_terms(which).ok()
        }
        ScriptCommand::Dup { first, rest } => match Duplication::from_words(*first, rest).ok()? {
            Duplication::Messages(which) => Some(which),
            Duplication::Share(..) => None,
        },
        _ => None,
    }
}
