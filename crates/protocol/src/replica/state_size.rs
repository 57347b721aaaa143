//! Whether a copy of the state fits into a [budget](crate::host::excerpt). The remembered reads have a small
//! limit of their own, and the other parts grow only with the log.

use crate::image::DraftImage;
use crate::replica::{DurableStore, Replica};
use crate::store::kv::Store;
use crate::terms::command::{Key, Value};
use crate::terms::instance::Instance;
use crate::terms::message::SnapshotContent;

/// The bytes that a copy may still take. Each item costs some, so a budget also limits their number.
#[derive(Debug)]
pub(crate) struct Budget(pub u64);

impl Budget {
    /// Pays for `items` that contain `bytes`. Returns `false` if too little is left.
    pub(crate) fn take(&mut self, items: usize, bytes: u64) -> bool {
        let left = self.0.checked_sub(items as u64 * ITEM_BYTES + bytes);
        self.0 = left.unwrap_or(0);
        left.is_some()
    }

    /// Pays for a key and its value.
    pub(crate) fn take_value(&mut self, key: &Key, value: &Value) -> bool {
        self.take(1, (key.len() + value.len()) as u64)
    }

    pub(crate) fn take_instance(&mut self, instance: &Instance) -> bool {
        let commands = instance.payload.as_ref().map_or(0, |payload| payload.commands().len());
        // The ballots and the attributes are as large as four commands.
        self.take(4 + commands, instance.bytes())
    }
}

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
            && self.snapshots.draft().is_none_or(|draft| {
                let DraftImage { values, swept, writes, executed, .. } = draft;
                let mut records = swept.iter().chain(writes.former.values().flatten());
                values
                    .former
                    .iter()
                    .all(|(key, it)| budget.take_value(key, &it.clone().unwrap_or_default()))
                    && budget.take(swept.len() + writes.former.len(), 0)
                    && records.all(|it| budget.take(0, it.bytes()))
                    && executed.iter().all(|it| budget.take(1, it.payload.bytes()))
            })
    }
}

impl DurableStore<Store> {
    /// Pays for the keys, the values and the records of writes.
    pub(crate) fn fits_in(&self, budget: &mut Budget) -> bool {
        self.machine.iter().all(|(key, value)| budget.take_value(key, value))
            && budget.take(self.requests.written_keys(), 0)
            && budget.take(self.requests.remembered().dropped_numbers(), 0)
            && budget.take(0, self.requests.written_bytes())
    }
}

/// The cost of a key, a command or a record, besides its bytes.
const ITEM_BYTES: u64 = 100;
