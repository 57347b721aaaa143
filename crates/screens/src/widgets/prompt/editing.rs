//! The keys of readline. `tui_input` stores the line, but binds fewer keys, and ends words elsewhere.

use tui_input::{Input, InputRequest};
use unicode_segmentation::UnicodeSegmentation;

use crate::input::{KeyCode, KeyEvent, KeyModifiers};

/// What a key does to a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Edit {
    Request(InputRequest),
    Move(Reach),
    /// Cuts the text between the cursor and another place.
    Kill(Reach),
    /// Inserts the text that was cut last.
    Yank,
    /// Swaps the characters around the cursor, or the last two.
    Transpose,
}

/// A place in the line, seen from the cursor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reach {
    Start,
    End,
    /// The start of the letters and digits before the cursor.
    WordStart,
    WordEnd,
    /// The place after the space before the last argument.
    ArgumentStart,
}

impl Edit {
    /// Returns what a key does. Shift never matters, since only some terminals report it.
    pub(crate) fn of(key: KeyEvent) -> Option<Self> {
        use KeyCode::{Backspace, Char, Delete, End, Home, Left, Right};
        const PLAIN: KeyModifiers = KeyModifiers::NONE;
        const CTRL: KeyModifiers = KeyModifiers::CONTROL;
        const ALT: KeyModifiers = KeyModifiers::ALT;
        Some(match (key.modifiers - KeyModifiers::SHIFT, key.code) {
            (PLAIN, Char(typed)) => Self::Request(InputRequest::InsertChar(typed)),
            (PLAIN, Left) | (CTRL, Char('b')) => Self::Request(InputRequest::GoToPrevChar),
            (PLAIN, Right) | (CTRL, Char('f')) => Self::Request(InputRequest::GoToNextChar),
            (PLAIN, Backspace) | (CTRL, Char('h')) => Self::Request(InputRequest::DeletePrevChar),
            (PLAIN, Delete) | (CTRL, Char('d')) => Self::Request(InputRequest::DeleteNextChar),
            (_, Home) | (CTRL, Char('a')) => Self::Move(Reach::Start),
            (_, End) | (CTRL, Char('e')) => Self::Move(Reach::End),
            (_, Left) | (ALT, Char('b')) => Self::Move(Reach::WordStart),
            (_, Right) | (ALT, Char('f')) => Self::Move(Reach::WordEnd),
            (_, Backspace) => Self::Kill(Reach::WordStart),
            (_, Delete) | (ALT, Char('d')) => Self::Kill(Reach::WordEnd),
            (CTRL, Char('w')) => Self::Kill(Reach::ArgumentStart),
            (CTRL, Char('u')) => Self::Kill(Reach::Start),
            (CTRL, Char('k')) => Self::Kill(Reach::End),
            (CTRL, Char('y')) => Self::Yank,
            (CTRL, Char('t')) => Self::Transpose,
            _ => return None,
        })
    }
}

impl Reach {
    /// Returns the byte of this place, given that of the cursor.
    fn byte(self, text: &str, cursor: usize) -> usize {
        let (before, after) = text.split_at(cursor);
        let is_gap = |sign: char| sign.is_whitespace() || sign.is_ascii_punctuation();
        let is_word = |sign| !is_gap(sign);
        match self {
            Self::Start => 0,
            Self::End => text.len(),
            Self::WordStart => before.trim_end_matches(is_gap).trim_end_matches(is_word).len(),
            Self::WordEnd => {
                text.len() - after.trim_start_matches(is_gap).trim_start_matches(is_word).len()
            }
            Self::ArgumentStart => before.trim_end().trim_end_matches(|sign| sign != ' ').len(),
        }
    }
}

/// What editing remembers besides the line.
#[derive(Clone, Debug, Default)]
pub(super) struct Editor {
    killed: String,
    /// Whether the last edit has cut text. The next cut adds to it.
    is_killing: bool,
}

impl Editor {
    /// Edits a line whose cursor is at this byte.
    pub(crate) fn apply(&mut self, edit: Edit, input: &mut Input, cursor: usize) {
        let was_killing = std::mem::replace(&mut self.is_killing, matches!(edit, Edit::Kill(_)));
        let mut text = input.value().to_owned();
        let cursor = match edit {
            Edit::Request(request) => {
                input.handle(request);
                return;
            }
            Edit::Move(reach) => reach.byte(&text, cursor),
            Edit::Kill(reach) => {
                let place = reach.byte(&text, cursor);
                let cut: String = text.drain(place.min(cursor)..place.max(cursor)).collect();
                if !was_killing && !cut.is_empty() {
                    self.killed.clear();
                }
                self.killed.insert_str(if place < cursor { 0 } else { self.killed.len() }, &cut);
                place.min(cursor)
            }
            Edit::Yank => {
                text.insert_str(cursor, &self.killed);
                cursor + self.killed.len()
            }
            Edit::Transpose => transpose(&mut text, cursor).unwrap_or(cursor),
        };
        let cursor = text[..cursor].chars().count();
        *input = Input::new(text).with_cursor(cursor);
    }
}

/// Returns the byte after the swapped characters.
fn transpose(text: &mut String, cursor: usize) -> Option<usize> {
    let end = cursor + text[cursor..].graphemes(true).next().map_or(0, str::len);
    let mut backwards = text[..end].graphemes(true).rev();
    let swapped = [backwards.next()?, backwards.next()?].concat();
    text.replace_range(end - swapped.len()..end, &swapped);
    Some(end)
}
