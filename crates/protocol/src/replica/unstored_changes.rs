//! The changes of the durable state that the host has not taken yet. See
//! [`journal`](crate::state::journal).

use std::collections::{BTreeMap, BTreeSet};

use crate::replica::{DurableStore, Replica, StoredState};
use crate::state::durable::Durable;
use crate::state::journal::{ChangedInstance, JournalEntry, LogProgress, StoredContents};
use crate::terms::command::{Payload, StateMachine};
use crate::terms::id::InstanceId;
use crate::terms::instance::Instance;
use crate::util::thresholds::{Threshold, Thresholds};

/// The changes since the last entry of the journal.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Unstored {
    /// See [`JournalEntry::earlier`].
    earlier: Vec<JournalEntry>,
    empties_store: bool,
    /// The store after the installation of a snapshot, if the replica has installed one.
    installed: Option<Box<StoredContents>>,
    changed: BTreeSet<InstanceId>,
    /// The instances that were truncated before the host stored their last change.
    truncated: Vec<(InstanceId, Instance)>,
    /// The stored payloads of undecided instances.
    payloads: BTreeMap<InstanceId, Payload>,
    executed: Vec<InstanceId>,
    /// The progress in the last entry.
    progress: LogProgress,
}

impl Unstored {
    /// Returns the changes of a replica whose host has stored `durable`: none.
    pub(super) fn since(durable: &Durable, thresholds: &Thresholds) -> Self {
        Self {
            earlier: Vec::new(),
            empties_store: false,
            installed: None,
            changed: BTreeSet::new(),
            truncated: Vec::new(),
            payloads: BTreeMap::new(),
            executed: Vec::new(),
            progress: LogProgress::reserving(durable, thresholds[Threshold::ReservedSlots]),
        }
    }

    /// Records that the replica executes its whole log again, with an empty store.
    pub(super) fn empty_store(&mut self) {
        self.empties_store = true;
    }

    /// Keeps a truncated instance for the next entry if the last one does not contain it.
    pub(super) fn note_truncation(&mut self, id: InstanceId, instance: Instance) {
        if self.changed.contains(&id) {
            self.truncated.push((id, instance));
        }
    }
}

impl<M: StateMachine> Replica<M> {
    /// Returns the changes of the durable state since the last call, for the journal of the host.
    /// Without [`Options::journaled`](crate::replica::Options::journaled), the result is
    /// empty.
    pub(crate) fn take_journal_entry(&mut self) -> JournalEntry {
        let Some(unstored) = &mut self.unstored else { return JournalEntry::default() };
        let installed = unstored.installed.take();
        let has_progress = installed.is_some()
            || !unstored.earlier.is_empty()
            || !unstored.progress.is_of(&self.durable);
        let progress = has_progress.then(|| {
            let slots = self.options.thresholds[Threshold::ReservedSlots];
            unstored.progress = LogProgress::reserving(&self.durable, slots);
            unstored.progress.clone()
        });
        let truncated = std::mem::take(&mut unstored.truncated).into_iter();
        let changed = std::mem::take(&mut unstored.changed).into_iter().filter_map(|id| {
            // A missing instance is truncated, and already in the list.
            self.durable.instances.get(id).map(|instance| (id, instance.clone()))
        });
        let instances = truncated.chain(changed).map(|(id, instance)| {
            let is_payload_stored = store_payload(&mut unstored.payloads, id, &instance);
            ChangedInstance { id, instance, is_payload_stored }
        });
        let instances = instances.collect();
        let executed = std::mem::take(&mut unstored.executed);
        let empties_store = std::mem::take(&mut unstored.empties_store);
        let earlier = std::mem::take(&mut unstored.earlier);
        JournalEntry { earlier, empties_store, installed, instances, executed, progress }
    }

    /// Records that an instance changes. Every change of an instance follows such a call, except
    /// its execution and its truncation.
    pub(super) fn note_change(&mut self, id: InstanceId) {
        if let Some(unstored) = &mut self.unstored {
            unstored.changed.insert(id);
        }
    }

    /// Records that the replica has just installed a snapshot, with this store. The next entry
    /// contains the complete log.
    pub(super) fn note_installation(&mut self, installed: Option<Box<StoredContents>>) {
        if let Some(unstored) = &mut self.unstored {
            unstored.installed = installed;
            unstored.changed.extend(self.durable.instances.iter().map(|(id, _)| id));
        }
    }

    /// Takes over the unstored changes of this replica in the previous epoch.
    pub(super) fn continue_journal(&mut self, old: &mut Self) {
        let Some(unstored) = &mut self.unstored else { return };
        let mut last = old.take_journal_entry();
        if last.installed.is_some() || last.empties_store {
            // An entry replaces the store at most once, at its beginning.
            unstored.installed = Some(Box::new(self.store.image().contents));
        } else {
            unstored.earlier = std::mem::take(&mut last.earlier);
            unstored.earlier.push(last);
        }
    }

    /// Records that an instance was executed.
    pub(super) fn note_execution(&mut self, id: InstanceId) {
        if let Some(unstored) = &mut self.unstored {
            unstored.executed.push(id);
        }
    }
}

impl<M: StateMachine + Clone> Replica<M> {
    /// Returns a copy of the state that the journal rebuilds. Call this only directly after
    /// `Replica::take_journal_entry`, because the copy contains all later changes. `None` without
    /// [`Options::journaled`](crate::replica::Options::journaled).
    pub fn copy_journaled(&self) -> Option<StoredState<M>> {
        let reserved = self.unstored.as_ref()?.progress.reserved;
        let DurableStore { machine, requests, executed } = &self.store;
        let (machine, requests) = (machine.clone(), requests.copy_writes());
        let store = DurableStore { machine, requests, executed: *executed };
        Some(StoredState { durable: self.durable.clone(), store, reserved })
    }

    /// Returns the number of items that [`Replica::copy_journaled`] copies, in addition to the state
    /// machine.
    pub fn journaled_items(&self) -> usize {
        let records = self.store.requests.remembered();
        let writes = records.long_writes().saturating_add(records.dropped_numbers());
        writes.saturating_add(self.durable.instances.len() + self.write_records())
    }
}

/// Records that the host stores an instance. Returns whether it has stored the same payload before.
fn store_payload(
    stored: &mut BTreeMap<InstanceId, Payload>,
    id: InstanceId,
    instance: &Instance,
) -> bool {
    let Some(payload) = &instance.payload else { return false };
    // The payload of a decided instance does not change, and the instance rarely does.
    let before = if instance.phase.is_committed() {
        stored.remove(&id)
    } else {
        stored.insert(id, payload.clone())
    };
    before.is_some_and(|before| before.ptr_eq(payload))
}
