//! What a replica knows about the conflicts that a new command would meet. A [node](crate::node) splits its
//! batches by this. Nothing here changes the replica.

use crate::replica::Replica;
use crate::terms::attributes::Dependencies;
use crate::terms::command::{Key, Operation, StateMachine};
use crate::terms::id::InstanceId;
use crate::terms::time::Time;

/// How likely a new command is to delay the others of its instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Contention {
    /// The replica knows no reason.
    Clean,
    /// An own instance with one of its keys waits in a conflict.
    Behind,
    /// It interferes with a recent instance of another leader.
    Contended,
}

impl<M: StateMachine> Replica<M> {
    /// Returns the contention of each operation. The instances in `old` are not recent.
    pub(crate) fn contention<'a>(
        &self,
        operations: impl Iterator<Item = &'a Operation> + Clone,
        mut old: Dependencies,
    ) -> Vec<Contention> {
        // The commands of one leader do not conflict with each other.
        old.add(InstanceId::new(self.id(), u64::MAX));
        self.conflicts.prefetch(&operations.clone().map(Operation::key).collect::<Vec<_>>());
        let of_access = |(key, write): (&Key, bool)| {
            if self.conflicts.interferes_beyond(key, write, &old) {
                Contention::Contended
            } else if self.held.count(key) > 0 {
                Contention::Behind
            } else {
                Contention::Clean
            }
        };
        let highest = |it: &Operation| it.tracked_accesses().map(of_access).max();
        operations.map(|it| highest(it).unwrap_or(Contention::Clean)).collect()
    }

    /// Returns whether the replica would hold back any new commands with several keys.
    pub(crate) fn holds_batches(&self, now: Time) -> bool {
        self.held.has_overdue_batch(now)
    }

    /// Returns whether the replica is trying to decide its own instance in this slot.
    pub(crate) fn is_deciding_slot(&self, slot: u64) -> bool {
        self.attempts.ballot(InstanceId::new(self.id(), slot)).is_some()
    }
}
