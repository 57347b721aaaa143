//! The steps of a replica as observers and recordings see them: each input with its effects.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::event::{Event, Reply, Timer};
use crate::host::Restartable;
use crate::replica::{Deviation, Input, Output, StoredState};
use crate::state::snapshot::InstalledState;
use crate::store::kv::Store;
use crate::terms::attributes::Dependencies;
use crate::terms::command::Command;
use crate::terms::epoch::{ChangeRequest, Incarnation, Membership};
use crate::terms::id::{InstanceId, MessageId, ReplicaId};
use crate::terms::message::Envelope;
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;

/// One step of a replica: an input and its effects. Replaying the inputs of a replica in order,
/// each at its `now`, gives the same effects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// The replica that received the input, or whose message it is about.
    pub replica: ReplicaId,
    /// The time on the replica's clock.
    pub now: Time,
    /// The input.
    pub input: StepInput,
    /// The effects, in order.
    pub effects: Vec<Effect>,
    /// The next timer of the replica, if any.
    pub timer: Option<(Time, Timer)>,
}

/// An input that earlier steps do not determine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StepInput {
    /// Clients proposed these commands together.
    Propose(Vec<Command>),
    /// The gate delivered this message.
    Deliver(Envelope),
    /// A timer of the replica fired.
    Wake,
    /// The gate dropped this message.
    Drop(Envelope),
    /// The gate duplicated this message. The duplicate has the given name.
    Duplicate(Envelope, MessageId),
    /// The sender, whose step this is, gave up this message before it reached the receiver's gate.
    /// Clusters report the event `Lost` instead, which the view turns into this step.
    Lose(Envelope),
    /// The replica crashed. Only its durable state remains.
    Crash,
    /// The replica restarted with its durable state.
    Restart,
    /// The links from these replicas to this one work again. They may have lost messages.
    Reconnect(ReplicaSet),
    /// The host cannot reach exactly these replicas.
    Unreachable(ReplicaSet),
    /// The replica panicked with this message. It is down, and only its durable state remains. The
    /// effects of the step that panicked are lost.
    Panic(String),
    /// The replica reports events again, after skipped steps.
    Show(Arc<ShownState>),
    /// The replica loaded the state that an earlier process has stored. It is down until its restart.
    /// This is its first step.
    Load(Arc<StoredState<Store>>),
    /// The replica lost its disk, or is new. It is up and empty, and waits to join with this incarnation.
    Wipe(Incarnation),
    /// An operator asked the replica to change the members.
    Change(Arc<ChangeRequest>),
}

/// An effect of a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Effect {
    /// The replica sent a message.
    Send(Envelope),
    /// The replica answered a client.
    Reply(Reply),
    /// The replica emitted an event.
    Event(Box<Event>),
}

/// The state that a replica shows to a monitor, in place of the steps that it has skipped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShownState {
    /// How many steps were skipped.
    pub skipped: u64,
    /// The replica.
    pub host: Restartable<Store>,
    /// The number of messages that it has sent. The next message has this number.
    pub sent: u64,
    /// The messages held at its gate, in order of arrival.
    pub held: Vec<(Envelope, HeldBy)>,
    /// A part of a replica that is too large to show whole. `host` then says only whether it is up, and
    /// the later steps cannot be replayed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub excerpt: Option<Box<Excerpt>>,
}

/// What an observer sees of a replica that is too large to show whole.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Excerpt {
    /// The first keys of the store, and the latest instances of each row. The executed instances before
    /// these count as truncated.
    pub state: InstalledState,
    /// Whether the store survives a crash.
    pub keeps_store: bool,
    /// The replicas that have not answered in time.
    pub silent: ReplicaSet,
    /// The prefixes that the replica lacks, if it lags.
    pub missing: Option<Dependencies>,
    /// See [`Durable::membership`](crate::state::durable::Durable::membership).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub membership: Option<Arc<Membership>>,
}

/// Why a gate holds a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HeldBy {
    /// The cluster is paused. The message continues when the cluster does.
    Pause,
    /// A rule holds the message, which continues when the rule is released.
    Rule,
    /// The message is delayed, and continues on its own after this time, unless the cluster is
    /// paused.
    Delay(Duration),
}

impl StepInput {
    /// Returns the event name in the trace.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Propose(_) => "propose",
            Self::Deliver(_) => "deliver",
            Self::Wake => "timer",
            Self::Drop(_) => "drop",
            Self::Duplicate(..) => "duplicate",
            Self::Lose(_) => "lose",
            Self::Crash => "crash",
            Self::Restart => "restart",
            Self::Reconnect(_) => "reconnect",
            Self::Unreachable(_) => "unreachable",
            Self::Panic(_) => "panic",
            Self::Show(_) => "show",
            Self::Load(_) => "load",
            Self::Wipe(_) => "wipe",
            Self::Change(_) => "change",
        }
    }

    /// Returns the message that the input is about, if any.
    pub fn message(&self) -> Option<&Envelope> {
        match self {
            Self::Deliver(envelope)
            | Self::Drop(envelope)
            | Self::Duplicate(envelope, _)
            | Self::Lose(envelope) => Some(envelope),
            Self::Propose(_)
            | Self::Wake
            | Self::Crash
            | Self::Restart
            | Self::Reconnect(_)
            | Self::Unreachable(_)
            | Self::Panic(_)
            | Self::Show(_)
            | Self::Load(_)
            | Self::Wipe(_)
            | Self::Change(_) => None,
        }
    }

    /// Returns the instance that the message is about.
    pub fn instance(&self) -> Option<InstanceId> {
        self.message()?.message.instance().real()
    }

    /// Returns the input of the replica's state machine. None if the input is about a message in
    /// the network, or stops or restarts the replica.
    pub fn input(&self) -> Option<Input> {
        self.clone().into_input()
    }

    fn into_input(self) -> Option<Input> {
        match self {
            Self::Propose(commands) => Some(Input::Propose(commands)),
            Self::Deliver(Envelope { id, message, .. }) => {
                Some(Input::Receive { from: id.sender, message })
            }
            Self::Wake => Some(Input::Wake),
            Self::Reconnect(peers) => Some(Input::Reconnect(peers)),
            Self::Unreachable(peers) => Some(Input::Unreachable(peers)),
            _ => None,
        }
    }
}

