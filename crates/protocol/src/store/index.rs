//! The conflict index: finds the instances that interfere with a command without reading the log.

use serde::{Deserialize, Serialize};

use crate::store::keys::{ByKey, KeyAccess, KeyId};
use crate::terms::attributes::Dependencies;
use crate::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};

/// For each key and row, the last instance that reads the key and the last one that writes it. The
/// cost of a lookup does not depend on the length of the log.
///
/// The index covers every instance with a known payload that is not truncated, in any phase: an
/// instance that is executed here may still be unknown elsewhere. A lookup may overestimate, for
/// example return a `seq` higher than the decided one, but never underestimate. A no-op adds no
/// keys, but the proposal that it replaces stays in the index. An undecided no-op counts as
/// interfering with every command; the [`Replica`](crate::replica::Replica) tracks those itself.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ConflictIndex {
    /// The writes. A read or a write depends on them.
    writes: ByKey<LastAccess>,
    /// The reads. Only a write depends on them. In a separate table, so that keys without reads
    /// take no memory here, and the entries of `writes` lie closer together.
    reads: ByKey<LastAccess>,
}

/// The last instance of a row that reads, or writes, a key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct LastAccess {
    /// Its slot plus one; 0 if there is none.
    prefix: u64,
    /// The largest `seq` of all such instances of the row.
    seq: u64,
}

impl LastAccess {
    fn merge(&mut self, other: LastAccess) {
        self.prefix = self.prefix.max(other.prefix);
        self.seq = self.seq.max(other.seq);
    }
}

/// Merges the entries of one key into `found`, row by row.
///
/// The loop has no branches. Most keys of a large batch are not in the cache, and without branches
/// the processor starts on the next keys while it waits for the memory of this one.
fn add(found: &mut [LastAccess; REPLICAS_MAX], recorded: &[LastAccess]) {
    for (found, last) in found.iter_mut().zip(recorded) {
        found.merge(*last);
    }
}

/// The instances that interfere with a payload.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Interference {
    /// The last interfering instance of each row.
    pub deps: Dependencies,
    /// The largest `seq` of the interfering instances; 0 if there are none.
    pub seq: u64,
}

impl ConflictIndex {
    /// Creates an empty index for a cluster of `replicas`.
    pub fn new(replicas: usize) -> Self {
        Self { writes: ByKey::new(replicas), reads: ByKey::new(replicas) }
    }

    /// Records that `instance` accesses these keys with `seq`. May be called again when `seq`
    /// changes.
    pub fn record(&mut self, instance: InstanceId, accesses: &[KeyAccess], seq: u64) {
        for access in accesses {
            let lasts = if access.write { &mut self.writes } else { &mut self.reads };
            let last = LastAccess { prefix: instance.slot.saturating_add(1), seq };
            lasts.row_mut(access.key, instance.replica).merge(last);
        }
    }

    /// Returns the last instance of each row with this access, and the largest `seq` of all such
    /// instances of the row.
    pub(crate) fn last_accesses(&self, access: KeyAccess) -> Vec<(InstanceId, u64)> {
        let lasts = if access.write { &self.writes } else { &self.reads };
        let rows = ReplicaId::all(REPLICAS_MAX).zip(lasts.rows(access.key));
        rows.filter_map(|(row, it)| Some((InstanceId::new(row, it.prefix.checked_sub(1)?), it.seq)))
            .collect()
    }

    /// Returns whether the index contains a write of `key` by `instance` or by a later one of its
    /// row.
    pub(crate) fn has_write(&self, instance: InstanceId, key: KeyId) -> bool {
        let last = self.writes.rows(key).get(instance.replica.index());
        last.is_some_and(|last| last.prefix > instance.slot)
    }

    /// Returns the recorded instances that interfere with `accesses`, without those of the row
    /// `skip`.
    pub fn interfering(&self, accesses: &[KeyAccess], skip: Option<ReplicaId>) -> Interference {
        let mut found = [LastAccess::default(); REPLICAS_MAX];
        for access in accesses {
            add(&mut found, self.writes.rows(access.key));
            if access.write {
                add(&mut found, self.reads.rows(access.key));
            }
        }
        if let Some(skip) = skip {
            found[skip.index()] = LastAccess::default();
        }
        Interference {
            deps: Dependencies::from_prefixes(|row| found[row.index()].prefix, REPLICAS_MAX),
            seq: found.iter().map(|last| last.seq).max().unwrap_or(0),
        }
    }

