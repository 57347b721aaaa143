//! What a cluster has done in one period.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::observe::causality::EntryId;
use epaxos_protocol::instance::Path;

/// The commands, messages and latencies of a period. Latencies are in microseconds, to three digits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// For each [`Path`], the commands of the instances that were first committed in the period.
    pub commands: [u64; Path::ALL.len()],
    /// The number of those instances, without no-ops.
    pub instances: u64,
    /// The messages sent. Those of an open instance count at its commit, together with its commands.
    pub messages: u64,
    /// The longest time from a proposal to its commit, or to its execution at the leader. A leader that has
    /// crashed measures no execution.
    pub slowest: Option<u64>,
    /// Whether the monitor may have missed commits of the period.
    pub is_partial: bool,
    /// The number of steps before the period.
    pub(super) steps_before: EntryId,
    /// For each time from the proposal to that commit, the number of commands on each path.
    latencies: BTreeMap<u64, [u64; Path::ALL.len()]>,
    /// The sums of those numbers.
    timed: [u64; Path::ALL.len()],
}

impl Tally {
    pub(super) fn after(steps_before: EntryId) -> Self {
        Self { steps_before, ..Self::default() }
    }

    /// Returns the number of commands on all paths.
    pub fn committed(&self) -> u64 {
        self.commands.iter().sum()
    }

    /// Returns a percentile of the commit latency by the nearest rank, on one path or on all.
    pub fn latency(&self, percent: u64, path: Option<Path>) -> Option<u64> {
        let select = |counts: &[u64; Path::ALL.len()]| match (path, counts) {
            (Some(path), _) => counts[path as usize],
            (None, [fast, slow, recovered]) => fast + slow + recovered,
        };
        let rank = (select(&self.timed) * percent).div_ceil(100).max(1);
        let mut seen = 0;
        self.latencies.iter().find_map(|(latency, counts)| {
            seen += select(counts);
            (seen >= rank).then_some(*latency)
        })
    }

    pub(super) fn add_instance(&mut self, commands: u64, path: Path, latency: Option<Duration>) {
        self.instances += 1;
        self.commands[path as usize] += commands;
        if let Some(latency) = latency {
            self.latencies.entry(three_digits(latency)).or_default()[path as usize] += commands;
            self.timed[path as usize] += commands;
            self.raise_slowest(latency);
        }
    }

    pub(super) fn raise_slowest(&mut self, latency: Duration) {
        self.slowest = self.slowest.max(Some(three_digits(latency)));
    }

    pub(super) fn add(&mut self, other: &Self) {
        add_each(&mut self.commands, &other.commands);
        add_each(&mut self.timed, &other.timed);
        self.instances += other.instances;
        self.messages += other.messages;
        self.slowest = self.slowest.max(other.slowest);
        self.is_partial |= other.is_partial;
        for (latency, counts) in &other.latencies {
            add_each(self.latencies.entry(*latency).or_default(), counts);
        }
    }
}

fn add_each(sums: &mut [u64], counts: &[u64]) {
    for (sum, count) in sums.iter_mut().zip(counts) {
        *sum += count;
    }
}

pub(super) fn three_digits(latency: Duration) -> u64 {
    let micros = u64::try_from(latency.as_micros()).unwrap_or(u64::MAX);
    micros - micros % 10_u64.pow(micros.max(1).ilog10().saturating_sub(2))
}
