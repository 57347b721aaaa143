//! How far the time axes of the charts have followed the clock of the screen.

use std::mem;
use std::time::Duration;

use epaxos_observe::view::View;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ChartClock {
    until: Option<Duration>,
    /// The present second of the displayed and of the live cluster at the last tick.
    seconds: [u64; 2],
    /// Whether that tick has moved an axis.
    pub has_moved: bool,
}

impl ChartClock {
    /// Returns the time that has passed since the last call.
    pub(crate) fn advance(&mut self, now: Duration) -> Duration {
        let passed = now.saturating_sub(self.until.unwrap_or(now));
        self.until = self.until.max(Some(now));
        passed
    }

    pub(crate) fn tick(&mut self, shown: &View, live: &View) {
        // An axis that waits needs one more frame, which says so.
        let seconds = [&shown.series, &live.series]
            .map(|series| series.present().as_secs().min(series.last_second() + 1));
        self.has_moved = mem::replace(&mut self.seconds, seconds) != seconds;
    }
}
