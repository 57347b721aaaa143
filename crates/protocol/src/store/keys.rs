//! Keys: a numeric id for each key in use, and tables with an entry for each key.

mod by_key;
mod large_map;
mod map;

use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};

use crate::terms::command::{Command, Key, Operation, Payload, SCANS};

pub(crate) use self::by_key::ByKey;
pub(crate) use self::large_map::LargeKeyMap;
pub use self::map::KeyMap;
pub(crate) use self::map::KeyText;

/// The id of a key: a number from 1, so that an `Option<KeyId>` takes no more memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct KeyId(NonZeroU32);

impl KeyId {
    /// Returns the index of the key in a table of all keys.
    pub(crate) fn index(self) -> usize {
        self.0.get() as usize - 1
    }

    /// Returns the key with this index in a table of all keys.
    pub(crate) fn from_index(index: usize) -> Self {
        let id = u32::try_from(index + 1).ok().and_then(NonZeroU32::new);
        Self(id.expect("there are fewer than four billion keys"))
    }
}

/// The access of an instance to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct KeyAccess {
    /// The key.
    pub key: KeyId,
    /// Whether any operation of the instance writes the key. Two instances interfere if both access
    /// a key and at least one of them writes it.
    pub write: bool,
}

/// The keys that an instance accesses, each once. Most instances access one key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum KeyAccesses {
    /// One key.
    One(KeyAccess),
    /// Any other number of keys: a no-op has none, a batch may have several.
    Many(Box<[KeyAccess]>),
    /// The keys of an instance with a [scan](crate::terms::command::Command::is_scan), including a write of [`SCANS`].
    /// The instance also interferes with the writes of all other keys.
    Scan(Box<[KeyAccess]>),
}

impl KeyAccesses {
    /// Creates the accesses of a batch, which may contain a key several times.
    fn of(accesses: Vec<KeyAccess>) -> Self {
        Self::Many(Self::distinct(accesses))
    }

    fn distinct(mut accesses: Vec<KeyAccess>) -> Box<[KeyAccess]> {
        // Sorts the writes of a key first, so that `dedup` keeps one. A single number per access
        // sorts faster, and a batch can have many.
        accesses.sort_unstable_by_key(|KeyAccess { key, write }| {
            u64::from(key.0.get()) << 1 | u64::from(!write)
        });
        accesses.dedup_by_key(|access| access.key);
        accesses.into()
    }

    /// Returns the accesses as a slice.
    pub fn as_slice(&self) -> &[KeyAccess] {
        match self {
            Self::One(access) => std::slice::from_ref(access),
            Self::Many(accesses) | Self::Scan(accesses) => accesses,
        }
    }

    /// Returns whether the instance writes a key.
    pub(crate) fn has_write(&self) -> bool {
        self.as_slice().iter().any(|access| access.write)
    }
}

impl Default for KeyAccesses {
    fn default() -> Self {
        Self::Many(Box::default())
    }
}

/// The ids of all keys in use, assigned in the order of their first use. A replica looks up the
/// keys of a payload once, and then uses their ids. Freed ids are assigned again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Keys {
    ids: KeyMap<KeyId>,
    free: Vec<KeyId>,
    /// The number of keys after the last call of [`Keys::free_unused`].
    len_after_free: usize,
}

impl Keys {
    /// Returns keys with the ids of these indexes. `free` and `left` come from [`Keys::free_and_left`].
    /// Returns `None` unless each index from 0 occurs once, and each key as well.
    pub(crate) fn numbered(
        keys: impl ExactSizeIterator<Item = (Key, usize)> + Clone,
        free: &[usize],
        left: usize,
    ) -> Option<Self> {
        let mut all: Vec<_> = keys.clone().map(|(_, index)| index).chain(free.to_vec()).collect();
        all.sort_unstable();
        all.iter().copied().eq(0..all.len()).then_some(())?;
        let mut ids = KeyMap::default();
        for (key, index) in keys {
            ids.insert(key, KeyId::from_index(index)).is_none().then_some(())?;
        }
        let free = free.iter().copied().map(KeyId::from_index).collect();
        Some(Self { ids, free, len_after_free: left })
    }

    /// Returns all keys in order, with their ids.
    pub(crate) fn sorted(&self) -> impl Iterator<Item = (&Key, KeyId)> {
        self.ids.sorted().into_iter().map(|(key, id)| (key, *id))
    }

    /// Returns the indexes of the free ids, and the number of keys that [`Keys::free_unused`] has left.
    pub(crate) fn free_and_left(&self) -> (Vec<usize>, usize) {
        (self.free.iter().map(|id| id.index()).collect(), self.len_after_free)
    }

    /// Returns the keys that a payload accesses. Assigns an id to each new key.
    pub fn accesses(&mut self, payload: &Payload) -> KeyAccesses {
        self.declared_accesses(payload, |_| true)
    }

