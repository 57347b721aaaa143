//! The lessons and the challenge of a run. The run of a lesson is a branch like any other, so all screens show it.

pub(crate) mod actions;
pub(crate) mod animation;
pub(crate) mod challenge;
pub(crate) mod lesson;
pub(crate) mod list;
pub(super) mod progress;

use crate::model::context::MonitorSettings;
use crate::model::course::animation::{Quiz, StepAnimation};
use crate::model::course::challenge::ActiveChallenge;
use crate::model::course::lesson::ActiveLesson;
use crate::model::course::list::Lessons;
use crate::model::course::list::Listed;
use epaxos_core::challenge::attempt::Attempt;
use epaxos_core::timeline::tree::BranchId;

/// What the user learns from. It is empty in all runs but that of the course.
#[derive(Default)]
pub(crate) struct Course {
    lessons: Option<Lessons>,
    /// The challenge that the displayed run belongs to.
    challenge: Option<Box<ActiveChallenge>>,
    /// The present step of the lesson that the displayed run belongs to.
    step: Option<Box<StepAnimation>>,
}

impl Course {
    /// Returns the list, with the lesson in progress.
    pub(crate) fn lessons(&self) -> Option<&Lessons> {
        self.lessons.as_ref()
    }

    /// Returns the challenge that the displayed run belongs to, even while the list covers it.
    pub(crate) fn challenge(&self) -> Option<&ActiveChallenge> {
        self.challenge.as_deref()
    }

    /// Selects a row of the list.
    pub(crate) fn select_row(&mut self, row: usize) {
        if let Some(lessons) = &mut self.lessons {
            lessons.place = row.min(lessons.rows().len().saturating_sub(1));
        }
    }

    /// Leaves the lessons out of the list.
    pub(super) fn list_only_challenges(&mut self) {
        if let Some(lessons) = &mut self.lessons {
            lessons.listed = Listed::Challenges;
            lessons.place = 0;
        }
    }

    /// Takes what outlasts the displayed run: the list, and the lesson in progress.
    pub(super) fn take_for_new_run(&mut self) -> Self {
        Self { lessons: self.lessons.take(), ..Self::default() }
    }

    /// Takes the win of the last move, with the name of its challenge.
    pub(super) fn take_win(&mut self) -> Option<(String, Attempt)> {
        let active = self.challenge.as_mut()?;
        let attempt = active.new_win.take()?;
        Some((active.name.clone(), attempt))
    }

    /// Returns the animation of the lesson's present step, wherever the screen is.
    pub(crate) fn step(&self) -> Option<&StepAnimation> {
        self.step.as_deref()
    }

    fn step_mut(&mut self) -> Option<&mut StepAnimation> {
        self.step.as_deref_mut()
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
    fn lesson_mut(&mut self) -> Option<&mut ActiveLesson> {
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
