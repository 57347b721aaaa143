//! The deduplication record of one key: it detects the retries of idempotent writes.
//!
//! | part of the record | limit | beyond the limit |
//! |---|---|---|
//! | client, number, digest, result of a transaction | the latest 100 writes | the number moves to the client's set |
//! | for each client, the numbers of older writes | 1,000 ranges, plus one per client | its lowest two ranges merge |
//! | the clients with a set | 1,000 | the client whose set was extended longest ago is dropped |
//!
//! The record also has the highest number of all dropped clients. For a client without a set, all numbers up to that
//! one count as used.
//!
//! In both branches, a transaction counts as a write of the smallest key that either branch writes. All replicas thus
//! use the same record. The record has the branch, also after a failure, and up to 1 KiB of results.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::replica::requests::numbers::Numbers;
use crate::terms::command::{Operation, Outcome, TransactionResult};
use crate::terms::stored_writes::KEPT_READ_BYTES_MAX;
use crate::util::fnv::{OFFSET, fnv};
use crate::util::thresholds::{Threshold, Thresholds};

mod ceilings;
mod compaction;
mod dropped;
mod memory;
mod stored;
mod swept;

pub(super) use self::ceilings::Ceilings;
use self::compaction::Watermark;
pub(super) use self::dropped::DroppedNumbers;
pub(super) use self::memory::WRITE_BYTES;
pub use self::memory::record_growth_max;
pub(super) use self::swept::Swept;
#[cfg(test)]
pub(super) use self::swept::group;

/// Whether a write of a named client has taken effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum WriteStatus {
    /// It has not taken effect.
    New,
    /// It has taken effect.
    Written,
    /// It is a transaction, and was executed with this result.
    Transacted(Arc<TransactionResult>),
    /// It may have taken effect.
    Unknown,
}

/// A bounded record of the writes of one key by named clients.
///
/// All replicas execute the writes of one key in the same order, but agree on no order across keys.
/// The record of a key is therefore a function of its own writes and their results only: replicas that
/// have executed the same writes have the same record, and answer the next write in the same way.
///
/// The record contains the latest [`REMEMBERED_WRITES`] writes individually. Of older ones it keeps
/// only the request numbers, as a set for each client. If these sets have too many ranges, the
/// record merges the lowest two ranges of a client; the numbers between them then count as possibly
/// used. If it has too many clients, it drops the client whose set was extended longest ago. From
/// then on, all numbers up to the highest one of that client count as possibly used by every client
/// without a set.
///
/// So a write that has taken effect never counts as new. A new write counts as new unless its
/// number is much lower than others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Writes {
    /// The latest writes, in order of execution.
    recent: VecDeque<Write>,
    older: Option<Box<Older>>,
    /// Whether a sweep has found the key without a value, and no named client has written it since.
    pub(super) is_marked: bool,
    /// The sum of [`Write::memory`] in `recent`.
    recent_memory: u64,
    watermark: Option<Box<Watermark>>,
}

/// One write of the key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Write {
    client: Arc<str>,
    number: u64,
    /// A digest of the operation, since two operations under one number are two requests.
    digest: u64,
    /// The result of a transaction; see [`RecentWrite::result`](crate::terms::stored_writes::RecentWrite::result).
    result: Option<Arc<TransactionResult>>,
}

impl Write {
    /// Returns the status of a repetition with this operation.
    fn status(&self, operation: &Operation) -> WriteStatus {
        let (Some(result), Operation::Transaction(transaction)) = (&self.result, operation) else {
            return WriteStatus::Written;
        };
        WriteStatus::Transacted(if result.reads.is_empty() {
            Arc::new(transaction.result_without_values(result.succeeded))
        } else {
            Arc::clone(result)
        })
    }
}

/// The numbers of writes that are no longer in `recent`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Older {
    clients: BTreeMap<Arc<str>, UsedNumbers>,
    /// The clients in the order of `UsedNumbers::since`.
    by_age: BTreeMap<u64, Arc<str>>,
    /// The number of writes that were added.
    count: u64,
    /// The number of ranges in all sets.
    ranges: usize,
    /// The bytes of all names in `clients`.
    name_bytes: usize,
    /// The highest number of all clients that were dropped.
    floor: Option<u64>,
}

