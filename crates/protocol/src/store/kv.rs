//! The replicated state: a key-value store. It does not depend on replication.

mod changes;

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::ops::Bound;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::store::keys::{KeyMap, LargeKeyMap};
use crate::terms::command::{Key, Listing, Operation, Outcome, Page, StateMachine, Value};
use crate::util::fnv::{OFFSET, fnv};

pub use self::changes::Change;
pub(crate) use self::changes::ChangeLog;
use self::changes::Recorder;

/// A key-value store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "UncountedStore")]
pub struct Store {
    values: LargeKeyMap<Value>,
    /// The keys that have a value. Most writes change the value of an existing key, and do not
    /// access this set.
    order: BTreeSet<Key>,
    /// The bytes of all keys and values.
    #[serde(skip)]
    bytes: usize,
    #[serde(skip)]
    recorder: Recorder,
}

/// The serialized fields of a [`Store`].
#[derive(Deserialize)]
struct UncountedStore {
    values: KeyMap<Value>,
    order: BTreeSet<Key>,
}

impl From<UncountedStore> for Store {
    fn from(UncountedStore { values, order }: UncountedStore) -> Self {
        let bytes = values.sorted().iter().map(|(key, value)| key.len() + value.len()).sum();
        Self { values: values.into(), order, bytes, recorder: Recorder::default() }
    }
}

/// The number of bytes follows from the contents.
impl Hash for Store {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.values, &self.order).hash(state);
    }
}

impl Store {
    /// Returns the value of a key.
    pub fn get(&self, key: &str) -> Option<&Value> {
        self.values.get(key)
    }

    /// Sets the value of a key.
    pub fn insert(&mut self, key: &Key, value: Value) {
        self.recorder.record(key, Some(&value));
        self.bytes += value.len();
        if let Some(known) = self.values.get_mut(key) {
            self.bytes -= known.len();
            *known = value;
        } else {
            self.bytes += key.len();
            self.values.insert(key.clone(), value);
            self.order.insert(key.clone());
        }
    }

    /// Sets whether the store records its changes. Returns those since the last call, if it has recorded them.
    pub(crate) fn record_changes(&mut self, is_on: bool) -> Option<ChangeLog> {
        std::mem::replace(&mut self.recorder.0, is_on.then(ChangeLog::default))
    }

    /// Returns all keys and their values, in key order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&Key, &Value)> {
        self.order.iter().map(|key| self.entry(key))
    }

    /// Returns one page of a list. The time depends on the length of the page, and hardly on the store.
    pub fn page(&self, listing: &Listing) -> Page {
        let keys = self.order.range::<Key, _>((listing.start(), Bound::Unbounded));
        listing.page(keys.map(|key| self.entry(key)))
    }

    fn entry<'a>(&'a self, key: &'a Key) -> (&'a Key, &'a Value) {
        (key, self.values.get(key).expect("each key in `order` has a value"))
    }

    /// Returns all keys in order.
    pub fn keys(&self) -> impl ExactSizeIterator<Item = &Key> {
        self.order.iter()
    }

    /// Returns the number of keys.
    pub fn len(&self) -> usize {
        self.values.len()
    }

    /// Returns the bytes of all keys and values.
    pub fn bytes(&self) -> u64 {
        self.bytes as u64
    }

    /// Returns whether the store has no keys.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns a hash of the contents, which is the same on every machine. Replicas that have
    /// executed the same commands have equal digests. Different contents have different digests,
    /// except for rare collisions.
    pub fn digest(&self) -> u64 {
        let mut hash = OFFSET;
        for (key, value) in self.iter() {
            for part in [key.as_bytes(), value] {
                // Without the lengths, "ab" = "c" and "a" = "bc" would have the same digest.
                hash = fnv(hash, &(part.len() as u64).to_le_bytes());
                hash = fnv(hash, part);
            }
        }
        hash
    }
}

impl StateMachine for Store {
    fn apply(&mut self, operation: &Operation) -> Outcome {
        match operation {
            Operation::Put(key, value) => {
                self.insert(key, value.clone());
                Outcome::Written
            }
            Operation::Get(key) => self
                .values
                .get(key)
                .map_or(Outcome::NotFound, |value| Outcome::Found(value.clone())),
            // Deleting a missing key succeeds, too: afterwards the key has no value.
            Operation::Delete(key) => {
                if let Some(value) = self.values.remove(key) {
                    self.bytes -= key.len() + value.len();
                    self.order.remove(key);
                    self.recorder.record(key, None);
                }
                Outcome::Written
            }
            Operation::Transaction(transaction) => {
                let first = self.recorder.position();
                let result = transaction.apply_to(self);
                self.recorder.join_from(first);
                Outcome::Transacted(Arc::new(result))
            }
            Operation::List(listing) => Outcome::Listed(Arc::new(self.page(listing))),
            Operation::Sweep(_) => Outcome::Written,
        }
    }