    /// Like [`Keys::accesses`]. An operation of a transaction counts if `declares` is true of its branch.
    pub(crate) fn declared_accesses(
        &mut self,
        payload: &Payload,
        declares: fn(succeeded: bool) -> bool,
    ) -> KeyAccesses {
        self.prefetch_ids(&payload.batch_keys(), |_| {});
        let mut access = |key: &Key, write| KeyAccess { key: self.id(key), write };
        let has_one_key = |it: &Command| !it.operation.ties_keys() && !it.is_sweep();
        if payload.commands().iter().all(has_one_key) {
            let mut access = |operation: &Operation| access(operation.key(), operation.is_write());
            return match payload.commands() {
                [command] => KeyAccesses::One(access(&command.operation)),
                _ => KeyAccesses::of(payload.operations().map(access).collect()),
            };
        }
        let mut accesses = Vec::new();
        for operation in payload.operations() {
            if let Operation::Transaction(transaction) = operation {
                accesses.extend(transaction.conditions().iter().map(|it| access(&it.key, false)));
                let branches = [true, false].into_iter().filter(|it| declares(*it));
                let operations = branches.flat_map(|it| transaction.branch(it));
                accesses.extend(operations.map(|it| access(it.key(), it.is_write())));
            } else {
                accesses
                    .extend(operation.tracked_accesses().map(|(key, write)| access(key, write)));
            }
        }
        if payload.has_scan() {
            accesses.push(access(&SCANS, true));
            return KeyAccesses::Scan(KeyAccesses::distinct(accesses));
        }
        KeyAccesses::of(accesses)
    }

    /// Prepares the lookups of these keys; see [`KeyMap::prefetch`].
    pub(crate) fn prefetch_ids(&self, keys: &[&Key], mut load: impl FnMut(KeyId)) {
        self.ids.prefetch(keys, |id| load(*id));
    }

    /// Returns the id of a key. Assigns one if the key is new.
    fn id(&mut self, key: &Key) -> KeyId {
        let free = &mut self.free;
        // If no id is free, the ids in use are the first ones.
        let new = |keys| free.pop().unwrap_or_else(|| KeyId::from_index(keys));
        *self.ids.get_or_insert_with(key, new)
    }

    /// Returns whether the number of keys exceeds `growth` times the number that the last call of
    /// [`Keys::free_unused`] left, plus `spare`. That function checks every key. With a growth of 2, at
    /// least half of the keys are new, so the calls add only a constant cost to each new key.
    pub(crate) fn has_grown(&self, growth: u64, spare: u64) -> bool {
        self.len() as u64 > spare.saturating_add(growth * self.len_after_free as u64)
    }

    /// Frees the ids of all keys for which `is_used` returns `false`. Returns these ids in order.
    pub(crate) fn free_unused(&mut self, mut is_used: impl FnMut(KeyId) -> bool) -> &[KeyId] {
        let first = self.free.len();
        self.ids.retain(|id| {
            let used = is_used(*id);
            if !used {
                self.free.push(*id);
            }
            used
        });
        self.len_after_free = self.ids.len();
        let freed = &mut self.free[first..];
        freed.sort_unstable();
        freed
    }

    /// Returns the number of keys with an id.
    pub(crate) fn len(&self) -> usize {
        self.ids.len()
    }

    /// Returns the id of a key, if it has one.
    pub(crate) fn get(&self, key: &Key) -> Option<KeyId> {
        self.ids.get(key).copied()
    }

    /// Returns the access that interferes with the known scans, if there are any.
    pub(crate) fn scans(&self) -> Option<KeyAccess> {
        self.get(&SCANS).map(|key| KeyAccess { key, write: false })
    }

    /// Returns the keys that a payload names, without those that have no id.
    pub(crate) fn known_accesses(&self, payload: &Payload) -> KeyAccesses {
        let access = |(key, write)| Some(KeyAccess { key: self.get(key)?, write });
        let accesses: Vec<_> =
            payload.operations().flat_map(Operation::tracked_accesses).filter_map(access).collect();
        match accesses[..] {
            [access] => KeyAccesses::One(access),
            _ => KeyAccesses::of(accesses),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terms::command::RequestId;

    #[test]
    fn each_key_is_listed_once_and_as_a_write_if_any_operation_writes_it() {
        let request = RequestId::named("ann", 0);
        let operations = [
            Operation::get("x"),
            Operation::put("y", "1"),
            Operation::delete("x"),
            Operation::get("z"),
        ];
        let commands = operations.map(|operation| Command { request: request.clone(), operation });
        let payload = Payload::Commands(commands.into());
        let mut keys = Keys::default();
        assert_eq!(keys.known_accesses(&payload), KeyAccesses::default());
        let accesses = keys.accesses(&payload);
        let found: Vec<_> =
            accesses.as_slice().iter().map(|access| (access.key.index(), access.write)).collect();
        assert_eq!(found, [(0, true), (1, true), (2, false)]);
        assert_eq!(keys.known_accesses(&payload), accesses);
        assert_eq!(keys.accesses(&Payload::Noop), KeyAccesses::default());
    }

    #[test]
    fn freed_ids_are_assigned_again_and_no_id_twice() {
        let mut keys = Keys::default();
        let id = |keys: &mut Keys, key: &str| {
            let request = RequestId::named("ann", 0);
            let payload = Payload::one(Command { request, operation: Operation::get(key) });
            keys.accesses(&payload).as_slice()[0].key.index()
        };
        let first: Vec<_> = ["x", "y", "z"].map(|key| id(&mut keys, key)).into();
        assert_eq!(first, [0, 1, 2]);
        assert!(keys.has_grown(2, 2) && !keys.has_grown(2, 3));
        assert_eq!(keys.free_unused(|key| key.index() == 1), [0, 2].map(KeyId::from_index));
        assert_eq!((keys.len(), keys.has_grown(2, 2)), (1, false));
        let then: Vec<_> = ["v", "w", "x", "y"].map(|key| id(&mut keys, key)).into();
        assert_eq!(then, [2, 0, 3, 1]);
        assert!(keys.has_grown(2, 1) && !keys.has_grown(2, 2));
    }
}
