//! The state of the replica for health checks and metrics.

use std::sync::Arc;

use crate::net::peers::heartbeat::Flow;
use crate::net::peers::link::PeerLink;
use crate::net::peers::reachability::Contact;
use crate::net::service::health::Health;
use crate::replica::driver::Driver;
use crate::replica::stats::ReplicaStats;
use crate::replica::status::ReplicaStatus;
use epaxos_protocol::replica::Replica;
use epaxos_protocol::state::log_size::LogSize;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::quorum::ReplicaSet;

impl Driver {
    /// Returns the state of the replica.
    pub(super) fn status(&self) -> ReplicaStatus {
        let durable = self.node.host().durable();
        let replica = self.node.host().replica();
        let mut executed = Dependencies::NONE;
        durable.executed_by.iter().for_each(|prefixes| executed.merge(prefixes));
        for (.., Flow { settled, .. }) in self.flows() {
            if settled.epoch == durable.membership().number() {
                executed.merge(&settled.executed);
            }
        }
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
            seal_wait: self.rounds.seal_wait(),
            disk_wait: self.rounds.disk_wait(),
        }
    }

    /// Returns whether the replica serves clients. It needs a majority for that.
    pub(super) fn health(&self) -> Health {
        if let Some(by) = self.monitors.crashed_by() {
            return Health::Failed(format!("{} is crashed by monitor {by}", self.id()).into());
        }
        if let Some(by) = self.monitors.paused_by().filter(|_| self.node.host().is_up()) {
            return Health::Unready(format!("{} is paused by {by}", self.id()).into());
        }
        match self.node.check_leads() {
            Err(why) if !self.node.host().is_up() && self.node.exclusion().is_none() => {
                Health::Failed(why)
            }
            Err(why) => Health::Unready(why),
            Ok(()) => self.obstacle().map_or(Health::Ready, Health::Unready),
        }
    }

    /// Returns why the store of the replica does not follow its cluster.
    pub(super) fn obstacle(&self) -> Option<Arc<str>> {
        let (id, connected, needed) = (self.id(), self.connected_peers(), self.peers().len() / 2);
        let why = if let Err(why) = self.node.host().check_serves() {
            why.to_string()
        } else if self.rounds.disk_hangs() {
            format!("{id}: disk stalled for {} s", self.rounds.disk_wait().as_secs())
        } else if let Some(why) = self.founding_obstacle() {
            why
        } else if !self.has_majority() {
            format!("{id} reaches {connected} other replicas, and needs {needed} for a majority")
        } else if !self
            .linked()
            .iter()
            .any(|peer| self.contact(peer).is_none_or(Contact::is_probed))
        {
            format!("{id} does not know the progress of its peers yet")
        } else if let Some(lag) = self.lag_behind_current_peer() {
            lag
        } else {
            format!("{id} still waits for {}", self.rounds.overdue()?)
        };
        Some(why.into())
    }

    pub(super) fn founding_obstacle(&self) -> Option<String> {
        self.linker.as_ref()?.admission.founding_obstacle()
    }

    /// Returns the counters of the replica.
    pub(super) fn statistics(&mut self) -> ReplicaStats {
        self.stats.flush();
        self.stats.messages = self.node.stepper().sent;
        self.stats.held = self.node.held_requests();
        self.stats.clone()
    }

    /// Returns whether the replica reaches enough others to form a majority with them.
    pub(super) fn has_majority(&self) -> bool {
        self.connected_peers() >= self.peers().len() / 2
    }

    fn connected_peers(&self) -> usize {
        self.rounds.neighbours.voters(self.linked() & self.started_peers()).len()
    }

    /// Returns the peers that are known to have started the present epoch.
    pub(super) fn started_peers(&self) -> ReplicaSet {
        let own = self.node.host().membership();
        if own.epoch.is_some() { own.started & self.peers() } else { self.peers() }
    }

    /// Returns the IDs to which a stream is open, and that answer.
    pub(super) fn linked(&self) -> ReplicaSet {
        let reachable = ReplicaSet::all(self.links.len()).without(self.unreachable).iter();
        reachable
            .filter(|id| self.links[id.index()].as_ref().is_some_and(PeerLink::is_open))
            .collect()
    }
}
