//! The instances of each row that access each key.

use std::collections::VecDeque;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::store::keys::{ByKey, KeyAccess, KeyId};
use crate::terms::id::{InstanceId, ReplicaId};

/// The instances below the watermarks of their rows, by key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Index {
    lists: Vec<Lists>,
}

/// The accesses of one key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Lists {
    /// One list for each row that accesses the key.
    rows: Vec<List>,
    /// The number of executed entries that walks met since the lists were last cleaned up.
    stale: usize,
}

impl Index {
    /// Adds an instance that depends on the first `prefix` slots of its own row. The instances of a
    /// row must be added in slot order.
    pub(crate) fn admit(
        &mut self,
        instance: InstanceId,
        prefix: u64,
        accesses: &[KeyAccess],
        is_executed: impl Fn(u64) -> bool,
    ) {
        for access in accesses {
            let key = access.key.index();
            if key >= self.lists.len() {
                self.lists.resize_with(key + 1, Lists::default);
            }
            let lists = &mut self.lists[key].rows;
            let found = lists.iter().position(|list| list.row == instance.replica);
            let place = found.unwrap_or_else(|| {
                lists.push(List::new(instance.replica));
                lists.len() - 1
            });
            let list = &mut lists[place];
            if list.entries.len() > 2 * list.kept + KEPT_MIN {
                list.drop_executed(&is_executed);
            }
            list.push(instance.slot, prefix, access.write);
        }
    }

    /// Returns the accesses of a key in `row`.
    pub(crate) fn list(&self, key: KeyId, row: ReplicaId) -> Option<&List> {
        self.lists.get(key.index())?.rows.iter().find(|list| list.row == row)
    }

    /// Records that a walk met `count` executed entries of a key. If a single walk meets many, the
    /// executed entries at the front of the lists are dropped at once. All other executed entries
    /// are dropped after walks have met as many as the lists have entries. The cleanup then costs
    /// no more than the useless visits that led to it.
    pub(crate) fn report_stale(
        &mut self,
        key: KeyId,
        count: usize,
        is_executed: impl Fn(InstanceId) -> bool,
    ) {
        let Some(Lists { rows, stale }) = self.lists.get_mut(key.index()) else { return };
        *stale += count;
        let all = *stale > rows.iter().map(|list| list.entries.len()).sum();
        for list in rows {
            let row = list.row;
            let is_executed = |slot| is_executed(InstanceId::new(row, slot));
            if all {
                list.drop_executed(is_executed);
            } else if count > STALE_MAX {
                list.trim(is_executed);
            }
        }
        if all {
            *stale = 0;
        }
    }

    /// Forgets the lists of a key. All instances in them must be executed.
    pub(crate) fn forget(&mut self, key: KeyId) {
        if let Some(lists) = self.lists.get_mut(key.index()) {
            *lists = Lists::default();
        }
    }

    /// Returns the last write of a key in `row` before the slot `end`.
    pub(crate) fn write_before(&self, key: KeyId, row: ReplicaId, end: u64) -> Option<u64> {
        let list = self.list(key, row)?;
        list.write_before(end).map(|place| list.entries[place].slot)
    }
}

/// The last instance of each row that accesses each key. This is enough to tell in constant time
/// whether a write depends on all earlier accesses of its row.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Tails {
    /// The slot after that instance; 0 if no instance accesses the key.
    ends: ByKey<u64>,
}

impl Tails {
    /// Creates an empty table for a cluster of `replicas`.
    pub(crate) fn new(replicas: usize) -> Self {
        Self { ends: ByKey::new(replicas) }
    }

    /// Adds an instance that depends on the first `prefix` slots of its own row. The instances of a
    /// row must be added in slot order. Returns the key that the instance covers: the instance
    /// accesses only this key, writes it, and depends on all earlier accesses of the key in its
    /// row.
    pub(crate) fn push(
        &mut self,
        instance: InstanceId,
        prefix: u64,
        accesses: &[KeyAccess],
    ) -> Option<KeyId> {
        let mut covered = None;
        for access in accesses {
            let end = self.ends.row_mut(access.key, instance.replica);
            let before = std::mem::replace(end, instance.slot.saturating_add(1));
            covered = (access.write && before <= prefix).then_some(access.key);
        }
        covered.filter(|_| accesses.len() == 1)
    }

    /// Forgets a key. All its instances must be executed.
    pub(crate) fn forget(&mut self, key: KeyId) {
        self.ends.forget(key);
    }
}

/// The instances of one row that access one key, in slot order.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct List {
    /// The row.
    pub row: ReplicaId,
    entries: VecDeque<AccessEntry>,
    /// The number of entries left after the last cleanup.
    kept: usize,
}

/// An instance that accesses a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct AccessEntry {
    slot: u64,
    /// The distance to the preceding write in entries; 0 if there is none.
    back: u32,
    kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Kind {
    Read,
    Write,
    /// A write that depends on all earlier entries of the list. A search that reaches it reaches
    /// all of them. Every write committed by the protocol is of this kind, since a leader knows its
    /// own row.
    CoveringWrite,
}

