//! Executes a sweep or a compaction in slices of bounded work, between which other commands execute.
//!
//! The sweep takes effect at one moment, and only its work comes later. It visits the records in key order, and then
//! adds the dropped numbers to the swept ones. [`RequestOutcomes::prepare`] does ahead of time what a command needs.
//! `docs/internals/safety.md` argues that every answer and the final state are as if all had happened at once.
//!
//! A slice handles 20,000 records and numbers. In these cases the replica does all remaining work at once, and so
//! pauses for a time that grows with its store:
//!
//! * It needs the result for a snapshot, a backup or the next sweep, or a monitor has paused it.
//! * The number of an idempotent write is not above its client's ceiling. A retry of one of a key's latest 100 writes
//!   is exempt.
//!
//! Three related steps are not incremental either. A sweep during a snapshot or a backup first reads all their
//! remaining parts. In epoch 0, the sender of a snapshot reads all parts at once. A replica installs a snapshot in one
//! step.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::Arc;

use crate::replica::requests::outcomes::RequestOutcomes;
use crate::replica::requests::writes::{Ceilings, DroppedNumbers};
use crate::rules::Rules;
use crate::terms::command::Sweep;
use crate::terms::command::{Client, Command, Key};
use crate::util::thresholds::{Threshold, Thresholds};

/// Tells whether a key has a value at present.
pub(in crate::replica) type HasValue<'a> = &'a mut dyn FnMut(&Key) -> bool;

/// A sweep or a compaction whose work has not ended.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct OpenSweep {
    /// The generation that a compaction has named. `None` for any other sweep.
    generation: Option<u64>,
    keeps_numbers: bool,
    visits_ahead: bool,
    heeds_ceilings: bool,
    thresholds: Thresholds,
    /// Where the unvisited records begin. `None` if there are none.
    cursor: Option<Bound<Key>>,
    /// The keys that were visited before the cursor reached them.
    visited: BTreeSet<Key>,
    /// At least the number of writes to keys since the sweep.
    writes: u64,
    /// The bounds at the moment of the sweep.
    ceilings: Ceilings,
    dropped: DroppedNumbers,
}

impl OpenSweep {
    /// Returns how many records and numbers a slice handles: as many as the smallest sweep.
    fn slice(&self) -> usize {
        usize::try_from(self.thresholds[Threshold::SweptRecords].max(1)).unwrap_or(usize::MAX)
    }

    fn may_add(&self, client: &str, number: u64) -> bool {
        self.heeds_ceilings && self.ceilings.covers(client, number, &self.thresholds)
    }

    /// Returns whether a number is known to become a swept one.
    pub(crate) fn will_add(&self, client: &Arc<str>, number: u64) -> bool {
        self.may_add(client, number) && self.dropped.has_single(client, number)
    }

    /// Returns at least the highest number that will be swept in the group of a client.
    pub(crate) fn highest(&self, client: &str) -> Option<u64> {
        self.ceilings.highest(client)
    }

    pub(crate) fn dropped_numbers(&self) -> usize {
        self.dropped.len()
    }
}

impl RequestOutcomes {
    /// Begins a sweep or a compaction, if it has an effect, and does its first slice. Finishes the one before it first.
    pub(in crate::replica) fn begin_sweep(
        &mut self,
        sweep: Sweep,
        has_value: HasValue,
        rules: &Rules,
        thresholds: &Thresholds,
    ) {
        let generation = match sweep {
            Sweep::Compaction(generation) => Some(generation),
            Sweep::Ordinary | Sweep::Forced => None,
        };
        let is_forced = sweep != Sweep::Ordinary;
        let needed = if is_forced { 0 } else { thresholds[Threshold::SweptRecords] };
        // Two replicas may propose one at once. The second must not drop the latest writes.
        if self.repeats_open_sweep(generation, needed) {
            return;
        }
        self.finish_sweep(has_value);
        let has_effect = match generation {
            Some(generation) => generation == self.generation(),
            None => self.has_records_to_mark(needed, has_value),
        };
        let keeps_numbers = (generation.is_some() || rules.keeps_swept_numbers())
            && (!is_forced || rules.keeps_forced_numbers());
        self.open = has_effect.then(|| {
            Box::new(OpenSweep {
                generation,
                keeps_numbers,
                visits_ahead: rules.visits_ahead(),
                heeds_ceilings: rules.heeds_ceilings(),
                thresholds: *thresholds,
                cursor: Some(Bound::Unbounded),
                visited: BTreeSet::new(),
                writes: 0,
                ceilings: self.ceilings.clone(),
                dropped: DroppedNumbers::default(),
            })
        });
        self.continue_sweep(has_value);
    }

