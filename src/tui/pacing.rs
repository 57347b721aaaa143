//! When the monitor may next draw a frame and read reports.
//!
//! A frame costs far more than a report. A user who types gets the most frames, and a cluster that is too
//! busy to follow the fewest.

use std::time::Duration;

use tokio::time::Instant;

pub(super) struct Pacing {
    pub frame_at: Instant,
    pub reports_at: Instant,
    last_input: Instant,
    /// When the count of the reports began, and their number since then.
    counted: (Instant, usize),
    busy_until: Instant,
    /// The time between two frames without an input, unless the cluster is busy.
    pub usual: Duration,
}

impl Pacing {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            frame_at: now,
            reports_at: now,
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
            if is_moving { (drawing_time * REST).clamp(MOVEMENT, BUSY_FRAME) } else { BUSY_FRAME };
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

/// The time between two frames of such a cluster, and of text that changes without movement.
const BUSY_FRAME: Duration = Duration::from_millis(100);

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
    fn only_a_busy_cluster_gets_the_fewest_frames() {
        let mut now = Instant::now();
        let mut pacing = Pacing::new(now);
        for (reports, interval) in [(5, MOVEMENT), (40, BUSY_FRAME), (5, MOVEMENT)] {
            for _ in 0..30 {
                now += BUSY_FRAME;
                pacing.on_reports(now, reports);
            }
            pacing.on_frame(now);
            assert_eq!(pacing.frame_at - now, interval, "{reports} reports");
        }
    }
}
