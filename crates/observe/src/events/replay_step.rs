//! An input without its effects: all that must be recorded to replay a step.

use std::sync::Arc;

use crate::events::cluster_event::{ShownState, Step, StepInput};
use crate::events::log::Entry;
use epaxos_protocol::replica::StoredState;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::epoch::{ChangeRequest, Incarnation};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// One step of a run, without its effects. Replayed after the same steps, the input has the same
/// effects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplayStep {
    /// The replica that received the input, or whose message it is about.
    pub replica: ReplicaId,
    /// The time on the replica's clock.
    pub now: Time,
    /// The input.
    pub input: ReplayInput,
    /// The message that the input names, if the recorded steps do not contain its sending.
    pub unseen: Option<Box<Envelope>>,
}

/// A [`StepInput`] that names messages instead of containing them. The earlier steps determine
/// their content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplayInput {
    /// Clients proposed these commands together.
    Propose(Vec<Command>),
    /// The gate delivered a message.
    Deliver(MessageId),
    /// The gate dropped a message.
    Drop(MessageId),
    /// The gate duplicated a message. The duplicate has the second name.
    Duplicate(MessageId, MessageId),
    /// The sender gave up a message.
    Lose(MessageId),
    /// A timer of the replica fired.
    Wake,
    /// The replica crashed. Only its durable state remains.
    Crash,
    /// The replica restarted with its durable state.
    Restart,
    /// The links from these replicas to this one work again.
    Reconnect(ReplicaSet),
    /// The replica cannot reach exactly these replicas.
    Unreachable(ReplicaSet),
    /// The replica panicked with this message, and is down.
    Panic(String),
    /// The replica loaded the state that an earlier process has stored.
    Load(Arc<StoredState<Store>>),
    /// The monitor received the state of the replica, without the steps before it.
    Show(Arc<ShownState>),
    /// The replica panicked while it processed this input, whose effects are lost.
    Failed(Box<ReplayInput>),
    /// The replica starts empty, with this incarnation.
    Wipe(Incarnation),
    /// An operator asked the replica to change the members.
    Change(Arc<ChangeRequest>),
}

/// A step with the effects that a replay must have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpectedStep {
    /// The step.
    pub step: Arc<Step>,
    /// The state of the replica after the step:
    /// [`Restartable::fingerprint`](epaxos_protocol::host::Restartable::fingerprint). Its cost grows with the log,
    /// so most steps of a long run have none.
    pub state: Option<u64>,
}

impl ReplayInput {
    /// Converts an input.
    pub fn of(input: &StepInput) -> Self {
        match input {
            StepInput::Propose(commands) => Self::Propose(commands.clone()),
            StepInput::Deliver(envelope) => Self::Deliver(envelope.id),
            StepInput::Drop(envelope) => Self::Drop(envelope.id),
            StepInput::Duplicate(envelope, copy) => Self::Duplicate(envelope.id, *copy),
            StepInput::Lose(envelope) => Self::Lose(envelope.id),
            StepInput::Wake => Self::Wake,
            StepInput::Wipe(incarnation) => Self::Wipe(*incarnation),
            StepInput::Change(request) => Self::Change(request.clone()),
            StepInput::Crash => Self::Crash,
            StepInput::Restart => Self::Restart,
            StepInput::Reconnect(peers) => Self::Reconnect(*peers),
            StepInput::Unreachable(peers) => Self::Unreachable(*peers),
            StepInput::Panic(sentence) => Self::Panic(sentence.clone()),
            StepInput::Load(stored) => Self::Load(stored.clone()),
            StepInput::Show(snapshot) => Self::Show(snapshot.clone()),
        }
    }

    /// Returns the message that the input is about, if any.
    pub fn message(&self) -> Option<MessageId> {
        match self {
            Self::Deliver(id) | Self::Drop(id) | Self::Duplicate(id, _) | Self::Lose(id) => {
                Some(*id)
            }
            Self::Failed(input) => input.message(),
            Self::Propose(_)
            | Self::Wake
            | Self::Wipe(_)
            | Self::Change(_)
            | Self::Crash
            | Self::Restart
            | Self::Reconnect(_)
            | Self::Unreachable(_)
            | Self::Panic(_)
            | Self::Show(_)
            | Self::Load(_) => None,
        }
    }
}

impl ReplayStep {
    /// Converts a step whose message, if any, an earlier step has sent.
    pub fn of(step: &Step) -> Self {
        let input = ReplayInput::of(&step.input);
        Self { replica: step.replica, now: step.now, input, unseen: None }
    }

    /// Converts an entry of the log.
    pub fn of_entry(entry: &Entry) -> Self {
        let unseen = entry.unseen_message().cloned().map(Box::new);
        Self { unseen, ..Self::of(&entry.step) }
    }
}
