//! Notices that letters which act as keys begin a command.
//!
//! Two letters suffice for the commands that people usually type, such as `put`. All other names need three,
//! because their first two are likely keys: `n` `e` continues a lesson and answers its question. The second
//! letter is held until the third decides.

use std::time::Duration;

use crate::command::action::Action;
use crate::command::row::Row;
use crate::command::table::TARGET;

/// A letter that has acted as a key, and may begin a command.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Word {
    first: char,
    /// The second letter, which has not acted yet.
    pub held: Option<char>,
    /// The time of the last letter.
    pub at: Duration,
}

/// The names that a word may begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Names {
    /// Those of scripts, those with arguments, and `quit`.
    Usual,
    /// Also those of keys and screens, and all aliases.
    All,
}

impl Names {
    /// Whether one of them begins with a text.
    pub(crate) fn begin_with(self, text: &str) -> bool {
        if self == Self::Usual {
            let mut rows = Row::all().filter(|row| row.name().starts_with(text));
            return rows.any(|row| {
                row.is_script()
                    || !row.arguments().is_empty()
                    || row.name() == TARGET
                    || row.action() == Some(Action::Quit)
            });
        }
        Row::all().flat_map(Row::names).any(|name| name.starts_with(text))
    }
}

impl Word {
    pub(crate) fn new(first: char, at: Duration) -> Self {
        Self { first, held: None, at }
    }

    pub(crate) fn holding(self, letter: char, at: Duration) -> Self {
        Self { held: Some(letter), at, ..self }
    }

    /// Whether the time for the next letter is over.
    pub(crate) fn has_ended(self, now: Duration) -> bool {
        now > self.at + WORD_GAP
    }

    /// Returns the letters, with one more.
    pub(crate) fn followed_by(self, letter: char) -> String {
        [Some(self.first), self.held, Some(letter)].into_iter().flatten().collect()
    }
}

/// The longest time between the first letters of a command.
const WORD_GAP: Duration = Duration::from_secs(1);
