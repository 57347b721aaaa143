//! Released lookups of many keys at once, which the replica does not use.

#![expect(deprecated, reason = "the items refer to each other")]

use crate::command::Key;
use crate::keys::map::hash;
use crate::keys::{KeyId, KeyMap, Keys};

/// The result of one of many simultaneous lookups.
#[deprecated(note = "use `KeyMap::get`")]
#[derive(Clone, Copy, Debug)]
pub struct Lookup {
    /// The position of the key; `None` if the map does not contain it.
    pub found: Option<FoundKey>,
}

/// The position of a key in the map. It stays valid until a key is removed, or until a key is added
/// that was not part of the same call of [`KeyMap::find_all`].
#[deprecated(note = "use `KeyMap::get`")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundKey(usize);

impl<V> KeyMap<V> {
    /// Finds the position of each of these keys. Reserves room for the missing ones, so that adding
    /// them moves no entry.
    #[deprecated(note = "use `KeyMap::get`")]
    pub fn find_all<'a>(
        &mut self,
        keys: impl ExactSizeIterator<Item = &'a Key> + Clone,
    ) -> Vec<Lookup> {
        self.entries.reserve(keys.len(), |(held, _)| hash(held));
        let find = |key: &Key| self.entries.find_bucket_index(hash(key), |(held, _)| key == held);
        keys.map(|key| Lookup { found: find(key).map(FoundKey) }).collect()
    }

    /// Takes back a result of [`KeyMap::find_all`].
    #[deprecated(note = "drop the result")]
    pub fn recycle(&mut self, _lookups: Vec<Lookup>) {}

    /// Returns the value at a valid position.
    #[deprecated(note = "use `KeyMap::get`")]
    pub fn at(&self, found: FoundKey) -> &V {
        &self.entries.get_bucket(found.0).expect("the position is valid").1
    }

    /// Returns the value at a valid position for modification.
    #[deprecated(note = "use `KeyMap::get_mut`")]
    pub fn at_mut(&mut self, found: FoundKey) -> &mut V {
        &mut self.entries.get_bucket_mut(found.0).expect("the position is valid").1
    }
}

impl Keys {
    /// Calls `load` with the ids of these keys.
    #[deprecated(note = "use `Keys::get`")]
    pub fn prefetch(&self, keys: &[&Key], load: impl FnMut(KeyId)) {
        keys.iter().filter_map(|key| self.get(key)).for_each(load);
    }
}
