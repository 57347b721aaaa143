//! The clock of the user, derived from the clocks of the replicas and their speed. It stops in a pause.
//!
//! Only the replicas give a step its time, so a replay has the times of the live run. The real time that
//! has passed merely says where the present is, between two steps.

use std::collections::VecDeque;
use std::time::Duration;

use crate::events::cluster_event::{Step, StepInput};
use crate::network::slow_motion::SlowMotion;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::time::Time;

/// A [`Time`] here is that of the cluster, and a [`Duration`] since the start is that of the user.
#[derive(Clone, Debug, Default)]
pub(super) struct UserClock {
    /// The time of the latest step.
    now: Time,
    /// The latest changes of the speed, the oldest first.
    stretches: VecDeque<Stretch>,
    /// The present, if real time passes in this run.
    watched: Option<Duration>,
    /// How far the clock of each replica is from that of the cluster, modulo 2^64.
    offsets: [u64; REPLICAS_MAX],
}

/// The start of a period with one speed.
#[derive(Clone, Copy, Debug, Default)]
struct Stretch {
    start: Time,
    elapsed: Duration,
    pace: SlowMotion,
}

impl UserClock {
    pub(crate) fn now(&self) -> Time {
        self.now
    }

    /// Returns the time of the latest step on the clock of a replica.
    pub(crate) fn now_at(&self, id: ReplicaId) -> Time {
        Time(self.now.0.saturating_sub_signed(self.offsets[id.index()].cast_signed()))
    }

    /// Returns the user's time at the latest step.
    pub(crate) fn elapsed(&self) -> Duration {
        self.elapsed_at(self.now)
    }

    pub(crate) fn watched(&self) -> Option<Duration> {
        self.watched
    }

    pub(crate) fn present(&self) -> Duration {
        self.watched.unwrap_or_else(|| self.elapsed())
    }

    pub(crate) fn pace(&self) -> SlowMotion {
        self.last_stretch().pace
    }

    pub(crate) fn wait(&mut self, time: Duration) {
        self.watched = Some(self.present().saturating_add(time));
    }

    /// Changes the speed from now on.
    pub(crate) fn set_pace(&mut self, pace: SlowMotion) {
        if pace == self.pace() {
            return;
        }
        self.stretches.push_back(Stretch { start: self.now, elapsed: self.elapsed(), pace });
        if self.stretches.len() > STRETCHES_MAX {
            self.stretches.pop_front();
        }
    }

    /// Returns the time of a step. `None` if its clock is new, or another one was set ahead of it.
    pub(crate) fn time_of(&self, step: &Step) -> Option<Time> {
        let time = Time(step.now.0.wrapping_add(self.offsets[step.replica.index()]));
        match step.input {
            // A loss has only the time of its sender's last step.
            StepInput::Show(_) | StepInput::Load(_) | StepInput::Lose(_) => None,
            _ => (self.now.since(time) <= SLACK).then_some(time.max(self.now)),
        }
    }

    /// Returns when the user's clock shows `elapsed`, if the speed stays.
    pub(crate) fn time_at(&self, elapsed: Duration) -> Time {
        self.now + self.pace().on_clocks(elapsed.saturating_sub(self.elapsed()))
    }

    pub(crate) fn advance_to(&mut self, time: Time) {
        self.now = self.now.max(time);
    }

    /// Advances to a step, and corrects the present by it. Without a time, the step is at the present.
    pub(crate) fn follow(&mut self, step: &Step, time: Option<Time>) {
        match time {
            Some(time) => self.now = time,
            None if matches!(step.input, StepInput::Lose(_)) => return,
            None => {
                self.now = self.time_at(self.present());
                self.offsets[step.replica.index()] = self.now.0.wrapping_sub(step.now.0);
            }
        }
        if let Some(present) = self.watched {
            let elapsed = self.elapsed();
            self.watched = Some(present.clamp(elapsed, elapsed.saturating_add(SLACK)));
        }
    }

    /// Converts a replica's measurement, which ends with the latest step, to the user's clock.
    pub(crate) fn convert(&self, measured: Duration) -> Duration {
        let micros = u64::try_from(measured.as_micros()).unwrap_or(u64::MAX);
        let start = Time(self.now.0.saturating_sub(micros));
        self.elapsed_at(start + measured).saturating_sub(self.elapsed_at(start))
    }

    fn elapsed_at(&self, time: Time) -> Duration {
        if let Some(stretch) = self.stretches.iter().rfind(|stretch| stretch.start <= time) {
            let since = stretch.pace.in_real_time(time.since(stretch.start));
            return stretch.elapsed.saturating_add(since).min(ELAPSED_MAX);
        }
        match self.stretches.front() {
            Some(first) => first.elapsed.saturating_sub(first.start.since(time)),
            None => Duration::from_micros(time.0),
        }
    }

    fn last_stretch(&self) -> Stretch {
        self.stretches.back().copied().unwrap_or_default()
    }
}

/// How late the report of a step may be. Clocks that differ by more are aligned again.
const SLACK: Duration = Duration::from_millis(250);

/// How many changes of the speed one latency can span. Earlier time counts at full speed.
const STRETCHES_MAX: usize = 256;

/// A time or a speed from a file can be arbitrary. Below this bound, no sum of seconds overflows.
const ELAPSED_MAX: Duration = Duration::from_micros(u64::MAX);
