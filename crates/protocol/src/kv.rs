//! The replicated state: a key-value store. It does not depend on replication.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::command::{Key, Operation, Outcome, StateMachine, Value};
use crate::fnv::{OFFSET, fnv};
use crate::keys::KeyMap;

/// A key-value store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Store {
    values: KeyMap<Value>,
    /// The keys that have a value. Most writes change the value of an existing key, and do not
    /// access this set.
    order: BTreeSet<Key>,
}

impl Store {
    /// Returns the value of a key.
    pub fn get(&self, key: &str) -> Option<&Value> {
        self.values.get(key)
    }

    /// Sets the value of a key.
    pub fn insert(&mut self, key: &Key, value: Value) {
        if let Some(known) = self.values.get_mut(key) {
            *known = value;
        } else {
            self.values.insert(key.clone(), value);
            self.order.insert(key.clone());
        }
    }

    /// Returns all keys and their values, in key order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&Key, &Value)> {
        let value = |key| self.values.get(key).expect("each key in `order` has a value");
        self.order.iter().map(move |key| (key, value(key)))
    }

    /// Returns all keys in order.
    pub fn keys(&self) -> impl ExactSizeIterator<Item = &Key> {
        self.order.iter()
    }

    /// Returns the number of keys.
    pub fn len(&self) -> usize {
        self.values.len()
    }

    /// Returns whether the store has no keys.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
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
                if self.values.remove(key).is_some() {
                    self.order.remove(key);
                }
                Outcome::Written
            }
        }
    }

    fn prefetch(&self, keys: &[&Key]) {
        self.values.prefetch(keys, |value| _ = std::hint::black_box(value.len()));
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.iter().map(|(key, value)| (key.clone(), value.clone())).collect()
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