    /// Returns whether a recorded instance that is not in `old` interferes with an access.
    pub(crate) fn has_beyond(&self, access: KeyAccess, old: &Dependencies) -> bool {
        let has_later = |lasts: &ByKey<LastAccess>| {
            let mut rows = ReplicaId::all(REPLICAS_MAX).zip(lasts.rows(access.key));
            rows.any(|(row, last)| last.prefix > old.prefix(row))
        };
        has_later(&self.writes) || access.write && has_later(&self.reads)
    }

    /// Loads the writes of a key into the processor's cache.
    pub(crate) fn prefetch_writes(&self, key: KeyId) {
        let rows = self.writes.rows(key);
        std::hint::black_box((rows.first().copied(), rows.last().copied()));
    }

    /// Removes a key if `truncated` contains all its recorded instances. Returns whether it did.
    pub(crate) fn forget(&mut self, key: KeyId, truncated: &Dependencies) -> bool {
        let is_truncated = |(row, last): (usize, &LastAccess)| {
            last.prefix <= truncated.prefix(ReplicaId::from_index(row))
        };
        let both = [&mut self.writes, &mut self.reads];
        let all_truncated =
            both.iter().all(|lasts| lasts.rows(key).iter().enumerate().all(is_truncated));
        if all_truncated {
            for lasts in both {
                lasts.forget(key);
            }
        }
        all_truncated
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::keys::Keys;
    use crate::terms::command::{Command, Operation, Payload, RequestId};
    use proptest::prelude::*;

    /// Answers the same question by a scan of the whole log.
    fn by_scan(
        log: &[(InstanceId, Payload, u64)],
        payload: &Payload,
        skip: Option<ReplicaId>,
    ) -> Interference {
        let interfering = log.iter().filter(|(instance, other, _)| {
            Some(instance.replica) != skip && payload.interferes_with(other)
        });
        Interference {
            deps: interfering.clone().map(|(instance, ..)| *instance).collect(),
            seq: interfering.map(|(.., seq)| *seq).max().unwrap_or(0),
        }
    }

    fn payload() -> impl Strategy<Value = Payload> {
        let operation = (0..3u8, 0..3u8).prop_map(|(key, kind)| {
            let key = ["x", "y", "z"][usize::from(key)];
            match kind {
                0 => Operation::put(key, "1"),
                1 => Operation::get(key),
                _ => Operation::delete(key),
            }
        });
        proptest::collection::vec(operation, 0..4).prop_map(|operations| {
            let request = RequestId::named("test", 0);
            let commands = operations
                .into_iter()
                .map(|operation| Command { request: request.clone(), operation });
            match commands.collect::<Vec<_>>() {
                commands if commands.is_empty() => Payload::Noop,
                commands => Payload::Commands(commands.into()),
            }
        })
    }

    #[test]
    fn a_key_is_removed_once_all_its_instances_are_truncated() {
        let mut keys = Keys::default();
        let request = RequestId::named("test", 0);
        let command = |operation| Payload::one(Command { request: request.clone(), operation });
        let (put, get) = (command(Operation::put("x", "1")), command(Operation::get("x")));
        let mut index = ConflictIndex::new(3);
        let (write, read) = (InstanceId::new(ReplicaId(0), 4), InstanceId::new(ReplicaId(2), 1));
        index.record(write, keys.accesses(&put).as_slice(), 1);
        index.record(read, keys.accesses(&get).as_slice(), 2);
        let accesses = keys.accesses(&put);
        let key = accesses.as_slice()[0].key;
        // The read counts as well: a write must follow it.
        assert!(!index.forget(key, &[write].into_iter().collect()));
        assert_eq!(index.interfering(accesses.as_slice(), None).deps.iter().count(), 2);
        assert!(index.forget(key, &[write, read].into_iter().collect()));
        assert_eq!(index.interfering(accesses.as_slice(), None), Interference::default());
    }

    proptest! {
        #[test]
        fn agrees_with_a_scan_of_the_log(
            log in proptest::collection::vec((0u8..5, payload(), 1u64..9), 0..20),
            asked in payload(),
            skip in proptest::option::of((0u8..5).prop_map(ReplicaId)),
        ) {
            let mut next = [0; 5];
            let (mut keys, mut index) = (Keys::default(), ConflictIndex::new(5));
            let log: Vec<_> = log.into_iter().map(|(row, payload, seq)| {
                let slot = &mut next[usize::from(row)];
                *slot += 1;
                (InstanceId::new(ReplicaId(row), *slot - 1), payload, seq)
            }).collect();
            for (instance, payload, seq) in &log {
                index.record(*instance, keys.accesses(payload).as_slice(), *seq);
            }
            let found = index.interfering(keys.accesses(&asked).as_slice(), skip);
            prop_assert_eq!(found, by_scan(&log, &asked, skip));
        }
    }
}
