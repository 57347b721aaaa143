//! How to attach to a cluster, and why that can fail.

use crate::security::credentials::Credentials;
use epaxos_protocol::terms::id::ReplicaId;

/// How to attach to a cluster.
#[derive(Clone, Debug)]
pub struct AttachOptions {
    /// The address of each replica, as `host:port`.
    pub endpoints: Vec<String>,
    /// The credentials of an operator, if the replicas use TLS.
    pub credentials: Option<Credentials>,
    /// Whether the monitor cannot change anything.
    pub read_only: bool,
    /// The name under which other monitors see the changes of this one.
    pub name: String,
}

/// Why a monitor could not attach.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AttachError {
    /// No replica answers.
    #[error("no replica answers: {}", reasons(.0))]
    Unreachable(Vec<(ReplicaId, String)>),
    /// Two replicas belong to different clusters.
    #[error("{other} and {id} belong to different clusters")]
    Cluster {
        /// One replica.
        id: ReplicaId,
        /// The other one.
        other: ReplicaId,
    },
    /// An address is invalid.
    #[error("{0:?} is not an address")]
    Endpoint(String),
    /// The process cannot start threads.
    #[error("cannot start the runtime: {0}")]
    Runtime(String),
    /// The replicas belong to a cluster of another size.
    #[error("{id} belongs to a cluster of {found} replicas, but the configuration has {expected}")]
    Size {
        /// The replica.
        id: ReplicaId,
        /// The size of its cluster.
        found: usize,
        /// The size in the configuration.
        expected: usize,
    },
}

/// Returns each reason once, with its replicas.
fn reasons(failures: &[(ReplicaId, String)]) -> String {
    let mut parts: Vec<(String, &str)> = Vec::new();
    for (id, reason) in failures {
        match parts.iter_mut().find(|(_, known)| known == reason) {
            Some((ids, _)) => *ids = format!("{ids}, {id}"),
            None => parts.push((id.to_string(), reason)),
        }
    }
    let parts: Vec<_> = parts.iter().map(|(ids, reason)| format!("{ids}: {reason}")).collect();
    parts.join("; ")
}
