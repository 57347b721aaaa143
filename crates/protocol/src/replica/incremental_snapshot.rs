//! A snapshot or a backup whose parts are read from the store while that goes on changing.
//!
//! The draft reads the keys in order. Before a command changes a key that it has not reached, it keeps the
//! former content. The parts are therefore the same as if all had been read at the first moment.
//!
//! The sender of a snapshot reads each part shortly before it is requested. It estimates the number of parts, and calls
//! a part the last one only if nothing is left to read. In epoch 0 it reads all parts at once, since the steps of
//! stored recordings depend on their number. A sweep names no keys, so the draft reads all remaining parts before it. A
//! crash, an installation or the start of an epoch drops the draft.
//!
//! A transfer survives a restart of a sender that has executed nothing more, so the sender must split its store in the
//! same way again. The parts of a draft therefore have 1 MiB, whatever the options. In epoch 0, the receiver compares
//! only the number of parts.

use std::collections::BTreeMap;
use std::iter::from_fn;
use std::ops::Bound;

use crate::image::{DraftImage, UnreadKeys};
use crate::replica::DurableStore;
use crate::replica::state::{ITEM_BYTES, part_size};
use crate::terms::command::{Command, Key, Operation, Outcome, StateMachine};
use crate::terms::message::{Commit, SnapshotContent};
use crate::terms::stored_writes::StoredWrites;

impl DraftImage {
    /// Begins a snapshot of the present store, with these executed instances.
    pub(super) fn of<M: StateMachine>(store: &mut DurableStore<M>, executed: Vec<Commit>) -> Self {
        store.finish_sweep();
        let swept: Vec<_> = store.requests.remembered().stored_swept().collect();
        let keys = store.machine.key_count() + store.requests.written_keys();
        Self {
            items: (keys + swept.len() + executed.len()) as u64,
            values: UnreadKeys { after: None, former: BTreeMap::new() },
            swept: swept.into(),
            writes: UnreadKeys { after: None, former: BTreeMap::new() },
            executed: executed.into(),
        }
    }

    /// Keeps what a command is about to change. A sweep cannot name its keys, so it first completes the
    /// `list` of parts, each of `limit` bytes.
    pub(super) fn preserve<M: StateMachine>(
        &mut self,
        command: &Command,
        list: &mut Vec<SnapshotContent>,
        limit: u64,
        store: &mut DurableStore<M>,
    ) {
        if command.is_sweep() {
            self.fill(Parts { list, limit, wanted: usize::MAX }, store);
        }
        for (key, _) in command.operation.accesses().filter(|(_, is_write)| *is_write) {
            self.values.preserve(key, || match store.machine.apply(&Operation::Get(key.clone())) {
                Outcome::Found(value) => Some(value),
                _ => None,
            });
        }
        if command.operation.is_write() {
            let key = command.operation.key();
            self.writes.preserve(key, || store.requests.remembered().stored_of(key));
        }
    }

    /// Adds items to the parts until there are enough. Returns `false` if the items end before that.
    pub(super) fn fill<M: StateMachine>(
        &mut self,
        mut parts: Parts,
        store: &DurableStore<M>,
    ) -> bool {
        let (values, writes) = (self.values.start(), self.writes.start());
        let values = self.values.read(store.machine.contents_from(values.as_ref()));
        let writes = self.writes.read(store.requests.remembered().stored_from(writes.as_ref()));
        let writes = from_fn(|| self.swept.pop_front()).chain(writes.map(|(_, it)| it));
        let executed = from_fn(|| self.executed.pop_front());
        // The instances come last. If the sender restarts and creates the same snapshot again, it
        // may have truncated some of them, but the parts before them are the same.
        parts.add(values, |(key, value)| (key.len() + value.len()) as u64, |it| &mut it.values)
            || parts.add(writes, StoredWrites::bytes, |it| &mut it.writes)
            || parts.add(executed, |it| it.payload.bytes(), |it| &mut it.executed)
    }
}

impl<T> UnreadKeys<T> {
    fn start(&self) -> Bound<Key> {
        self.after.clone().map_or(Bound::Unbounded, Bound::Excluded)
    }

    /// Keeps the `present` content of a key, unless the key was read or has changed before.
    fn preserve(&mut self, key: &Key, present: impl FnOnce() -> Option<T>) {
        if self.after.as_ref() < Some(key) {
            self.former.entry(key.clone()).or_insert_with(present);
        }
    }

