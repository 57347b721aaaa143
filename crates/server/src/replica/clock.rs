//! The clock of one replica, its only source of time.

use std::time::{Duration, Instant};

use epaxos_observe::network::slow_motion::SlowMotion;
use epaxos_protocol::terms::time::Time;

/// A clock that can be stopped, slowed and set forward.
#[derive(Clone, Debug)]
pub(crate) struct Clock {
    /// The time at `since`, or the current time of a stopped clock.
    base: Time,
    /// The moment when the clock showed `base`. `None` while the clock is stopped.
    since: Option<Instant>,
    slow: SlowMotion,
}

impl Clock {
    /// Creates a clock that shows the time since `start`, or a stopped clock at 0 if it is
    /// `frozen`.
    pub(crate) fn new(start: Instant, frozen: bool) -> Self {
        Self {
            base: Time::default(),
            since: (!frozen).then_some(start),
            slow: SlowMotion::default(),
        }
    }

    /// Returns the current time.
    pub(crate) fn now(&self) -> Time {
        self.since.map_or(self.base, |since| {
            self.base + self.slow.on_clocks(present().saturating_duration_since(since))
        })
    }

    /// Stops the clock.
    pub(crate) fn freeze(&mut self) {
        (self.base, self.since) = (self.now(), None);
    }

    /// Sets the speed of the clock from now on.
    pub(crate) fn set_slow(&mut self, slow: SlowMotion) {
        if slow != self.slow {
            (self.base, self.since) = (self.now(), self.since.map(|_| present()));
            self.slow = slow;
        }
    }

    /// Starts a stopped clock again, from its current time.
    pub(crate) fn thaw(&mut self) {
        self.since.get_or_insert_with(present);
    }

    /// Sets the clock forward to `time`. An earlier `time` has no effect.
    pub(crate) fn set_forward(&mut self, time: Time) {
        let ahead = time.since(self.now());
        self.base = self.base + ahead;
    }

    /// Returns the moment when the clock will show `time`, or `None` while the clock is stopped.
    pub(crate) fn instant_of(&self, time: Time) -> Option<Instant> {
        // Distant times are limited to one year ahead, which prevents an overflow.
        self.since?.checked_add(self.slow.in_real_time(time.since(self.base)).min(FAR))
    }
}

/// Returns the present moment on the clock of the runtime.
pub(crate) fn present() -> Instant {
    tokio::time::Instant::now().into_std()
}

const FAR: Duration = Duration::from_hours(365 * 24);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stopped_clock_keeps_its_time_and_continues_from_it() {
        let mut clock = Clock::new(present(), true);
        assert_eq!((clock.now(), clock.instant_of(Time(5))), (Time(0), None));
        clock.set_forward(Time(1_000_000));
        clock.set_forward(Time(10));
        assert_eq!(clock.now(), Time(1_000_000));
        clock.thaw();
        let now = clock.now();
        assert!(now >= Time(1_000_000) && now < Time(60_000_000));
        assert!(clock.instant_of(Time(2_000_000)).is_some());
        clock.freeze();
        assert_eq!(clock.now(), clock.now());
    }

    #[test]
    fn a_slow_clock_keeps_its_time_and_reaches_a_later_one_later() {
        let mut clock = Clock::new(present().checked_sub(Duration::from_secs(8)).unwrap(), false);
        clock.set_slow(SlowMotion::USUAL);
        assert!(clock.now() >= Time(8_000_000));
        let [first, second] = [20, 21].map(|it| clock.instant_of(Time(it * 1_000_000)).unwrap());
        assert_eq!(second - first, Duration::from_secs(4));
    }

    #[test]
    fn a_running_clock_can_be_set_forward() {
        let mut clock = Clock::new(present(), false);
        clock.set_forward(Time(5_000_000));
        assert!(clock.now() >= Time(5_000_000));
        let due = clock.instant_of(Time(5_000_000)).unwrap();
        assert!(due <= present());
    }
}
