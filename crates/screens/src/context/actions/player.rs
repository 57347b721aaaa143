//! Play, pause, step and speed. Their meaning depends only on what lies [`Ahead`], and none of them starts
//! a branch.

use std::time::Duration;

use crate::context::{Context, Severity};
use crate::rates::RateChange;
use epaxos_core::observe::slow_motion::SlowMotion;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::stepping::steppable;

/// What follows the displayed position.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Ahead {
    RecordedSteps,
    /// The end of the live run or of a branch: messages travel, and timers fire.
    Time,
    /// The end of a run in a challenge, whose timers are moves of the user.
    Deliveries,
    /// The end of a recording, of a solution, or of a lesson's step.
    Nothing,
}

impl Context {
    fn ahead(&self) -> Ahead {
        // After a page back, the lesson's run has the steps of the later pages.
        if self.has_next_step() && !self.timeline.is_after_lesson_step() {
            Ahead::RecordedSteps
        } else if self.timeline.change_starts_branch() {
            Ahead::Nothing
        } else if self.challenge_in_force().is_some() {
            Ahead::Deliveries
        } else {
            Ahead::Time
        }
    }

    /// Whether play shows recorded steps.
    pub(crate) fn has_steps_to_play(&self) -> bool {
        self.ahead() == Ahead::RecordedSteps
    }

    /// Whether time can pass in the displayed cluster.
    pub(crate) fn can_pass_time(&self) -> bool {
        self.ahead() == Ahead::Time
    }

    /// Whether the screen goes on by itself.
    pub(crate) fn is_playing(&self) -> bool {
        self.playback.on || !self.stands_still()
    }

    pub(super) fn can_play(&self) -> bool {
        self.ahead() != Ahead::Nothing || self.film().is_some()
    }

    pub(super) fn play_or_pause(&mut self) {
        match self.ahead() {
            _ if self.playback.on => self.playback.on = false,
            _ if self.film().is_some() => self.play_film(),
            Ahead::RecordedSteps | Ahead::Deliveries => self.start_playback(),
            // In a script, a branch stands still between any two commands.
            Ahead::Time
                if self.view.conditions.paused || self.has_real_time() && self.stands_still() =>
            {
                self.submit(ScriptCommand::Run);
            }
            Ahead::Time => self.submit(ScriptCommand::Pause),
            Ahead::Nothing => self.notify(self.showing().end(), Severity::Plain),
        }
    }

    /// Executes `play`. In a script, it pauses the cluster and delivers one message at a time.
    pub(super) fn play(&mut self) {
        if self.has_real_time() || self.playback.on || !self.can_pass_time() {
            return self.play_or_pause();
        }
        self.start_playback();
        if !self.view.conditions.paused {
            self.submit(ScriptCommand::Pause);
        }
    }

    pub(super) fn can_step(&self) -> bool {
        match self.ahead() {
            Ahead::RecordedSteps => true,
            Ahead::Nothing => false,
            _ if self.waits().next_timer().is_some() => true,
            _ if self.view.conditions.paused => self.view.in_flight.held().next().is_some(),
            _ => self.pauses_for_step(),
        }
    }

    /// Whether a step pauses the cluster first. Other processes have clients that would wait unasked.
    fn pauses_for_step(&self) -> bool {
        self.has_real_time()
            && !self.view.conditions.paused
            && self.waits().is_own
            && (steppable(&self.view).next().is_some() || self.waits().next_timer().is_some())
    }

    /// Shows the next step, and stays there.
    pub(super) fn step(&mut self) {
        self.playback.on = false;
        match self.ahead() {
            Ahead::RecordedSteps => self.skip_steps(1),
            Ahead::Nothing => self.notify(self.showing().end(), Severity::Plain),
            Ahead::Time | Ahead::Deliveries => {
                if self.pauses_for_step() {
                    self.submit(ScriptCommand::Pause);
                }
                // An earlier message would hide the preview of each later step.
                if self.has_real_time() {
                    self.feedback.message = None;
                }
                self.step_once();
            }
        }
    }

    /// Moves along the recorded steps. A held key stops at their end.
    pub(super) fn skip_steps(&mut self, count: u64) {
        let (branch, at) = self.timeline.position();
        self.go_to_and_report(branch, at.saturating_add(count));
        let is_open_end =
            self.has_real_time() && matches!(self.ahead(), Ahead::Time | Ahead::Deliveries);
        self.playback.reached_end = (self.showing().is_live() || is_open_end).then_some(true);
    }

    /// Whether the speed is the time of a message, and not a rate of steps.
    pub(crate) fn is_speed_of_cluster(&self) -> bool {
        let conditions = &self.view.conditions;
        let only_steps = !self.showing().is_live() || conditions.paused && conditions.slow.is_off();
        self.can_pass_time() && !self.playback.on && (self.has_real_time() || !only_steps)
    }

    pub(super) fn can_change_speed(&self, change: RateChange) -> bool {
        if self.is_speed_of_cluster() {
            self.next_slow_motion(change).is_some()
        } else {
            self.playback.rate_after(change) != self.playback.rate
        }
    }

    /// Changes the speed that the player shows.
    pub(super) fn change_speed(&mut self, change: RateChange) {
        if !self.is_speed_of_cluster() {
            self.set_rate(change);
        } else if let Some(slow) = self.next_slow_motion(change) {
            self.feedback.message = None;
            self.submit(ScriptCommand::Slow { duration: Some(slow) });
        }
    }

    /// Returns the next faster or slower motion of the cluster, if there is one.
    fn next_slow_motion(&self, change: RateChange) -> Option<SlowMotion> {
        let now = self.view.conditions.slow.hop().unwrap_or_default();
        // In a browser, a message at full speed would take no time at all.
        let hops = &HOPS[usize::from(self.front_end().is_in_browser())..];
        let mut hops = hops.iter().map(|millis| Duration::from_millis(*millis));
        let next = if change == RateChange::Faster {
            hops.rfind(|hop| *hop < now)
        } else {
            hops.find(|hop| *hop > now)
        };
        next.filter(|_| !self.is_read_only() && !self.view.config.external).map(SlowMotion::new)
    }
}

/// The times of a message through which the keys for the speed go, in milliseconds. 0 is full speed.
const HOPS: [u64; 7] = [0, 100, 200, 400, 800, 1_600, 3_200];
