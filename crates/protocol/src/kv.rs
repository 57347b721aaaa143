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

    /// Looks up all keys at once; see [`KeyMap::find_all`].
    fn apply_all<'a>(
        &mut self,
        operations: impl ExactSizeIterator<Item = &'a Operation> + Clone,
        outcomes: &mut Vec<Outcome>,
    ) {
        let lookups = self.values.find_all(operations.clone().map(Operation::key));
        // After a delete, the found places are no longer valid.
        let mut deleted = false;
        for (operation, lookup) in operations.zip(&lookups) {
            deleted |= matches!(operation, Operation::Delete(_));
            outcomes.push(match (operation, lookup.found.filter(|_| !deleted)) {
                (Operation::Put(_, value), Some(found)) => {
                    *self.values.at_mut(found) = value.clone();
                    Outcome::Written
                }
                (Operation::Get(_), Some(found)) => Outcome::Found(self.values.at(found).clone()),
                // An earlier operation may have put a key that was not found.
                _ => self.apply(operation),
            });
        }
        self.values.recycle(lookups);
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
    use proptest::prelude::*;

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

    proptest! {
        #[test]
        fn many_operations_at_once_equal_the_same_operations_one_by_one(
            before in proptest::collection::vec((0..6_u8, 0..3_u8), 0..9),
            many in proptest::collection::vec((0..6_u8, 0..3_u8), 0..9),
        ) {
            let number = std::cell::Cell::new(0);
            let operation = |(key, kind): (u8, u8)| {
                let key = format!("key-{key}");
                number.set(number.get() + 1);
                match kind {
                    0 => Operation::put(&key, &number.get().to_string()),
                    1 => Operation::get(&key),
                    _ => Operation::delete(&key),
                }
            };
            let before: Vec<_> = before.into_iter().map(operation).collect();
            let many: Vec<_> = many.into_iter().map(operation).collect();
            let (mut one_by_one, mut at_once) = (store(&before), store(&before));
            let expected: Vec<_> =
                many.iter().map(|operation| one_by_one.apply(operation)).collect();
            let mut outcomes = Vec::new();
            at_once.apply_all(many.iter(), &mut outcomes);
            prop_assert_eq!(outcomes, expected);
            prop_assert_eq!(at_once.digest(), one_by_one.digest());
            prop_assert_eq!(at_once, one_by_one);
        }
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