/// The request numbers that one client has used.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct UsedNumbers {
    numbers: Numbers,
    /// The value of `Older::count` when the last number was added.
    since: u64,
}

impl Writes {
    /// Returns whether a write of the key has taken effect.
    pub(super) fn status(&self, client: &str, number: u64, operation: &Operation) -> WriteStatus {
        let same = self.recent.iter().filter(|it| it.number == number && *it.client == *client);
        let mut same = same.peekable();
        if same.peek().is_some() {
            let digest = digest(operation);
            if let Some(write) = same.find(|it| it.digest == digest) {
                return write.status(operation);
            }
        }
        match &self.older {
            Some(older) if older.may_contain(client, number) => WriteStatus::Unknown,
            _ => WriteStatus::New,
        }
    }

    /// Returns the approximate size of the record, in bytes.
    pub(super) fn bytes(&self) -> usize {
        let older = self.older.as_ref().map_or(0, |older| older.clients.len() + older.ranges);
        let name = self.recent.back().map_or(0, |write| write.client.len());
        let results = self.recent.iter().filter_map(|write| write.result.as_deref());
        (self.recent.len() + older) * (RECORDED_WRITE_BYTES + name)
            + results.map(TransactionResult::size).sum::<usize>()
    }

    /// Records that a write of the key takes effect.
    pub(super) fn insert(
        &mut self,
        client: &Arc<str>,
        number: u64,
        operation: &Operation,
        outcome: &Outcome,
        thresholds: &Thresholds,
    ) {
        if self.recent.len() as u64 == thresholds[Threshold::RememberedWrites]
            && let Some(oldest) = self.recent.pop_front()
        {
            self.recent_memory -= oldest.memory();
            if let Some(watermark) = &mut self.watermark {
                watermark.writes = watermark.writes.saturating_sub(1);
            }
            let Write { client, number, .. } = oldest;
            let older = self.older.get_or_insert_default();
            older.insert(client, (number, number), thresholds);
            if older.excess(thresholds) > 0
                && let Some((_, oldest)) = older.by_age.pop_first()
            {
                older.drop_client(&oldest);
            }
        }
        let digest = digest(operation);
        let result = match outcome {
            Outcome::Transacted(result) if result.size() > KEPT_READ_BYTES_MAX => {
                Some(Arc::new(TransactionResult { succeeded: result.succeeded, reads: Vec::new() }))
            }
            Outcome::Transacted(result) => Some(Arc::clone(result)),
            _ => None,
        };
        let write = Write { client: client.clone(), number, digest, result };
        self.recent_memory += write.memory();
        self.recent.push_back(write);
    }

    /// Returns the highest number of all clients.
    pub(super) fn highest(&self) -> Option<u64> {
        let older = self.older.as_ref().and_then(|older| older.highest());
        self.recent.iter().map(|write| write.number).max().max(older)
    }

    /// Returns how many recent writes and ranges of older ones the record has.
    pub(super) fn numbers(&self) -> usize {
        self.recent.len() + self.older.as_ref().map_or(0, |older| older.ranges)
    }

    /// Marks the record of a key without a value. If it has the mark already, empties it and returns its writes.
    pub(super) fn sweep(&mut self) -> Option<Self> {
        std::mem::replace(&mut self.is_marked, true).then(|| std::mem::take(self))
    }

    /// Returns whether the record has dropped a client. It then stands for numbers of all clients.
    pub(super) fn has_floor(&self) -> bool {
        self.older.as_ref().is_some_and(|older| older.floor.is_some())
    }
}

impl Older {
    fn may_contain(&self, client: &str, number: u64) -> bool {
        match self.clients.get(client) {
            Some(used) => used.numbers.contains(number),
            None => self.floor.is_some_and(|floor| number <= floor),
        }
    }

    fn highest(&self) -> Option<u64> {
        self.clients.values().filter_map(|used| used.numbers.highest()).max().max(self.floor)
    }

