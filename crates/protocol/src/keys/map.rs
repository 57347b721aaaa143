//! A hash map from keys that supports fast lookups of many keys at once.

use std::hash::{BuildHasher, BuildHasherDefault, Hash, Hasher};

use hashbrown::HashTable;
use rustc_hash::FxHasher;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use smallvec::SmallVec;

use crate::command::Key;
use crate::prefetch::PREFETCHED;

/// A hash map from keys. Its internal order depends on its history, and no caller
/// may see that order. The hash has no secret. A client can therefore choose keys that
/// collide; this makes lookups slow, but never wrong.
///
/// [`KeyMap::find_all`] finds many keys faster than separate lookups.
#[derive(Clone, Debug)]
pub struct KeyMap<V> {
    entries: HashTable<KeyEntry<V>>,
    /// A buffer for [`KeyMap::find_all`]; empty except during such a call.
    lookups: Vec<Lookup>,
}

/// A key and its value. The alignment puts a small value and its key into one cache line. In a
/// lookup of many keys no entry is in the cache, and the processor waits for every line.
#[derive(Clone, Debug)]
#[repr(align(32))]
struct KeyEntry<V> {
    key: Key,
    value: V,
    hash: u32,
}

/// The result of one of many simultaneous lookups.
#[derive(Clone, Copy, Debug)]
pub struct Lookup {
    hash: u32,
    /// The position of the key; `None` if the map does not contain it.
    pub found: Option<FoundKey>,
}

/// The position of a key in the map. It stays valid until a key is removed, or until a key is added
/// that was not part of the same call of [`KeyMap::find_all`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundKey(u32);

impl FoundKey {
    fn new(bucket: usize) -> Self {
        Self(u32::try_from(bucket).expect("a map has fewer than four billion keys"))
    }

    fn index(self) -> usize {
        self.0 as usize
    }
}

/// Comparing this many keys takes less time than hashing one.
const SCANNED_MAX: usize = 3;

/// A [`Key`] or another string. Two short keys compare faster than two strings.
pub trait KeyText: AsRef<str> + PartialEq<Key> {}

impl<T: AsRef<str> + PartialEq<Key> + ?Sized> KeyText for T {}

impl<V> Default for KeyMap<V> {
    fn default() -> Self {
        Self { entries: HashTable::new(), lookups: Vec::new() }
    }
}

impl<V: PartialEq> PartialEq for KeyMap<V> {
    fn eq(&self, other: &Self) -> bool {
        let same = |entry: &KeyEntry<V>| other.get(&entry.key) == Some(&entry.value);
        self.len() == other.len() && self.entries.iter().all(same)
    }
}

impl<V: Eq> Eq for KeyMap<V> {}

