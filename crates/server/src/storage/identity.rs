//! The owner of the files of a replica.

use epaxos_protocol::terms::id::ReplicaId;

/// The owner of the files of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StorageIdentity {
    /// The replica.
    pub replica: ReplicaId,
    /// The number of replicas in its cluster when the files were created.
    pub replicas: usize,
    /// The incarnation of the replica.
    pub incarnation: u128,
}
