//! The instance space: the two-dimensional log, with one row per replica.

use std::collections::{BTreeMap, VecDeque, btree_map};
use std::hash::{Hash, Hasher};
use std::ops::{Index, Range};

use serde::{Deserialize, Serialize};

use crate::terms::id::{InstanceId, ReplicaId};

/// A sparse map from slots to values, in slot order. Made for slots that are added and removed
/// roughly in order: these lie side by side in a ring buffer, and are found without a search. A slot
/// far from the others is stored in a tree. Access to it is slower, but it takes no more memory.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Row<T> {
    /// The slots from `start` on. The first and the last one have a value.
    window: VecDeque<Option<T>>,
    start: u64,
    /// The slots outside the window.
    outliers: BTreeMap<u64, T>,
    len: usize,
}

impl<T> Default for Row<T> {
    fn default() -> Self {
        Self { window: VecDeque::new(), start: 0, outliers: BTreeMap::new(), len: 0 }
    }
}

impl<T> Row<T> {
    /// Returns the value of `slot`.
    #[inline]
    pub fn get(&self, slot: u64) -> Option<&T> {
        match self.window.get(self.index(slot)) {
            Some(value) => value.as_ref(),
            None if self.outliers.is_empty() => None,
            None => self.outlier(slot),
        }
    }

    #[cold]
    fn outlier(&self, slot: u64) -> Option<&T> {
        self.outliers.get(&slot)
    }

    /// Returns a mutable reference to the value of `slot`; `None` if the slot has no value.
    pub(crate) fn get_mut(&mut self, slot: u64) -> Option<&mut T> {
        match self.window.get_mut(self.index(slot)) {
            Some(value) => value.as_mut(),
            None => self.outliers.get_mut(&slot),
        }
    }

    /// Returns the value of `slot`. Inserts the result of `new` if it has none.
    #[inline]
    fn get_or_insert_with(&mut self, slot: u64, new: impl FnOnce() -> T) -> &mut T {
        let index = self.make_room(slot);
        if index >= self.window.len() {
            return self.outlier_or_insert_with(slot, new);
        }
        let value = &mut self.window[index];
        self.len += usize::from(value.is_none());
        value.get_or_insert_with(new)
    }

    #[cold]
    fn outlier_or_insert_with(&mut self, slot: u64, new: impl FnOnce() -> T) -> &mut T {
        self.len += usize::from(!self.outliers.contains_key(&slot));
        self.outliers.entry(slot).or_insert_with(new)
    }

    /// Sets the value of `slot`, and returns the previous one.
    #[inline]
    pub fn insert(&mut self, slot: u64, value: T) -> Option<T> {
        let index = self.make_room(slot);
        let before = match self.window.get_mut(index) {
            Some(before) => before.replace(value),
            None => self.outliers.insert(slot, value),
        };
        self.len += usize::from(before.is_none());
        before
    }

    /// Removes the value of `slot`, and returns it.
    #[inline]
    pub fn remove(&mut self, slot: u64) -> Option<T> {
        self.get(slot)?;
        self.len -= 1;
        let removed = match self.window.get_mut(self.index(slot)) {
            Some(value) => value.take(),
            None => self.outliers.remove(&slot),
        };
        self.trim();
        removed
    }

