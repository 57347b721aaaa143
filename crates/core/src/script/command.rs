//! What a line of the script language means. The grammar has checked all that does not
//! depend on the cluster.

use std::sync::Arc;
use std::time::Duration;

use epaxos_analysis::explain::question::Question;
use epaxos_observe::control::cluster::ProposedOperation;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::network::filter::Filter;
use epaxos_observe::network::links::{Delay, LinkId};
use epaxos_observe::network::load::LoadSettings;
use epaxos_observe::network::query::Query;
use epaxos_observe::network::slow_motion::SlowMotion;
use epaxos_observe::network::topology::Topology;
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};

pub use epaxos_observe::control::burst::Burst;
pub use epaxos_observe::control::members::MemberChange;

/// A command of the script language. It prints as a line that parses to it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the help of the command with this name describes each")]
pub enum ScriptCommand {
    /// `put`, `get`, `del`, `cas`, `txn`, `list` and `batch`. Without `at`, the current replica leads.
    Propose {
        at: Option<ReplicaId>,
        operations: Vec<ProposedOperation>,
    },
    Burst(Burst),
    /// `None` stops the load.
    Load(Option<LoadSettings>),
    Watch(WatchRequest),
    Pause,
    Run,
    Step(StepCount),
    Round,
    Break(Query),
    /// An empty query removes all breakpoints.
    Unbreak(Query),
    Deliver(MessageSelector),
    Drop(MessageSelector),
    Dup(MessageSelector),
    Hold(Filter),
    /// A filter without terms removes all rules.
    Release(Filter),
    Network(NetworkChange),
    Wake {
        replica: ReplicaId,
    },
    Clock {
        replica: ReplicaId,
        time: Duration,
    },
    Crash {
        replica: ReplicaId,
    },
    Restart {
        replica: ReplicaId,
    },
    Wipe {
        replica: ReplicaId,
    },
    /// Without `from`, the replica asks all others.
    Reconnect {
        replica: ReplicaId,
        from: Vec<ReplicaId>,
    },
    Unreachable {
        replica: ReplicaId,
        peers: Vec<ReplicaId>,
    },
    /// `replace` and `resize`. Without `at`, the first member that is up receives the request.
    Members {
        change: MemberChange,
        at: Option<ReplicaId>,
    },
    Settle,
    Sleep(Duration),
    Inspect(Inspection),
}

/// The number of messages to deliver with `step`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepCount {
    /// This number.
    Some(u32),
    /// All messages that no rule or delay holds, including those sent in the meantime.
    All,
}

/// The held messages that a command selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageSelector {
    /// One message.
    Id(MessageId),
    /// All messages that match a description.
    Filter(Filter),
}

/// A change of the network. Where a link is `None`, it concerns all links. Numbers are percentages.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the help of the command with this name describes each")]
pub enum NetworkChange {
    /// The named sides. All other replicas form one more.
    Partition(Vec<Vec<ReplicaId>>),
    Cut(LinkId),
    Uncut(LinkId),
    Heal(Option<LinkId>),
    Loss(u32, Option<LinkId>),
    Dup(u32, Option<LinkId>),
    Delay(Delay, Scope),
    Topology(Option<Arc<Topology>>),
    Slow(SlowMotion),
    Seed(u64),
}

/// The messages that a delay affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Messages on one link, or on all links for `None`.
    Link(Option<LinkId>),
    /// Messages that match a description, on any link.
    Messages(Filter),
}

/// The arguments of `watch`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WatchRequest {
    /// Watch a prefix, at a replica or else at the current one.
    Start(String, Option<ReplicaId>),
    /// End the watch.
    Off,
    /// Describe the watch.
    Show,
}

/// A command that only prints.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the help of the command with this name describes each")]
pub enum Inspection {
    Status(Option<InstanceId>),
    Order,
    Why(Question),
    Preview(PendingInput),
    Answered,
    /// `load` without arguments.
    Load,
    /// `topology` without arguments.
    Topology,
    /// `break` without arguments.
    Breakpoints,
    Help(Option<String>),
}

impl ScriptCommand {
    /// Whether the command only prints, and cannot change the cluster.
    pub fn is_read_only(&self) -> bool {
        matches!(self, Self::Inspect(_) | Self::Watch(_))
    }

    /// Whether the command proposes operations that the user waits for.
    pub fn proposes(&self) -> bool {
        matches!(self, Self::Propose { .. } | Self::Burst(_))
    }

    /// Returns the operation and its replica, for a command that proposes exactly one.
    pub fn proposal(&self) -> Option<(&ProposedOperation, Option<ReplicaId>)> {
        match self {
            Self::Propose { at, operations } if operations.len() == 1 => {
                Some((&operations[0], *at))
            }
            _ => None,
        }
    }

    /// Returns the replicas that must exist for the command. `current` leads a proposal that names none. A change of
    /// the members may name new ones.
    pub fn replicas(&self, current: ReplicaId) -> Vec<ReplicaId> {
        match self {
            Self::Propose { at, .. } => vec![at.unwrap_or(current)],
            Self::Wake { replica }
            | Self::Clock { replica, .. }
            | Self::Crash { replica }
            | Self::Restart { replica }
            | Self::Inspect(Inspection::Preview(PendingInput::Wake(replica))) => vec![*replica],
            Self::Reconnect { replica, from: others }
            | Self::Unreachable { replica, peers: others } => [&[*replica], &others[..]].concat(),
            Self::Network(change) => change.replicas(),
            Self::Inspect(Inspection::Status(Some(instance))) => vec![instance.replica],
            Self::Inspect(Inspection::Why(question)) => question.replicas(),
            _ => Vec::new(),
        }
    }
}

impl NetworkChange {
    /// Returns the replicas that it names.
    pub(super) fn replicas(&self) -> Vec<ReplicaId> {
        match self {
            Self::Partition(sides) => sides.concat(),
            Self::Cut(link)
            | Self::Uncut(link)
            | Self::Heal(Some(link))
            | Self::Loss(_, Some(link))
            | Self::Dup(_, Some(link))
            | Self::Delay(_, Scope::Link(Some(link))) => vec![link.from, link.to],
            Self::Delay(_, Scope::Messages(filter)) => {
                filter.from.into_iter().chain(filter.to).collect()
            }
            _ => Vec::new(),
        }
    }
}

impl From<NetworkChange> for ScriptCommand {
    fn from(change: NetworkChange) -> Self {
        Self::Network(change)
    }
}
