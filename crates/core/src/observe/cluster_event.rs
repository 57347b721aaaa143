//! The events that a live or simulated cluster reports. The monitor derives all that it shows from
//! them.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::observe::load::LoadSettings;
use crate::observe::network::{HeldBy, NetworkConditions};
use epaxos_protocol::command::Command;
use epaxos_protocol::event::{Event, Reply, Timer};
use epaxos_protocol::host::Host;
use epaxos_protocol::id::{InstanceId, MessageId, ReplicaId};
use epaxos_protocol::kv::Store;
use epaxos_protocol::message::Envelope;
use epaxos_protocol::quorum::ReplicaSet;
use epaxos_protocol::replica::{Input, Options, Output, ReplyOn, StoredState};
use epaxos_protocol::time::Time;

/// The configuration of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterConfig {
    /// The initial options of every replica. Their `id` has no meaning here.
    pub options: Options,
    /// Whether proposals that wait together become one instance.
    pub batch: bool,
    /// The address of each replica, as `host:port`. Empty in a simulation.
    pub endpoints: Vec<String>,
    /// Whether the replicas are another implementation. Their events are then inferred from their
    /// messages, and the simulator cannot take their place.
    pub external: bool,
}

impl ClusterConfig {
    /// Returns the default configuration of a simulated cluster of `replicas`.
    pub fn new(replicas: usize) -> Self {
        Self {
            options: Options::new(ReplicaId(0), replicas),
            batch: false,
            endpoints: Vec::new(),
            external: false,
        }
    }

    /// Returns N, the number of replicas.
    pub fn replicas(&self) -> usize {
        self.options.quorums.replicas()
    }

    /// Returns when replicas answer their clients.
    pub fn reply_on(&self) -> ReplyOn {
        self.options.reply_on
    }
}

/// An event of a cluster. Subscribers receive every effect after its cause.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClusterEvent {
    /// A replica took a step. All subscribers share one copy of it.
    Step(Arc<Step>),
    /// This message has crossed the network, and its receiver's gate holds it for this reason.
    Held(Envelope, HeldBy),
    /// The network conditions have changed.
    Conditions(NetworkConditions),
    /// The breakpoints are armed again: the next step that matches one stops the cluster.
    Armed,
    /// The sender has given up a message before it reached the receiver's gate, because the link
    /// was down or its queue full.
    Lost(MessageId),
    /// The monitor has fallen behind. The replica sends no more steps until a [`StepInput::Show`].
    Throttled {
        /// The replica.
        replica: ReplicaId,
        /// How many steps it has taken since then.
        skipped: u64,
    },
    /// The monitor has lost its connection to a replica in another process, or has it again.
    Reachability {
        /// The replica.
        replica: ReplicaId,
        /// Why the monitor cannot reach it. `None` if it can.
        failure: Option<Arc<str>>,
    },
    /// Another monitor has changed the network conditions.
    ChangedBy {
        /// The name of that monitor.
        by: Arc<str>,
        /// The new conditions.
        conditions: NetworkConditions,
    },
    /// The user has started a load, or stopped it. Replicas never send this event: to them, the load
    /// is a client like any other.
    Load(Option<LoadSettings>),
}

impl ClusterEvent {
    /// Returns the amount of detail in the event. The time to process the event is roughly
    /// proportional to it.
    pub fn weight(&self) -> u64 {
        let Step { input, effects, .. } = match self {
            Self::Step(step) => &**step,
            Self::Held(..) | Self::Lost(_) | Self::Throttled { .. } => return 1,
            Self::Conditions(_)
            | Self::Armed
            | Self::Load(_)
            | Self::Reachability { .. }
            | Self::ChangedBy { .. } => return 0,
        };
        let commands = if let StepInput::Propose(commands) = input { commands.len() } else { 0 };
        let weight = |effect: &Effect| match effect.event() {
            Some(Event::Executed { results, .. }) => results.len(),
            _ => 1,
        };
        1 + (commands + effects.iter().map(weight).sum::<usize>()) as u64
    }
}

/// The state of a replica after skipped steps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    /// How many steps were skipped.
    pub skipped: u64,
    /// The replica.
    pub host: Host<Store>,
    /// The number of messages that it has sent. The next message has this number.
    pub sent: u64,
    /// The messages held at its gate, in order of arrival.
    pub held: Vec<(Envelope, HeldBy)>,
}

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
    /// Clusters report a [`ClusterEvent::Lost`] instead, which the view turns into this step.
    Lose(Envelope),
    /// The replica crashed. Only its durable state remains.
    Crash,
    /// The replica restarted with its durable state.
    Restart,
    /// The links from these replicas to this one work again. They may have lost messages.
    Reconnect(ReplicaSet),
    /// The replica panicked with this message. It is down, and only its durable state remains. The
    /// effects of the step that panicked are lost.
    Panic(String),
    /// The replica reports events again, after skipped steps.
    Show(Arc<Snapshot>),
    /// The replica loaded the state that an earlier process has stored. It is down until its restart.
    /// This is its first step.
    Load(Arc<StoredState<Store>>),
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
            Self::Panic(_) => "panic",
            Self::Show(_) => "show",
            Self::Load(_) => "load",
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
            | Self::Panic(_)
            | Self::Show(_)
            | Self::Load(_) => None,
        }
    }

    /// Returns the instance that the message is about.
    pub fn instance(&self) -> Option<InstanceId> {
        self.message().map(|envelope| envelope.message.instance())
    }

    /// Returns the input of the replica's state machine. None if the input is about a message in
    /// the network, or stops or restarts the replica.
    pub fn input(&self) -> Option<Input> {
        match self {
            Self::Propose(commands) => Some(Input::Propose(commands.clone())),
            Self::Deliver(envelope) => {
                Some(Input::Receive { from: envelope.id.sender, message: envelope.message.clone() })
            }
            Self::Wake => Some(Input::Wake),
            Self::Reconnect(peers) => Some(Input::Reconnect(*peers)),
            Self::Drop(_)
            | Self::Duplicate(..)
            | Self::Lose(_)
            | Self::Crash
            | Self::Restart
            | Self::Panic(_)
            | Self::Show(_)
            | Self::Load(_) => None,
        }
    }
}

impl Effect {
    /// Converts an output of the state machine. Messages get a name from their sender and `sent`,
    /// the number of messages that it has sent, which this function increments.
    #[inline]
    pub fn of(output: Output, sender: ReplicaId, sent: &mut u64) -> Self {
        match output {
            Output::Send { to, message } => {
                let id = MessageId { sender, number: *sent, copy: 0 };
                *sent += 1;
                Self::Send(Envelope { id, to, message })
            }
            Output::Reply(reply) => Self::Reply(reply),
            Output::Observe(event) => Self::Event(event),
        }
    }

    /// Returns the event, if the effect is one.
    pub fn event(&self) -> Option<&Event> {
        match self {
            Self::Event(event) => Some(event),
            Self::Send(_) | Self::Reply(_) => None,
        }
    }
}
