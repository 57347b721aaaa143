//! The state of the replica for health checks and metrics.

use crate::net::health::Health;
use crate::net::link::PeerLink;
use crate::node::driver::Driver;
use crate::node::status::ReplicaStatus;
use epaxos_protocol::attributes::Dependencies;
use epaxos_protocol::log_size::LogSize;
use epaxos_protocol::replica::Replica;

impl Driver {
    /// Returns the state of the replica.
    pub(super) fn status(&self) -> ReplicaStatus {
        let durable = self.node.host().durable();
        let replica = self.node.host().replica();
        let mut executed = Dependencies::NONE;
        durable.executed_by.iter().for_each(|prefixes| executed.merge(prefixes));
        let lag = replica.map_or(0, |replica| executed.slots_beyond(&replica.executed_prefixes()));
        ReplicaStatus {
            health: self.health(),
            connected: self.connected_peers(),
            executed: replica.map_or(0, Replica::executed),
            lag,
            installed_snapshots: replica.map_or(0, Replica::installed_snapshots),
            instances: durable.instances.len(),
            retained: replica.map_or(LogSize::NONE, Replica::retained),
            keys: replica.map_or(0, |replica| replica.machine().len()),
            storage: self.storage.as_ref().map(|storage| storage.thread.stats()),
        }
    }

    /// Returns whether the replica serves clients. It needs a majority for that.
    fn health(&self) -> Health {
        match self.node.check_leads() {
            Err(reason) if self.node.host().is_up() || self.node.exclusion().is_some() => {
                return Health::Unready(reason);
            }
            Err(reason) => return Health::Failed(reason),
            Ok(()) => {}
        }
        // The replica itself belongs to the majority.
        let (connected, needed) = (self.connected_peers(), self.links.len() / 2);
        if connected < needed {
            let id = self.id();
            let reason = format!(
                "{id} reaches {connected} other replicas, and needs {needed} for a majority"
            );
            return Health::Unready(reason.into());
        }
        Health::Ready
    }

    fn connected_peers(&self) -> usize {
        self.links.iter().flatten().filter(|link| PeerLink::is_open(link)).count()
    }
}
