//! Whether a [change of the members](crate::membership) could finish. A seal cannot be undone, so the
//! caller checks this first. Safety does not depend on it.

use std::sync::Arc;

use crate::replica::Options;
use crate::terms::epoch::{ChangeRequest, Incarnation, Membership, Standing};
use crate::terms::id::ReplicaId;
use crate::terms::quorum::{CLUSTER_SIZES, Quorums, ReplicaSet};

/// What a running replica says about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberReport {
    /// Its epoch and its incarnation.
    pub membership: Arc<Membership>,
    /// Whether it needs a snapshot.
    pub is_lagging: bool,
    /// Whether it would stay out of a recovery in a drain; see [`MayHideConflict`](crate::event::Reason::MayHideConflict).
    pub withholds: bool,
}

/// Why a change does not begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The receiver of the request takes no part in the cluster.
    #[error("{0} is not a member; ask another replica")]
    NotAMember(ReplicaId),
    /// A1: the request names another epoch.
    #[error(
        "the request is for epoch {0}, but the replica is in epoch {1}; look at the members again"
    )]
    OtherEpoch(u64, u64),
    /// A change has begun.
    #[error("a change already ends epoch {0}; wait until it has finished")]
    Sealed(u64),
    /// A2: no cluster has this size.
    #[error("a cluster has 3, 5, 7 or 9 replicas, not {0}")]
    Size(usize),
    /// A2: an option excludes the size.
    #[error("a cluster with a single acceptor must keep 3 replicas")]
    SingleAcceptor,
    /// A3: the list keeps too few members.
    #[error(
        "only {kept} of the {size} members would have the data, which is no majority; add or replace \
         fewer replicas at a time"
    )]
    TooManyNew {
        /// The number of members that continue.
        kept: usize,
        /// The size of the list.
        size: usize,
    },
    /// A4: a new member does not wait for its admission.
    #[error(
        "{0} is not an empty replica that waits to join; start it with --join and an empty directory"
    )]
    NotJoining(ReplicaId),
    /// A3, A5: too few members work.
    #[error(
        "the change needs {needed} working replicas among {among}, but has only {working}; start the \
         others, and let them catch up"
    )]
    NoMajority {
        /// The members that count.
        among: ReplicaSet,
        /// Those that work.
        working: ReplicaSet,
        /// How many must work.
        needed: usize,
    },
}

impl ChangeRequest {
    /// Checks what the receiver of the request can tell alone. It has these options and this state.
    /// Returns the members that continue.
    pub fn check(&self, options: &Options, own: &Membership) -> Result<ReplicaSet, Refusal> {
        let size = self.members.len();
        require(own.is_member(), Refusal::NotAMember(options.id))?;
        require(self.epoch == own.number(), Refusal::OtherEpoch(self.epoch, own.number()))?;
        require(own.seal.is_none(), Refusal::Sealed(self.epoch))?;
        require(CLUSTER_SIZES.contains(&size), Refusal::Size(size))?;
        require(options.permits_size(size), Refusal::SingleAcceptor)?;

        let present = own.members(options.quorums.replicas());
        let mut kept = ReplicaSet::NONE;
        for (id, wanted) in ReplicaId::all(size).zip(&self.members) {
            if present.get(id.index()).is_some_and(|it| it.incarnation == wanted.incarnation) {
                kept.insert(id);
            } else {
                require(wanted.incarnation != Incarnation::FOUNDER, Refusal::NotJoining(id))?;
            }
        }
        let needed = options.rules.membership.continuing(Quorums::new(size));
        require(kept.len() >= needed, Refusal::TooManyNew { kept: kept.len(), size })?;
        Ok(kept)
    }

    /// Checks rules A1 to A5. `report` returns the answer at the wanted endpoint of an ID, or at the
    /// present one if the list drops the ID. A member that is replaced thus counts as failed.
    pub fn admit(
        &self,
        options: &Options,
        own: &Membership,
        report: impl Fn(ReplicaId) -> Option<MemberReport>,
    ) -> Result<(), Refusal> {
        let kept = self.check(options, own)?;
        for id in ReplicaSet::all(self.members.len()).without(kept).iter() {
            let waits = report(id).is_some_and(|MemberReport { membership, .. }| {
                membership.standing == Standing::Joining
                    && membership.incarnation == self.members[id.index()].incarnation
            });
            require(waits, Refusal::NotJoining(id))?;
        }

        let majority = |among: ReplicaSet, needed, helps: fn(&MemberReport) -> bool| {
            let works = |it: MemberReport| {
                let is_present = it.membership.is_member() && it.membership.number() == self.epoch;
                is_present && !it.is_lagging && helps(&it)
            };
            let working: ReplicaSet =
                among.iter().filter(|id| report(*id).is_some_and(works)).collect();
            require(working.len() >= needed, Refusal::NoMajority { among, working, needed })
        };
        let present = own.epoch.as_ref().map_or(options.quorums, |epoch| epoch.quorums());
        majority(ReplicaSet::all(present.replicas()), present.slow(), |it| !it.withholds)?;
        majority(
            kept,
            options.rules.membership.continuing(Quorums::new(self.members.len())),
            |_| true,
        )
    }
}

fn require(condition: bool, refusal: Refusal) -> Result<(), Refusal> {
    if condition { Ok(()) } else { Err(refusal) }
}
