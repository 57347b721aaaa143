//! What a cluster has done in one period.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use crate::causality::EntryId;
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::MessageKind;

/// A point on the way of a command, up to which a latency counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Stage {
    /// Its first commit, on one path or on any.
    Commit(Option<Path>),
    /// Its execution at the leader.
    Execution,
    /// The answer to its client.
    Answer,
    /// Its commit, counted only with its answer. Unlike the others, it can be compared with the answers: a blocked
    /// command is committed long before it has one.
    CommitOfAnswer,
}

/// A number for the commits on each path, and for each other stage.
type ByStage = [u64; 6];

impl Stage {
    fn columns(self) -> Range<usize> {
        match self {
            Self::Commit(Some(path)) => path as usize..path as usize + 1,
            Self::Commit(None) => 0..3,
            Self::Execution => 3..4,
            Self::Answer => 4..5,
            Self::CommitOfAnswer => 5..6,
        }
    }
}

/// The commands, messages and latencies of a period. Latencies are in microseconds, to three digits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// For each [`Path`], the commands of the instances that were first committed in the period.
    pub commands: [u64; Path::ALL.len()],
    /// The number of those instances, without no-ops.
    pub instances: u64,
    /// The messages sent. Those of an open instance count at its commit, together with its commands.
    pub messages: u64,
    /// Whether the monitor may have missed commits of the period.
    pub is_partial: bool,
    /// The clients that have lost their replica before the answer.
    pub failures: u64,
    pub(super) sent: [u64; MessageKind::ALL.len()],
    /// The number of steps before the period.
    pub(super) steps_before: EntryId,
    /// When the oldest client had arrived that waited at the start of the period.
    pub(super) oldest_before: Option<i128>,
    reached: ByStage,
    /// For each latency, the number of commands. A histogram with fixed buckets would take some hundred
    /// kilobytes for each second, and a step into the past copies all seconds.
    latencies: BTreeMap<u64, ByStage>,
    /// The sums of those numbers.
    timed: ByStage,
}

impl Tally {
    pub(super) fn after(steps_before: EntryId, oldest_before: Option<i128>) -> Self {
        Self { steps_before, oldest_before, ..Self::default() }
    }

    /// Returns the number of commands on all paths.
    pub fn committed(&self) -> u64 {
        self.commands.iter().sum()
    }

    /// Returns the share of the fast path. Only all commands make 100, and only none make 0.
    pub fn fast_percent(&self) -> Option<u64> {
        let fast = self.commands[Path::Fast as usize];
        let all = self.committed();
        let percent = (100 * fast + all / 2).checked_div(all)?;
        Some(if fast == 0 || fast == all { percent } else { percent.clamp(1, 99) })
    }

    /// Returns the number of commands that have reached a stage.
    pub fn reached(&self, stage: Stage) -> u64 {
        self.reached[stage.columns()].iter().sum()
    }

    /// Returns how many of them have a latency.
    pub fn timed(&self, stage: Stage) -> u64 {
        self.timed[stage.columns()].iter().sum()
    }

    /// Returns the number of messages of a kind that were sent in the period.
    pub fn sent(&self, kind: MessageKind) -> u64 {
        self.sent[kind.index()]
    }

    /// Returns a percentile of the commit latency, on one path or on all.
    pub fn latency(&self, percent: u64, path: Option<Path>) -> Option<u64> {
        self.percentile(percent, Stage::Commit(path))
    }

    /// Returns a percentile of the latency up to a stage, by the nearest rank.
    pub fn percentile(&self, percent: u64, stage: Stage) -> Option<u64> {
        let all = self.timed(stage);
        // Counting from the longest one finds the tail at once.
        let mut longer = all.checked_sub((all * percent).div_ceil(100).max(1))?;
        let columns = stage.columns();
        self.latencies.iter().rev().find_map(|(latency, counts)| {
            let count = counts[columns.start..columns.end].iter().sum();
            let is_reached = count > longer;
            longer = longer.saturating_sub(count);
            is_reached.then_some(*latency)
        })
    }

    pub(super) fn add_commands(&mut self, stage: Stage, commands: u64, latency: Option<u64>) {
        let column = stage.columns().start;
        self.reached[column] += commands;
        if let Stage::Commit(_) = stage {
            self.commands[column] += commands;
            self.instances += 1;
        }
        let Some(latency) = latency else { return };
        self.latencies.entry(latency).or_default()[column] += commands;
        self.timed[column] += commands;
    }

    pub(super) fn add(&mut self, other: &Self) {
        add_each(&mut self.commands, &other.commands);
        add_each(&mut self.sent, &other.sent);
        add_each(&mut self.reached, &other.reached);
        add_each(&mut self.timed, &other.timed);
        self.instances += other.instances;
        self.messages += other.messages;
        self.failures += other.failures;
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
