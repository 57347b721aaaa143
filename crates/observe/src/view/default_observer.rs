//! The replica whose knowledge is shown if the user has not chosen one.
//!
//! Replicas learn of the same instance at different times. Screens, exports and answers therefore
//! describe the state at one replica. All of them use this rule: the replica that knows most, and
//! of several the one with the lowest number. For one instance, its command leader comes before
//! equally informed replicas.

use std::cmp::Reverse;

use crate::view::{InstanceView, View};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

impl View {
    /// Returns the replica that knows most about an instance: the latest phase in the latest epoch. None if
    /// no replica knows the instance.
    pub fn best_informed(&self, id: InstanceId) -> Option<ReplicaId> {
        let phase = |at: ReplicaId| self.replica(at).instances.get(id).map(|known| known.phase);
        let known = ReplicaId::all(self.replicas.len()).filter(|at| phase(*at).is_some());
        most(known, |at| (self.replica(at).membership.number(), phase(at), at == id.replica))
    }

    /// Returns an instance as [`best_informed`](Self::best_informed) has it.
    pub fn best_known(&self, id: InstanceId) -> Option<&InstanceView> {
        self.replica(self.best_informed(id)?).instance(id)
    }

    /// Returns an instance as `observer` has it. A replica of another implementation does not reveal
    /// all that it learns, so the messages of all replicas count there.
    pub fn known_at(&self, observer: ReplicaId, id: InstanceId) -> Option<&InstanceView> {
        if self.config.external { self.best_known(id) } else { self.replica(observer).instance(id) }
    }

    /// Returns the replica that knows most about the execution order: the one that has executed the
    /// most instances.
    pub fn furthest(&self) -> ReplicaId {
        let all = ReplicaId::all(self.replicas.len());
        self.furthest_of(all).expect("a cluster has replicas")
    }

    /// Returns the [`furthest`](Self::furthest) of some replicas. None if there are none.
    fn furthest_of(&self, replicas: impl Iterator<Item = ReplicaId>) -> Option<ReplicaId> {
        most(replicas, |at| self.replica(at).progress())
    }
}

/// Returns the replica with the most knowledge, and of several the one with the lowest number.
fn most<K: Ord>(
    replicas: impl Iterator<Item = ReplicaId>,
    knowledge: impl Fn(ReplicaId) -> K,
) -> Option<ReplicaId> {
    replicas.max_by_key(|at| (knowledge(*at), Reverse(*at)))
}
