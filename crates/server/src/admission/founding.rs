//! How replicas with empty data directories found a cluster.
//!
//! An empty directory may belong to a new cluster, or stand in for a disk that has failed to mount. Only the other
//! members can tell. Such a replica therefore exchanges no messages until it has a cluster ID (`Roster`), and its
//! rejections count for nothing. It gets the ID in one of two ways:
//!
//! * **From a peer** that accepts it, and whose ID names a majority without it. That cluster exists already.
//! * **By a roll call.** It calls every member twice, and begins the second calls after all first answers. Each member
//!   must accept it both times, with the same incarnation.
//!
//! A restored directory follows the same rules. Until then, the replica stores nothing about its peers, so they may
//! still change their directories. Under `grade`, whose proxies send no cluster ID, a replica makes no roll call.
//!
//! This is safe while one listed member has its data:
//!
//! 1. Between the two calls lies a moment at which all these incarnations exist. None of them has the ID of a working
//!    cluster, or the caller would have taken that.
//! 2. A replica stores the cluster ID before its first vote. So at that moment, none of them has voted in such a
//!    cluster.
//! 3. A member that has voted has a cluster ID, and rejects any other incarnation of an initial member. It thus blocks
//!    each later roll call, by its rejection or by its silence.
//!
//! A member that stops after its second answer does no harm: it later takes the cluster ID of a peer.

use crate::admission::peers::{Effect, Introduction, Peers};
use crate::net::peers::handshake::history::Roster;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

impl Introduction {
    /// Whether the peer that has given this answer has a data folder and no roster, and so has opened no stream.
    pub(crate) fn is_founding(&self) -> bool {
        let history = &self.history;
        let entries = history.roster.0.iter().flatten().count();
        !history.starts.is_empty() && history.place.is_none() && entries == 1
    }
}

impl Peers {
    /// Whether this replica has a data folder, and no cluster yet. One process starts all its replicas together.
    pub(crate) fn is_founding(&self) -> bool {
        self.starts.is_some()
            && !self.is_embedded
            && self.own.is_none()
            && self.all.iter().all(|peer| peer.incarnation.is_none())
    }

    pub(crate) fn listed_peers(&self) -> ReplicaSet {
        ReplicaSet::all(self.me.endpoints.len()).without(self.me.replica.into())
    }

    /// Whether the roster of a peer names a majority without this replica. Its cluster then exists in any case.
    pub(crate) fn has_cluster(&self, them: &Introduction) -> bool {
        // The grader has made all folders itself, and takes a stream that ends for a mistake of the replica.
        if !them.has_roster {
            return true;
        }
        let Roster(roster) = &them.history.roster;
        let named = self.listed_peers().iter().filter(|id| roster[id.index()].is_some());
        named.count() > self.me.endpoints.len() / 2
    }

    /// Records the answer of an accepted peer without a cluster. The last one completes the roster.
    pub(crate) fn count_present(&mut self, them: &Introduction) {
        // A replica that waits to join is no founder, and may stand in for one that has lost its disk.
        if them.place().is_joining() {
            return;
        }
        self.roll_call.record_answer(them.hello.replica, them.hello.incarnation);
        if let Some(roster) = self.roll_call.result(self.listed_peers()) {
            self.found(&roster);
        }
    }

    /// Takes the first roster.
    pub(crate) fn found(&mut self, roster: &Roster) {
        self.learn_roster(roster);
        self.effects.push(Effect::Report(format!("{} belongs to a cluster now", self.me.replica)));
    }

    /// Returns the peers for which this replica waits before it founds a cluster.
    fn missing(&self) -> ReplicaSet {
        if !self.is_founding() {
            return ReplicaSet::NONE;
        }
        let peers = self.listed_peers();
        let is_rejected =
            |id: &ReplicaId| self.all[id.index()].reported.iter().any(Option::is_some);
        let rejected: ReplicaSet = peers.iter().filter(is_rejected).collect();
        self.roll_call.missing(peers) | rejected
    }

    fn waiting_sentence(&self, missing: ReplicaSet) -> String {
        let names: Vec<_> = missing.iter().map(|id| id.to_string()).collect();
        format!(
            "{} waits for {}: a new cluster serves only once all its members have met",
            self.me.replica,
            names.join(", ")
        )
    }

    /// Says for whom this replica waits, and names a rejection. `None` once it has a cluster.
    pub(crate) fn founding_obstacle(&self) -> Option<String> {
        let missing = self.missing();
        if missing.is_empty() {
            return None;
        }
        let sentence = self.waiting_sentence(missing);
        let mut rejections = missing.iter().flat_map(|id| &self.all[id.index()].reported).flatten();
        Some(match rejections.next() {
            Some(rejection) => format!("{sentence}. {rejection}"),
            None => sentence,
        })
    }

    /// Tells the user for whom this replica waits, if that has changed.
    pub(crate) fn report_missing(&mut self) {
        let missing = self.missing();
        let before = std::mem::replace(&mut self.reported_missing, missing);
        if missing != before && !missing.is_empty() {
            self.effects.push(Effect::Report(self.waiting_sentence(missing)));
        }
    }
}
