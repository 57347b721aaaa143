//! The messages between a user interface and its cluster: requests to the cluster, and reports from
//! it.

use crate::control::cluster::ProposalResult;
use crate::observe::cluster_event::ClusterEvent;
use epaxos_protocol::id::ReplicaId;

/// The lines that a command prints, or the reason of its failure as one sentence.
pub type ScriptResult = Result<Vec<String>, String>;

/// A command that a user interface sends to a cluster. `Command` is the type of the language's
/// commands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request<Command> {
    /// The number of the request. The result refers to it.
    pub id: u64,
    /// The replica that receives proposals that do not name a replica.
    pub default_replica: ReplicaId,
    /// The command.
    pub command: Command,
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
