//! The state of the automatic playback.

pub(crate) mod actions;

use std::time::Duration;

use crate::command::rates::{DEFAULT_RATE, PRESENTATION_RATE, RATES, RateChange};
use crate::model::showing::Showing;

/// The playback: automatic steps at a fixed rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Playback {
    /// Whether it is on.
    pub(super) on: bool,
    /// The index of the rate in `RATES`.
    pub(super) rate: usize,
    /// The time of the last step.
    pub(super) last: Option<Duration>,
    /// Set when stepping through a replay reaches the end of its run, until the user releases the
    /// key. Contains whether a step key arrived since the last tick. Without this, a held key would
    /// go on to deliver messages.
    pub(super) reached_end: Option<bool>,
}

impl Default for Playback {
    fn default() -> Self {
        Self { on: false, rate: DEFAULT_RATE, last: None, reached_end: None }
    }
}

impl Playback {
    /// Returns the time between two steps.
    pub fn interval(self) -> Duration {
        Duration::from_millis(RATES[self.rate].0)
    }

    /// Whether it takes steps by itself.
    pub fn is_on(self) -> bool {
        self.on
    }

    /// Goes on at the pace that it had.
    pub(in crate::model) fn resume(&mut self) {
        self.on = true;
    }

    pub(in crate::model) fn stop(&mut self) {
        self.on = false;
    }

    /// Notes the time of a step. Returns that of the one before it.
    pub(in crate::model) fn note_step(&mut self, now: Option<Duration>) -> Option<Duration> {
        std::mem::replace(&mut self.last, now)
    }

    /// Chooses the rate at which an audience can follow.
    pub(in crate::model) fn slow_down_for_audience(&mut self) {
        self.rate = PRESENTATION_RATE;
    }

    /// Says whether the last step has reached the end of the run, where a held key must stop.
    pub(in crate::model) fn set_reached_end(&mut self, has_reached: bool) {
        self.reached_end = has_reached.then_some(true);
    }

    /// Returns the rate after a change. The highest and the lowest one stay.
    pub(crate) fn rate_after(self, change: RateChange) -> usize {
        match change {
            RateChange::Faster => (self.rate + 1).min(RATES.len() - 1),
            RateChange::Slower => self.rate.saturating_sub(1),
            RateChange::To(rate) => rate,
        }
    }

    /// Returns the rate in a long and a short form. A lesson has its own pace, which the rate multiplies.
    pub(crate) fn rate_names(self, showing: Showing) -> [String; 2] {
        if showing.is_lesson() {
            let factor = self.factor();
            return [format!("{factor}x speed"), format!("{factor}x")];
        }
        [self.rate().to_owned(), format!("{}/s", self.steps_per_second())]
    }

    fn steps_per_second(self) -> &'static str {
        RATES[self.rate].2
    }

    /// Returns how many times faster than the default the rate is.
    pub(crate) fn factor(self) -> f64 {
        let steps = |own: Self| own.steps_per_second().parse::<f64>().expect("a rate is a number");
        steps(self) / steps(Self::default())
    }

    /// Processes a tick. If no step key arrived since the last one, the user has released it.
    pub(crate) fn tick(&mut self) {
        self.reached_end = self.reached_end.filter(|pressed| *pressed).map(|_| false);
    }

    /// Records that the user pressed another key than one for steps.
    pub(crate) fn release_step_key(&mut self) {
        self.reached_end = None;
    }

    /// Returns the rate as text.
    pub fn rate(self) -> &'static str {
        RATES[self.rate].1
    }

    /// Returns the time of the first tick after `tick` that the playback needs.
    pub(crate) fn next_tick(self, tick: Duration) -> Option<Duration> {
        let interval = self.interval();
        self.on.then(|| match self.last {
            None => tick + interval / 10,
            Some(last) if last + interval > tick => last + interval,
            // The step is overdue, and waits for the one before it.
            Some(_) => tick + interval,
        })
    }
}