    /// Returns all values in slot order.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = (u64, &T)> {
        self.iter_from(0)
    }

    /// Returns the values from `slot` on, in slot order.
    #[inline]
    fn iter_from(&self, slot: u64) -> impl DoubleEndedIterator<Item = (u64, &T)> {
        let skipped = as_index(slot.saturating_sub(self.start));
        let outliers = (!self.outliers.is_empty()).then(|| self.outliers_from(slot));
        RowIterator { row: self, indices: skipped..self.window.len(), outliers }
    }

    /// Returns the outliers from `slot` on: those before the window, and those after it.
    #[cold]
    #[expect(clippy::unnecessary_box_returns, reason = "the iterator stores the box")]
    fn outliers_from(&self, slot: u64) -> Box<[btree_map::Range<'_, u64, T>; 2]> {
        let middle = self.start.max(slot);
        Box::new([self.outliers.range(slot..middle), self.outliers.range(middle..)])
    }

    /// Returns all values in any order, to change them.
    fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.window.iter_mut().flatten().chain(self.outliers.values_mut())
    }

    /// Returns the number of values.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether the row has no values.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the index of a slot in the window. For all other slots, it is beyond the end.
    fn index(&self, slot: u64) -> usize {
        as_index(slot.wrapping_sub(self.start))
    }

    /// Returns the [index](Row::index) of a slot that is about to get a value.
    #[inline]
    fn make_room(&mut self, slot: u64) -> usize {
        let (index, len) = (self.index(slot), self.window.len());
        if index == len
            && slot >= self.start
            && len < self.window.capacity()
            && self.outliers.is_empty()
        {
            self.window.push_back(None);
        } else if index >= len {
            self.extend_to(slot);
        }
        self.index(slot)
    }

    /// Extends the window to a slot outside it, unless that is too far. An empty window moves there.
    #[inline(never)]
    fn extend_to(&mut self, slot: u64) {
        if self.window.is_empty() {
            self.start = slot;
        }
        let (len, is_before) = (self.window.len(), slot < self.start);
        let added = if is_before { slot..=self.start - 1 } else { self.start + len as u64..=slot };
        let count = as_index(added.end() - added.start()).saturating_add(1);
        if count > EXTENSION_MAX {
            return;
        }
        if len + count > self.window.capacity() {
            // A ring buffer uses all its memory in turn, so a large one grows by only half.
            self.window.reserve_exact(count.max(len.clamp(4, EXTENSION_MAX)).max(len / 2));
        }
        for _ in 0..count {
            if is_before { self.window.push_front(None) } else { self.window.push_back(None) }
        }
        self.start = self.start.min(slot);
        if !self.outliers.is_empty() {
            for slot in added {
                let index = self.index(slot);
                self.window[index] = self.outliers.remove(&slot);
            }
        }
    }

    /// Removes the slots without a value from both ends of the window.
    fn trim(&mut self) {
        while let Some(None) = self.window.back() {
            self.window.pop_back();
        }
        while let Some(None) = self.window.front() {
            self.window.pop_front();
            self.start += 1;
        }
        if self.window.capacity() > SPARE_MAX + 4 * self.window.len() {
            self.window.shrink_to_fit();
        }
    }
}

/// The values of a part of a row. Most rows are short, so the iterator must be cheap to create.
struct RowIterator<'a, T> {
    row: &'a Row<T>,
    /// The remaining part of the window.
    indices: Range<usize>,
    /// The remaining outliers before and after the window. `None` if the row has none.
    outliers: Option<Box<[btree_map::Range<'a, u64, T>; 2]>>,
}

impl<'a, T> Iterator for RowIterator<'a, T> {
    type Item = (u64, &'a T);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let mut outlier = |side: usize| next_outlier(&mut self.outliers.as_mut()?[side]);
        let in_window = || self.indices.find_map(|index| entry(self.row, index));
        outlier(0).or_else(in_window).or_else(|| outlier(1))
    }
}

impl<T> DoubleEndedIterator for RowIterator<'_, T> {
    fn next_back(&mut self) -> Option<Self::Item> {
        let mut in_window = || self.indices.by_ref().rev().find_map(|index| entry(self.row, index));
        let Some([before, after]) = self.outliers.as_deref_mut() else { return in_window() };
        let last = after.next_back().map(copy_slot).or_else(in_window);
        last.or_else(|| before.next_back().map(copy_slot))
    }
}

#[cold]
fn next_outlier<'a, T>(outliers: &mut btree_map::Range<'a, u64, T>) -> Option<(u64, &'a T)> {
    outliers.next().map(copy_slot)
}

/// Returns the slot and the value at an index of the window.
fn entry<T>(row: &Row<T>, index: usize) -> Option<(u64, &T)> {
    Some((row.start + index as u64, row.window[index].as_ref()?))
}

/// Compares the values, not where they are stored.
impl<T: PartialEq> PartialEq for Row<T> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && self.iter().eq(other.iter())
    }
}

impl<T: Eq> Eq for Row<T> {}

impl<T: Hash> Hash for Row<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.len.hash(state);
        self.iter().for_each(|entry| entry.hash(state));
    }
}

fn copy_slot<'a, T>((slot, value): (&'a u64, &'a T)) -> (u64, &'a T) {
    (*slot, value)
}