    /// Adds the numbers from `first` to `last`.
    fn insert(&mut self, client: Arc<str>, (first, last): (u64, u64), thresholds: &Thresholds) {
        self.count += 1;
        // A client that was dropped earlier may have used any number up to `floor`.
        let floor = self.floor;
        let numbers = || floor.map_or_else(Numbers::default, Numbers::up_to);
        let new = || UsedNumbers { numbers: numbers(), since: 0 };
        let used = self.clients.entry(client.clone()).or_insert_with(new);
        if used.since == 0 {
            self.ranges += used.numbers.ranges();
            self.name_bytes += client.len();
        } else {
            self.by_age.remove(&used.since);
        }
        used.since = self.count;
        self.by_age.insert(self.count, client);
        let before = used.numbers.ranges();
        used.numbers.insert_range(first, last);
        let ranges = self.ranges - before + used.numbers.ranges();
        if ranges as u64 > thresholds[Threshold::RememberedRanges] {
            used.numbers.close_lowest_gap();
        }
        self.ranges = self.ranges - before + used.numbers.ranges();
    }

    /// Returns the number of clients beyond the limit.
    fn excess(&self, thresholds: &Thresholds) -> usize {
        let most = usize::try_from(thresholds[Threshold::RememberedClients]).unwrap_or(usize::MAX);
        self.clients.len().saturating_sub(most)
    }

    /// Replaces the set of a client by the floor.
    fn drop_client(&mut self, client: &str) {
        if let Some(used) = self.clients.remove(client) {
            self.by_age.remove(&used.since);
            self.ranges -= used.numbers.ranges();
            self.name_bytes -= client.len();
            self.floor = self.floor.max(used.numbers.highest());
        }
    }
}

/// Returns a number that distinguishes operations on the same key. Stored records depend on this function.
fn digest(operation: &Operation) -> u64 {
    match operation {
        Operation::Put(_, value) => fnv(fnv(OFFSET, b"p"), value),
        Operation::Get(_) => fnv(OFFSET, b"g"),
        Operation::Delete(_) => fnv(OFFSET, b"d"),
        Operation::Transaction(_) | Operation::List(_) | Operation::Sweep(_) => {
            let add = |hash, word: &[u8]| fnv(fnv(hash, &(word.len() as u64).to_le_bytes()), word);
            operation.words().iter().fold(fnv(OFFSET, b"t"), |hash, word| add(hash, word))
        }
    }
}

/// The default of [`Threshold::RememberedWrites`].
#[expect(clippy::cast_possible_truncation, reason = "the value is small")]
pub const REMEMBERED_WRITES: usize = Threshold::RememberedWrites.default_value() as usize;

/// The approximate size of a [`Write`] without its name and result. It is the same on every platform, as a run must be.
const RECORDED_WRITE_BYTES: usize = 40;

#[cfg(test)]
mod tests {
    use super::*;

    const CLIENTS_MAX: usize = 1000;
    const RANGES_MAX: usize = 1000;

    /// Executes a write if it is new. Returns its status before that.
    fn execute(writes: &mut Writes, client: &str, number: u64) -> WriteStatus {
        let operation = Operation::put("x", "1");
        let status = writes.status(client, number, &operation);
        if status == WriteStatus::New {
            writes.insert(
                &client.into(),
                number,
                &operation,
                &Outcome::Written,
                &Thresholds::default(),
            );
        }
        status
    }

    /// Executes `count` writes, each by a new client.
    fn execute_others(writes: &mut Writes, count: usize, number: u64) {
        for index in 0..count {
            let client = format!("other-{number}-{index}");
            assert_eq!(execute(writes, &client, number), WriteStatus::New);
        }
    }

    #[test]
    fn a_write_is_never_new_again() {
        let mut writes = Writes::default();
        assert_eq!(execute(&mut writes, "alice", 7), WriteStatus::New);
        for round in 0..30 {
            let expected = if round == 0 { WriteStatus::Written } else { WriteStatus::Unknown };
            assert_eq!(execute(&mut writes, "alice", 7), expected, "in round {round}");
            execute_others(&mut writes, REMEMBERED_WRITES, 1_000 + round);
        }
    }

