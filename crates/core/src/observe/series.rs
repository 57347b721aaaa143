//! The values of the charts that the counters do not have: those over time, and those for each instance.
//! Its latencies are the samples of the counters, on the clock of the user.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use crate::observe::cluster_event::{Effect, Step, StepInput};
use crate::observe::counters::{commit_sample, measured};
use crate::observe::slow_motion::SlowMotion;
use epaxos_protocol::event::{Cause, Event};
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::instance::Path;
use epaxos_protocol::time::Time;

/// The values of the steps so far.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Series {
    /// Each second of the [period](Self::period) in which a leader answered or executed a command.
    pub seconds: BTreeMap<u64, Second>,
    /// The number of instances for each number of commands.
    pub batches: BTreeMap<u64, u64>,
    /// The number of commands that their leaders have committed on the fast path.
    pub fast_commands: u64,
    /// The same for the slow path.
    pub slow_commands: u64,
    /// The number of answers without a commit latency, because the clocks stood still.
    pub untimed: u64,
    /// For each [`Path`], the number of answers with each commit latency, in microseconds to three digits.
    pub commits: [BTreeMap<u64, u64>; Path::ALL.len()],
    /// The latest time on the clocks of the replicas, in microseconds.
    now: u64,
    /// The time that this has taken for the user. It is longer in slow motion.
    elapsed: Duration,
    /// The speed at that time.
    slow: SlowMotion,
    /// The value of `now` after the last [`Self::wait`].
    waited_until: u64,
    /// How far the clock of a replica in another process is from that time, modulo 2^64.
    offsets: BTreeMap<ReplicaId, u64>,
}

/// What happened within one second.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Second {
    /// The number of answers, with or without a latency.
    pub answers: u32,
    /// The commit latencies of the answers.
    pub commit: MeanLatency,
    /// The latencies of the executions at the leaders.
    pub execute: MeanLatency,
}

/// The sum and the number of latencies.
#[derive(Clone, Copy, Debug, Default)]
pub struct MeanLatency(Duration, u32);

impl MeanLatency {
    fn add(&mut self, latency: Duration) {
        *self = Self(self.0.saturating_add(latency), self.1.saturating_add(1));
    }

    /// Returns the mean in microseconds, if there is a latency.
    pub fn micros(self) -> Option<u64> {
        self.0.checked_div(self.1)?.as_micros().try_into().ok()
    }
}

impl Series {
    /// Adds a step. `paused_at` is the latest time at which the clock of its replica stood still.
    pub(super) fn add(&mut self, step: &Step, paused_at: Option<Time>, slow: SlowMotion) {
        if matches!(step.input, StepInput::Show(_) | StepInput::Load(_)) {
            self.offsets.insert(step.replica, self.now.wrapping_sub(step.now.0));
        }
        let offset = self.offsets.get(&step.replica).copied().unwrap_or(0);
        let passed = step.now.0.wrapping_add(offset).saturating_sub(self.now);
        self.advance(passed, slow);
        for effect in &step.effects {
            match effect {
                Effect::Event(event) => self.add_event(event, step.now, paused_at),
                Effect::Reply(reply) => {
                    let sample = commit_sample(reply, step.now, paused_at);
                    self.untimed += u64::from(reply.commit_latency.is_some() && sample.is_none());
                    let sample = sample.map(|latency| slow.in_real_time(latency));
                    if let Some((latency, path)) = sample.zip(reply.path) {
                        *self.commits[path as usize].entry(three_digits(latency)).or_default() += 1;
                    }
                    let second = self.second();
                    second.answers = second.answers.saturating_add(1);
                    if let Some(latency) = sample {
                        second.commit.add(latency);
                    }
                }
                Effect::Send(_) => {}
            }
        }
    }

    /// Says that the cluster has run for this real time since the last call. An idle cluster has no steps
    /// that would show it.
    pub fn wait(&mut self, time: Duration, slow: SlowMotion) {
        let on_clocks = u64::try_from(slow.on_clocks(time).as_micros()).unwrap_or(u64::MAX);
        self.slow = slow;
        self.advance(self.waited_until.saturating_add(on_clocks).saturating_sub(self.now), slow);
        self.waited_until = self.now;
        self.forget_old_seconds();
    }

    /// Whether the clocks of the replicas have fallen behind that of the user.
    pub fn was_slowed(&self) -> bool {
        self.elapsed > Duration::from_micros(self.now)
    }

    fn advance(&mut self, micros: u64, slow: SlowMotion) {
        // No event says when the speed has changed. At least this much time has passed.
        let fastest = std::cmp::min_by_key(self.slow, slow, |speed| speed.hop());
        self.elapsed =
            self.elapsed.saturating_add(fastest.in_real_time(Duration::from_micros(micros)));
        self.now += micros;
        self.slow = slow;
    }

    fn add_event(&mut self, event: &Event, now: Time, paused_at: Option<Time>) {
        match event {
            Event::Proposed { commands, .. } => {
                *self.batches.entry(commands.len() as u64).or_default() += 1;
            }
            Event::Status(change) if !matches!(change.cause, Cause::Committed { .. }) => {
                let commands = change.payload.commands().len() as u64;
                match change.path() {
                    Some(Path::Fast) => self.fast_commands += commands,
                    Some(Path::Slow) => self.slow_commands += commands,
                    Some(Path::Recovery) | None => {}
                }
            }
            Event::Executed { results, .. } => {
                for latency in results.iter().filter_map(|it| measured(it.latency, now, paused_at))
                {
                    let latency = self.slow.in_real_time(latency);
                    self.second().execute.add(latency);
                }
            }
            _ => {}
        }
    }

    /// Returns the present second, and forgets those that it pushes out of the period.
    fn second(&mut self) -> &mut Second {
        self.forget_old_seconds();
        self.seconds.entry(self.elapsed.as_secs()).or_default()
    }

    fn forget_old_seconds(&mut self) {
        let now = self.elapsed.as_secs();
        while let Some(old) =
            self.seconds.first_entry().filter(|it| *it.key() < now.saturating_sub(SECONDS))
        {
            old.remove();
        }
    }

    /// Returns the seconds that the charts show. They are those of the user, like the rate of a load.
    pub fn period(&self) -> RangeInclusive<u64> {
        let last = self.elapsed.as_secs().max(10);
        last.saturating_sub(SECONDS)..=last
    }
}

fn three_digits(latency: Duration) -> u64 {
    let micros = u64::try_from(latency.as_micros()).unwrap_or(u64::MAX);
    micros - micros % 10_u64.pow(micros.max(1).ilog10().saturating_sub(2))
}

const SECONDS: u64 = 60;