    /// Returns whether the open sweep leaves nothing to do for another one of the same kind.
    fn repeats_open_sweep(&self, generation: Option<u64>, needed: u64) -> bool {
        let open = self.open.as_ref().filter(|open| open.generation == generation);
        open.is_some_and(|open| match generation {
            // It marks all records without a value, and each write adds at most one.
            None => open.writes < needed,
            // It leaves the next generation, or 0 if it sets no watermark.
            Some(0) => self.generation() > 0,
            Some(generation) => generation < u64::MAX,
        })
    }

    /// Most unmarked records have no value when a replica proposes a sweep, so this search ends early.
    fn has_records_to_mark(&self, needed: u64, has_value: HasValue) -> bool {
        let unmarked = self.writes.unordered().filter(|(_, writes)| !writes.is_marked);
        let found = unmarked.filter(|(key, _)| !has_value(key));
        (0..needed).zip(found).count() as u64 == needed
    }

    /// Does the work of the open sweep on which the outcome or the effect of a command depends.
    #[inline]
    pub(in crate::replica) fn prepare(&mut self, command: &Command, has_value: HasValue) {
        if self.open.is_some() && command.operation.is_write() && !command.is_sweep() {
            self.prepare_write(command, has_value);
        }
    }

    fn prepare_write(&mut self, command: &Command, has_value: HasValue) {
        let Some(mut open) = self.open.take() else { return };
        for (key, _) in command.operation.accesses().filter(|(_, is_write)| *is_write) {
            open.writes += 1;
            let is_ahead = match &open.cursor {
                Some(Bound::Excluded(last)) => key > last,
                cursor => cursor.is_some(),
            };
            if is_ahead && open.visits_ahead && open.visited.insert(key.clone()) {
                self.visit(&mut open, key, has_value);
            }
        }
        let may_be_swept = match &command.request.client {
            Client::Named(client) => open.may_add(client, command.request.number),
            Client::Anonymous(_) => false,
        };
        self.open = Some(open);
        // Whether a gap between two dropped numbers closes depends on all others.
        if may_be_swept && self.get(command).is_none() {
            self.finish_sweep(has_value);
        }
    }

    /// Returns whether a sweep has work left.
    pub(in crate::replica) fn is_sweeping(&self) -> bool {
        self.open.is_some()
    }

    #[inline]
    pub(in crate::replica) fn finish_sweep(&mut self, has_value: HasValue) {
        while self.is_sweeping() {
            self.continue_sweep(has_value);
        }
    }

    /// Does one slice of the work.
    pub(in crate::replica) fn continue_sweep(&mut self, has_value: HasValue) {
        let Some(mut open) = self.open.take() else { return };
        let mut work = 0;
        while work < open.slice() {
            let Some(done) = self.do_next_work(&mut open, has_value) else { return };
            work += done;
        }
        self.open = Some(open);
    }

    /// Returns how many records and numbers it has handled, or `None` at the end.
    fn do_next_work(&mut self, open: &mut OpenSweep, has_value: HasValue) -> Option<usize> {
        if let Some(start) = open.cursor.take()
            && let Some(key) = self.order.range((start, Bound::Unbounded)).next().cloned()
        {
            let numbers =
                if open.visited.remove(&key) { 0 } else { self.visit(open, &key, has_value) };
            open.cursor = Some(Bound::Excluded(key));
            return Some(1 + numbers);
        }
        match open.dropped.pop_lowest() {
            Some(range) => {
                self.swept.insert(range, &open.thresholds);
                Some(1)
            }
            None => self.swept.trim_one_group(&open.thresholds),
        }
    }

    /// Applies the sweep to the record of a key, which no command has written since. Returns how many numbers it has
    /// handled.
    fn visit(&mut self, open: &mut OpenSweep, key: &Key, has_value: HasValue) -> usize {
        let Some(writes) = self.writes.get_mut(key) else { return 0 };
        let is_affected = match open.generation {
            Some(_) => writes.needs_compaction(),
            None => !(writes.is_marked && writes.has_floor() || has_value(key)),
        };
        if !is_affected {
            return 0;
        }
        let numbers = writes.numbers();
        self.totals.remove(writes);
        let dropped = match open.generation {
            Some(generation) => writes.compact(generation.saturating_add(1)),
            None => writes.sweep(),
        };
        if writes.is_empty() {
            self.writes.remove(key);
            self.order.remove(key);
        } else {
            self.totals.add(writes);
            self.ceilings.cover(writes);
        }
        if let Some(dropped) = dropped.filter(|_| open.keeps_numbers) {
            open.dropped.add(dropped, open.slice());
        }
        numbers
    }
}
