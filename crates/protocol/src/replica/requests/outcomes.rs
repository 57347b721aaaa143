//! The outcomes of commands that a named client may repeat.

mod sweep;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;
use std::sync::Arc;

use crate::replica::requests::writes::{Ceilings, Swept, WRITE_BYTES, WriteStatus, Writes};
use crate::store::keys::LargeKeyMap;
use crate::terms::command::{Client, Command, Key, Outcome};
use crate::terms::stored_writes::StoredWrites;
use crate::util::thresholds::{Threshold, Thresholds};

use self::sweep::OpenSweep;

/// The outcomes of executed commands of named clients.
///
/// A repeated write must have no effect and the same answer at every replica: see [`Writes`]. Reads
/// have no effect and no order among each other. Each replica therefore keeps the outcomes of its
/// own latest reads, and executes an older read again if a client repeats it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(in crate::replica) struct RequestOutcomes {
    writes: LargeKeyMap<Writes>,
    /// The keys of `writes`, so that a snapshot can read them a few at a time.
    order: BTreeSet<Key>,
    totals: Totals,
    /// What remains of the records that sweeps have dropped.
    swept: Swept,
    ceilings: Ceilings,
    /// While there is one, the other fields may lack a part of its effect.
    open: Option<Box<OpenSweep>>,
    reads: Reads,
}

/// Sums over all records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Totals {
    /// The number of records that a sweep has marked.
    marked: usize,
    /// The sum of [`Writes::excess`].
    excess: u64,
    /// The number of watermarks, by generation.
    watermarks: BTreeMap<u64, usize>,
}

impl Totals {
    fn add(&mut self, writes: &Writes) {
        self.marked += usize::from(writes.is_marked);
        self.excess += writes.excess();
        if let Some(generation) = writes.generation() {
            *self.watermarks.entry(generation).or_default() += 1;
        }
    }

    fn remove(&mut self, writes: &Writes) {
        self.marked -= usize::from(writes.is_marked);
        self.excess -= writes.excess();
        if let Some(generation) = writes.generation() {
            *self.watermarks.entry(generation).or_default() -= 1;
            self.watermarks.retain(|_, count| *count > 0);
        }
    }
}

/// The outcomes of the latest reads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Reads {
    outcomes: BTreeMap<Arc<Command>, Outcome>,
    /// The reads in order of execution.
    recent: VecDeque<Arc<Command>>,
    /// The size of all keys and values, in bytes.
    bytes: usize,
}

impl RequestOutcomes {
    /// Returns the outcome of a command, which may be unknown, or `None` if the command is new. During a sweep,
    /// this is exact only after [`Self::prepare`].
    #[inline]
    pub(super) fn get(&self, command: &Command) -> Option<Outcome> {
        let Client::Named(client) = &command.request.client else { return None };
        self.get_named(client, command)
    }

    fn get_named(&self, client: &Arc<str>, command: &Command) -> Option<Outcome> {
        let Command { request, operation } = command;
        if !operation.is_write() {
            return self.reads.outcomes.get(command).cloned();
        }
        let writes = self.writes.get(operation.key());
        match writes.map_or(WriteStatus::New, |it| it.status(client, request.number, operation)) {
            WriteStatus::New => {
                let is_swept = self.swept.may_contain(client, request.number)
                    || self.open.as_ref().is_some_and(|open| open.will_add(client, request.number));
                is_swept.then_some(Outcome::Unknown)
            }
            WriteStatus::Written => Some(Outcome::Written),
            WriteStatus::Transacted(result) => Some(Outcome::Transacted(result)),
            WriteStatus::Unknown => Some(Outcome::Unknown),
        }
    }

    /// Records the outcome of a new command.
    pub(super) fn insert(&mut self, command: &Command, outcome: &Outcome, thresholds: &Thresholds) {
        let Command { request, operation } = command;
        let Client::Named(client) = &request.client else { return };
        if operation.is_write() {
            let writes = self.writes.get_or_insert_with(operation.key(), || {
                self.order.insert(operation.key().clone());
                Writes::default()
            });
            self.totals.marked -= usize::from(std::mem::take(&mut writes.is_marked));
            self.totals.excess -= writes.excess();
            self.ceilings.cover_oldest(writes, thresholds);
            writes.insert(client, request.number, operation, outcome, thresholds);
            self.totals.excess += writes.excess();
        } else {
            self.reads.insert(command, outcome.clone(), thresholds);
        }
    }

