//! The lessons and the challenge of a run. The run of a lesson is a branch like any other, so all screens show it.

pub(crate) mod active;
pub(crate) mod list;

use crate::model::context::MonitorSettings;
use crate::model::context::challenge::ActiveChallenge;
use crate::model::context::course::active::ActiveLesson;
use crate::model::context::course::list::Lessons;
use crate::model::context::course::list::Listed;
use crate::model::context::lesson_step::{Quiz, StepFilm};
use epaxos_core::timeline::tree::BranchId;

/// What the user learns from. It is empty in all runs but that of the course.
#[derive(Default)]
pub(crate) struct Course {
    pub lessons: Option<Lessons>,
    /// The challenge that the displayed run belongs to.
    pub challenge: Option<Box<ActiveChallenge>>,
    /// The present step of the lesson that the displayed run belongs to.
    step: Option<Box<StepFilm>>,
}

impl Course {
    /// Returns the film of the lesson's present step, wherever the screen is.
    pub(crate) fn step(&self) -> Option<&StepFilm> {
        self.step.as_deref()
    }

    pub(crate) fn step_mut(&mut self) -> Option<&mut StepFilm> {
        self.step.as_deref_mut()
    }

    pub(crate) fn set_step(&mut self, film: StepFilm) {
        self.step = Some(Box::new(film));
    }

    /// Returns what the lesson still asks.
    pub(crate) fn quiz(&self) -> Quiz {
        let active = self.lessons.as_ref().and_then(|lessons| lessons.active.as_ref());
        active.map_or(Quiz::Over, ActiveLesson::quiz)
    }

    /// Whether a branch is the run of the lesson.
    pub(crate) fn is_lesson_branch(&self, branch: BranchId) -> bool {
        self.step().is_some_and(|step| step.end().0 == branch)
    }

    /// Whether an author has written a branch: that of the lesson, or the solution of the challenge.
    pub(crate) fn is_authored(&self, branch: BranchId) -> bool {
        self.is_lesson_branch(branch)
            || self.challenge.as_ref().is_some_and(|active| active.solution_branch == Some(branch))
    }

    /// Returns what the list has, while it is open.
    pub(crate) fn listed(&self) -> Option<Listed> {
        self.lessons.as_ref().filter(|lessons| lessons.listing).map(|lessons| lessons.listed)
    }

    /// Returns the challenge, unless the list covers it.
    pub(crate) fn shown_challenge(&self) -> Option<&ActiveChallenge> {
        self.challenge.as_deref().filter(|_active| self.listed().is_none())
    }

    /// Returns the lesson that the user takes.
    pub(crate) fn lesson_mut(&mut self) -> Option<&mut ActiveLesson> {
        self.lessons.as_mut().filter(|lessons| !lessons.listing)?.active.as_mut()
    }

    /// Takes the scores and the answers from the settings.
    pub(crate) fn adopt_progress(&mut self, settings: &MonitorSettings) {
        let Some(lessons) = &mut self.lessons else { return };
        for entry in &mut lessons.entries {
            entry.score = settings.lessons.get(&entry.lesson.title).and_then(|own| own.score);
        }
        if let Some(active) = &mut lessons.active
            && let Some(progress) = settings.lessons.get(&active.lesson.title)
        {
            active.answers = active.valid_answers(progress);
        }
    }
}
