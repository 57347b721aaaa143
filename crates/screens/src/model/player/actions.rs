//! Play, pause, step and speed. None of them starts a branch.

use std::time::Duration;

use crate::command::action::Action;
use crate::command::action::PlayerAction;
use crate::command::rates::RateChange;
use crate::model::confirmation::rule::confirm_command;
use crate::model::context::{Context, Severity};
use crate::model::course::animation::actions::play_animation;
use crate::model::course::animation::actions::run_animation;
use crate::model::player::playback::actions::set_rate;
use crate::model::player::playback::actions::start_playback;
use crate::model::player::{Ahead, Player};
use crate::model::requests::submit::submit;
use crate::model::timeline::clocks::start_branch_clock;
use crate::model::timeline::travel::go_to_and_report;
use crate::model::timeline::travel::skip_steps;
use epaxos_core::script::command::{NetworkChange, ScriptCommand, StepCount};

impl Context {
    pub(crate) fn ahead(&self) -> Ahead {
        // After a page back, the lesson's run has the steps of the later pages.
        if self.has_next_step() && !self.is_after_lesson_step() {
            Ahead::RecordedSteps
        } else if self.change_starts_branch() {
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
}

fn play_or_pause(cx: &mut Context) {
    match cx.ahead() {
        _ if cx.playback.on => cx.playback.on = false,
        _ if cx.animation().is_some() => play_animation(cx),
        Ahead::RecordedSteps | Ahead::Deliveries => start_playback(cx),
        // In a script, a branch stands still between any two commands.
        Ahead::Time if cx.view().conditions.paused || cx.has_real_time() && cx.stands_still() => {
            submit(cx, ScriptCommand::Run);
        }
        Ahead::Time => submit(cx, ScriptCommand::Pause),
        Ahead::Nothing => cx.notify(cx.showing().end(), Severity::Plain),
    }
}

/// Executes `play`. In a script, it pauses the cluster and delivers one message at a time.
fn play_or_stop(cx: &mut Context) {
    if cx.has_real_time() || cx.playback.on || cx.ahead() != Ahead::Time {
        return play_or_pause(cx);
    }
    if !confirm_command(cx, &ScriptCommand::Pause) {
        return;
    }
    start_playback(cx);
    if !cx.view().conditions.paused {
        submit(cx, ScriptCommand::Pause);
    }
}

/// Executes `play` where lines take the place of the picture, and need no pace.
fn play_at_once(cx: &mut Context) {
    match cx.ahead() {
        Ahead::RecordedSteps | Ahead::Deliveries => submit(cx, ScriptCommand::Step(StepCount::All)),
        Ahead::Time => submit(cx, ScriptCommand::Run),
        Ahead::Nothing => cx.notify(cx.showing().end(), Severity::Plain),
    }
}

/// Shows the next step, and stays there.
pub(in crate::model) fn take_step(cx: &mut Context) {
    cx.playback.on = false;
    match cx.ahead() {
        Ahead::RecordedSteps => skip_steps(cx, 1),
        Ahead::Nothing => cx.notify(cx.showing().end(), Severity::Plain),
        Ahead::Time | Ahead::Deliveries => {
            // An earlier message would hide the preview of each later step.
            if cx.has_real_time() {
                cx.feedback.clear_message();
            }
            submit(cx, ScriptCommand::Step(StepCount::Some(1)));
        }
    }
}

/// Changes the speed that the player shows.
fn change_speed(cx: &mut Context, change: RateChange) {
    if !cx.player().is_speed_of_cluster() {
        set_rate(cx, change);
    } else if let Some(slow) = cx.player().next_slow_motion(change) {
        cx.feedback.clear_message();
        submit(cx, NetworkChange::Slow(slow).into());
    } else {
        let word = if change == RateChange::Faster { "faster" } else { "slower" };
        cx.notify(format!("the cluster cannot go {word}"), Severity::Plain);
    }
}

/// Performs a control of the player.
pub(crate) fn control_player(cx: &mut Context, action: PlayerAction) {
    match action {
        PlayerAction::PauseOrRun => play_or_pause(cx),
        PlayerAction::Step if waits_for_release(cx, action.into()) => {}
        PlayerAction::Step => take_step(cx),
        PlayerAction::Play if !cx.front_end().has_screen() => play_at_once(cx),
        PlayerAction::Play if cx.has_real_time() && cx.player().is_playing() => {
            cx.notify("it is playing already; pause stops it", Severity::Plain);
        }
        PlayerAction::Play | PlayerAction::Stop | PlayerAction::PlayOrStop => play_or_stop(cx),
        PlayerAction::Faster => change_speed(cx, RateChange::Faster),
        PlayerAction::Slower => change_speed(cx, RateChange::Slower),
        PlayerAction::Speed(change) => set_rate(cx, change),
    }
}

/// Whether a step key is still pressed after steps through a replay reached the end of its run.
pub(crate) fn waits_for_release(cx: &mut Context, action: Action) -> bool {
    let Some(pressed) = &mut cx.playback.reached_end else { return false };
    *pressed = true;
    let key = cx.settings.keys.name_of_key(action);
    let place = if cx.showing().is_live() { "the live cluster" } else { "the last step" };
    let message = format!("this is {place}; release {key} before the next step");
    cx.notify(message, Severity::Plain);
    true
}

/// Takes the next step if it is due.
pub(in crate::model) fn play_next_step(cx: &mut Context, now: Duration) {
    if cx.is_within_animation() {
        return run_animation(cx);
    }
    // The playback waits for the previous step.
    if !cx.playback.on || !cx.timeline.is_idle() {
        return;
    }
    // If a tick arrives slightly early, the step must not wait for the next tick.
    let interval = cx.playback.interval();
    let due = cx.playback.last.is_none_or(|last| now + TICK_TOLERANCE >= last + interval);
    if !due {
        return;
    }
    cx.playback.last = Some(now);
    if cx.ahead() == Ahead::RecordedSteps {
        let (branch, at) = cx.timeline.position();
        go_to_and_report(cx, branch, at + 1);
        // A chapter ends where the next begins.
        if let Some(name) = cx.timeline.describe_bookmark((branch, at + 1)) {
            cx.playback.on = false;
            cx.notify(format!("the chapter is over; next is {name}"), Severity::Plain);
        } else {
            start_branch_clock(cx);
        }
        cx.feedback.revision += 1;
        return;
    }
    if !cx.allows(&PlayerAction::Step.into()) {
        cx.playback.on = false;
        cx.notify("no message is left to deliver", Severity::Plain);
        return;
    }
    submit(cx, ScriptCommand::Step(StepCount::Some(1)));
}

/// How early a tick may arrive.
const TICK_TOLERANCE: Duration = Duration::from_millis(5);
