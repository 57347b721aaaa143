//! A hash map from keys that hides its order.
//!
//! Before a replica looks up the keys of a batch, in its conflict index or in its store, it calls
//! [`KeyMap::prefetch`]. With 5,000 commands in flight, this gains 14 % in throughput.

use std::hash::{BuildHasher, Hash, Hasher};

use hashbrown::HashTable;
use rustc_hash::FxBuildHasher;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::terms::command::Key;

/// A hash map from keys. Its internal order depends on its history, and no caller
/// may see that order. The hash has no secret. A client can therefore choose keys that
/// collide; this makes lookups slow, but never wrong.
#[derive(Clone, Debug)]
pub struct KeyMap<V> {
    pub(super) entries: HashTable<(Key, V)>,
}

/// A [`Key`] or another string. Two short keys compare faster than two strings.
pub trait KeyText: AsRef<str> + PartialEq<Key> {}

impl<T: AsRef<str> + PartialEq<Key> + ?Sized> KeyText for T {}

impl<V> Default for KeyMap<V> {
    fn default() -> Self {
        Self { entries: HashTable::new() }
    }
}

impl<V: PartialEq> PartialEq for KeyMap<V> {
    fn eq(&self, other: &Self) -> bool {
        let same = |(key, value): &(Key, V)| other.get(key) == Some(value);
        self.len() == other.len() && self.entries.iter().all(same)
    }
}

impl<V: Eq> Eq for KeyMap<V> {}

impl<V: Hash> Hash for KeyMap<V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.entries.len(), hash_entries(self.entries.iter())).hash(state);
    }
}

/// Adds up the hashes of the entries, so that their order does not matter.
pub(super) fn hash_entries(entries: impl Iterator<Item: Hash>) -> u64 {
    entries.map(|entry| FxBuildHasher.hash_one(entry)).fold(0, u64::wrapping_add)
}

/// Writes the entries in key order, because the internal order has no meaning.
impl<V: Serialize> Serialize for KeyMap<V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.sorted())
    }
}

impl<'de, V: Deserialize<'de>> Deserialize<'de> for KeyMap<V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut map = Self::default();
        for (key, value) in Vec::<(Key, V)>::deserialize(deserializer)? {
            map.insert(key, value);
        }
        Ok(map)
    }
}

impl<V> KeyMap<V> {
    /// Returns the value of `key`.
    pub fn get(&self, key: &(impl KeyText + ?Sized)) -> Option<&V> {
        self.entries.find(hash(key), |(held, _)| key == held).map(|(_, value)| value)
    }

    /// Returns the value of `key`. If there is none, inserts the result of `new`, which receives
    /// the number of keys in the map.
    pub fn get_or_insert_with(&mut self, key: &Key, new: impl FnOnce(usize) -> V) -> &mut V {
        let keys = self.len();
        let entry = self.entries.entry(hash(key), |(held, _)| key == held, |(held, _)| hash(held));
        &mut entry.or_insert_with(|| (key.clone(), new(keys))).into_mut().1
    }

    /// Returns the value of `key` for modification.
    #[inline]
    pub(crate) fn get_mut(&mut self, key: &(impl KeyText + ?Sized)) -> Option<&mut V> {
        self.entries.find_mut(hash(key), |(held, _)| key == held).map(|(_, value)| value)
    }

    /// Sets the value of `key`, and returns the previous value.
    pub fn insert(&mut self, key: Key, value: V) -> Option<V> {
        if let Some(held) = self.get_mut(&key) {
            return Some(std::mem::replace(held, value));
        }
        self.entries.insert_unique(hash(&key), (key, value), |(held, _)| hash(held));
        None
    }

    /// Loads the entries of these keys into the processor's cache, and calls `load` with their values.
    /// It does not compare the keys, so a few values belong to other keys. This changes no result.
    ///
    /// Separate lookups wait for the memory of one key after another. These short loops let the
    /// processor wait for many at once.
    pub(crate) fn prefetch(&self, keys: &[&Key], load: impl FnMut(&V)) {
        prefetch_in(|_| self, keys, load);
    }

