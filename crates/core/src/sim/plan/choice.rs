//! Random choices that all parts of a plan share.

use fastrand::Rng;

use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The order in which messages in flight arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeliveryOrder {
    /// Any, with equal probability.
    Any,
    /// Usually one of the oldest.
    Oldest,
    /// Usually one of the newest.
    Newest,
}

/// Returns one of the values, each with the same chance.
pub(in crate::sim) fn one_of<T: Copy, const N: usize>(rng: &mut Rng, values: [T; N]) -> T {
    values[rng.usize(..N)]
}

pub(in crate::sim) fn random_replica(rng: &mut Rng, replicas: usize) -> ReplicaId {
    ReplicaId::from_index(rng.usize(..replicas))
}

/// Returns a random member of a set that is not empty.
pub(super) fn member(rng: &mut Rng, replicas: ReplicaSet) -> ReplicaId {
    replicas.iter().nth(rng.usize(..replicas.len())).expect("the index is below the length")
}
