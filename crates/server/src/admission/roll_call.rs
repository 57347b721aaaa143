//! The roll call before a new cluster: every member must answer twice.

use crate::net::peers::handshake::LogIncarnation;
use crate::net::peers::handshake::history::Roster;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The answers of peers that have no cluster either. Nothing of it is stored, so a peer may still change its folder.
///
/// The second calls begin after all first answers, so there is a moment at which all these incarnations exist, and
/// none has a cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct RollCall {
    answers: Roster,
    called_again: ReplicaSet,
    confirmed: ReplicaSet,
}

impl RollCall {
    fn answered(&self) -> ReplicaSet {
        let ids = ReplicaId::all(self.answers.0.len());
        ids.filter(|id| self.answers.0[id.index()].is_some()).collect()
    }

    /// Records that a call of one of these `peers` begins.
    pub(super) fn call(&mut self, peer: ReplicaId, peers: ReplicaSet) {
        if self.answered() == peers {
            self.called_again.insert(peer);
        }
    }

    pub(super) fn record_answer(&mut self, peer: ReplicaId, incarnation: LogIncarnation) {
        if self.answers.0[peer.index()].replace(incarnation) != Some(incarnation) {
            self.called_again = ReplicaSet::NONE;
            self.confirmed = ReplicaSet::NONE;
        } else if self.called_again.contains(peer) {
            self.confirmed.insert(peer);
        }
    }

    /// Returns those of the `peers` whose first answer is missing, or else their second one.
    pub(super) fn missing(&self, peers: ReplicaSet) -> ReplicaSet {
        let silent = peers.without(self.answered());
        if silent.is_empty() { peers.without(self.confirmed) } else { silent }
    }

    /// Returns the roster, once all `peers` have answered twice.
    pub(super) fn result(&self, peers: ReplicaSet) -> Option<Roster> {
        self.missing(peers).is_empty().then(|| self.answers.clone())
    }
}