/// Adds up the hashes of the entries, so that their order does not matter.
impl<V: Hash> Hash for KeyMap<V> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let one = |KeyEntry { key, value, .. }: &KeyEntry<V>| {
            BuildHasherDefault::<FxHasher>::default().hash_one((key, value))
        };
        let sum = self.entries.iter().map(one).fold(0u64, u64::wrapping_add);
        (self.entries.len(), sum).hash(state);
    }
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
        if self.entries.capacity() <= SCANNED_MAX {
            return Some(&self.entries.iter().find(|entry| *key == entry.key)?.value);
        }
        let hash = hash(key);
        Some(&self.entries.find(spread(hash), |entry| entry.is(hash, key))?.value)
    }

    /// Returns the value of `key`. If there is none, inserts the result of `new`, which receives
    /// the number of keys in the map.
    pub fn get_or_insert_with(&mut self, key: &Key, new: impl FnOnce(usize) -> V) -> &mut V {
        let (hash, keys) = (hash(key), self.len());
        let is = |entry: &KeyEntry<V>| entry.is(hash, key);
        let entry = self.entries.entry(spread(hash), is, KeyEntry::spread);
        &mut entry
            .or_insert_with(|| KeyEntry { key: key.clone(), value: new(keys), hash })
            .into_mut()
            .value
    }

    /// Returns the value of `key` for modification.
    pub fn get_mut(&mut self, key: &(impl KeyText + ?Sized)) -> Option<&mut V> {
        let hash = hash(key);
        Some(&mut self.entries.find_mut(spread(hash), |entry| entry.is(hash, key))?.value)
    }

    /// Sets the value of `key`, and returns the previous value.
    pub fn insert(&mut self, key: Key, value: V) -> Option<V> {
        if let Some(held) = self.get_mut(&key) {
            return Some(std::mem::replace(held, value));
        }
        let hash = hash(&key);
        self.entries.insert_unique(spread(hash), KeyEntry { key, value, hash }, KeyEntry::spread);
        None
    }

    /// Finds the position of each of these keys. The positions stay valid while the caller adds
    /// those of the keys that are missing. The caller may return the buffer with
    /// [`KeyMap::recycle`], which saves an allocation.
    ///
    /// With many keys, none is in the cache. So this function passes over all keys several times
    /// and does little for each. The processor can then start on the next keys while it waits for
    /// memory. The passes compute the hashes, find the first candidate position by the few hash
    /// bits that the table keeps together, compare the whole hash, and compare the key.
    ///
    /// The hash table does not promise that insertions leave the found entries in place. They do
    /// because the function reserves room first, and the table moves entries only to make room
    /// (hashbrown 0.17; the test below would detect a change).
    pub fn find_all<'a>(
        &mut self,
        keys: impl ExactSizeIterator<Item = &'a Key> + Clone,
    ) -> Vec<Lookup> {
        self.entries.reserve(keys.len(), KeyEntry::spread);
        let mut lookups = std::mem::take(&mut self.lookups);
        lookups.extend(keys.clone().map(|key| Lookup { hash: hash(key), found: None }));
        for Lookup { hash, found } in &mut lookups {
            *found = self.entries.find_bucket_index(spread(*hash), |_| true).map(FoundKey::new);
        }
        for Lookup { hash, found } in &mut lookups {
            if found.is_some_and(|at| self.entry(at).hash != *hash) {
                let is = |entry: &KeyEntry<V>| entry.hash == *hash;
                *found = self.entries.find_bucket_index(spread(*hash), is).map(FoundKey::new);
            }
        }
        for (Lookup { hash, found }, key) in lookups.iter_mut().zip(keys) {
            if found.is_some_and(|at| self.entry(at).key != *key) {
                // Another key has the same hash.
                let is = |entry: &KeyEntry<V>| entry.is(*hash, key);
                *found = self.entries.find_bucket_index(spread(*hash), is).map(FoundKey::new);
            }
        }
        lookups
    }

    /// Loads the entries of these keys, in passes like [`KeyMap::find_all`]; see
    /// [`prefetch`](crate::prefetch). Calls `load` with the values. It does not compare the
    /// keys, so a few values belong to other keys.
    pub fn prefetch(&self, keys: &[&Key], load: impl FnMut(&V)) {
        let hashes: SmallVec<[_; PREFETCHED]> = keys.iter().map(|key| spread(hash(*key))).collect();
        let found = hashes.iter().filter_map(|hash| self.entries.find(*hash, |_| true));
        let found: SmallVec<[_; PREFETCHED]> = found.collect();
        std::hint::black_box(found.iter().fold(0, |all, entry| all | entry.hash));
        found.iter().map(|entry| &entry.value).for_each(load);
    }

    /// Takes back a result of [`KeyMap::find_all`], so that the next call can reuse its memory.
    pub fn recycle(&mut self, mut lookups: Vec<Lookup>) {
        lookups.clear();
        self.lookups = lookups;
    }

    /// Returns the value at a valid position.
    pub fn at(&self, found: FoundKey) -> &V {
        &self.entry(found).value
    }

    /// Returns the value at a valid position for modification.
    pub fn at_mut(&mut self, found: FoundKey) -> &mut V {
        let entry = self.entries.get_bucket_mut(found.index());
        &mut entry.expect("the position is valid").value
    }

    /// Removes the keys for whose values `keep` returns false. The order of the calls is
    /// unspecified.
    pub fn retain(&mut self, mut keep: impl FnMut(&V) -> bool) {
        self.entries.retain(|entry| keep(&entry.value));
    }

    /// Removes `key` and returns its value.
    pub fn remove(&mut self, key: &str) -> Option<V> {
        let hash = hash(key);
        let entry = self.entries.find_entry(spread(hash), |entry| entry.is(hash, key)).ok()?;
        Some(entry.remove().0.value)
    }

    /// Returns all keys and values, in key order. Sorts them, which takes time and memory.
    pub fn sorted(&self) -> Vec<(&Key, &V)> {
        let mut all: Vec<_> = self.entries.iter().map(|entry| (&entry.key, &entry.value)).collect();
        all.sort_unstable_by_key(|(key, _)| *key);
        all
    }

    /// Returns the number of keys.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether the map is empty.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    fn entry(&self, found: FoundKey) -> &KeyEntry<V> {
        self.entries.get_bucket(found.index()).expect("the position is valid")
    }
}

