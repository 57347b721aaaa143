//! Play, pause, step and speed. None of them starts a branch.

use std::time::Duration;

use crate::context::player::{Ahead, Player};
use crate::context::{Context, Severity};
use crate::keys::KeyContext;
use crate::shell::action::Action;
use crate::shell::action::PlayerAction;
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

    fn play_or_pause(&mut self) {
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
    fn play(&mut self) {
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
                    self.feedback.clear_message();
                }
                self.submit(ScriptCommand::Step(StepCount::Some(1)));
            }
        }
    }

    /// Changes the speed that the player shows.
    fn change_speed(&mut self, change: RateChange) {
        if !self.player().is_speed_of_cluster() {
            self.set_rate(change);
        } else if let Some(slow) = self.player().next_slow_motion(change) {
            self.feedback.clear_message();
            self.submit(NetworkChange::Slow(slow).into());
        } else {
            let word = if change == RateChange::Faster { "faster" } else { "slower" };
            self.notify(format!("the cluster cannot go {word}"), Severity::Plain);
        }
    }

    /// Performs a control of the player.
    pub(crate) fn control(&mut self, action: PlayerAction) {
        match action {
            PlayerAction::PauseOrRun => self.play_or_pause(),
            PlayerAction::Step if self.waits_for_release(action.into()) => {}
            PlayerAction::Step => self.step(),
            PlayerAction::Play if self.has_real_time() && self.player().is_playing() => {
                self.notify("it is playing already; pause stops it", Severity::Plain);
            }
            PlayerAction::Play | PlayerAction::Stop | PlayerAction::PlayOrStop => self.play(),
            PlayerAction::Faster => self.change_speed(RateChange::Faster),
            PlayerAction::Slower => self.change_speed(RateChange::Slower),
            PlayerAction::Speed(change) => self.set_rate(change),
        }
    }

    /// Whether a step key is still pressed after steps through a replay reached the end of its run.
    pub(crate) fn waits_for_release(&mut self, action: Action) -> bool {
        let Some(pressed) = &mut self.playback.reached_end else { return false };
        *pressed = true;
        let key = self.key(KeyContext::Normal, action);
        let place = if self.showing().is_live() { "the live cluster" } else { "the last step" };
        let message = format!("this is {place}; release {key} before the next step");
        self.notify(message, Severity::Plain);
        true
    }

    /// Takes the next step if it is due.
    pub(super) fn play_next_step(&mut self, now: Duration) {
        if self.is_within_film() {
            return self.run_film();
        }
        // The playback waits for the previous step.
        if !self.playback.on || !self.timeline.is_idle() {
            return;
        }
        // If a tick arrives slightly early, the step must not wait for the next tick.
        let interval = self.playback.interval();
        let due = self.playback.last.is_none_or(|last| now + TICK_TOLERANCE >= last + interval);
        if !due {
            return;
        }
        self.playback.last = Some(now);
        if self.ahead() == Ahead::RecordedSteps {
            let (branch, at) = self.timeline.position();
            self.go_to_and_report(branch, at + 1);
            self.start_branch_clock();
            self.feedback.revision += 1;
            return;
        }
        if !self.allows(&PlayerAction::Step.into()) {
            self.playback.on = false;
            self.notify("no message is left to deliver", Severity::Plain);
            return;
        }
        self.submit(ScriptCommand::Step(StepCount::Some(1)));
    }
}

/// How early a tick may arrive.
const TICK_TOLERANCE: Duration = Duration::from_millis(5);
