//! A hash map for all keys of a store, which grows and shrinks in small steps.
//!
//! A single table moves all its entries when it is full, which takes a second with a few million keys. This map uses
//! linear hashing (Litwin, 1980) to spread the keys over tables of a bounded size, and splits one table at a time.

use std::hash::{Hash, Hasher};

use serde::{Serialize, Serializer};
use smallvec::{SmallVec, smallvec};

use crate::store::keys::map::{hash, hash_entries, prefetch_in};
use crate::store::keys::{KeyMap, KeyText};
use crate::terms::command::Key;

/// Like a [`KeyMap`]. It has one table for every `KEYS_PER_TABLE` keys that it has held at once.
#[derive(Clone, Debug)]
pub(crate) struct LargeKeyMap<V, const KEYS_PER_TABLE: usize = 50_000> {
    tables: SmallVec<[KeyMap<V>; 1]>,
    len: usize,
}

/// Returns the table for a hash, among `count` tables.
fn table_of(hash: u64, count: usize) -> usize {
    // A table itself uses the lowest and the highest bits.
    let bits = (hash >> 24 & 0xff_ffff) as usize;
    let mask = count.next_power_of_two() - 1;
    if bits & mask < count { bits & mask } else { bits & (mask >> 1) }
}

#[inline]
fn index(key: &(impl KeyText + ?Sized), count: usize) -> usize {
    if count == 1 { 0 } else { table_of(hash(key), count) }
}

impl<V, const KEYS_PER_TABLE: usize> LargeKeyMap<V, KEYS_PER_TABLE> {
    pub(crate) fn get(&self, key: &(impl KeyText + ?Sized)) -> Option<&V> {
        let tables = self.tables.as_slice();
        tables[index(key, tables.len())].get(key)
    }

    pub(crate) fn get_mut(&mut self, key: &(impl KeyText + ?Sized)) -> Option<&mut V> {
        let tables = self.tables.as_mut_slice();
        tables[index(key, tables.len())].get_mut(key)
    }

    /// Returns the value of `key`. If there is none, inserts the result of `new`.
    pub(crate) fn get_or_insert_with(&mut self, key: &Key, new: impl FnOnce() -> V) -> &mut V {
        self.make_room();
        let index = index(key, self.tables.len());
        self.tables[index].get_or_insert_with(key, |_| {
            self.len += 1;
            new()
        })
    }

    /// Sets the value of `key`.
    pub(crate) fn insert(&mut self, key: Key, value: V) {
        self.make_room();
        let index = index(&key, self.tables.len());
        self.len += usize::from(self.tables[index].insert(key, value).is_none());
    }

    fn make_room(&mut self) {
        if self.len >= self.tables.len() * KEYS_PER_TABLE {
            self.split();
        }
    }

    /// Adds a table, and moves about half the keys of another one there.
    #[cold]
    fn split(&mut self) {
        let new = self.tables.len();
        let source = &mut self.tables[new - (1 << new.ilog2())];
        let mut table = KeyMap::default();
        for (key, value) in source.entries.extract_if(|(key, _)| index(key, new + 1) == new) {
            table.insert(key, value);
        }
        self.tables.push(table);
    }

    /// Removes `key` and returns its value.
    pub(crate) fn remove(&mut self, key: &str) -> Option<V> {
        let index = index(key, self.tables.len());
        let value = self.tables[index].remove(key)?;
        self.tables[index].shrink_if_sparse();
        self.len -= 1;
        Some(value)
    }

    /// See [`KeyMap::prefetch`].
    pub(crate) fn prefetch(&self, keys: &[&Key], load: impl FnMut(&V)) {
        match self.tables.as_slice() {
            [only] => only.prefetch(keys, load),
            tables => prefetch_in(|hash| &tables[table_of(hash, tables.len())], keys, load),
        }
    }

    /// Returns all keys and values. No result may depend on their order.
    pub(crate) fn unordered(&self) -> impl Iterator<Item = &(Key, V)> {
        self.tables.iter().flat_map(KeyMap::unordered)
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }
}

impl<V, const KEYS_PER_TABLE: usize> Default for LargeKeyMap<V, KEYS_PER_TABLE> {
    fn default() -> Self {
        Self { tables: smallvec![KeyMap::default()], len: 0 }
    }
}

impl<V> From<KeyMap<V>> for LargeKeyMap<V> {
    fn from(small: KeyMap<V>) -> Self {
        let mut map = Self::default();
        small.entries.into_iter().for_each(|(key, value)| map.insert(key, value));
        map
    }
}

impl<V: PartialEq> PartialEq for LargeKeyMap<V> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && self.unordered().all(|(key, value)| other.get(key) == Some(value))
    }
}

impl<V: Eq> Eq for LargeKeyMap<V> {}

impl<V: Hash> Hash for LargeKeyMap<V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.len, hash_entries(self.unordered())).hash(state);
    }
}

/// Writes the same as a [`KeyMap`].
impl<V: Serialize> Serialize for LargeKeyMap<V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut all: Vec<_> = self.unordered().collect();
        all.sort_unstable_by_key(|(key, _)| key);
        serializer.collect_seq(all)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    type SmallTables = LargeKeyMap<u32, 50>;

    fn key(number: u32) -> Key {
        Key::from(format!("k{number:09}"))
    }

    #[test]
    fn it_behaves_like_a_btree_map() {
        let mut rng = fastrand::Rng::with_seed(1);
        let mut map = SmallTables::default();
        let mut known = BTreeMap::new();
        for step in 0..20_000 {
            let key = key(rng.u32(..2000));
            // The map grows, shrinks, and grows again.
            let removes = rng.u32(..20) < [2, 19][step as usize / 7000 % 2];
            if removes {
                assert_eq!(map.remove(&key), known.remove(&key));
            } else if rng.bool() {
                map.insert(key.clone(), step);
                known.insert(key, step);
            } else {
                assert_eq!(map.get_or_insert_with(&key, || step), known.entry(key).or_insert(step));
            }
            assert_eq!(map.len(), known.len());
        }
        assert!(known.iter().all(|(key, value)| map.get(key) == Some(value)));
        assert_eq!(map.unordered().cloned().collect::<BTreeMap<_, _>>(), known);
    }

    /// The work of a step is that of one table.
    #[test]
    fn tables_stay_small_and_free_their_memory() {
        let mut map = SmallTables::default();
        let buckets =
            |map: &SmallTables| map.tables.iter().map(|table| table.entries.num_buckets()).max();
        (0..10_000).for_each(|number| map.insert(key(number), number));
        assert!(buckets(&map) <= Some(256), "{:?}", buckets(&map));
        (0..10_000).for_each(|number| _ = map.remove(&key(number)));
        assert!(buckets(&map) <= Some(32), "{:?}", buckets(&map));
    }
}