    fn prefetch(&self, keys: &[&Key]) {
        self.values.prefetch(keys, |value| _ = std::hint::black_box(value.len()));
    }

    fn share_values(&self, contents: &mut [(Key, Value)]) {
        for (key, value) in contents {
            if let Some(own) = self.values.get(key).filter(|own| *own == value) {
                *value = own.clone();
            }
        }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.iter().map(|(key, value)| (key.clone(), value.clone())).collect()
    }

    fn contents_from(&self, start: Bound<&Key>) -> impl Iterator<Item = (Key, Value)> {
        let keys = self.order.range::<Key, _>((start, Bound::Unbounded));
        keys.map(|key| (key.clone(), self.entry(key).1.clone()))
    }

    fn key_count(&self) -> usize {
        self.len()
    }

    fn from_contents(contents: Vec<(Key, Value)>) -> Self {
        let mut store = Self::default();
        for (key, value) in contents {
            store.insert(&key, value);
        }
        store
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn store(operations: &[Operation]) -> Store {
        let mut store = Store::default();
        for operation in operations {
            store.apply(operation);
        }
        store
    }

    #[test]
    fn operations_return_their_outcomes() {
        let mut store = Store::default();
        assert_eq!(store.apply(&Operation::get("x")), Outcome::NotFound);
        assert_eq!(store.apply(&Operation::put("x", "1")), Outcome::Written);
        assert_eq!(store.apply(&Operation::put("x", "2")), Outcome::Written);
        assert_eq!(store.apply(&Operation::get("x")), Outcome::Found(b"2"[..].into()));
        assert_eq!(store.len(), 1);
        assert_eq!(store.apply(&Operation::delete("x")), Outcome::Written);
        assert_eq!(store.apply(&Operation::delete("x")), Outcome::Written);
        assert_eq!(store.apply(&Operation::get("x")), Outcome::NotFound);
        assert!(store.is_empty());
    }

    #[test]
    fn the_bytes_follow_every_write() {
        let mut store = store(&[Operation::put("a", "123"), Operation::put("bc", "4")]);
        assert_eq!(store.bytes(), 7);
        store.apply(&Operation::put("a", "1"));
        assert_eq!(store.bytes(), 5);
        for _ in 0..2 {
            store.apply(&Operation::delete("bc"));
            assert_eq!(store.bytes(), 2);
        }
        assert_eq!(Store::from_contents(store.contents()), store);
        let mut values = KeyMap::default();
        store.iter().for_each(|(key, value)| _ = values.insert(key.clone(), value.clone()));
        let order = store.order.clone();
        assert_eq!(Store::from(UncountedStore { values, order }), store);
    }

    #[test]
    fn only_equal_values_share_their_memory() {
        let (old, new) = ("o".repeat(100), "n".repeat(100));
        let own = store(&[Operation::put("a", &old), Operation::put("b", &old)]);
        let puts = [("a", &old), ("b", &new), ("c", &old)].map(|it| Operation::put(it.0, it.1));
        let mut contents = store(&puts).contents();
        own.share_values(&mut contents);
        assert_eq!(contents, store(&puts).contents());
        assert_eq!(contents[0].1.as_ptr(), own.get("a").unwrap().as_ptr());
    }

    #[test]
    fn contents_are_in_key_order() {
        let store = store(&[Operation::put("b", "2"), Operation::put("a", "1")]);
        let keys: Vec<_> = store.iter().map(|(key, _)| key.to_string()).collect();
        assert_eq!(keys, ["a", "b"]);
    }

    #[test]
    fn equal_contents_have_equal_digests_whatever_their_history() {
        let direct = store(&[Operation::put("a", "1"), Operation::put("b", "2")]);
        let detour = store(&[
            Operation::put("b", "2"),
            Operation::put("c", "3"),
            Operation::put("a", "1"),
            Operation::delete("c"),
        ]);
        assert_eq!(direct, detour);
        assert_eq!(direct.digest(), detour.digest());
        assert_eq!(Store::default().digest(), OFFSET);
    }

    #[test]
    fn different_contents_have_different_digests() {
        let contents = [("ab", "c"), ("a", "bc"), ("abc", ""), ("", "abc")];
        let digests = contents.map(|(key, value)| store(&[Operation::put(key, value)]).digest());
        let distinct: std::collections::BTreeSet<_> = digests.into_iter().collect();
        assert_eq!(distinct.len(), contents.len());
    }
}