impl List {
    fn new(row: ReplicaId) -> Self {
        Self { row, entries: VecDeque::new(), kept: 0 }
    }

    fn push(&mut self, slot: u64, prefix: u64, write: bool) {
        let covers = self.entries.back().is_none_or(|last| last.slot < prefix);
        let kind = match (write, covers) {
            (false, _) => Kind::Read,
            (true, false) => Kind::Write,
            (true, true) => Kind::CoveringWrite,
        };
        self.append(slot, kind);
    }

    fn append(&mut self, slot: u64, kind: Kind) {
        let back = match self.entries.back() {
            None | Some(AccessEntry { kind: Kind::Read, back: 0, .. }) => 0,
            Some(AccessEntry { kind: Kind::Read, back, .. }) => back + 1,
            Some(_) => 1,
        };
        self.entries.push_back(AccessEntry { slot, back, kind });
    }

    /// Drops all executed entries, so that the cost of a key does not grow over time even if some
    /// instance waits.
    fn drop_executed(&mut self, is_executed: impl Fn(u64) -> bool) {
        for AccessEntry { slot, kind, .. } in std::mem::take(&mut self.entries) {
            if !is_executed(slot) {
                self.append(slot, kind);
            }
        }
        self.kept = self.entries.len();
    }

    /// Drops the executed entries at the front.
    fn trim(&mut self, is_executed: impl Fn(u64) -> bool) {
        while self.entries.front().is_some_and(|entry| is_executed(entry.slot)) {
            self.entries.pop_front();
        }
    }

    /// Visits the entries within `slots`, from the last one down to the first covering write. That
    /// write reaches all earlier entries. The walk visits reads only on behalf of a write. After
    /// `FLOOR_AFTER` visits it computes `floor`, which is expensive, and visits nothing below it.
    /// After `VISITS_MAX` visits it stops and returns the next slot; the caller adds a link that
    /// covers this slot and all below it.
    pub(crate) fn walk(
        &self,
        slots: Range<u64>,
        on_behalf_of_write: bool,
        floor: impl Fn() -> u64,
        mut visit: impl FnMut(u64),
    ) -> Option<u64> {
        let mut start = slots.start;
        let mut visited = 0;
        let mut next = self.last_before(slots.end, on_behalf_of_write);
        while let Some(place) = next {
            let entry = self.entries[place];
            if entry.slot < start {
                break;
            }
            if visited == VISITS_MAX {
                return Some(entry.slot);
            }
            visit(entry.slot);
            visited += 1;
            if on_behalf_of_write && visited == FLOOR_AFTER {
                start = start.max(floor());
            }
            next = self.next_down(place, on_behalf_of_write);
        }
        None
    }

    /// Visits the last entry up to `slot` on behalf of a link. Returns the next slot below it that
    /// the entry does not reach, if any.
    pub(crate) fn step(&self, slot: u64, reads: bool, mut visit: impl FnMut(u64)) -> Option<u64> {
        let place = self.last_before(slot.saturating_add(1), reads)?;
        visit(self.entries[place].slot);
        self.next_down(place, reads).map(|next| self.entries[next].slot)
    }

    /// Returns the position of the last entry before the slot `end`; of the last write unless
    /// `reads` is set.
    fn last_before(&self, end: u64, reads: bool) -> Option<usize> {
        if reads { self.position(end).checked_sub(1) } else { self.write_before(end) }
    }

    /// Returns the position of the entry to visit after the one at `place`. `None` if the entry at
    /// `place` reaches all the rest.
    fn next_down(&self, place: usize, reads: bool) -> Option<usize> {
        match self.entries[place].kind {
            Kind::CoveringWrite => None,
            _ if reads => place.checked_sub(1),
            _ => self.preceding_write(place),
        }
    }

    /// Returns the position of the last write before the slot `end`.
    fn write_before(&self, end: u64) -> Option<usize> {
        let last = self.position(end).checked_sub(1)?;
        match self.entries[last].kind {
            Kind::Read => self.preceding_write(last),
            Kind::Write | Kind::CoveringWrite => Some(last),
        }
    }

    fn preceding_write(&self, place: usize) -> Option<usize> {
        let back = self.entries[place].back as usize;
        if back == 0 { None } else { place.checked_sub(back) }
    }

    /// Returns the number of entries before the slot `end`.
    fn position(&self, end: u64) -> usize {
        match self.entries.back() {
            Some(last) if last.slot >= end => {
                self.entries.partition_point(|entry| entry.slot < end)
            }
            _ => self.entries.len(),
        }
    }
}

/// A new entry triggers a cleanup if the list has more than this many entries plus twice those left
/// after the last cleanup. These limits are low in tests, so that small logs reach them.
const KEPT_MIN: usize = if cfg!(test) { 1 } else { 16 };

/// The number of entries that a walk visits before it computes the floor.
const FLOOR_AFTER: usize = if cfg!(test) { 1 } else { 8 };

/// The maximum number of entries that a walk visits.
const VISITS_MAX: usize = if cfg!(test) { 2 } else { 16 };

/// The number of executed entries that a single walk may meet before those at the front are
/// dropped.
const STALE_MAX: usize = if cfg!(test) { 1 } else { 16 };