    /// Returns the generation of the watermarks, or 0 if no record has one.
    pub(in crate::replica) fn generation(&self) -> u64 {
        self.totals.watermarks.last_key_value().map_or(0, |(generation, _)| *generation)
    }

    /// Returns the memory of all records beyond that of as many short ones.
    pub(in crate::replica) fn excess(&self) -> u64 {
        self.totals.excess
    }

    /// Returns a number up to `limit` under which a write would be new. If possible, it is above all that
    /// clients have used for the key, so that it stays new while the record drops further clients.
    pub(in crate::replica) fn next_number(&self, command: &Command, limit: u64) -> Option<u64> {
        let Client::Named(client) = &command.request.client else { return None };
        let of_key = self.writes.get(command.operation.key()).and_then(Writes::highest);
        let of_sweep = self.open.as_ref().and_then(|open| open.highest(client));
        let highest = of_key.max(self.swept.highest(client)).max(of_sweep)?;
        let mut next = command.clone();
        next.request.number = highest.saturating_add(1).min(limit);
        self.get(&next).is_none().then_some(next.request.number)
    }

    /// Returns the number of records that no sweep has marked.
    pub(in crate::replica) fn unmarked(&self) -> usize {
        self.writes.len() - self.totals.marked
    }
}

impl RequestOutcomes {
    /// Returns the reads with their outcomes, oldest first.
    pub(super) fn reads(&self) -> Vec<(Command, Outcome)> {
        let Reads { outcomes, recent, .. } = &self.reads;
        recent.iter().filter_map(|it| Some(((**it).clone(), outcomes.get(it)?.clone()))).collect()
    }

    /// Returns the approximate size of the records of writes, in bytes.
    pub(super) fn written_bytes(&self) -> u64 {
        let records = self.writes.unordered();
        records.map(|(key, writes)| (key.len() + writes.bytes()) as u64).sum()
    }

    /// Returns about how many writes the long records hold.
    pub(in crate::replica) fn long_writes(&self) -> usize {
        usize::try_from(self.totals.excess / WRITE_BYTES as u64).unwrap_or(usize::MAX)
    }

    /// Returns how many numbers an open sweep holds.
    pub(in crate::replica) fn dropped_numbers(&self) -> usize {
        self.open.as_deref().map_or(0, OpenSweep::dropped_numbers)
    }

    /// Forgets the reads.
    pub(super) fn into_writes(self) -> Self {
        Self { reads: Reads::default(), ..self }
    }

    /// Returns a copy without the reads.
    pub(in crate::replica) fn without_reads(&self) -> Self {
        Self {
            writes: self.writes.clone(),
            order: self.order.clone(),
            totals: self.totals.clone(),
            swept: self.swept.clone(),
            ceilings: self.ceilings.clone(),
            open: self.open.clone(),
            reads: Reads::default(),
        }
    }

    /// Returns the number of keys with remembered writes.
    pub(super) fn written_keys(&self) -> usize {
        self.writes.len()
    }

    /// Returns the records of all written keys in their stored form, in key order.
    pub(in crate::replica) fn stored_writes(&self) -> Vec<StoredWrites> {
        self.stored_swept().chain(self.stored_from(Bound::Unbounded).map(|(_, it)| it)).collect()
    }

    /// Returns what remains of the records that sweeps have dropped.
    pub(in crate::replica) fn stored_swept(&self) -> impl Iterator<Item = StoredWrites> {
        assert!(self.open.is_none(), "a sweep must end before its result is read");
        self.swept.to_stored()
    }

    /// Returns the records from a key on, in key order.
    pub(in crate::replica) fn stored_from(
        &self,
        start: Bound<&Key>,
    ) -> impl Iterator<Item = (Key, StoredWrites)> {
        let keys = self.order.range::<Key, _>((start, Bound::Unbounded));
        keys.map(|key| {
            (key.clone(), self.stored_of(key).expect("each key in `order` has a record"))
        })
    }

    /// Returns the record of a key.
    pub(in crate::replica) fn stored_of(&self, key: &Key) -> Option<StoredWrites> {
        self.writes.get(key).map(|writes| writes.to_stored(key))
    }

