//! The lessons and the challenges that the user can take.

use crate::model::context::MonitorSettings;
use crate::model::course::challenge::fewest_moves;
use crate::model::course::lesson::ActiveLesson;
use epaxos_core::challenge::{CHALLENGES, Challenge};
use epaxos_core::lesson::Lesson;

/// The list of lessons and the active one.
#[derive(Clone, Debug)]
pub(crate) struct Lessons {
    /// All lessons.
    pub(crate) entries: Vec<LessonEntry>,
    /// All challenges: the built-in ones, and then those from files.
    pub(crate) challenges: Vec<ChallengeEntry>,
    /// The selected row.
    pub(crate) place: usize,
    /// Whether the list is open.
    pub(crate) listing: bool,
    /// The rows of the list.
    pub(crate) listed: Listed,
    /// The active lesson. The context has an active challenge.
    pub(crate) active: Option<ActiveLesson>,
}

/// What the list has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Listed {
    All,
    Challenges,
}

/// A lesson in the list.
#[derive(Clone, Debug)]
pub(crate) struct LessonEntry {
    /// Its name.
    pub(crate) name: String,
    /// Its content.
    pub(crate) lesson: Lesson,
    /// How many questions the user answered correctly at the first attempt. None before the end of
    /// the lesson.
    pub(crate) score: Option<usize>,
}

/// A challenge in the list.
#[derive(Clone, Debug)]
pub(crate) struct ChallengeEntry {
    pub(crate) name: String,
    /// The index of the lesson that it follows. Without one, it follows all.
    pub(crate) lesson: Option<usize>,
    pub(crate) challenge: Challenge,
}

/// A row of the list, with the index of its entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ListRow {
    Lesson(usize),
    Challenge(usize),
}

impl LessonEntry {
    /// Creates the entry of a lesson, with the saved score.
    pub(crate) fn new(name: String, lesson: Lesson, settings: &MonitorSettings) -> Self {
        let score = settings.lessons.get(&lesson.title).and_then(|progress| progress.score);
        Self { name, lesson, score }
    }
}

impl Lessons {
    /// Returns the active lesson. None while the list is open.
    pub(crate) fn shown(&self) -> Option<&ActiveLesson> {
        self.active.as_ref().filter(|_| !self.listing)
    }

    /// Lists the built-in challenges below their lessons, and others at the end.
    pub(crate) fn list_challenges(&mut self, own: &[(String, Challenge)]) {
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
    pub(crate) fn challenges_after(
        &self,
        lesson: Option<usize>,
    ) -> impl Iterator<Item = (usize, &ChallengeEntry)> {
        self.challenges.iter().enumerate().filter(move |(_, entry)| entry.lesson == lesson)
    }

    /// Returns the index of the challenge with a name. One from a file hides a built-in one.
    pub(crate) fn find_challenge(&self, name: &str) -> Option<usize> {
        self.challenges.iter().rposition(|entry| entry.name == name)
    }

    /// Returns the index of the next challenge without a win. After the last one, the first follows.
    pub(crate) fn unsolved_after(&self, name: &str, settings: &MonitorSettings) -> Option<usize> {
        let own = self.find_challenge(name)?;
        let mut others = (own + 1..self.challenges.len()).chain(0..own);
        others.find(|index| fewest_moves(&self.challenges[*index].challenge, settings).is_none())
    }

    /// Returns the index of the first challenge of a lesson without a win.
    pub(crate) fn unsolved_of(&self, lesson: usize, settings: &MonitorSettings) -> Option<usize> {
        let mut own = self.challenges_after(Some(lesson));
        Some(own.find(|(_, entry)| fewest_moves(&entry.challenge, settings).is_none())?.0)
    }

    pub(crate) fn rows(&self) -> Vec<ListRow> {
        let after =
            |lesson| self.challenges_after(lesson).map(|(index, _)| ListRow::Challenge(index));
        let lessons = (0..self.entries.len())
            .flat_map(|index| [ListRow::Lesson(index)].into_iter().chain(after(Some(index))));
        let is_listed =
            |row: &ListRow| self.listed == Listed::All || matches!(row, ListRow::Challenge(_));
        lessons.chain(after(None)).filter(is_listed).collect()
    }

    pub(crate) fn selected(&self) -> Option<ListRow> {
        self.rows().get(self.place).copied()
    }

    pub(crate) fn select(&mut self, row: ListRow) {
        self.place = self.rows().iter().position(|own| *own == row).unwrap_or(0);
    }
}