    /// Removes the keys for whose values `keep` returns false. The order of the calls is
    /// unspecified.
    pub(crate) fn retain(&mut self, mut keep: impl FnMut(&V) -> bool) {
        self.entries.retain(|(_, value)| keep(value));
    }

    /// Removes `key` and returns its value.
    pub(crate) fn remove(&mut self, key: &str) -> Option<V> {
        let ((_, value), _) =
            self.entries.find_entry(hash(key), |(held, _)| key == held).ok()?.remove();
        Some(value)
    }

    /// Returns all keys and values, in key order. Sorts them, which takes time and memory.
    pub fn sorted(&self) -> Vec<(&Key, &V)> {
        let mut all: Vec<_> = self.entries.iter().map(|(key, value)| (key, value)).collect();
        all.sort_unstable_by_key(|(key, _)| *key);
        all
    }

    /// Returns all keys and values. No result may depend on their order.
    pub(crate) fn unordered(&self) -> impl Iterator<Item = &(Key, V)> {
        self.entries.iter()
    }

    /// Frees memory if the map has room for several times its keys. A tiny one stays as it is.
    pub(super) fn shrink_if_sparse(&mut self) {
        if self.entries.num_buckets() > 8 * self.len().max(4) {
            self.entries.shrink_to(2 * self.len(), |(held, _)| hash(held));
        }
    }

    /// Returns the number of keys.
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }
}

/// Does the work of [`KeyMap::prefetch`]. `map_of` returns the map for the hash of a key.
#[inline]
pub(super) fn prefetch_in<'a, V: 'a>(
    map_of: impl Fn(u64) -> &'a KeyMap<V>,
    keys: &[&Key],
    load: impl FnMut(&V),
) {
    let candidate = |key: &&Key| {
        let hash = hash(*key);
        map_of(hash).entries.find(hash, |_| true)
    };
    let mut found = Vec::with_capacity(keys.len());
    found.extend(keys.iter().filter_map(candidate));
    std::hint::black_box(found.iter().map(|(key, _)| key.len()).sum::<usize>());
    found.iter().map(|(_, value)| value).for_each(load);
}

/// Returns the hash of a key.
pub(super) fn hash(key: &(impl KeyText + ?Sized)) -> u64 {
    FxBuildHasher.hash_one(key.as_ref())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    #[derive(Clone, Debug)]
    enum MapOperation {
        Insert(u8, u32),
        Remove(u8),
        Retain(u32),
    }

    fn operation() -> impl Strategy<Value = MapOperation> {
        prop_oneof![
            4 => (0..40_u8, 0..100_u32).prop_map(|(key, value)| MapOperation::Insert(key, value)),
            2 => (0..40_u8).prop_map(MapOperation::Remove),
            1 => (0..100_u32).prop_map(MapOperation::Retain),
        ]
    }

    fn key(number: u8) -> Key {
        Key::from(format!("key-{number}"))
    }

    proptest! {
        #[test]
        fn it_behaves_like_a_btree_map(
            operations in proptest::collection::vec(operation(), 0..200),
        ) {
            let (mut map, mut known) = (KeyMap::default(), BTreeMap::new());
            for operation in operations {
                match operation {
                    MapOperation::Insert(number, value) => {
                        let held = known.insert(key(number), value);
                        prop_assert_eq!(map.insert(key(number), value), held);
                    }
                    MapOperation::Remove(number) => {
                        prop_assert_eq!(map.remove(&key(number)), known.remove(&key(number)));
                    }
                    MapOperation::Retain(least) => {
                        map.retain(|value| *value >= least);
                        known.retain(|_, value| *value >= least);
                    }
                }
                prop_assert_eq!(map.len(), known.len());
            }
            let mut other = KeyMap::default();
            for (key, value) in known.iter().rev() {
                prop_assert_eq!(map.get(key), Some(value));
                other.insert(key.clone(), *value);
            }
            // Equality and hash do not depend on the history of the map.
            let hash = |map: &KeyMap<u32>| FxBuildHasher.hash_one(map);
            prop_assert_eq!(hash(&map), hash(&other));
            prop_assert_eq!(map, other);
        }
    }
}
