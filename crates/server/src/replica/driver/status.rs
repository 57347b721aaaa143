//! The state of the replica for health checks and metrics.

use crate::net::health::Health;
use crate::net::link::PeerLink;
use crate::replica::driver::Driver;
use crate::replica::status::ReplicaStatus;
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
            paused_by: self.monitors.paused_by().cloned(),
            connected: self.connected_peers(),
            executed: replica.map_or(0, Replica::executed),
            lag,
            installed_snapshots: replica.map_or(0, Replica::installed_snapshots),
            snapshot: self.node.host().lagging().or(replica).and_then(Replica::snapshot_progress),
            instances: durable.instances.len(),
            retained: replica.map_or(LogSize::NONE, Replica::retained),
            keys: replica.map_or(0, |replica| replica.machine().len()),
            quota: self.quota.status(replica),
            replicas: self.peers().len() + 1,
            epoch: durable.membership().number(),
            storage: self.storage.as_ref().map(|storage| storage.thread.stats()),
        }
    }

    /// Returns whether the replica serves clients. It needs a majority for that.
    fn health(&self) -> Health {
        if let Some(by) = self.monitors.crashed_by() {
            return Health::Failed(format!("{} is crashed by monitor {by}", self.id()).into());
        }
        if let Some(by) = self.monitors.paused_by().filter(|_| self.node.host().is_up()) {
            return Health::Unready(format!("{} is paused by {by}", self.id()).into());
        }
        match self.node.check_leads() {
            Err(reason) if self.node.host().is_up() || self.node.exclusion().is_some() => {
                return Health::Unready(reason);
            }
            Err(reason) => return Health::Failed(reason),
            Ok(()) => {}
        }
        if !self.has_majority() {
            let (id, connected, needed) =
                (self.id(), self.connected_peers(), self.peers().len() / 2);
            let reason = format!(
                "{id} reaches {connected} other replicas, and needs {needed} for a majority"
            );
            return Health::Unready(reason.into());
        }
        Health::Ready
    }

    /// Returns whether the replica reaches enough others to form a majority with them.
    pub(super) fn has_majority(&self) -> bool {
        self.connected_peers() >= self.peers().len() / 2
    }

    fn connected_peers(&self) -> usize {
        let own = self.node.host().membership();
        let voters = if own.epoch.is_some() { own.started & self.peers() } else { self.peers() };
        let reachable = voters.without(self.unreachable).iter();
        reachable
            .filter(|id| self.links[id.index()].as_ref().is_some_and(PeerLink::is_open))
            .count()
    }
}
