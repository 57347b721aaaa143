//! The values of the charts that the counters do not have: those over time, and the sizes of batches.
//! They follow from the log, so the past and a recording have them too.

use std::collections::BTreeMap;
use std::time::Duration;

use epaxos_core::observe::cluster_event::{Effect, StepInput};
use epaxos_core::observe::log::{EntryId, Log};
use epaxos_protocol::event::Event;
use epaxos_protocol::id::ReplicaId;

/// The values of the entries so far.
#[derive(Clone, Debug, Default)]
pub struct Series {
    /// The answers in each of the last [`SECONDS`] seconds of the replicas' clocks that had any.
    pub seconds: BTreeMap<u64, Second>,
    /// The number of instances for each number of commands.
    pub batches: BTreeMap<u64, u64>,
    next: EntryId,
    /// The latest time, in microseconds.
    now: u64,
    /// How far the clock of a replica in another process is from that time, modulo 2^64.
    offsets: BTreeMap<ReplicaId, u64>,
}

/// The answers within one second.
#[derive(Clone, Copy, Debug, Default)]
pub struct Second {
    pub answers: u32,
    pub commit: MeanLatency,
    pub execute: MeanLatency,
}

/// The sum and the number of latencies.
#[derive(Clone, Copy, Debug, Default)]
pub struct MeanLatency(Duration, u32);

impl MeanLatency {
    fn add(&mut self, latency: Option<Duration>) {
        if let Some(latency) = latency.filter(|latency| !latency.is_zero()) {
            *self = Self(self.0 + latency, self.1 + 1);
        }
    }

    /// Returns the mean in microseconds, if there is a latency.
    pub fn micros(self) -> Option<u64> {
        self.0.checked_div(self.1)?.as_micros().try_into().ok()
    }
}

impl Series {
    /// Adds the new entries of a log. `has_one_clock` says that all replicas started together.
    pub fn update(&mut self, log: &Log, has_one_clock: bool) {
        for entry in (self.next.max(log.truncated())..log.len()).filter_map(|id| log.get(id)) {
            let step = &entry.step;
            let aligned = if has_one_clock { 0 } else { self.now.wrapping_sub(step.now.0) };
            let offset = self.offsets.entry(step.replica).or_insert(aligned);
            if let StepInput::Show(_) = step.input {
                *offset = aligned;
            }
            self.now = self.now.max(step.now.0.wrapping_add(*offset));
            for effect in &step.effects {
                if let Some(Event::Proposed { commands, .. }) = effect.event() {
                    *self.batches.entry(commands.len() as u64).or_default() += 1;
                } else if let Effect::Reply(reply) = effect {
                    let second = self.seconds.entry(self.now / 1_000_000).or_default();
                    second.answers += 1;
                    second.commit.add(reply.commit_latency);
                    second.execute.add(reply.execute_latency);
                }
            }
        }
        self.next = log.len();
        let first = *self.period().start();
        self.seconds.retain(|second, _| *second >= first);
    }

    /// Returns the seconds that the charts show.
    pub fn period(&self) -> std::ops::RangeInclusive<u64> {
        let last = self.seconds.keys().next_back().copied().unwrap_or(0).max(10);
        last.saturating_sub(SECONDS)..=last
    }
}

const SECONDS: u64 = 60;
