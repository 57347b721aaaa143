//! The messages between a user interface and its cluster: requests to the cluster, and reports from
//! it.

use crate::events::cluster_event::ClusterEvent;
use epaxos_protocol::terms::command::{Command, Outcome, RequestId};
use epaxos_protocol::terms::id::ReplicaId;

/// The lines that a command prints, or the reason of its failure as one sentence.
pub type ScriptResult = Result<Vec<String>, String>;

/// A command that a user interface sends to a cluster. `Order` is the type of what it can ask for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request<Order> {
    /// The number of the request. The result refers to it.
    pub id: u64,
    /// The replica that receives proposals that do not name a replica.
    pub default_replica: ReplicaId,
    /// What the cluster is to do.
    pub order: Order,
}

/// The state of a long command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The share that is done, if its end is known.
    pub percent: Option<u8>,
    /// Whether it waits for the end of a pause. Later commands do not wait for it then.
    pub is_suspended: bool,
}

/// A message from a cluster to its subscribers.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(
    target_pointer_width = "64",
    expect(clippy::large_enum_variant, reason = "nearly every report is an event")
)]
pub enum Report {
    /// An event in the cluster.
    Event(ClusterEvent),
    /// The user's commands go to a replica. This comes before their steps and their answers.
    Submitted {
        /// The replica.
        at: ReplicaId,
        /// The commands of one instance.
        commands: Vec<Command>,
    },
    /// A replica has not taken a submitted command. The result of the request has the reason.
    Refused(RequestId),
    /// A long command has come further, or a pause has suspended it.
    Progress {
        /// The number of the request.
        request: u64,
        /// How far it has come.
        progress: Progress,
    },
    /// The result of a command. The events that it caused come before this report.
    CommandOutput {
        /// The number of the request.
        request: u64,
        /// The output lines, or the reason for the failure.
        result: ScriptResult,
    },
    /// The answer to a proposal, or the failure of its client.
    Answer(ProposalResult),
}

/// The result of a proposal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProposalResult {
    /// The request.
    pub request: RequestId,
    /// The outcome, or the reason why the client has no answer.
    pub result: Result<Outcome, String>,
}
