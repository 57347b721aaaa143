//! Checks epochs, and the messages and states that contain them.

use crate::state::validity::{COUNT_MAX, ClusterRange};
use crate::terms::epoch::{Epoch, Incarnation, Member, Membership, Seal, Standing};
use crate::terms::id::{REPLICAS_MAX, ReplicaId};
use crate::terms::message::ChangeMessage;
use crate::terms::quorum::CLUSTER_SIZES;

/// The longest endpoint in bytes: the name of a host, and a port.
pub const ENDPOINT_MAX: usize = 300;

/// Whether a cluster can have these members.
pub fn are_members(members: &[Member]) -> bool {
    CLUSTER_SIZES.contains(&members.len())
        && members.iter().all(|it| it.endpoint.len() <= ENDPOINT_MAX)
}

impl Epoch {
    /// Whether a cluster can have this epoch. Its other methods rely on this.
    pub fn is_valid(&self) -> bool {
        (1..COUNT_MAX).contains(&self.number)
            && are_members(&self.members)
            && CLUSTER_SIZES.contains(&self.previous_size)
            && ClusterRange(REPLICAS_MAX).prefixes(&self.earlier)
            && ReplicaId::all(self.previous_size).all(|row| self.earlier.prefix(row) > 0)
    }
}

impl ClusterRange {
    /// Whether `next` can follow the epoch of a replica.
    pub(crate) fn successor(self, own: &Membership, next: &Epoch) -> bool {
        next.is_valid()
            && next.number - 1 == own.number()
            && next.previous_size == self.0
            && next.cut().covers(&own.base())
    }

    /// Whether the replica `id` can have this state.
    pub(crate) fn membership(self, id: ReplicaId, own: &Membership) -> bool {
        let is_seal = |Seal { limit, promised, wanted, vote, decision }: &Seal| {
            self.prefixes(limit)
                && self.ballot(*promised)
                && are_members(wanted)
                && vote
                    .iter()
                    .all(|(ballot, next)| self.ballot(*ballot) && self.successor(own, next))
                && decision.iter().all(|next| self.successor(own, next))
        };
        let is_own = |it: &Epoch| {
            it.is_valid()
                && it.members.len() == self.0
                && it.names(id, own.incarnation)
                && own.started.contains(id)
        };
        let is_founder = own.incarnation == Incarnation::FOUNDER;
        let has_place = own.epoch.as_deref().map_or(is_founder, is_own);
        let has_valid_standing = match &own.standing {
            Standing::Member => has_place,
            Standing::Joining => !is_founder && *own == Membership::joining(own.incarnation),
            Standing::Removed(by) => has_place && by.is_valid(),
        };
        has_valid_standing && self.replicas(own.started) && own.seal.as_deref().is_none_or(is_seal)
    }

    /// Whether a replica can send this message.
    pub fn change(self, message: &ChangeMessage) -> bool {
        let is_valid = match message {
            ChangeMessage::Seal { wanted, .. } => are_members(wanted),
            ChangeMessage::SealReply { limit, vote, .. } => {
                self.prefixes(limit)
                    && vote.iter().all(|(ballot, next)| self.ballot(*ballot) && next.is_valid())
            }
            ChangeMessage::Close { next, .. } | ChangeMessage::Closed { next } => next.is_valid(),
            ChangeMessage::Started { epoch, started } => {
                epoch.is_valid() && Self(epoch.members.len()).replicas(*started)
            }
            ChangeMessage::CloseReply { .. } | ChangeMessage::FetchEpoch => true,
        };
        is_valid && message.ballot().is_none_or(|ballot| self.ballot(ballot))
    }
}
