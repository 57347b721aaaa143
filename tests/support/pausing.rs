//! Pauses a cluster that runs in the process of the test.

use epaxos_core::observe::network::NetworkConditions;
use epaxos_protocol::id::ReplicaId;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::replica::driver::UserOperation;

/// Pauses or resumes the delivery of messages between the replicas.
pub async fn set_paused(cluster: &EmbeddedCluster, paused: bool) {
    for replica in ReplicaId::all(cluster.config().replicas()) {
        let conditions = NetworkConditions { paused, ..NetworkConditions::default() };
        let operation = UserOperation::SetConditions(conditions.into());
        cluster.control(replica, operation).await.expect("the replica is up");
    }
}
