//! Plays the step of a lesson with the controls of the player.

use crate::model::context::{Context, Navigation};
use crate::model::course::animation::StepAnimation;
use crate::model::timeline::travel::go_to;
use crate::model::timeline::travel::jump;
use crate::model::timeline::travel::show_replay;

impl Context {
    /// Returns the animation of the step that the screen shows, if it can play.
    pub(crate) fn animation(&self) -> Option<&StepAnimation> {
        let animation = self.course.step()?;
        (self.is_in_lesson() && self.has_real_time() && !animation.is_empty()).then_some(animation)
    }

    /// Whether the screen shows a step of a lesson before its end, playing or paused.
    pub(crate) fn is_within_animation(&self) -> bool {
        self.animation().is_some_and(|animation| !animation.has_ended())
    }

    pub(crate) fn is_animation_playing(&self) -> bool {
        self.playback.is_on() && self.is_within_animation()
    }
}

/// Plays a step that the user has just reached.
pub(crate) fn introduce_step(cx: &mut Context) {
    if !cx.settings.reduces_motion {
        play_animation(cx);
    }
}

/// Goes on after a pause, or plays the step again.
pub(in crate::model) fn play_animation(cx: &mut Context) {
    let Some(animation) = cx.animation() else { return };
    if animation.has_ended() {
        if jump(cx, cx.timeline.position().0, animation.start).is_err() {
            return;
        }
        if let Some(animation) = cx.course.step_mut() {
            animation.now = 0.0;
        }
    }
    cx.feedback.clear_message();
    cx.playback.resume();
    cx.playback.note_step(cx.clock);
}

/// Takes the steps that are due.
pub(crate) fn run_animation(cx: &mut Context) {
    if !cx.is_animation_playing() {
        return;
    }
    let Some((animation, now)) = cx.course.step_mut().zip(cx.clock) else { return };
    let elapsed = now.saturating_sub(cx.playback.note_step(Some(now)).unwrap_or(now));
    animation.advance(elapsed.mul_f64(cx.playback.factor()));
    let due = animation.position();
    let has_ended = animation.has_ended();
    let (branch, at) = cx.timeline.position();
    if has_ended || (at + 1..=due).any(|next| go_to(cx, branch, next).is_err()) {
        return finish_animation(cx);
    }
    if due > at {
        cx.navigate(Navigation::LastStep);
    }
    // The messages of the last step still travel.
    cx.playback.resume();
    cx.feedback.revision += 1;
}

/// Shows the result of the step at once.
pub(crate) fn finish_animation(cx: &mut Context) {
    let Some(animation) = cx.course.step_mut() else { return };
    let (branch, end) = animation.end();
    animation.now = f64::INFINITY;
    let result = animation.result.clone();
    let subject = animation.subject();
    show_replay(cx, branch, end, result);
    if cx.selection.follow {
        cx.selection.instance = subject.or(cx.selection.instance);
    }
    cx.navigate(Navigation::LastStep);
}