impl Effect {
    /// Converts an output of the state machine. Messages get a name from their sender and `sent`,
    /// the number of messages that it has sent, which this function increments. A deviation is no effect,
    /// since no recording has it.
    #[inline]
    pub fn of(output: Output, sender: ReplicaId, sent: &mut u64) -> Option<Self> {
        Some(match output {
            Output::Send { to, message, epoch } => {
                let id = MessageId { sender, number: std::mem::replace(sent, *sent + 1), copy: 0 };
                Self::Send(Envelope { id, to, message, epoch: epoch.unwrap_or(0) })
            }
            Output::Reply(reply) => Self::Reply(reply),
            Output::Observe(event) => Self::Event(event),
            Output::Deviate(_) => return None,
        })
    }

    /// Returns the event, if the effect is one.
    pub fn event(&self) -> Option<&Event> {
        match self {
            Self::Event(event) => Some(event),
            Self::Send(_) | Self::Reply(_) => None,
        }
    }
}

/// Executes the steps of one replica, and numbers its messages. Live, simulated and replayed steps all
/// pass through here.
#[derive(Clone, Debug)]
pub struct Stepper {
    /// The replica.
    pub host: Restartable<Store>,
    /// The number of its next message.
    pub sent: u64,
    /// The deviations of the last step.
    pub(crate) deviations: Vec<Deviation>,
    /// A reusable buffer.
    outputs: Vec<Output>,
}

impl Stepper {
    /// Creates a stepper whose first message has the number 0.
    pub fn new(host: Restartable<Store>) -> Self {
        Self { host, sent: 0, deviations: Vec::new(), outputs: Vec::new() }
    }

    /// Executes a step, and returns it. The input must be possible: a replica that is down accepts only
    /// a restart, and one that is up accepts no restart.
    pub fn step(&mut self, now: Time, input: StepInput) -> Step {
        let mut effects = Vec::new();
        self.apply(now, input.clone(), &mut effects);
        self.describe(now, input, effects)
    }

    /// Executes a step whose effects are lost, as in a panic.
    pub fn step_without_effects(&mut self, now: Time, input: StepInput) {
        self.execute(now, input, &mut Vec::new());
    }

    /// Returns the step that the replica has just taken.
    pub fn describe(&self, now: Time, input: StepInput, effects: Vec<Effect>) -> Step {
        Step { replica: self.host.id(), now, input, effects, timer: self.host.next_timer() }
    }

    /// Executes a step, and appends its effects.
    pub(crate) fn apply(&mut self, now: Time, input: StepInput, effects: &mut Vec<Effect>) {
        let mut outputs = std::mem::take(&mut self.outputs);
        self.execute(now, input, &mut outputs);
        self.number(&mut outputs, effects);
        self.outputs = outputs;
    }

    /// Restarts the replica if its state satisfies the invariants, and appends the effects.
    pub(crate) fn restart_checked(
        &mut self,
        now: Time,
        effects: &mut Vec<Effect>,
    ) -> Result<(), String> {
        let mut outputs = Vec::new();
        self.host.restart_checked(now, &mut outputs)?;
        self.number(&mut outputs, effects);
        Ok(())
    }

    fn number(&mut self, outputs: &mut Vec<Output>, effects: &mut Vec<Effect>) {
        let id = self.host.id();
        // A log keeps many steps, and none needs spare room.
        effects.reserve_exact(outputs.len());
        self.deviations.clear();
        for output in outputs.drain(..) {
            match output {
                Output::Deviate(deviation) => self.deviations.push(deviation),
                output => effects.extend(Effect::of(output, id, &mut self.sent)),
            }
        }
    }

    fn execute(&mut self, now: Time, input: StepInput, out: &mut Vec<Output>) {
        let host = &mut self.host;
        match input {
            StepInput::Show(snapshot) => {
                *host = snapshot.host.clone().simulated().with_rules_of(host);
                self.sent = snapshot.sent;
            }
            StepInput::Load(stored) => host.load(Arc::unwrap_or_clone(stored)),
            StepInput::Deliver(envelope) => host.receive(now, envelope, out),
            StepInput::Wipe(incarnation) => host.wipe(incarnation),
            StepInput::Change(request) => host.change(now, &request, out),
            StepInput::Crash => assert!(host.crash(), "{} is already down", host.id()),
            StepInput::Panic(_) => _ = host.crash(),
            StepInput::Restart => assert!(host.restart(now, out), "{} is up", host.id()),
            input => input.into_input().into_iter().for_each(|input| host.step(now, input, out)),
        }
    }
}
