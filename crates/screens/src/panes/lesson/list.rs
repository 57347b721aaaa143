//! The lessons that the pane offers.

use crate::context::MonitorSettings;
use crate::keys::KeyContext;
use crate::list::ListState;
use crate::panes::lesson::active::ActiveLesson;
use epaxos_core::lesson::Lesson;

pub(super) const CONTEXT: KeyContext = KeyContext::Pane("lesson");

/// The list of lessons and the active one.
#[derive(Clone, Debug)]
pub(super) struct Lessons {
    /// All lessons.
    pub(super) entries: Vec<LessonEntry>,
    /// The selected lesson.
    pub(super) place: ListState,
    /// Whether the pane shows the list.
    pub(super) listing: bool,
    /// The active lesson.
    pub(super) active: Option<ActiveLesson>,
    /// The scroll position of the list or of the lesson's text.
    pub(super) scroll: ListState,
}

/// A lesson in the list.
#[derive(Clone, Debug)]
pub(super) struct LessonEntry {
    /// Its name.
    pub(super) name: String,
    /// Its content.
    pub(super) lesson: Lesson,
    /// How many questions the user answered correctly at the first attempt. None before the end of
    /// the lesson.
    pub(super) score: Option<usize>,
}

impl LessonEntry {
    /// Creates the entry of a lesson, with the saved score.
    pub(super) fn new(name: String, lesson: Lesson, settings: &MonitorSettings) -> Self {
        let score = settings.lessons.get(&lesson.title).and_then(|progress| progress.score);
        Self { name, lesson, score }
    }
}

impl Lessons {
    /// Returns the active lesson. None while the pane shows the list.
    pub(super) fn shown(&self) -> Option<&ActiveLesson> {
        self.active.as_ref().filter(|_| !self.listing)
    }
}