    /// Alice is dropped, writes with a higher number, and then repeats an old request.
    #[test]
    fn old_requests_of_a_dropped_client_have_no_effect() {
        let mut writes = Writes::default();
        assert_eq!(execute(&mut writes, "alice", 7), WriteStatus::New);
        execute_others(&mut writes, REMEMBERED_WRITES + CLIENTS_MAX, 5);
        assert!(writes.older.as_ref().is_some_and(|older| !older.clients.contains_key("alice")));
        assert_eq!(execute(&mut writes, "alice", 7), WriteStatus::Unknown);
        assert_eq!(execute(&mut writes, "alice", 8), WriteStatus::New);
        execute_others(&mut writes, REMEMBERED_WRITES, 9);
        assert!(writes.older.as_ref().is_some_and(|older| older.clients.contains_key("alice")));
        assert_eq!(execute(&mut writes, "alice", 7), WriteStatus::Unknown);
        assert_eq!(execute(&mut writes, "alice", 9), WriteStatus::New);
    }

    /// One client uses two replicas, and one of them is much slower than the other.
    #[test]
    fn late_numbers_are_new() {
        let mut writes = Writes::default();
        for number in (0..1_000).filter(|number| number % 2 == 0) {
            assert_eq!(execute(&mut writes, "alice", number), WriteStatus::New);
        }
        for number in (0..1_000).filter(|number| number % 2 == 1) {
            assert_eq!(execute(&mut writes, "alice", number), WriteStatus::New, "number {number}");
        }
        for number in 0..1_000 {
            assert_ne!(execute(&mut writes, "alice", number), WriteStatus::New, "number {number}");
        }
    }

    #[test]
    fn numbers_in_a_closed_gap_are_unknown() {
        let mut writes = Writes::default();
        let count = (RANGES_MAX + REMEMBERED_WRITES) as u64;
        for number in 0..=count {
            assert_eq!(execute(&mut writes, "alice", 10 * number + 5), WriteStatus::New);
        }
        let status = execute(&mut writes, "alice", 10);
        assert_eq!(status, WriteStatus::Unknown, "the lowest gap is closed");
        assert_eq!(execute(&mut writes, "alice", 20), WriteStatus::New);
        assert_eq!(execute(&mut writes, "alice", 1), WriteStatus::New, "below all used numbers");
    }

    #[test]
    fn two_operations_under_one_number_are_two_requests_while_remembered() {
        let mut writes = Writes::default();
        assert_eq!(execute(&mut writes, "alice", 7), WriteStatus::New);
        let delete = Operation::delete("x");
        assert_eq!(writes.status("alice", 7, &delete), WriteStatus::New);
        writes.insert(&"alice".into(), 7, &delete, &Outcome::Written, &Thresholds::default());
        assert_eq!(writes.status("alice", 7, &delete), WriteStatus::Written);
        assert_eq!(execute(&mut writes, "alice", 7), WriteStatus::Written);
        execute_others(&mut writes, REMEMBERED_WRITES, 1);
        assert_eq!(writes.status("alice", 7, &Operation::put("x", "2")), WriteStatus::Unknown);
    }

    #[test]
    fn the_record_is_bounded() {
        let mut writes = Writes::default();
        for index in 0..5_000_u64 {
            // Many clients, and one client whose numbers have gaps.
            execute(&mut writes, &format!("client-{index}"), index);
            execute(&mut writes, "alice", 2 * index);
            if index.is_power_of_two() {
                let stored = writes.to_stored(&"x".into());
                assert_eq!(Writes::from_stored(stored).as_ref(), Some(&writes), "after {index}");
            }
        }
        let older = writes.older.expect("some writes are no longer in `recent`");
        assert_eq!(writes.recent.len(), REMEMBERED_WRITES);
        assert_eq!(older.clients.len(), CLIENTS_MAX);
        assert_eq!(older.by_age.len(), CLIENTS_MAX);
        let ranges: usize = older.clients.values().map(|used| used.numbers.ranges()).sum();
        assert_eq!(older.ranges, ranges);
        assert!(ranges <= RANGES_MAX + CLIENTS_MAX, "{ranges} ranges");
    }
}
