//! The lessons and the challenge of a run. The run of a lesson is a branch like any other, so all screens show it.

pub(crate) mod active;
pub(crate) mod list;

use crate::model::context::MonitorSettings;
use crate::model::context::challenge::ActiveChallenge;
use crate::model::context::course::active::ActiveLesson;
use crate::model::context::course::list::Lessons;
use crate::model::context::course::list::Listed;

/// What the user learns from. It is empty in all runs but that of the course.
#[derive(Default)]
pub(crate) struct Course {
    pub lessons: Option<Lessons>,
    /// The challenge that the displayed run belongs to.
    pub challenge: Option<Box<ActiveChallenge>>,
}

impl Course {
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
