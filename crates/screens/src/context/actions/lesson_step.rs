//! Plays the step of a lesson with the controls of the player.

use crate::context::lesson_step::StepFilm;
use crate::context::{Context, Navigation};

impl Context {
    /// Returns the film of the step that the screen shows, if it can play.
    pub(crate) fn film(&self) -> Option<&StepFilm> {
        let film = self.timeline.film.as_deref()?;
        (self.timeline.is_in_lesson() && self.has_real_time() && !film.is_empty()).then_some(film)
    }

    /// Whether the screen shows a step of a lesson before its end, playing or paused.
    pub(crate) fn is_within_film(&self) -> bool {
        self.film().is_some_and(|film| !film.has_ended())
    }

    pub(crate) fn is_film_playing(&self) -> bool {
        self.playback.on && self.is_within_film()
    }

    /// Plays a step that the user has just reached.
    pub(crate) fn introduce_step(&mut self) {
        if !self.settings.reduces_motion {
            self.play_film();
        }
    }

    /// Goes on after a pause, or plays the step again.
    pub(super) fn play_film(&mut self) {
        let Some(film) = self.film() else { return };
        if film.has_ended() {
            if self.jump(self.timeline.position().0, film.start).is_err() {
                return;
            }
            self.timeline.film.iter_mut().for_each(|film| film.now = 0.0);
        }
        self.feedback.clear_message();
        self.playback.on = true;
        self.playback.last = self.clock;
    }

    /// Takes the steps that are due.
    pub(crate) fn run_film(&mut self) {
        if !self.is_film_playing() {
            return;
        }
        let Some((film, now)) = self.timeline.film.as_mut().zip(self.clock) else { return };
        let elapsed = now.saturating_sub(self.playback.last.replace(now).unwrap_or(now));
        film.advance(elapsed.mul_f64(self.playback.factor()));
        let due = film.position();
        let has_ended = film.has_ended();
        let (branch, at) = self.timeline.position();
        if has_ended || (at + 1..=due).any(|next| self.go_to(branch, next).is_err()) {
            return self.finish_film();
        }
        if due > at {
            self.navigate(Navigation::LastStep);
        }
        // The messages of the last step still travel.
        self.playback.on = true;
        self.feedback.revision += 1;
    }

    /// Shows the result of the step at once.
    pub(crate) fn finish_film(&mut self) {
        let Some((film, (branch, end))) = self.timeline.film.as_mut().zip(self.timeline.lesson)
        else {
            return;
        };
        film.now = f64::INFINITY;
        let result = film.result.clone();
        let subject = film.subject();
        self.show_replay(branch, end, result);
        if self.selection.follow {
            self.selection.instance = subject.or(self.selection.instance);
        }
        self.navigate(Navigation::LastStep);
    }
}
