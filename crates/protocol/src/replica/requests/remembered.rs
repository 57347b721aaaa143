//! The outcomes of commands that a named client may repeat.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;
use std::sync::Arc;

use crate::command::{Client, Command, Key, Outcome};
use crate::keys::KeyMap;
use crate::replica::requests::writes::{Swept, WriteStatus, Writes};
use crate::rules::Rules;
use crate::stored_writes::StoredWrites;
use crate::thresholds::{Threshold, Thresholds};

/// The outcomes of executed commands of named clients.
///
/// A repeated write must have no effect and the same answer at every replica: see [`Writes`]. Reads
/// have no effect and no order among each other. Each replica therefore keeps the outcomes of its
/// own latest reads, and executes an older read again if a client repeats it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(in crate::replica) struct RequestOutcomes {
    writes: KeyMap<Writes>,
    /// The keys of `writes`, so that a snapshot can read them a few at a time.
    order: BTreeSet<Key>,
    /// The number of records in `writes` that a sweep has marked.
    marked: usize,
    /// The sum of [`Writes::excess`].
    excess: u64,
    /// What remains of the records that sweeps have dropped.
    swept: Swept,
    reads: Reads,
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
    /// Returns the outcome of a command, which may be unknown, or `None` if the command is new.
    pub(super) fn get(&self, command: &Command) -> Option<Outcome> {
        let Command { request, operation } = command;
        let Client::Named(client) = &request.client else { return None };
        if !operation.is_write() {
            return self.reads.outcomes.get(command).cloned();
        }
        let writes = self.writes.get(operation.key());
        match writes.map_or(WriteStatus::New, |it| it.status(client, request.number, operation)) {
            WriteStatus::New => {
                self.swept.may_contain(client, request.number).then_some(Outcome::Unknown)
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
            let writes = self.writes.get_or_insert_with(operation.key(), |_| {
                self.order.insert(operation.key().clone());
                Writes::default()
            });
            self.marked -= usize::from(std::mem::take(&mut writes.is_marked));
            self.excess -= writes.excess();
            writes.insert(client, request.number, operation, outcome, thresholds);
            self.excess += writes.excess();
        } else {
            self.reads.insert(command, outcome.clone(), thresholds);
        }
    }

    /// Executes a sweep: of the records of keys without a value, drops the marked ones and marks the others.
    /// `get` reads a key of the store.
    pub(super) fn sweep(
        &mut self,
        mut get: impl FnMut(&Key) -> Outcome,
        is_forced: bool,
        rules: &Rules,
        thresholds: &Thresholds,
    ) {
        let (mut marked, mut unmarked) = (Vec::new(), Vec::new());
        for (key, writes) in self.writes.unordered() {
            let list = if writes.is_marked { &mut marked } else { &mut unmarked };
            if !(writes.is_marked && writes.has_floor()) && get(key) == Outcome::NotFound {
                list.push(key.clone());
            }
        }
        // Two replicas may propose a sweep at once. The second one must not drop the latest records.
        if !is_forced && (unmarked.len() as u64) < thresholds[Threshold::SweptRecords] {
            return;
        }
        self.marked = self.marked + unmarked.len() - marked.len();
        for key in &unmarked {
            self.writes.get_mut(key).expect("the key has a record").is_marked = true;
        }
        for key in &marked {
            self.order.remove(key);
        }
        let dropped = marked.iter().filter_map(|key| self.writes.remove(key));
        let dropped = dropped.inspect(|writes| self.excess -= writes.excess());
        let keeps = rules.keeps_swept_numbers() && (!is_forced || rules.keeps_forced_numbers());
        self.swept.add(dropped.filter(|_| keeps), thresholds);
        self.writes.shrink();
    }

    /// Executes a compaction: long records keep only their writes since the last one.
    pub(super) fn compact(&mut self, generation: u64, rules: &Rules, thresholds: &Thresholds) {
        // Two replicas may propose one at once. The second must not drop the latest writes.
        if generation != self.generation() {
            return;
        }
        let long = self.writes.unordered().filter(|(_, writes)| writes.needs_compaction());
        let keys: Vec<_> = long.map(|(key, _)| key.clone()).collect();
        let mut dropped = Vec::new();
        for key in &keys {
            let writes = self.writes.get_mut(key).expect("the key has a record");
            self.excess -= writes.excess();
            self.marked -= usize::from(writes.is_marked);
            dropped.extend(writes.compact(generation.saturating_add(1)));
            if writes.is_empty() {
                self.writes.remove(key);
                self.order.remove(key);
            } else {
                self.excess += writes.excess();
                self.marked += usize::from(writes.is_marked);
            }
        }
        if rules.keeps_forced_numbers() {
            self.swept.add(dropped.into_iter(), thresholds);
        }
        self.writes.shrink();
    }

    /// Returns the generation of the watermarks, or 0 if no record has one. Reads all records.
    pub(in crate::replica) fn generation(&self) -> u64 {
        self.writes.unordered().filter_map(|(_, writes)| writes.generation()).max().unwrap_or(0)
    }

    /// Returns the memory of all records beyond that of as many short ones.
    pub(in crate::replica) fn excess(&self) -> u64 {
        self.excess
    }

    /// Returns the part of [`excess`](Self::excess) that sweeps could free.
    pub(in crate::replica) fn sweepable(&self, has_value: impl Fn(&Key) -> bool) -> u64 {
        let long = self.writes.unordered().filter(|(_, it)| it.excess() > 0 && !it.has_floor());
        long.filter(|(key, _)| !has_value(key)).map(|(_, it)| it.excess()).sum()
    }

    /// Returns a number up to `limit` under which a write would be new. If possible, it is above all that
    /// clients have used for the key, so that it stays new while the record drops further clients.
    pub(in crate::replica) fn next_number(&self, command: &Command, limit: u64) -> Option<u64> {
        let Client::Named(client) = &command.request.client else { return None };
        let of_key = self.writes.get(command.operation.key()).and_then(Writes::highest);
        let highest = of_key.max(self.swept.highest(client))?;
        let mut next = command.clone();
        next.request.number = highest.saturating_add(1).min(limit);
        self.get(&next).is_none().then_some(next.request.number)
    }

    /// Returns the number of records that no sweep has marked.
    pub(in crate::replica) fn unmarked(&self) -> usize {
        self.writes.len() - self.marked
    }

    /// Returns whether a sweep has left a trace.
    pub(in crate::replica) fn has_swept(&self) -> bool {
        self.marked > 0 || !self.swept.is_empty()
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

    /// Forgets the reads.
    pub(super) fn into_writes(self) -> Self {
        Self { reads: Reads::default(), ..self }
    }

    /// Returns a copy without the reads.
    pub(super) fn without_reads(&self) -> Self {
        let (writes, order, swept) = (self.writes.clone(), self.order.clone(), self.swept.clone());
        Self { writes, order, swept, reads: Reads::default(), ..*self }
    }

    /// Returns the number of keys with remembered writes.
    pub(super) fn written_keys(&self) -> usize {
        self.writes.len()
    }

    /// Returns the records of all written keys in their stored form, in key order.
    pub(super) fn stored_writes(&self) -> Vec<StoredWrites> {
        self.stored_swept().chain(self.stored_from(Bound::Unbounded).map(|(_, it)| it)).collect()
    }

    /// Returns what remains of the records that sweeps have dropped.
    pub(in crate::replica) fn stored_swept(&self) -> impl Iterator<Item = StoredWrites> {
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
        let (mut writes, mut swept) = (KeyMap::default(), Swept::default());
        let order = stored.iter().filter(|it| !it.is_swept()).map(|it| it.key.clone()).collect();
        for stored in stored {
            if stored.is_swept() {
                swept.restore(stored)?;
            } else {
                writes.insert(stored.key.clone(), Writes::from_stored(stored)?);
            }
        }
        let marked = writes.unordered().filter(|(_, writes)| writes.is_marked).count();
        let excess = writes.unordered().map(|(_, writes)| writes.excess()).sum();
        Some(Self { writes, order, marked, excess, swept, reads: Reads::default() })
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
    use crate::command::{Operation, RequestId};
    use crate::replica::REMEMBERED_WRITES;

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
