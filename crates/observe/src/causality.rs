//! The happened-before order of log entries, as vector clocks (Fidge; Mattern, 1988).

use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};

/// The number of an entry in the log, from 0.
pub type EntryId = u64;

/// How many steps of each replica happened before an event, including the event itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct VectorClock([u32; REPLICAS_MAX]);

impl VectorClock {
    /// Counts one more step of `replica`.
    pub(crate) fn tick(&mut self, replica: ReplicaId) {
        let count = &mut self.0[replica.index()];
        *count = count.saturating_add(1);
    }

    /// Adds the past of another event.
    pub fn join(&mut self, other: &VectorClock) {
        self.0.iter_mut().zip(other.0).for_each(|(mine, theirs)| *mine = (*mine).max(theirs));
    }

    /// Returns how many steps of `replica` are in this past.
    pub fn of(&self, replica: ReplicaId) -> u32 {
        self.0[replica.index()]
    }

    /// Formats the first `replicas` numbers: `R0:2 R1:0 R2:1`.
    pub fn text(&self, replicas: usize) -> String {
        let parts =
            ReplicaId::all(replicas).map(|replica| format!("{replica}:{}", self.of(replica)));
        parts.collect::<Vec<_>>().join(" ")
    }
}

/// The position of an event in the happened-before order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Moment {
    /// The past of the event.
    pub clock: VectorClock,
    /// The replica that took the step. None if no replica took part, as when a message is lost.
    /// Nothing happens after such an event.
    pub at: Option<ReplicaId>,
}

/// The causal relation of one moment to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CausalOrder {
    /// They are the same.
    Same,
    /// The first may have caused the second.
    Before,
    /// The second may have caused the first.
    After,
    /// Neither can have influenced the other.
    Concurrent,
}

impl Moment {
    /// Whether this moment is in the past of `other`.
    fn is_before(&self, other: &Moment) -> bool {
        self.at.is_some_and(|at| self.clock.of(at) <= other.clock.of(at)) && self != other
    }

    /// Returns the relation of this moment to another one of the same run. Two lost messages with
    /// equal pasts count as the same.
    pub fn order(&self, other: &Moment) -> CausalOrder {
        match (self == other, self.is_before(other), other.is_before(self)) {
            (true, ..) => CausalOrder::Same,
            (_, true, _) => CausalOrder::Before,
            (_, _, true) => CausalOrder::After,
            _ => CausalOrder::Concurrent,
        }
    }
}