impl<V> KeyEntry<V> {
    /// Whether this is the entry of `key`, whose hash is `hash`.
    fn is(&self, hash: u32, key: &(impl KeyText + ?Sized)) -> bool {
        self.hash == hash && *key == self.key
    }

    fn spread(&self) -> u64 {
        spread(self.hash)
    }
}

/// Returns the hash of a key. Half of the hasher's output is enough to distinguish keys, and small
/// enough to store.
#[inline]
fn hash(key: &(impl KeyText + ?Sized)) -> u32 {
    let whole = BuildHasherDefault::<FxHasher>::default().hash_one(key.as_ref());
    u32::try_from((whole ^ whole >> 32) & u64::from(u32::MAX)).expect("the mask leaves 32 bits")
}

/// Expands a hash for the table, which uses its lowest and its highest bits.
fn spread(hash: u32) -> u64 {
    u64::from(hash) | u64::from(hash) << 32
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
        FindAll(Vec<u8>),
    }

    fn operation() -> impl Strategy<Value = MapOperation> {
        prop_oneof![
            4 => (0..40_u8, 0..100_u32).prop_map(|(key, value)| MapOperation::Insert(key, value)),
            2 => (0..40_u8).prop_map(MapOperation::Remove),
            1 => (0..100_u32).prop_map(MapOperation::Retain),
            1 => proptest::collection::vec(0..40_u8, 0..9).prop_map(MapOperation::FindAll),
        ]
    }

    fn key(number: u8) -> Key {
        Key::from(format!("key-{number}"))
    }

    /// Returns the values of these keys, looked up all at once.
    fn found<'a>(
        map: &mut KeyMap<u32>,
        keys: impl ExactSizeIterator<Item = &'a Key> + Clone,
    ) -> Vec<Option<u32>> {
        let lookups = map.find_all(keys);
        let found = lookups.iter().map(|one| one.found.map(|at| *map.at(at))).collect();
        map.recycle(lookups);
        found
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
                    MapOperation::FindAll(numbers) => {
                        let keys: Vec<_> = numbers.into_iter().map(key).collect();
                        let expected: Vec<_> =
                            keys.iter().map(|key| known.get(key).copied()).collect();
                        let lookups = map.find_all(keys.iter());
                        // Insertions of the missing keys leave the found entries in place.
                        let missing = keys.iter().zip(&lookups);
                        for (key, _) in missing.filter(|(_, one)| one.found.is_none()) {
                            let held = known.insert(key.clone(), 0);
                            prop_assert_eq!(map.insert(key.clone(), 0), held);
                        }
                        let found: Vec<_> =
                            lookups.iter().map(|one| one.found.map(|at| *map.at(at))).collect();
                        map.recycle(lookups);
                        prop_assert_eq!(found, expected);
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
            let hash = |map: &KeyMap<u32>| BuildHasherDefault::<FxHasher>::default().hash_one(map);
            prop_assert_eq!(hash(&map), hash(&other));
            prop_assert_eq!(map, other);
        }
    }

    #[test]
    fn keys_with_equal_hashes_are_distinguished() {
        // Two of the first 80,000 or so keys have the same 32-bit hash.
        let mut seen = std::collections::BTreeMap::new();
        let (one, other) = (0..u32::MAX)
            .find_map(|number| {
                let key = Key::from(format!("key-{number}"));
                let before = seen.insert(hash(&key), key.clone())?;
                Some((before, key))
            })
            .unwrap();
        let mut map = KeyMap::default();
        map.insert(one.clone(), 1);
        let both = [&other, &one];
        assert_eq!(found(&mut map, both.into_iter()), [None, Some(1)]);
        map.insert(other.clone(), 2);
        assert_eq!(found(&mut map, both.into_iter()), [Some(2), Some(1)]);
        assert_eq!((map.remove(&one), map.get(&other), map.get(&one)), (Some(1), Some(&2), None));
        map.insert(one.clone(), 3);
        assert_eq!((map.remove(&one), map.get(&other), map.get(&one)), (Some(3), Some(&2), None));
    }
}
