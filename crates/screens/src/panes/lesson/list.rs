//! The lessons and the challenges that the pane offers.

use crate::context::MonitorSettings;
use crate::context::challenge::fewest_moves;
use crate::keys::KeyContext;
use crate::list::ListState;
use crate::panes::lesson::active::ActiveLesson;
use epaxos_core::challenge::{CHALLENGES, Challenge};
use epaxos_core::lesson::Lesson;

pub(super) const CONTEXT: KeyContext = KeyContext::Pane("lesson");

/// The list of lessons and the active one.
#[derive(Clone, Debug)]
pub(super) struct Lessons {
    /// All lessons.
    pub(super) entries: Vec<LessonEntry>,
    /// All challenges: the built-in ones, and then those from files.
    pub(super) challenges: Vec<ChallengeEntry>,
    /// The selected row.
    pub(super) place: ListState,
    /// Whether the pane shows the list.
    pub(super) listing: bool,
    /// The rows of the list.
    pub(super) listed: Listed,
    /// The active lesson. The context has an active challenge.
    pub(super) active: Option<ActiveLesson>,
    /// The scroll position of the list or of the lesson's text.
    pub(super) scroll: ListState,
}

/// What the list has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Listed {
    All,
    Challenges,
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

/// A challenge in the list.
#[derive(Clone, Debug)]
pub(super) struct ChallengeEntry {
    pub(super) name: String,
    /// The index of the lesson that it follows. Without one, it follows all.
    pub(super) lesson: Option<usize>,
    pub(super) challenge: Challenge,
}

/// A row of the list, with the index of its entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Row {
    Lesson(usize),
    Challenge(usize),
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

    /// Lists the built-in challenges below their lessons, and others at the end.
    pub(super) fn list_challenges(&mut self, own: &[(String, Challenge)]) {
        let selected = self.selected();
        let built_in = CHALLENGES.iter().map(|source| ChallengeEntry {
            name: source.name.to_owned(),
            lesson: self.entries.iter().position(|entry| entry.name == source.lesson),
            challenge: source.parse(),
        });
        let own = own.iter().cloned();
        let own = own.map(|(name, challenge)| ChallengeEntry { name, lesson: None, challenge });
        self.challenges = built_in.chain(own).collect();
        if let Some(row) = selected {
            self.select(row);
        }
    }

    /// Returns the challenges that follow a lesson, or all lessons, each with its index.
    pub(super) fn challenges_after(
        &self,
        lesson: Option<usize>,
    ) -> impl Iterator<Item = (usize, &ChallengeEntry)> {
        self.challenges.iter().enumerate().filter(move |(_, entry)| entry.lesson == lesson)
    }

    /// Returns the index of the challenge with a name. One from a file hides a built-in one.
    pub(super) fn find_challenge(&self, name: &str) -> Option<usize> {
        self.challenges.iter().rposition(|entry| entry.name == name)
    }

    /// Returns the index of the next challenge without a win. After the last one, the first follows.
    pub(super) fn unsolved_after(&self, name: &str, settings: &MonitorSettings) -> Option<usize> {
        let own = self.find_challenge(name)?;
        let mut others = (own + 1..self.challenges.len()).chain(0..own);
        others.find(|index| fewest_moves(&self.challenges[*index].challenge, settings).is_none())
    }

    /// Returns the index of the first challenge of a lesson without a win.
    pub(super) fn unsolved_of(&self, lesson: usize, settings: &MonitorSettings) -> Option<usize> {
        let mut own = self.challenges_after(Some(lesson));
        Some(own.find(|(_, entry)| fewest_moves(&entry.challenge, settings).is_none())?.0)
    }

    pub(super) fn rows(&self) -> Vec<Row> {
        let after = |lesson| self.challenges_after(lesson).map(|(index, _)| Row::Challenge(index));
        let lessons = (0..self.entries.len())
            .flat_map(|index| [Row::Lesson(index)].into_iter().chain(after(Some(index))));
        let is_listed = |row: &Row| self.listed == Listed::All || matches!(row, Row::Challenge(_));
        lessons.chain(after(None)).filter(is_listed).collect()
    }

    pub(super) fn selected(&self) -> Option<Row> {
        self.rows().get(self.place.selected).copied()
    }

    pub(super) fn select(&mut self, row: Row) {
        self.place = ListState::new(self.rows().iter().position(|own| *own == row).unwrap_or(0), 0);
    }
}
