//! The events that a live or simulated cluster reports. The monitor derives all that it shows from
//! them.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::network::conditions::{HeldBy, NetworkConditions};
use crate::network::load::LoadSettings;
use epaxos_protocol::event::Event;
use epaxos_protocol::replica::{Options, ReplyOn};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;

pub use epaxos_protocol::host::step::{Effect, ShownState, Step, StepInput};

/// The configuration of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterConfig {
    /// The initial options of every replica. Their `id` has no meaning here.
    pub options: Options,
    /// Whether proposals that wait together form batches.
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
            options: Options::textbook(ReplicaId(0), replicas),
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
    /// was down or its queue full. An attached monitor also counts those that a broken link has swallowed.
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
