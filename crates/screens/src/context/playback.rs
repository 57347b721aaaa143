//! The state of the automatic playback, and its rates.

use std::time::Duration;

/// The playback: automatic steps at a fixed rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Playback {
    /// Whether it is on.
    pub on: bool,
    /// The index of the rate in `RATES`.
    pub(super) rate: usize,
    /// The time of the last step.
    pub(super) last: Option<Duration>,
    /// Set when stepping through a replay reaches the live cluster, until the user releases the
    /// key. Contains whether a step key arrived since the last tick. Without this, a held key would
    /// continue to step the live cluster.
    pub(super) reached_live: Option<bool>,
}

impl Default for Playback {
    fn default() -> Self {
        Self { on: false, rate: DEFAULT_RATE, last: None, reached_live: None }
    }
}

impl Playback {
    /// Returns the time between two steps.
    pub fn interval(self) -> Duration {
        Duration::from_millis(RATES[self.rate].0)
    }

    /// Processes a tick. If no step key arrived since the last one, the user has released it.
    pub(super) fn tick(&mut self) {
        self.reached_live = self.reached_live.filter(|pressed| *pressed).map(|_| false);
    }

    /// Records that the user pressed another key than one for steps.
    pub fn release_step_key(&mut self) {
        self.reached_live = None;
    }

    /// Returns the rate as text.
    pub fn rate(self) -> &'static str {
        RATES[self.rate].1
    }
}

/// The rates, the slowest first: the milliseconds between steps, the text to show, and the steps
/// per second.
pub(super) const RATES: [(u64, &str, &str); 9] = [
    (4_000, "1 step in 4s", "0.25"),
    (2_000, "1 step in 2s", "0.5"),
    (1_000, "1 step/s", "1"),
    (500, "2 steps/s", "2"),
    (200, "5 steps/s", "5"),
    (100, "10 steps/s", "10"),
    (50, "20 steps/s", "20"),
    (25, "40 steps/s", "40"),
    (17, "60 steps/s", "60"),
];

/// Returns the rates in steps per second, the slowest first.
pub fn rates() -> [&'static str; RATES.len()] {
    RATES.map(|(.., steps)| steps)
}

/// The default rate.
pub(super) const DEFAULT_RATE: usize = 3;

/// The rate in presentation mode.
pub(super) const PRESENTATION_RATE: usize = 1;
