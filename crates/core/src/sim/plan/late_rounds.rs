//! The rounds of a run in which a few messages arrive very late.
//!
//! In a random order of delivery, a message is overtaken by dozens of others, but almost never by the
//! hundreds that a cluster needs to truncate and forget an instance. A round therefore freezes some
//! messages on purpose.
//!
//! 1. It freezes the messages on one link, or the messages of one instance or kind to a minority. Random actions and a
//!    few conflicting commands follow.
//! 2. The rest of the cluster executes up to 14 commands, and truncates. Sometimes leaders restart, or a replica
//!    installs a snapshot.
//! 3. The frozen messages arrive, one at a time.

use fastrand::Rng;

use crate::sim::plan::choice::{DeliveryOrder, member, one_of, random_replica};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_protocol::terms::quorum::{Quorums, ReplicaSet};

/// One round. It has three stages: the random actions of the plan, without the frozen messages; the
/// rest of the cluster runs ahead; the frozen messages arrive.
#[derive(Clone, Debug)]
pub struct LateRound {
    /// The frozen messages.
    pub frozen: Vec<Frozen>,
    /// The number of proposals with which the cluster runs ahead.
    pub ahead: u8,
    /// Those that use the keys of the plan, in percent. The others use new keys.
    pub conflicts: u8,
    /// Those before which a timer fires, in percent.
    pub timers: u8,
    /// Those whose leader crashes at once and restarts, in percent.
    pub restarts: u8,
    /// A replica that is cut off during the first half of these proposals.
    pub absent: Option<ReplicaId>,
    /// The order in which the frozen messages arrive.
    pub order: DeliveryOrder,
    /// The chance that one arrives before the effects of the last one have ended, in percent.
    pub haste: u8,
}

/// Messages that are frozen. A field that is `None` matches every message.
#[derive(Clone, Copy, Debug)]
pub struct Frozen {
    /// They are about the first instance that this replica leads in the round.
    pub leader: Option<ReplicaId>,
    /// Their kind.
    pub kind: Option<MessageKind>,
    /// Their sender.
    pub from: Option<ReplicaId>,
    /// Their receivers.
    pub to: ReplicaSet,
}

impl LateRound {
    /// Returns a random round for a cluster in which `leaders` receive the proposals. It may freeze one of
    /// the `kinds`.
    pub(super) fn random(
        quorums: Quorums,
        leaders: ReplicaSet,
        kinds: &[MessageKind],
        rng: &mut Rng,
    ) -> Self {
        let count = one_of(rng, [1, 1, 1, 2]);
        let frozen: Vec<_> =
            (0..count).map(|_| Frozen::random(quorums, leaders, kinds, rng)).collect();
        let candidates = one_of(rng, [frozen[0].to, ReplicaSet::all(quorums.replicas())]);
        Self {
            frozen,
            ahead: rng.u8(4..=14),
            conflicts: one_of(rng, [0, 0, 0, 30]),
            timers: one_of(rng, [0, 20, 60]),
            restarts: one_of(rng, [0, 0, 20, 50]),
            absent: (rng.u8(..4) == 0).then(|| member(rng, candidates)),
            order: one_of(rng, [DeliveryOrder::Oldest, DeliveryOrder::Oldest, DeliveryOrder::Any]),
            haste: one_of(rng, [0, 0, 30]),
        }
    }
}

impl Frozen {
    /// Selects one instance, one link or one kind. An instance or a kind is frozen only on its way to a
    /// minority, so that the others can decide without these messages.
    fn random(quorums: Quorums, leaders: ReplicaSet, kinds: &[MessageKind], rng: &mut Rng) -> Self {
        let replicas = quorums.replicas();
        let leader = member(rng, leaders);
        let mut to: ReplicaSet = rng.bool().then_some(leader).into_iter().collect();
        let size = one_of(rng, [1, quorums.failures(), quorums.failures()]);
        while to.len() < size {
            to.insert(random_replica(rng, replicas));
        }
        let all = Self { leader: None, kind: None, from: None, to };
        match rng.u8(..6) {
            0 => {
                let [from, to] = [0; 2].map(|_| random_replica(rng, replicas));
                Self { from: Some(from), to: ReplicaSet::from_iter([to]), ..all }
            }
            1 => Self { kind: Some(kinds[rng.usize(..kinds.len())]), ..all },
            _ => Self { leader: Some(leader), ..all },
        }
    }
}
