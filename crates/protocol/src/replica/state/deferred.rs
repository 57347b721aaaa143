//! The commands that a leader holds back, and its own instances behind which they wait.

use std::collections::{BTreeMap, BTreeSet};

use crate::event::HeldFor;
use crate::image::{CountedImage, HeldImage, RunningImage};
use crate::state::validity::{InvalidState, ensure};
use crate::store::keys::KeyMap;
use crate::terms::command::{Command, Key, Operation, Payload, SCANS};
use crate::terms::time::Time;

/// The state of `replica/hot_keys.rs`. Every held command waits behind a counted instance, or for the next
/// epoch. A crash loses them, together with the connections of the clients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Held {
    /// The own instances that count against the limit until their execution, by slot.
    counted: BTreeMap<u64, CountedImage>,
    /// How much these instances count for each key.
    counts: KeyMap<u64>,
    /// Those with several keys: when each is overdue, and its slot.
    batches: BTreeSet<(Time, u64)>,
    queues: BTreeMap<HeldFor, HeldImage>,
    /// The approximate size of the held commands.
    bytes: u64,
}

impl Held {
    /// Returns why commands with these operations must wait, if they must.
    pub(crate) fn cause<'a>(
        &self,
        now: Time,
        operations: impl Iterator<Item = &'a Operation> + Clone,
        limit: u64,
    ) -> Option<HeldFor> {
        if self.counted.is_empty() {
            return None;
        }
        let mut keys = keys(operations);
        let first = keys.clone().next()?;
        if self.has_overdue_batch(now) && keys.clone().any(|key| key != first) {
            return Some(HeldFor::Batches);
        }
        keys.find(|key| self.count(key) >= limit).cloned().map(HeldFor::Key)
    }

    /// Returns the slots of the instances behind which commands wait for this cause.
    pub(crate) fn behind(&self, cause: &HeldFor) -> impl Iterator<Item = u64> {
        let counted = self.counted.iter().filter(move |(_, it)| match cause {
            HeldFor::Key(key) => it.keys.binary_search(key).is_ok(),
            HeldFor::Batches => it.overdue.is_some(),
            HeldFor::Change => false,
        });
        counted.map(|(slot, _)| *slot)
    }

    pub(crate) fn groups(&self) -> impl Iterator<Item = (&HeldFor, &Vec<Command>)> {
        self.queues.iter().flat_map(|(cause, it)| it.groups.iter().map(move |it| (cause, it)))
    }

    pub(crate) fn hold(&mut self, cause: HeldFor, commands: Vec<Command>) {
        self.bytes += size(&commands);
        let behind = self.counted.last_key_value().map_or(0, |(slot, _)| *slot);
        let new = || HeldImage { behind, groups: Vec::new() };
        self.queues.entry(cause).or_insert_with(new).groups.push(commands);
    }

    /// Takes the commands that wait for a cause, unless it still holds. Later instances do not keep them
    /// waiting: batches that were held for other keys could take turns for ever.
    pub(crate) fn release(&mut self, now: Time, cause: &HeldFor, limit: u64) -> Vec<Vec<Command>> {
        let first = self.behind(cause).next();
        let is_behind =
            self.queues.get(cause).zip(first).is_some_and(|(it, first)| first <= it.behind);
        if is_behind && self.is_full(now, cause, limit) {
            return Vec::new();
        }
        let groups = self.queues.remove(cause).map(|it| it.groups).unwrap_or_default();
        self.bytes -= groups.iter().map(|group| size(group)).sum::<u64>();
        groups
    }

    /// Returns the number of groups that wait for the next epoch.
    pub(crate) fn deferred(&self) -> usize {
        self.queues.get(&HeldFor::Change).map_or(0, |it| it.groups.len())
    }

    /// Returns the approximate memory for the held commands.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Counts an instance that is in a conflict. A batch is `overdue` at that time.
    pub(crate) fn count_conflict(&mut self, slot: u64, payload: &Payload, overdue: Time) {
        match self.counted.get_mut(&slot) {
            Some(counted) => counted.has_conflict = true,
            None => self.insert(slot, CountedImage::of(payload, true, overdue), 0),
        }
    }

    /// Lets a released instance reach the limit of its cause alone.
    pub(crate) fn fill(
        &mut self,
        slot: u64,
        payload: &Payload,
        cause: &HeldFor,
        limit: u64,
        now: Time,
    ) {
        let counted = self.remove(slot, limit);
        let mut counted = counted.unwrap_or_else(|| CountedImage::of(payload, false, now));
        match cause {
            HeldFor::Key(key) => {
                counted.fills = counted.keys.binary_search(key).is_ok().then(|| key.clone());
            }
            HeldFor::Batches => counted.overdue = Some(now),
            HeldFor::Change => {}
        }
        self.insert(slot, counted, limit);
    }

    /// Stops counting an instance. Adds the causes for which commands wait behind it to `freed`, each with
    /// whether there was a conflict.
    pub(crate) fn uncount(&mut self, slot: u64, limit: u64, freed: &mut BTreeMap<HeldFor, bool>) {
        let Some(counted) = self.remove(slot, limit) else { return };
        let batches = counted.overdue.map(|_| HeldFor::Batches);
        for cause in counted.keys.into_iter().map(HeldFor::Key).chain(batches) {
            if self.queues.contains_key(&cause) {
                *freed.entry(cause).or_default() |= counted.has_conflict;
            }
        }
    }

    /// Checks that no command waits for ever. `is_open` says whether an own slot is not executed.
    pub(crate) fn check(&self, is_open: impl Fn(u64) -> bool) -> Result<(), InvalidState> {
        ensure!(self.counted.keys().all(|slot| is_open(*slot)), "an executed instance counts");
        let has_cause =
            |cause: &HeldFor| *cause == HeldFor::Change || self.behind(cause).next().is_some();
        ensure!(self.queues.keys().all(has_cause), "a command is held behind no instance");
        Ok(())
    }

    pub(crate) fn store_in(&self, image: &mut RunningImage) {
        image.counted.clone_from(&self.counted);
        image.held = self.queues.clone().into_iter().collect();
    }

    pub(crate) fn restore(&mut self, image: &RunningImage, limit: u64) {
        for (slot, counted) in &image.counted {
            self.insert(*slot, counted.clone(), limit);
        }
        self.queues = image.held.iter().cloned().collect();
        self.bytes = self.groups().map(|(_, group)| size(group)).sum();
    }

    /// Returns how much the own instances in a conflict count for a key.
    pub(crate) fn count(&self, key: &Key) -> u64 {
        self.counts.get(key).copied().unwrap_or_default()
    }

    /// Returns whether an instance with several keys has counted for too long.
    pub(crate) fn has_overdue_batch(&self, now: Time) -> bool {
        self.batches.first().is_some_and(|(overdue, _)| *overdue <= now)
    }

    fn is_full(&self, now: Time, cause: &HeldFor, limit: u64) -> bool {
        match cause {
            HeldFor::Key(key) => self.count(key) >= limit,
            HeldFor::Batches => self.has_overdue_batch(now),
            HeldFor::Change => false,
        }
    }

    fn insert(&mut self, slot: u64, counted: CountedImage, limit: u64) {
        for key in &counted.keys {
            *self.counts.get_or_insert_with(key, |_| 0) += counted.weight(key, limit);
        }
        self.batches.extend(counted.overdue.map(|overdue| (overdue, slot)));
        self.counted.insert(slot, counted);
    }

    fn remove(&mut self, slot: u64, limit: u64) -> Option<CountedImage> {
        let counted = self.counted.remove(&slot)?;
        for key in &counted.keys {
            let count = self.counts.get_mut(key).expect("the instance counts");
            *count -= counted.weight(key, limit);
            if *count == 0 {
                self.counts.remove(key);
            }
        }
        if let Some(overdue) = counted.overdue {
            self.batches.remove(&(overdue, slot));
        }
        Some(counted)
    }
}

impl CountedImage {
    fn of(payload: &Payload, has_conflict: bool, overdue: Time) -> Self {
        let mut keys: Vec<_> =
            keys(payload.commands().iter().map(|command| &command.operation)).cloned().collect();
        keys.sort_unstable();
        keys.dedup();
        Self { overdue: (keys.len() > 1).then_some(overdue), keys, has_conflict, fills: None }
    }

    fn weight(&self, key: &Key, limit: u64) -> u64 {
        if self.fills.as_ref() == Some(key) { limit } else { 1 }
    }
}

/// Returns the keys through which commands form chains. All lists share a hidden one.
fn keys<'a>(
    operations: impl Iterator<Item = &'a Operation> + Clone,
) -> impl Iterator<Item = &'a Key> + Clone {
    operations.flat_map(|operation| {
        operation
            .tracked_accesses()
            .map(|(key, _)| key)
            .chain(operation.is_list().then_some(&SCANS))
    })
}

pub(super) fn size(commands: &[Command]) -> u64 {
    commands.iter().map(|command| (COMMAND_BYTES + command.operation.size()) as u64).sum()
}

/// The approximate size of a command without its keys and values. It is the same on every platform, as a run must be.
const COMMAND_BYTES: usize = 72;
