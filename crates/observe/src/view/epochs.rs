//! The epochs of a cluster as the monitor sees them: the latest one, the change that ends it, and where
//! each replica stands. See [`membership`](epaxos_protocol::membership).

use std::sync::Arc;

use strum::Display;

use crate::events::log::EntryId;
use crate::view::{ReplicaView, View};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::epoch::{Epoch, Standing};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::quorum::Quorums;

/// Why a replica does not simply work in the latest epoch.
#[derive(Clone, Copy, Debug, Display, PartialEq, Eq)]
#[strum(serialize_all = "lowercase")]
pub enum MemberState {
    /// It began with an empty disk, and has heard of no epoch that names it.
    Joining,
    /// It leads nothing, and waits for the cut.
    Sealed,
    /// It knows the cut, and has not left its epoch.
    Draining,
    /// It waits for a snapshot of a later epoch.
    Fetching,
    /// It does not know that its epoch has ended.
    Outdated,
    /// An epoch is established without it.
    Removed,
}

/// How far the most advanced replica has come in a change.
#[derive(Clone, Copy, Debug, Display, PartialEq, Eq)]
#[strum(serialize_all = "lowercase")]
pub enum ChangePhase {
    /// A replica is sealed, and none knows the cut.
    Sealing,
    /// The cut is decided, and no replica has started the next epoch.
    Draining,
    /// Fewer than a majority have started the latest epoch.
    Starting,
}

impl View {
    /// Returns the latest epoch that a replica has started. `None` is epoch 0.
    pub fn epoch(&self) -> Option<&Epoch> {
        let started = self.replicas.iter().filter_map(|it| it.membership.epoch.as_deref());
        started.max_by_key(|epoch| epoch.number)
    }

    /// Returns the number of the [latest epoch](Self::epoch).
    pub fn epoch_number(&self) -> u64 {
        self.epoch().map_or(0, |epoch| epoch.number)
    }

    /// Returns the size and the quorums of the [latest epoch](Self::epoch).
    pub fn quorums(&self) -> Quorums {
        self.epoch().map_or(self.config.options.quorums, Epoch::quorums)
    }

    /// Returns the epoch after the latest one, if it is decided.
    pub fn next_epoch(&self) -> Option<&Epoch> {
        self.epoch_history.decided.get(&(self.epoch_number() + 1)).map(Arc::as_ref)
    }

    /// Returns the decided epochs that the monitor has seen, the oldest first.
    pub fn epochs(&self) -> impl DoubleEndedIterator<Item = &Epoch> {
        self.epoch_history.decided.values().map(Arc::as_ref)
    }

    /// Returns the entry that made an instance a no-op beyond the cut before the epoch `next`.
    pub fn voided_at(&self, next: u64, id: InstanceId) -> Option<EntryId> {
        self.epoch_history.voided.get(&(next, id)).copied()
    }

    /// Returns the replicas that vote in an epoch while they are up.
    pub fn replicas_in(&self, epoch: u64) -> impl Iterator<Item = ReplicaId> + Clone {
        self.ids().filter(move |id| self.replica(*id).is_in(epoch))
    }

    /// Returns the phase of the change that runs, if any.
    pub fn change_phase(&self) -> Option<ChangePhase> {
        let present = || self.replicas_in(self.epoch_number()).map(|id| self.replica(id));
        if self.next_epoch().is_some() {
            Some(ChangePhase::Draining)
        } else if present().any(|it| it.limit().is_some()) {
            Some(ChangePhase::Sealing)
        } else {
            let is_established = present().count() >= self.quorums().slow()
                || present().any(|it| it.membership.is_established());
            (self.epoch().is_some() && !is_established).then_some(ChangePhase::Starting)
        }
    }

    /// Returns the part of a replica in a change. `None` if it simply works in the latest epoch.
    pub fn member_state(&self, id: ReplicaId) -> Option<MemberState> {
        let ReplicaView { membership, fetching, .. } = self.replica(id);
        Some(match membership.standing {
            _ if fetching.is_some() => MemberState::Fetching,
            Standing::Removed(_) => MemberState::Removed,
            Standing::Joining => MemberState::Joining,
            _ if membership.decision().is_some() => MemberState::Draining,
            _ if membership.seal.is_some() => MemberState::Sealed,
            _ if membership.number() < self.epoch_number() => MemberState::Outdated,
            Standing::Member => return None,
        })
    }

    /// Returns the epoch of the instance that a name means: the latest in which a replica has one. The
    /// name of a no-op beyond a cut can return in the next epoch.
    pub fn epoch_of(&self, id: InstanceId) -> Option<u64> {
        let holders = self.replicas.iter().filter(|it| it.instance(id).is_some());
        holders.map(|it| it.membership.number()).max()
    }
}

impl ReplicaView {
    /// Whether the replica votes in this epoch while it is up.
    pub fn is_in(&self, epoch: u64) -> bool {
        self.membership.is_member() && self.membership.number() == epoch
    }

    /// Returns whether the replica accepts commands, as far as its events show.
    pub fn serves(&self, id: ReplicaId) -> bool {
        let own = &self.membership;
        self.is_available()
            && self.lagging.is_none()
            && self.fetching.is_none()
            && own.is_member()
            && own.decision().is_none_or(|next| next.names(id, own.incarnation))
    }

    /// Whether an epoch is established without the replica.
    pub fn is_removed(&self) -> bool {
        matches!(self.membership.standing, Standing::Removed(_))
    }

    /// Returns the slots in which the replica still votes, if it is sealed. With the decision, these are
    /// the cut.
    pub fn limit(&self) -> Option<&Dependencies> {
        self.membership.seal.as_ref().map(|seal| &seal.limit)
    }

    /// Returns its epoch and the number of its executed instances. The greater pair knows more of the order.
    pub fn progress(&self) -> (u64, u64) {
        (self.membership.number(), self.executed_total())
    }

    /// Whether the replica has executed an instance, or has a snapshot with its effect.
    pub fn has_executed(&self, id: InstanceId) -> bool {
        self.truncated.contains(id)
            || self.instance(id).is_some_and(|it| it.phase == Phase::Executed)
    }
}