fn as_index(offset: u64) -> usize {
    usize::try_from(offset).unwrap_or(usize::MAX)
}

/// The maximum number of slots by which one new value extends the window.
const EXTENSION_MAX: usize = 128;

/// After a peak, a row keeps memory for at most this many slots.
const SPARE_MAX: usize = 8192;

/// A sparse map from instances to values: one row per replica, in slot order.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Rows<T> {
    rows: Vec<Row<T>>,
    /// The number of values in all rows.
    len: usize,
}

impl<T> Rows<T> {
    /// Creates empty rows for a cluster of `replicas`.
    pub fn new(replicas: usize) -> Self {
        Self { rows: (0..replicas).map(|_| Row::default()).collect(), len: 0 }
    }

    /// Returns the number of rows.
    pub fn rows(&self) -> usize {
        self.rows.len()
    }

    /// Adds empty rows until there are at least `rows`.
    pub fn widen(&mut self, rows: usize) {
        self.rows.resize_with(rows.max(self.rows.len()), Row::default);
    }

    /// Returns the value of `instance`.
    #[inline]
    pub fn get(&self, instance: InstanceId) -> Option<&T> {
        self.rows[instance.replica.index()].get(instance.slot)
    }

    /// Returns a mutable reference to the value of `instance`; `None` if it has no value.
    pub fn get_mut(&mut self, instance: InstanceId) -> Option<&mut T> {
        self.rows[instance.replica.index()].get_mut(instance.slot)
    }

    /// Returns the value of `instance`. Inserts the result of `new` if it has none.
    #[inline]
    pub fn get_or_insert_with(&mut self, instance: InstanceId, new: impl FnOnce() -> T) -> &mut T {
        self.rows[instance.replica.index()].get_or_insert_with(instance.slot, || {
            let value = new();
            self.len += 1;
            value
        })
    }

    /// Sets the value of `instance`, and returns the previous one.
    #[inline]
    pub fn insert(&mut self, instance: InstanceId, value: T) -> Option<T> {
        let before = self.rows[instance.replica.index()].insert(instance.slot, value);
        self.len += usize::from(before.is_none());
        before
    }

    /// Removes the value of `instance`, and returns it.
    #[inline]
    pub fn remove(&mut self, instance: InstanceId) -> Option<T> {
        let row = &mut self.rows[instance.replica.index()];
        row.get(instance.slot)?;
        self.len -= 1;
        row.remove(instance.slot)
    }

    /// Returns the values of a row in slot order.
    pub fn row(&self, replica: ReplicaId) -> impl DoubleEndedIterator<Item = (u64, &T)> {
        self.rows[replica.index()].iter()
    }

    /// Returns the first slot of a row that has a value.
    pub fn first(&self, replica: ReplicaId) -> Option<u64> {
        self.row(replica).next().map(|(slot, _)| slot)
    }

    /// Returns the values of a row from `slot` on, in slot order.
    pub fn row_from(
        &self,
        replica: ReplicaId,
        slot: u64,
    ) -> impl DoubleEndedIterator<Item = (u64, &T)> {
        self.rows[replica.index()].iter_from(slot)
    }

    /// Removes the values of a row before slot `end`.
    pub fn remove_before(&mut self, replica: ReplicaId, end: u64) {
        while let Some(slot) = self.first(replica).filter(|slot| *slot < end) {
            self.remove(InstanceId::new(replica, slot));
        }
    }

    /// Removes all values.
    pub fn clear(&mut self) {
        self.rows.fill_with(Row::default);
        self.len = 0;
    }

    /// Returns all values, row by row.
    pub fn iter(&self) -> impl Iterator<Item = (InstanceId, &T)> {
        let used = self.rows.iter().enumerate().filter(|(_, slots)| !slots.is_empty());
        used.flat_map(|(row, slots)| {
            let row = ReplicaId::from_index(row);
            slots.iter().map(move |(slot, value)| (InstanceId::new(row, slot), value))
        })
    }

    /// Returns all values in any order, to change them.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.rows.iter_mut().flat_map(Row::values_mut)
    }

    /// Returns the number of values.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Returns whether there are no values.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }
}

impl<T> Index<InstanceId> for Rows<T> {
    type Output = T;

