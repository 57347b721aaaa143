//! Plays the step of a lesson with the controls of the player.

use crate::model::context::{Context, Navigation};
use crate::model::course::animation::StepFilm;
use crate::model::timeline::travel::go_to;
use crate::model::timeline::travel::jump;
use crate::model::timeline::travel::show_replay;

impl Context {
    /// Returns the film of the step that the screen shows, if it can play.
    pub(crate) fn film(&self) -> Option<&StepFilm> {
        let film = self.course.step()?;
        (self.is_in_lesson() && self.has_real_time() && !film.is_empty()).then_some(film)
    }

    /// Whether the screen shows a step of a lesson before its end, playing or paused.
    pub(crate) fn is_within_film(&self) -> bool {
        self.film().is_some_and(|film| !film.has_ended())
    }

    pub(crate) fn is_film_playing(&self) -> bool {
        self.playback.is_on() && self.is_within_film()
    }
}

/// Plays a step that the user has just reached.
pub(crate) fn introduce_step(cx: &mut Context) {
    if !cx.settings.reduces_motion {
        play_film(cx);
    }
}

/// Goes on after a pause, or plays the step again.
pub(in crate::model) fn play_film(cx: &mut Context) {
    let Some(film) = cx.film() else { return };
    if film.has_ended() {
        if jump(cx, cx.timeline.position().0, film.start).is_err() {
            return;
        }
        if let Some(film) = cx.course.step_mut() {
            film.now = 0.0;
        }
    }
    cx.feedback.clear_message();
    cx.playback.resume();
    cx.playback.note_step(cx.clock);
}

/// Takes the steps that are due.
pub(crate) fn run_film(cx: &mut Context) {
    if !cx.is_film_playing() {
        return;
    }
    let Some((film, now)) = cx.course.step_mut().zip(cx.clock) else { return };
    let elapsed = now.saturating_sub(cx.playback.note_step(Some(now)).unwrap_or(now));
    film.advance(elapsed.mul_f64(cx.playback.factor()));
    let due = film.position();
    let has_ended = film.has_ended();
    let (branch, at) = cx.timeline.position();
    if has_ended || (at + 1..=due).any(|next| go_to(cx, branch, next).is_err()) {
        return finish_film(cx);
    }
    if due > at {
        cx.navigate(Navigation::LastStep);
    }
    // The messages of the last step still travel.
    cx.playback.resume();
    cx.feedback.revision += 1;
}

/// Shows the result of the step at once.
pub(crate) fn finish_film(cx: &mut Context) {
    let Some(film) = cx.course.step_mut() else { return };
    let (branch, end) = film.end();
    film.now = f64::INFINITY;
    let result = film.result.clone();
    let subject = film.subject();
    show_replay(cx, branch, end, result);
    if cx.selection.follow {
        cx.selection.instance = subject.or(cx.selection.instance);
    }
    cx.navigate(Navigation::LastStep);
}
