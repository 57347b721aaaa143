//! The moves that a challenge allows. A move is one step of the run, whichever command causes it.

use std::fmt;

use crate::script::command::ScriptCommand;
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;

/// A move that a learner can make now.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct PossibleMove {
    /// The command that makes it, such as `deliver R0-1`.
    pub command: String,
    /// What happens, such as "R2 receives R0's PreAccept".
    pub sentence: String,
    /// The message that it concerns.
    pub message: Option<MessageId>,
}

/// An item of the setting `moves`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct AllowedMove {
    text: String,
    kind: MoveKind,
    /// The only replica that it may concern.
    pub at: Option<ReplicaId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum MoveKind {
    Deliver,
    Drop,
    Dup,
    Wake,
    Crash,
    Restart,
    Propose(Operation),
}

impl AllowedMove {
    /// Parses the name of a command, or a whole command that acts on a replica.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let (kind, at) = match text {
            "deliver" => (MoveKind::Deliver, None),
            "drop" => (MoveKind::Drop, None),
            "dup" => (MoveKind::Dup, None),
            "wake" => (MoveKind::Wake, None),
            "crash" => (MoveKind::Crash, None),
            "restart" => (MoveKind::Restart, None),
            _ => ScriptCommand::parse_literally(text).ok().flatten().and_then(at_replica).ok_or_else(|| {
                format!(
                    "\"{text}\" is no move; use deliver, drop, dup, wake, crash or restart, or a \
                     whole command, such as crash R0 or put x 1 @R2"
                )
            })?,
        };
        Ok(Self { text: text.to_owned(), kind, at })
    }

    /// Whether the move can be made only once.
    pub(crate) fn is_proposal(&self) -> bool {
        matches!(self.kind, MoveKind::Propose(_))
    }

    /// Whether a step is this move. `view` is the cluster before the step.
    pub(crate) fn allows(&self, step: &ReplayStep, view: &View) -> bool {
        let is_down = || view.replicas.get(step.replica.index()).is_some_and(|to| !to.up);
        let is_of_kind = match (&self.kind, &step.input) {
            (MoveKind::Deliver, ReplayInput::Deliver(_))
            | (MoveKind::Drop, ReplayInput::Drop(_))
            | (MoveKind::Dup, ReplayInput::Duplicate(..))
            | (MoveKind::Wake, ReplayInput::Wake)
            | (MoveKind::Crash, ReplayInput::Crash)
            | (MoveKind::Restart, ReplayInput::Restart) => true,
            // A crashed replica receives nothing.
            (MoveKind::Deliver, ReplayInput::Drop(_)) => is_down(),
            (MoveKind::Propose(operation), ReplayInput::Propose(commands)) => {
                matches!(&commands[..], [only] if only.operation == *operation)
            }
            _ => false,
        };
        // A recording could bring a message that nobody has sent.
        is_of_kind && step.unseen.is_none() && self.at.is_none_or(|at| at == step.replica)
    }

    /// Returns the ways to make this move now.
    pub(crate) fn possible(&self, view: &View) -> Vec<PossibleMove> {
        let text = &self.text;
        let is_ready = |id: &ReplicaId| {
            let replica = view.replica(*id);
            match self.kind {
                MoveKind::Restart => !replica.up,
                MoveKind::Wake => replica.up && replica.timer.is_some(),
                _ => replica.up,
            }
        };
        if matches!(self.kind, MoveKind::Deliver | MoveKind::Drop | MoveKind::Dup) {
            let held = view.in_flight.held();
            return held.map(|flight| self.with_message(&flight.envelope, view)).collect();
        }
        let at_replica = |id| {
            let command = match (&self.kind, self.at) {
                (_, Some(_)) => text.clone(),
                (MoveKind::Propose(_), None) => format!("{text} @{id}"),
                (_, None) => format!("{text} {id}"),
            };
            let sentence = match &self.kind {
                MoveKind::Propose(operation) => format!("A client sends {operation} to {id}"),
                MoveKind::Crash => format!("{id} crashes"),
                MoveKind::Restart => format!("{id} restarts"),
                _ => format!("The timer of {id} fires"),
            };
            PossibleMove { command, sentence, message: None }
        };
        let allowed = view.ids().filter(|id| self.at.is_none_or(|at| at == *id));
        allowed.filter(is_ready).map(at_replica).collect()
    }

    fn with_message(&self, envelope: &Envelope, view: &View) -> PossibleMove {
        let Envelope { id, to, message, .. } = envelope;
        let name = format!("{}'s {}", id.sender, message.kind());
        let sentence = match self.kind {
            MoveKind::Deliver if view.replica(*to).up => format!("{to} receives {name}"),
            MoveKind::Dup => format!("{name} to {to} is duplicated"),
            _ => format!("{name} to {to} is lost"),
        };
        PossibleMove { command: format!("{} {id}", self.text), sentence, message: Some(*id) }
    }
}

impl fmt::Display for AllowedMove {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

fn at_replica(command: ScriptCommand) -> Option<(MoveKind, Option<ReplicaId>)> {
    match command {
        ScriptCommand::Wake { replica } => Some((MoveKind::Wake, Some(replica))),
        ScriptCommand::Crash { replica } => Some((MoveKind::Crash, Some(replica))),
        ScriptCommand::Restart { replica } => Some((MoveKind::Restart, Some(replica))),
        other => other
            .proposal()
            .map(|(proposal, at)| (MoveKind::Propose(proposal.operation.clone()), at)),
    }
}

/// Whether a command does nothing but cause steps that a challenge could allow.
pub(super) fn makes_moves(command: &ScriptCommand) -> bool {
    use ScriptCommand::{Deliver, Drop, Dup, Round, Step};
    let is_about_messages = matches!(command, Deliver(_) | Drop(_) | Dup(_) | Step(_) | Round);
    is_about_messages || at_replica(command.clone()).is_some()
}
