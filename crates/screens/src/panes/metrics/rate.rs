//! The execution rate.

use std::collections::VecDeque;
use std::time::Duration;

/// The number of executed instances in each of the last seconds. The caller provides the time.
#[derive(Clone, Debug, Default)]
pub struct Rate {
    seconds: VecDeque<u64>,
    /// The start of the current second, and the count at that time.
    since: Option<(Duration, u64)>,
}

impl Rate {
    /// Records the number of executed instances at `now`. Returns whether a second is complete.
    pub fn tick(&mut self, now: Duration, executed: u64) -> bool {
        let Some((since, before)) = self.since else {
            self.since = Some((now, executed));
            return false;
        };
        let seconds = now.saturating_sub(since).as_secs_f64();
        if seconds < 0.95 {
            return false;
        }
        #[expect(
            clippy::cast_precision_loss,
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "a rate is shown to a few digits"
        )]
        let rate = (executed.saturating_sub(before) as f64 / seconds).round() as u64;
        self.seconds.push_back(rate);
        while self.seconds.len() > SECONDS {
            self.seconds.pop_front();
        }
        self.since = Some((now, executed));
        true
    }

    /// Returns the rates per second, the oldest first.
    pub fn seconds(&self) -> impl DoubleEndedIterator<Item = u64> + ExactSizeIterator {
        self.seconds.iter().copied()
    }
}

/// How many seconds are stored.
const SECONDS: usize = 200;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_per_second_after_a_late_tick() {
        let mut rate = Rate::default();
        let mut at =
            |milliseconds, executed| rate.tick(Duration::from_millis(milliseconds), executed);
        assert!(!at(0, 100) && !at(500, 150));
        assert!(at(1000, 300) && at(3000, 700));
        assert_eq!(rate.seconds().collect::<Vec<_>>(), [200, 200]);
    }
}
