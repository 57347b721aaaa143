//! Play, pause, step and speed. None of them starts a branch.

use std::time::Duration;

use crate::context::player::{Ahead, Player};
use crate::context::{Context, Severity};
use crate::shell::rates::RateChange;
use epaxos_core::script::command::{NetworkChange, ScriptCommand, StepCount};

impl Context {
    pub(crate) fn ahead(&self) -> Ahead {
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

    pub(crate) fn player(&self) -> Player<'_> {
        // In a browser, a message at full speed would take no time at all.
        let fastest = Duration::from_millis(self.front_end().is_in_browser().into());
        Player {
            ahead: self.ahead(),
            playback: self.playback,
            waits: self.waits(),
            has_real_time: self.has_real_time(),
            is_live: self.showing().is_live(),
            fastest: (!self.is_read_only() && !self.view().config.external).then_some(fastest),
        }
    }

    pub(super) fn play_or_pause(&mut self) {
        match self.ahead() {
            _ if self.playback.on => self.playback.on = false,
            _ if self.film().is_some() => self.play_film(),
            Ahead::RecordedSteps | Ahead::Deliveries => self.start_playback(),
            // In a script, a branch stands still between any two commands.
            Ahead::Time
                if self.view().conditions.paused || self.has_real_time() && self.stands_still() =>
            {
                self.submit(ScriptCommand::Run);
            }
            Ahead::Time => self.submit(ScriptCommand::Pause),
            Ahead::Nothing => self.notify(self.showing().end(), Severity::Plain),
        }
    }

    /// Executes `play`. In a script, it pauses the cluster and delivers one message at a time.
    pub(super) fn play(&mut self) {
        if self.has_real_time() || self.playback.on || self.ahead() != Ahead::Time {
            return self.play_or_pause();
        }
        if !self.has_consent_to(&ScriptCommand::Pause) {
            return;
        }
        self.start_playback();
        if !self.view().conditions.paused {
            self.submit(ScriptCommand::Pause);
        }
    }

    /// Shows the next step, and stays there.
    pub(super) fn step(&mut self) {
        self.playback.on = false;
        match self.ahead() {
            Ahead::RecordedSteps => self.skip_steps(1),
            Ahead::Nothing => self.notify(self.showing().end(), Severity::Plain),
            Ahead::Time | Ahead::Deliveries => {
                // An earlier message would hide the preview of each later step.
                if self.has_real_time() {
                    self.feedback.message = None;
                }
                self.submit(ScriptCommand::Step(StepCount::Some(1)));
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

    /// Changes the speed that the player shows.
    pub(super) fn change_speed(&mut self, change: RateChange) {
        if !self.player().is_speed_of_cluster() {
            self.set_rate(change);
        } else if let Some(slow) = self.player().next_slow_motion(change) {
            self.feedback.message = None;
            self.submit(NetworkChange::Slow(slow).into());
        }
    }
}