    /// Returns the next entries of the snapshot. `present` has those of the store, from [`Self::start`] on.
    fn read(&mut self, present: impl Iterator<Item = (Key, T)>) -> impl Iterator<Item = (Key, T)> {
        let mut present = present.peekable();
        let merged = from_fn(move || {
            let changed = self.former.keys().next();
            let (key, content) = match present.next_if(|it| changed.is_none_or(|key| it.0 < *key)) {
                Some((key, content)) => (key, Some(content)),
                None => self.former.pop_first()?,
            };
            present.next_if(|it| it.0 == key);
            self.after = Some(key.clone());
            Some(content.map(|content| (key, content)))
        });
        merged.flatten()
    }
}

/// Distributes items over parts of about the same size.
pub(super) struct Parts<'a> {
    /// The last part may have room for more.
    pub list: &'a mut Vec<SnapshotContent>,
    /// The size of a part, in bytes.
    pub limit: u64,
    /// The number of parts that is enough.
    pub wanted: usize,
}

impl Parts<'_> {
    /// Moves items to a `field` of the parts. Returns whether there are enough parts.
    fn add<T>(
        &mut self,
        mut items: impl Iterator<Item = T>,
        bytes: fn(&T) -> u64,
        field: fn(&mut SnapshotContent) -> &mut Vec<T>,
    ) -> bool {
        let mut used = self.list.last().map_or(0, part_size);
        while self.list.len() < self.wanted {
            let Some(item) = items.next() else { return false };
            let size = bytes(&item) + ITEM_BYTES;
            if used > 0 && used + size > self.limit {
                self.list.push(SnapshotContent::default());
                used = 0;
            }
            used += size;
            field(self.list.last_mut().expect("there is always a part")).push(item);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;
    use crate::rules::Rules;
    use crate::store::kv::Store;
    use crate::terms::command::RequestId;
    use crate::terms::command::Sweep;
    use crate::terms::id::ReplicaId;
    use crate::util::thresholds::{Threshold, Thresholds};

    fn command() -> impl Strategy<Value = Command> {
        let command = |(kind, x, y, number): (u8, String, String, u64)| {
            let named = RequestId::named("ann", number);
            let anonymous = RequestId::anonymous(ReplicaId(0), number);
            let line = format!("txn if {x} exists then del {x} and put {y}x {number} else del {y}");
            let (request, operation) = match kind {
                0 => (anonymous, Operation::Sweep(Sweep::Ordinary)),
                1..5 => (anonymous, Operation::put(&x, &y)),
                5..11 => (named, Operation::put(&x, &y)),
                11..16 => (named, Operation::delete(&x)),
                _ => (named, Operation::from_words(&line.split(' ').collect::<Vec<_>>()).unwrap()),
            };
            Command { request, operation }
        };
        (0..20_u8, "[a-p]", "[a-p]", 0..1000_u64).prop_map(command)
    }

    proptest! {
        #[test]
        fn commands_between_the_parts_do_not_change_them(
            before in vec(command(), 0..40),
            between in vec(vec(command(), 0..5), 0..30),
            limit in 1..500_u64,
        ) {
            let mut thresholds = Thresholds::default();
            thresholds.set(Threshold::SweptRecords, 0).unwrap();
            let apply = |store: &mut DurableStore<Store>, command| {
                store.apply(command, &Rules::STANDARD, &thresholds);
            };
            let mut store = DurableStore::new(ReplicaId(0), Store::default());
            for command in &before {
                apply(&mut store, command);
            }
            let (expected, mut draft) = (store.image().contents, DraftImage::of(&mut store, Vec::new()));
            let (mut at_once, mut parts) = (vec![SnapshotContent::default()], vec![SnapshotContent::default()]);
            draft.clone().fill(Parts { list: &mut at_once, limit, wanted: usize::MAX }, &store);

            for (wanted, commands) in (1..).zip(&between) {
                draft.fill(Parts { list: &mut parts, limit, wanted }, &store);
                let has_swept = between[..wanted - 1].iter().flatten().any(Command::is_sweep);
                prop_assert_eq!(parts.len(), at_once.len().min(if has_swept { usize::MAX } else { wanted }));
                for command in commands {
                    draft.preserve(command, &mut parts, limit, &mut store);
                    apply(&mut store, command);
                }
            }
            draft.fill(Parts { list: &mut parts, limit, wanted: usize::MAX }, &store);

            prop_assert_eq!(&parts, &at_once);
            let (values, writes): (Vec<_>, Vec<_>) = parts.into_iter().map(|it| (it.values, it.writes)).unzip();
            prop_assert_eq!((values.concat(), writes.concat()), (expected.values, expected.writes));
        }
    }
}
