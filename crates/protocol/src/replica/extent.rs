//! Whether a copy of the state fits into a [budget](crate::excerpt). The remembered reads have a small
//! limit of their own, and the other parts grow only with the log.

use crate::excerpt::Budget;
use crate::kv::Store;
use crate::message::SnapshotContent;
use crate::replica::{DurableStore, Replica};

impl<M> Replica<M> {
    /// Returns the store with the outcomes of requests.
    pub(crate) fn store(&self) -> &DurableStore<M> {
        &self.store
    }
}

impl Replica<Store> {
    /// Pays for the conflict index and the snapshots in transit.
    pub(crate) fn volatile_fits_in(&self, budget: &mut Budget) -> bool {
        budget.take(self.known_keys(), 0)
            && self.snapshots.contents().all(|content| {
                let SnapshotContent { executed, values, writes, .. } = content;
                budget.take(1 + executed.len() + values.len() + writes.len(), 0)
                    && budget.take(0, content.bytes())
            })
    }
}

impl DurableStore<Store> {
    /// Pays for the keys, the values and the records of writes.
    pub(crate) fn fits_in(&self, budget: &mut Budget) -> bool {
        self.machine.iter().all(|(key, value)| budget.take_value(key, value))
            && budget.take(self.requests.written_keys(), 0)
            && budget.take(0, self.requests.written_bytes())
    }
}
