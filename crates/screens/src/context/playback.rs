//! The state of the automatic playback.

use std::time::Duration;

use crate::rates::{DEFAULT_RATE, RATES};

pub use crate::rates::rates;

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
