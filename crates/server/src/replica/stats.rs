//! Counters and latencies that every replica records, whether or not a subscriber observes it.
//! Their cost is negligible.

use std::time::Duration;

use hdrhistogram::Histogram;

use epaxos_protocol::event::Reply;
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::{Envelope, Message};

/// The statistics of one replica since its start, or the sum for several replicas.
#[derive(Clone, Debug)]
pub struct ReplicaStats {
    /// Messages sent to other replicas.
    pub messages: u64,
    /// Instances that the replica proposed as command leader.
    pub led: u64,
    /// Client commands that it held back before their proposal.
    pub held: u64,
    /// Answered client commands, by the [`Path`] on which they were committed.
    pub answered: [u64; Path::ALL.len()],
    /// Latency from proposal to commit at the command leader.
    pub commit: PathLatencies,
    /// Latency from proposal to execution at the command leader.
    pub execute: PathLatencies,
    /// Client requests that it answered with `UNAVAILABLE`.
    pub(crate) refused: u64,
    /// The last answers, if they were identical, and their number. They are not in the figures
    /// above yet. The answers of one batch are identical and consecutive, so the histograms need
    /// one update per batch.
    pending: (AnswerLatency, u64),
    /// The epoch and the slot of the last instance in `led`.
    last_led: Option<(u64, u64)>,
}

/// Latencies in microseconds, by the [`Path`] on which the commands were committed.
#[derive(Clone, Debug)]
pub struct PathLatencies([Histogram<u64>; Path::ALL.len()]);

/// The properties of an answer that the statistics include.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct AnswerLatency {
    path: Option<Path>,
    commit: Option<Duration>,
    execute: Option<Duration>,
}

impl Default for ReplicaStats {
    fn default() -> Self {
        Self {
            messages: 0,
            led: 0,
            held: 0,
            refused: 0,
            last_led: None,
            answered: [0; Path::ALL.len()],
            commit: PathLatencies::default(),
            execute: PathLatencies::default(),
            pending: Default::default(),
        }
    }
}

impl ReplicaStats {
    /// Counts an instance at its first PreAccept. The slots themselves have gaps after a restart.
    pub(crate) fn record_sent(&mut self, envelope: &Envelope) {
        if let Message::PreAccept(proposal) = &envelope.message {
            let led = Some((envelope.epoch, proposal.instance.slot));
            self.led += u64::from(led > self.last_led);
            self.last_led = self.last_led.max(led);
        }
    }

    /// Records an answer to a client.
    pub fn answer(&mut self, reply: &Reply) {
        let Reply { path, commit_latency: commit, execute_latency: execute, .. } = *reply;
        let answer = AnswerLatency { path, commit, execute };
        if answer != self.pending.0 {
            self.flush();
            self.pending.0 = answer;
        }
        self.pending.1 += 1;
    }

    /// Adds the pending answers to the figures.
    pub fn flush(&mut self) {
        let (AnswerLatency { path, commit, execute }, count) = std::mem::take(&mut self.pending);
        // A repeated answer has no path and no latencies.
        if let Some(path) = path {
            self.answered[path as usize] += count;
            record(&mut self.commit.0[path as usize], commit, count);
            record(&mut self.execute.0[path as usize], execute, count);
        }
    }

    /// Adds the statistics of another replica.
    pub fn add(&mut self, other: &ReplicaStats) {
        self.messages += other.messages;
        self.led += other.led;
        self.held += other.held;
        self.refused += other.refused;
        for (mine, theirs) in self.answered.iter_mut().zip(other.answered) {
            *mine += theirs;
        }
        self.commit.add(&other.commit);
        self.execute.add(&other.execute);
    }

    /// Returns the difference to `earlier` statistics of the same replicas.
    #[must_use]
    pub fn since(mut self, earlier: &ReplicaStats) -> Self {
        self.messages -= earlier.messages;
        self.led -= earlier.led;
        self.held -= earlier.held;
        self.refused -= earlier.refused;
        for (mine, theirs) in self.answered.iter_mut().zip(earlier.answered) {
            *mine -= theirs;
        }
        self.commit.subtract(&earlier.commit);
        self.execute.subtract(&earlier.execute);
        self
    }

    /// Returns the number of answered commands.
    pub fn commands(&self) -> u64 {
        self.answered.iter().sum()
    }
}

impl Default for PathLatencies {
    fn default() -> Self {
        Self(Path::ALL.map(|_| latencies()))
    }
}

impl PathLatencies {
    /// Returns the latencies of the commands that were committed on one path.
    pub(crate) fn on(&self, path: Path) -> &Histogram<u64> {
        &self.0[path as usize]
    }

    /// Returns the latencies of all commands.
    pub fn total(&self) -> Histogram<u64> {
        let mut total = latencies();
        self.0.iter().for_each(|each| total.add(each).expect("the histogram grows"));
        total
    }

    fn add(&mut self, other: &PathLatencies) {
        for (mine, theirs) in self.0.iter_mut().zip(&other.0) {
            mine.add(theirs).expect("the histogram grows");
        }
    }

    fn subtract(&mut self, earlier: &PathLatencies) {
        for (mine, theirs) in self.0.iter_mut().zip(&earlier.0) {
            mine.subtract(theirs).expect("the earlier values are included");
        }
    }
}

/// Returns an empty histogram for latencies in microseconds, with three significant digits. It grows
/// with the longest latency.
pub(super) fn latencies() -> Histogram<u64> {
    Histogram::new(3).expect("the number of digits is valid")
}

/// Longer latencies count as this one, in microseconds: an hour.
const LATENCY_MAX: u64 = 3_600_000_000;

/// Adds `count` equal latencies.
pub(super) fn record(histogram: &mut Histogram<u64>, latency: Option<Duration>, count: u64) {
    if let Some(latency) = latency {
        let micros = u64::try_from(latency.as_micros()).unwrap_or(u64::MAX);
        histogram.record_n(micros.min(LATENCY_MAX), count).expect("the histogram grows");
    }
}