    /// Returns the outcomes with these writes and without reads. `None` if a record is invalid.
    pub(super) fn from_stored_writes(stored: Vec<StoredWrites>) -> Option<Self> {
        let mut writes = LargeKeyMap::default();
        let mut swept = Swept::default();
        let order = stored.iter().filter(|it| !it.is_swept()).map(|it| it.key.clone()).collect();
        for stored in stored {
            if stored.is_swept() {
                swept.restore(stored)?;
            } else {
                writes.insert(stored.key.clone(), Writes::from_stored(stored)?);
            }
        }
        let mut totals = Totals::default();
        let mut ceilings = swept.ceilings();
        for (_, record) in writes.unordered() {
            totals.add(record);
            ceilings.cover(record);
        }
        Some(Self { writes, order, totals, swept, ceilings, open: None, reads: Reads::default() })
    }
}

impl Reads {
    fn insert(&mut self, command: &Command, outcome: Outcome, thresholds: &Thresholds) {
        let command = Arc::new(command.clone());
        self.bytes += size(&command, &outcome);
        self.recent.push_back(Arc::clone(&command));
        self.outcomes.insert(command, outcome);
        while self.recent.len() as u64 > thresholds[Threshold::RememberedReads]
            || self.bytes as u64 > thresholds[Threshold::RememberedReadBytes]
        {
            let Some(oldest) = self.recent.pop_front() else { return };
            if let Some(outcome) = self.outcomes.remove(&oldest) {
                self.bytes -= size(&oldest, &outcome);
            }
        }
    }
}

/// Returns the size of a read and its outcome, in bytes.
fn size(command: &Command, outcome: &Outcome) -> usize {
    command.operation.size() + outcome.size()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::REMEMBERED_WRITES;
    use crate::terms::command::{Operation, RequestId};

    const READS_MAX: usize = 1000;
    const READ_BYTES_MAX: usize = 4 << 20;

    fn write(key: &str, number: usize) -> Command {
        let request = RequestId::named("ann", number as u64);
        Command { request, operation: Operation::put(key, "1") }
    }

    fn read(key: &str, number: usize) -> Command {
        Command { operation: Operation::get(key), ..write(key, number) }
    }

    #[test]
    fn only_later_writes_of_its_key_make_a_write_unknown() {
        let mut remembered = RequestOutcomes::default();
        remembered.insert(&write("x", 0), &Outcome::Written, &Thresholds::default());
        for number in 1..=3 * REMEMBERED_WRITES {
            remembered.insert(&write("y", number), &Outcome::Written, &Thresholds::default());
            remembered.insert(&read("x", number), &Outcome::NotFound, &Thresholds::default());
        }
        for number in 1..REMEMBERED_WRITES {
            remembered.insert(&write("x", number), &Outcome::Written, &Thresholds::default());
        }
        assert_eq!(remembered.get(&write("x", 0)), Some(Outcome::Written));
        remembered.insert(
            &write("x", REMEMBERED_WRITES),
            &Outcome::Written,
            &Thresholds::default(),
        );
        assert_eq!(remembered.get(&write("x", 0)), Some(Outcome::Unknown));
        assert_eq!(remembered.get(&write("x", 1)), Some(Outcome::Written));
        assert_eq!(remembered.get(&write("x", REMEMBERED_WRITES + 1)), None);
    }

    #[test]
    fn the_latest_reads_are_remembered() {
        let mut remembered = RequestOutcomes::default();
        for number in 0..=READS_MAX {
            remembered.insert(&read("x", number), &Outcome::NotFound, &Thresholds::default());
        }
        assert_eq!(remembered.get(&read("x", 0)), None);
        assert_eq!(remembered.get(&read("x", 1)), Some(Outcome::NotFound));
        assert_eq!(remembered.reads.outcomes.len(), READS_MAX);
    }

    #[test]
    fn reads_of_large_values_are_bounded_in_bytes() {
        let mut remembered = RequestOutcomes::default();
        let value = Outcome::Found(vec![b'v'; READ_BYTES_MAX / 4].into());
        for number in 0..10 {
            remembered.insert(&read("x", number), &value, &Thresholds::default());
            assert!(remembered.reads.bytes <= READ_BYTES_MAX);
        }
        assert_eq!(remembered.get(&read("x", 9)), Some(value));
        assert_eq!(remembered.get(&read("x", 6)), None);
        assert_eq!(remembered.reads.outcomes.len(), 3);
        let bytes: usize =
            remembered.reads.outcomes.iter().map(|(command, outcome)| size(command, outcome)).sum();
        assert_eq!(remembered.reads.bytes, bytes);
    }
}