    fn index(&self, instance: InstanceId) -> &T {
        self.get(instance).expect("the instance has a value")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// A change of a row.
    #[derive(Clone, Debug)]
    enum Change {
        Insert(u64),
        GetOrInsert(u64),
        Remove(u64),
    }

    fn slot() -> impl Strategy<Value = u64> {
        prop_oneof![
            4 => 0..200u64,
            2 => 150..1_000u64,
            // Few slots, so that removals find values, and the window empties and moves.
            4 => (0..6u64).prop_map(|slot| slot * 100),
            1 => Just(u64::MAX - 1),
            1 => Just(u64::MAX),
            1 => 1u64 << 40..1u64 << 41,
        ]
    }

    fn change() -> impl Strategy<Value = Change> {
        prop_oneof![
            slot().prop_map(Change::Insert),
            slot().prop_map(Change::GetOrInsert),
            slot().prop_map(Change::Remove),
        ]
    }

    #[test]
    fn a_row_that_starts_far_ahead_stores_its_slots_in_its_window() {
        for begin in [0, 5, (1 << 56) + 7, u64::MAX - 1000] {
            let mut row = Row::default();
            for slot in begin..begin + 1000 {
                row.insert(slot, slot);
                assert!(
                    row.outliers.is_empty() && row.window.capacity() <= 16,
                    "{slot} from {begin}"
                );
                if slot >= begin + 10 {
                    assert_eq!(row.remove(slot - 10), Some(slot - 10));
                }
            }
        }
    }

    #[test]
    fn a_row_releases_its_memory_after_a_peak() {
        let mut row = Row::default();
        (0..100_000).for_each(|slot| _ = row.insert(slot, ()));
        assert!(row.window.capacity() <= 150_000);
        (0..100_000).for_each(|slot| _ = row.remove(slot));
        assert!(row.window.capacity() <= SPARE_MAX);
    }

    proptest! {
        #[test]
        #[ignore = "long"]
        fn long_a_row_is_a_map(
            changes in proptest::collection::vec(change(), 0..200),
            from in slot(),
        ) {
            let (mut row, mut map) = (Row::default(), BTreeMap::new());
            for (value, change) in changes.into_iter().enumerate() {
                match change {
                    Change::Insert(slot) => {
                        prop_assert_eq!(row.insert(slot, value), map.insert(slot, value));
                    }
                    Change::GetOrInsert(slot) => {
                        let made = *row.get_or_insert_with(slot, || value);
                        prop_assert_eq!(made, *map.entry(slot).or_insert(value));
                    }
                    Change::Remove(slot) => prop_assert_eq!(row.remove(slot), map.remove(&slot)),
                }
                prop_assert_eq!(row.len(), map.len());
            }
            let expected: Vec<_> = map.iter().map(|(slot, value)| (*slot, value)).collect();
            prop_assert_eq!(row.iter().collect::<Vec<_>>(), expected.clone());
            let backwards: Vec<_> = expected.iter().rev().copied().collect();
            prop_assert_eq!(row.iter().rev().collect::<Vec<_>>(), backwards);
            let late: Vec<_> = map.range(from..).map(|(slot, value)| (*slot, value)).collect();
            prop_assert_eq!(row.iter_from(from).collect::<Vec<_>>(), late);
            for slot in map.keys() {
                prop_assert_eq!(row.get(*slot), map.get(slot));
            }
            let mut again = Row::default();
            for (slot, value) in map.iter().rev() {
                again.insert(*slot, *value);
            }
            prop_assert!(row == again, "equal entries make equal rows, in any order of insertion");
        }
    }

    #[test]
    fn rows_count_their_values() {
        let mut rows = Rows::new(3);
        let mut rng = fastrand::Rng::with_seed(0);
        for _ in 0..2000 {
            let id = InstanceId::new(ReplicaId(rng.u8(..3)), rng.u64(..6) * 100);
            match rng.u8(..100) {
                0 => rows.clear(),
                1..5 => rows.remove_before(id.replica, id.slot),
                5..30 => _ = rows.insert(id, 1),
                30..55 => _ = rows.get_or_insert_with(id, || 2),
                _ => _ = rows.remove(id),
            }
            let count = rows.iter().count();
            assert_eq!((rows.len(), rows.is_empty()), (count, count == 0));
        }
    }
}
