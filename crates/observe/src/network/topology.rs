//! Sites and the distances between them, and the commit latencies that follow from these.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::network::links::{Delay, LinkId, PerLink};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::Quorums;

/// The site of each replica, and the round-trip times between the sites.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Topology {
    /// The name of each site, by replica. Replicas that a cluster adds later share the sites in turn.
    pub sites: Vec<String>,
    /// The round-trip time of each link, the same in both directions.
    pub round_trips: PerLink<Duration>,
    /// The longest random time that a message takes in addition to half the round trip.
    pub jitter: Duration,
}

/// The shortest possible times from a proposal to its commit at one site.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClosedForm {
    /// The round trip to the farthest member of the nearest fast quorum.
    pub fast: Duration,
    /// The same, and then the round trip to the farthest member of the nearest majority.
    pub slow: Duration,
}

impl Topology {
    /// Returns the name of a replica's site.
    pub fn site(&self, replica: ReplicaId) -> &str {
        self.sites.get(self.first_at_site(replica).index()).map_or("", String::as_str)
    }

    /// Returns the round-trip time between two replicas; zero from a replica to itself.
    pub fn round_trip(&self, from: ReplicaId, to: ReplicaId) -> Duration {
        self.round_trips.of(LinkId { from: self.first_at_site(from), to: self.first_at_site(to) })
    }

    fn first_at_site(&self, replica: ReplicaId) -> ReplicaId {
        replica.index().checked_rem(self.sites.len()).map_or(replica, ReplicaId::from_index)
    }

    /// Returns the time that a message takes on a link.
    pub fn delay(&self, link: LinkId) -> Delay {
        let min = self.round_trip(link.from, link.to) / 2;
        Delay { min, max: min.saturating_add(self.jitter) }
    }

    /// Returns the commit latencies at a command leader that asks its nearest peers.
    pub fn closed_form(&self, leader: ReplicaId, quorums: Quorums) -> ClosedForm {
        let replicas = ReplicaId::all(quorums.replicas());
        let mut times: Vec<_> = replicas.map(|to| self.round_trip(leader, to)).collect();
        times.sort_unstable();
        let fast = times[quorums.fast() - 1];
        ClosedForm { fast, slow: fast.saturating_add(times[quorums.slow() - 1]) }
    }

    /// Returns the commit latency at a site in a protocol with one leader, such as Multi-Paxos: to
    /// the leader and back, and from there to the nearest majority and back.
    pub fn latency_through(
        &self,
        leader: ReplicaId,
        site: ReplicaId,
        quorums: Quorums,
    ) -> Duration {
        let ClosedForm { fast, slow } = self.closed_form(leader, quorums);
        self.round_trip(site, leader) + slow.saturating_sub(fast)
    }

    /// Checks that the topology has a site for each replica.
    pub fn check_size(&self, replicas: usize) -> Result<(), String> {
        match self.sites.len() {
            sites if sites == replicas => Ok(()),
            sites => Err(format!(
                "the topology has {sites} sites, but the cluster has {replicas} replicas"
            )),
        }
    }
}
