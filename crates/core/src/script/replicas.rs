//! Checks the replicas that a command names.

use crate::observe::view::View;
use epaxos_protocol::id::ReplicaId;

/// Checks that the cluster has a replica.
pub(super) fn check_exists(view: &View, replica: ReplicaId) -> Result<(), String> {
    let replicas = view.replicas.len();
    if replica.index() < replicas {
        return Ok(());
    }
    let last = ReplicaId::from_index(replicas - 1);
    Err(format!("unknown replica {replica}; the cluster has R0 to {last}"))
}
