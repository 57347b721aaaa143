//! Tells keys from text that was meant for the prompt, while the panes have the keys.
//!
//! Letters that begin a command continue at the prompt, as a [`word`]. A key whose effect cannot be undone
//! therefore waits a moment for the next one. A harmful key counts only if it stands alone.

pub(crate) mod word;

use crate::command::action::Action;
use crate::command::pane_key::PaneKey;
use std::time::Duration;

/// The damage that a key does if it was not meant as one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Risk {
    /// It changes only what the screen shows.
    None,
    /// It has an effect that lasts, such as a change of the cluster.
    Change,
    /// It quits, crashes a replica or starts a branch.
    Harm,
}

/// A character that has reached the panes.
#[derive(Clone, Debug)]
pub(crate) struct Stroke {
    pub character: char,
    pub at: Duration,
    /// The command of the key, if it has one.
    pub command: Option<Action>,
    pub risk: Risk,
    /// Whether the name of a command begins with the character.
    pub begins_name: bool,
}

/// What the monitor must do about a stroke.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum StrokeVerdict {
    /// Execute the command of a key.
    Execute(Action),
    /// Ask whether the user meant this key.
    Doubt(char, Action),
}

/// The latest strokes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Typing {
    last: Option<Stroke>,
    /// The different letters of the strokes that followed each other without a pause.
    letters: Vec<char>,
    /// The commands of the last strokes, which wait for the next one. All are of one key.
    waiting: Vec<Action>,
}

impl Typing {
    /// Whether a key waits.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Processes a character that has reached the panes. Returns the verdicts on the keys that have waited,
    /// and on this one unless it waits.
    pub(crate) fn stroke(&mut self, stroke: Stroke) -> (Vec<StrokeVerdict>, Option<StrokeVerdict>) {
        let Stroke { character, at, command, risk, begins_name } = stroke.clone();
        let mut verdicts = self.release_due(at);
        let last = self.last.replace(stroke).filter(|last| at <= last.at + GAP);
        if last.is_none() {
            self.letters.clear();
        }
        match last.as_ref().filter(|last| last.risk == Risk::Harm && character.is_alphabetic()) {
            Some(last) if last.character == character => {}
            Some(last) => {
                let doubted = self.waiting.drain(..).next();
                verdicts
                    .extend(doubted.map(|command| StrokeVerdict::Doubt(last.character, command)));
            }
            None => verdicts.extend(self.waiting.drain(..).map(StrokeVerdict::Execute)),
        }
        let others = self.letters.iter().filter(|other| **other != character).count();
        let ends_word = character == ' ' && others >= 2;
        // A person often moves to a replica, and crashes it at once.
        let has_moved =
            last.is_some_and(|last| matches!(last.command, Some(Action::Pane(PaneKey::Go(_)))));
        let is_doubtful = ends_word || risk == Risk::Harm && others > usize::from(has_moved);
        if character.is_alphabetic() && !self.letters.contains(&character) {
            self.letters.push(character);
        }
        let may_be_text = character.is_alphabetic() && (risk == Risk::Harm || begins_name);
        let own = match (command, risk) {
            (Some(command), _) if is_doubtful => Some(StrokeVerdict::Doubt(character, command)),
            (Some(command), Risk::Harm | Risk::Change) if may_be_text => {
                self.waiting.push(command);
                None
            }
            (command, _) => command.map(StrokeVerdict::Execute),
        };
        (verdicts, own)
    }

    /// Processes an input that is no character. Releases the keys that wait.
    pub(crate) fn interrupt(&mut self) -> Vec<StrokeVerdict> {
        std::mem::take(self).waiting.into_iter().map(StrokeVerdict::Execute).collect()
    }

    /// Releases the keys that no other has followed.
    pub(crate) fn release_due(&mut self, now: Duration) -> Vec<StrokeVerdict> {
        if self.is_waiting() && self.last.as_ref().is_some_and(|last| now > last.at + GAP) {
            return self.interrupt();
        }
        Vec::new()
    }
}

/// The longest time between two strokes of a sentence. A key waits this long.
const GAP: Duration = Duration::from_millis(450);
