//! When the monitor may next draw a frame and read reports.
//!
//! A frame costs far more than a report. A user who types gets the most frames, and a cluster that is too
//! busy to follow the fewest.

use std::time::Duration;

use tokio::time::Instant;

pub(super) struct Pacing {
    pub frame_at: Instant,
    pub reports_at: Instant,
    /// The earliest time for the periodic work of the app.
    pub wake_at: Instant,
    /// How many reports the monitor processes before it looks for a key again.
    pub reports_at_once: usize,
    last_input: Instant,
    /// When the count of the reports began, and their number since then.
    counted: (Instant, usize),
    busy_until: Instant,
    /// The time between two frames without an input, unless the cluster is busy.
    usual: Duration,
}

impl Pacing {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            frame_at: now,
            reports_at: now,
            wake_at: now,
            reports_at_once: REPORTS_MIN,
            last_input: now,
            counted: (now, 0),
            busy_until: now,
            usual: MOVEMENT,
        }
    }

    pub(crate) fn on_input(&mut self, now: Instant) {
        self.frame_at = self.frame_at.min(now + FRAME);
        (self.reports_at, self.last_input) = (now, now);
    }

    /// Adapts the rate to the picture. Only movement needs many frames, and a slow machine affords fewer.
    pub(crate) fn adapt(&mut self, is_moving: bool, drawing_time: Duration) {
        self.usual =
            if is_moving { (drawing_time * REST).clamp(MOVEMENT, TEXT_FRAME) } else { TEXT_FRAME };
    }

    pub(crate) fn on_frame(&mut self, now: Instant) {
        self.frame_at = now + self.interval(now);
    }

    pub(crate) fn on_reports(&mut self, now: Instant, reports: usize) {
        let (since, count) = self.counted;
        self.counted = if now - since < SECOND { (since, count + reports) } else { (now, reports) };
        if self.counted.1 >= BUSY_REPORTS {
            self.busy_until = now + SECOND;
        }
        self.reports_at = now + self.interval(now);
    }

    /// Lets a rest follow slow periodic work, such as a check. It would be due again at once, and no report be read.
    pub(crate) fn on_woken(&mut self, began: Instant, now: Instant) {
        if now - began > TEXT_FRAME {
            self.wake_at = now + (now - began);
        }
    }

    /// Adapts the number of reports to their cost, which depends on the build, the machine and the batches.
    pub(crate) fn on_processed(&mut self, reports: usize, time: Duration) {
        let each = time.as_nanos() / reports.max(1) as u128;
        let affordable = usize::try_from(FRAME.as_nanos() / each.max(1)).unwrap_or(usize::MAX);
        // A few cheap reports say little about the next ones.
        self.reports_at_once =
            affordable.clamp(REPORTS_MIN, 2 * self.reports_at_once).min(REPORTS_MAX);
    }

    /// Returns the time between two pictures of a movement.
    pub(crate) fn movement(&self, now: Instant) -> Duration {
        self.interval(now).max(self.usual)
    }

    fn interval(&self, now: Instant) -> Duration {
        if now - self.last_input < RESPONSE {
            FRAME
        } else if now < self.busy_until {
            BUSY_FRAME
        } else {
            self.usual
        }
    }
}

/// The minimum time between two frames.
pub(super) const FRAME: Duration = Duration::from_micros(16_667);

/// How long after an input frames follow each other this quickly.
const RESPONSE: Duration = Duration::from_millis(300);

/// How many times longer than a frame the rest after it is.
const REST: u32 = 8;

/// The least time between two pictures of a movement.
const MOVEMENT: Duration = Duration::from_millis(40);

/// Nobody can follow single messages at this number of reports in a second.
const BUSY_REPORTS: usize = 200;

/// The time between two frames of such a cluster.
const BUSY_FRAME: Duration = Duration::from_millis(200);

/// The time between two frames of text that changes without movement.
const TEXT_FRAME: Duration = Duration::from_millis(100);

/// The bounds of the number of reports between two looks for a key.
const REPORTS_MIN: usize = 16;
pub(super) const REPORTS_MAX: usize = 2_048;

const SECOND: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_rare_until_the_user_types() {
        let start = Instant::now();
        let (mut pacing, now) = (Pacing::new(start), start + RESPONSE);
        pacing.on_frame(now);
        pacing.on_reports(now, 1);
        assert_eq!((pacing.frame_at, pacing.reports_at), (now + MOVEMENT, now + MOVEMENT));
        pacing.on_input(now);
        assert_eq!((pacing.frame_at, pacing.reports_at), (now + FRAME, now));
        pacing.on_frame(now + FRAME);
        assert_eq!(pacing.frame_at, now + 2 * FRAME);
    }

    #[test]
    fn only_a_cheap_movement_gets_the_most_frames() {
        for (is_moving, cost, rest) in
            [(true, 1, 40), (true, 8, 64), (true, 500, 100), (false, 1, 100)]
        {
            let mut pacing = Pacing::new(Instant::now());
            let now = Instant::now() + RESPONSE;
            pacing.adapt(is_moving, Duration::from_millis(cost));
            pacing.on_frame(now);
            assert_eq!(pacing.frame_at - now, Duration::from_millis(rest));
        }
    }

    #[test]
    fn the_reports_between_two_keys_take_about_a_frame() {
        let mut pacing = Pacing::new(Instant::now());
        for (micros_each, at_once) in
            [(1, REPORTS_MAX), (100, 166), (50_000, REPORTS_MIN), (20, 833)]
        {
            for _ in 0..10 {
                pacing.on_processed(50, Duration::from_micros(50 * micros_each));
            }
            assert_eq!(pacing.reports_at_once, at_once);
        }
    }

    #[test]
    fn only_slow_periodic_work_is_followed_by_a_rest() {
        let start = Instant::now();
        let mut pacing = Pacing::new(start);
        pacing.on_woken(start, start + FRAME);
        assert_eq!(pacing.wake_at, start);
        pacing.on_woken(start, start + 2 * SECOND);
        assert_eq!(pacing.wake_at, start + 4 * SECOND);
    }

    #[test]
    fn only_a_busy_cluster_gets_the_fewest_frames() {
        let mut now = Instant::now();
        let mut pacing = Pacing::new(now);
        for (reports, interval) in [(5, MOVEMENT), (40, BUSY_FRAME), (5, MOVEMENT)] {
            for _ in 0..30 {
                now += TEXT_FRAME;
                pacing.on_reports(now, reports);
            }
            pacing.on_frame(now);
            assert_eq!(pacing.frame_at - now, interval, "{reports} reports");
        }
    }
}
