//! The input line for commands.

pub(crate) mod editing;

use std::collections::VecDeque;

use tui_input::{Input, InputRequest};

use crate::command::completion;
use crate::command::completion::KnownNames;
use crate::input::{KeyCode, KeyEvent, KeyModifiers};
use crate::widgets::prompt::editing::{Edit, Editor};
use epaxos_observe::text::quoting;
use epaxos_protocol::terms::command::shown;

/// An input line with a history and completion.
#[derive(Clone, Debug, Default)]
pub struct Prompt {
    input: Input,
    editor: Editor,
    history: VecDeque<String>,
    browsing: Option<Browsing>,
    completion: Option<Completion>,
    error: Option<PromptError>,
    /// Whether new text replaces the line.
    selected: bool,
}

/// A walk through the history. Each line keeps its edits until the walk ends.
#[derive(Clone, Debug)]
struct Browsing {
    /// The lines of the history, and then the draft.
    lines: Vec<String>,
    shown: usize,
}

/// The reason why a line was rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PromptError {
    /// The reason as one sentence.
    pub message: String,
    /// The range of the line's bytes that is wrong. Empty at the end of the line if something is
    /// missing.
    pub span: (usize, usize),
}

/// The completion of a word. Each further Tab replaces the candidate with the next one.
#[derive(Clone, Debug)]
struct Completion {
    /// The range of the line's bytes that holds the current candidate.
    start: usize,
    end: usize,
    candidates: Vec<String>,
    /// The index of the current candidate. `None` while the line holds only the common prefix.
    current: Option<usize>,
}

impl Prompt {
    /// Returns the text of the line.
    pub fn text(&self) -> &str {
        self.input.value()
    }

    /// Returns the position of the cursor, in columns from the start of the text.
    pub fn cursor_column(&self) -> usize {
        self.input.visual_cursor()
    }

    /// Returns the number of characters before the cursor.
    pub(crate) fn cursor(&self) -> usize {
        self.input.cursor()
    }

    /// Takes over the text and the cursor of a field that the user edits elsewhere.
    pub(crate) fn overwrite(&mut self, text: &str, cursor: usize) {
        self.set("");
        self.insert(text);
        self.input.handle(InputRequest::SetCursor(cursor));
    }

    /// Returns the number of columns to scroll, so that the cursor is visible within `width`
    /// columns.
    pub(crate) fn scroll(&self, width: usize) -> usize {
        self.input.visual_scroll(width)
    }

    /// Returns the reason why the line was rejected, until the line changes.
    pub fn error(&self) -> Option<&PromptError> {
        self.error.as_ref()
    }

    /// Whether new text replaces the line.
    pub(crate) fn is_selected(&self) -> bool {
        self.selected
    }

    /// Selects the line. New text replaces it, except text that can only continue it, such as a
    /// space. Other keys edit the line.
    pub(crate) fn select(&mut self) {
        self.selected = !self.text().is_empty();
    }

    /// Clears the line. The history keeps it.
    pub fn clear(&mut self) {
        self.accept();
    }

    /// Replaces the line with the start of a command, which the user completes. The history keeps
    /// the previous line.
    pub fn begin(&mut self, text: &str) {
        self.clear();
        self.set(text);
    }

    /// Clears a selected line if `next` is the start of a new one.
    fn replace_selection(&mut self, next: Option<char>) {
        let continues = |c: char| c.is_whitespace() || ['\'', '"'].contains(&c);
        if std::mem::take(&mut self.selected) && next.is_some_and(|c| !continues(c)) {
            self.clear();
        }
    }

    /// Processes a key that edits the line.
    pub(crate) fn edit(&mut self, key: KeyEvent) {
        let command = KeyModifiers::CONTROL | KeyModifiers::ALT;
        self.replace_selection(match key.code {
            KeyCode::Char(c) if !key.modifiers.intersects(command) => Some(c),
            _ => None,
        });
        if let Some(edit) = Edit::of(key) {
            let before = self.text().to_owned();
            let cursor = self.cursor_byte();
            self.editor.apply(edit, &mut self.input, cursor);
            self.completion = None;
            if self.text() != before {
                self.error = None;
            }
        }
    }

    /// Processes a key that edits a command. A colon at the start of the line clears a leftover line,
    /// because no command starts with a colon.
    pub(crate) fn type_command(&mut self, key: KeyEvent) {
        if key.code == KeyCode::Char(':') && (self.text().is_empty() || self.selected) {
            self.clear();
        } else {
            self.edit(key);
        }
    }

    /// Inserts one line of pasted text at the cursor. If the line would be too long, it moves to the
    /// history without that text, so that Enter cannot execute a part.
    pub fn insert(&mut self, text: &str) {
        self.replace_selection(text.chars().next());
        let text = text.replace(shown::is_control, "");
        let length = self.text().chars().count() + text.chars().count();
        if length > LENGTH_MAX {
            self.clear();
            return self.reject(format!(
                "the line is refused: it has {length} characters, and the limit is {LENGTH_MAX}"
            ));
        }
        let cursor = self.cursor_byte();
        self.replace(cursor, cursor, &text);
        self.error = None;
        self.completion = None;
    }

    /// Replaces the text.
    pub fn set(&mut self, text: &str) {
        self.input = Input::from(text);
        self.error = None;
        self.completion = None;
        self.selected = false;
    }

    /// Shows an error for the line, and selects the line.
    pub(crate) fn reject(&mut self, message: String) {
        let span = error_span(self.text(), &message);
        self.error = Some(PromptError { message, span });
        self.select();
    }

    /// Clears the line, adds it to the history, and returns it.
    pub fn accept(&mut self) -> String {
        let text = self.input.value_and_reset();
        self.remember(&text);
        self.error = None;
        self.completion = None;
        self.browsing = None;
        self.selected = false;
        text
    }

    /// Returns the history, oldest line first.
    pub fn history(&self) -> impl Iterator<Item = &String> {
        self.history.iter()
    }

    /// Adds a line to the history.
    pub fn remember(&mut self, text: &str) {
        if text.trim().is_empty() || self.history.back().is_some_and(|last| last == text) {
            return;
        }
        self.history.push_back(text.to_owned());
        if self.history.len() > HISTORY_MAX {
            self.history.pop_front();
        }
    }

    /// Shows the previous line of the history.
    pub(crate) fn back(&mut self) {
        self.browse(-1);
    }

    /// Shows the next line of the history, or the draft after the last one.
    pub(crate) fn forward(&mut self) {
        self.browse(1);
    }

    fn browse(&mut self, by: isize) {
        let Browsing { mut lines, shown } = self.browsing.take().unwrap_or_else(|| Browsing {
            lines: self.history.iter().cloned().chain([String::new()]).collect(),
            shown: self.history.len(),
        });
        self.text().clone_into(&mut lines[shown]);
        let next = shown.saturating_add_signed(by).min(lines.len() - 1);
        if next != shown {
            self.set(&lines[next]);
        }
        // At the draft, the next walk must see the lines that clicks add to the history.
        self.browsing = (next < lines.len() - 1).then_some(Browsing { lines, shown: next });
    }

    /// Completes the word before the cursor with the common prefix of all candidates. A repeated
    /// call inserts the next candidate, or the previous one.
    pub(crate) fn complete(&mut self, known: &KnownNames, forward: bool) {
        self.selected = false;
        if let Some(active) = self.completion.take() {
            self.show_next(active, forward);
            return;
        }
        let end = self.cursor_byte();
        let (start, candidates) = completion::candidates(&self.text()[..end], known);
        let typed = self.text()[start..end].to_owned();
        let common = completion::common_prefix(&candidates);
        match candidates.as_slice() {
            [] => {}
            [only] => {
                let only = only.clone();
                let space = if only.ends_with(['=', '>', ':']) { "" } else { " " };
                self.replace(start, end, &format!("{only}{space}"));
            }
            _ if common.len() > typed.len() => {
                let end = self.replace(start, end, &common);
                self.completion = Some(Completion { start, end, candidates, current: None });
            }
            _ => self.show_next(Completion { start, end, candidates, current: None }, forward),
        }
        self.error = None;
    }

    fn show_next(&mut self, mut active: Completion, forward: bool) {
        let count = active.candidates.len();
        let next = match (active.current, forward) {
            (None, true) => 0,
            (None, false) => count.saturating_sub(1),
            (Some(current), true) => (current + 1) % count.max(1),
            (Some(current), false) => (current + count.max(1) - 1) % count.max(1),
        };
        let Some(candidate) = active.candidates.get(next).cloned() else { return };
        active.end = self.replace(active.start, active.end, &candidate);
        active.current = Some(next);
        self.completion = Some(active);
    }

    /// Replaces a range of bytes with `text`, and puts the cursor after it. Returns the byte after
    /// `text`.
    fn replace(&mut self, start: usize, end: usize, text: &str) -> usize {
        let whole = self.text();
        let line = format!("{}{text}{}", &whole[..start], &whole[end..]);
        let cursor = line[..start + text.len()].chars().count();
        self.input = Input::from(line).with_cursor(cursor);
        start + text.len()
    }

    fn cursor_byte(&self) -> usize {
        let text = self.text();
        text.char_indices().nth(self.input.cursor()).map_or(text.len(), |(byte, _)| byte)
    }

    /// Returns the completions of the word before the cursor, and whether each is the current one.
    pub(crate) fn candidates(&self, known: &KnownNames) -> Vec<(String, bool)> {
        if let Some(active) = &self.completion {
            let mark = |(index, candidate): (usize, &String)| {
                (candidate.clone(), Some(index) == active.current)
            };
            return active.candidates.iter().enumerate().map(mark).collect();
        }
        let (_, candidates) = completion::candidates(&self.text()[..self.cursor_byte()], known);
        candidates.into_iter().map(|candidate| (candidate, false)).collect()
    }
}

/// Returns the non-empty lines of a paste, without control characters. Terminals send carriage
/// returns as line ends.
pub(crate) fn pasted_lines(text: &str) -> Vec<String> {
    let clean = |line: &str| {
        let line = line.replace('\t', " ");
        line.chars().filter(|c| !shown::is_control(*c)).collect::<String>()
    };
    let lines = text.replace("\r\n", "\n").replace('\r', "\n");
    lines.split('\n').map(clean).filter(|line| !line.trim().is_empty()).collect()
}

/// Returns the range of the line's bytes that an error message refers to: the first quotation in
/// the message that occurs in the line. Without one, something is missing at the end of the line.
fn error_span(line: &str, message: &str) -> (usize, usize) {
    for quote in ['\'', '"'] {
        for quoted in message.split(quote).skip(1).step_by(2) {
            if !quoted.is_empty()
                && let Some(start) = line.rfind(quoted)
            {
                return (start, start + quoted.len());
            }
        }
    }
    let open = quoting::words(line).find(|word| word.is_open);
    (open.map_or(line.len(), |word| word.start), line.len())
}

/// The maximum number of lines in the history.
const HISTORY_MAX: usize = 500;

/// The maximum length of a line after a paste, in characters.
const LENGTH_MAX: usize = 20_000;

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn press(prompt: &mut Prompt, code: KeyCode) {
        prompt.edit(KeyEvent::new(code, KeyModifiers::NONE));
    }

    fn type_in(prompt: &mut Prompt, text: &str) {
        text.chars().for_each(|c| press(prompt, KeyCode::Char(c)));
    }

    #[test]
    fn the_cursor_moves_by_visible_characters() {
        let mut prompt = Prompt::default();
        type_in(&mut prompt, "put ключ 漢e\u{301}");
        assert_eq!(prompt.cursor_column(), 12);
        press(&mut prompt, KeyCode::Backspace);
        assert_eq!(prompt.text(), "put ключ 漢");
        press(&mut prompt, KeyCode::Left);
        type_in(&mut prompt, "🤦🏼\u{200d}♂\u{fe0f}");
        assert_eq!(prompt.text(), "put ключ 🤦🏼\u{200d}♂\u{fe0f}漢");
        press(&mut prompt, KeyCode::Backspace);
        assert_eq!(prompt.text(), "put ключ 漢");
    }

    #[test]
    fn the_history_keeps_the_draft() {
        let mut prompt = Prompt::default();
        for line in ["put x 1", "get x", "get x"] {
            type_in(&mut prompt, line);
            assert_eq!(prompt.accept(), line);
        }
        type_in(&mut prompt, "dr");
        prompt.back();
        assert_eq!(prompt.text(), "get x");
        prompt.back();
        prompt.back();
        assert_eq!(prompt.text(), "put x 1");
        type_in(&mut prompt, "0");
        prompt.forward();
        prompt.back();
        assert_eq!(prompt.text(), "put x 10");
        prompt.forward();
        prompt.forward();
        assert_eq!(prompt.text(), "dr");
        for index in 0..2 * HISTORY_MAX {
            prompt.remember(&index.to_string());
        }
        assert_eq!(prompt.history.len(), HISTORY_MAX);
    }

    #[test]
    fn a_rejected_line_stays_and_its_wrong_part_is_marked() {
        let wrong_part = |line: &str| {
            let mut prompt = Prompt::default();
            type_in(&mut prompt, line);
            let error = epaxos_core::script::command::ScriptCommand::parse(line).expect_err(line);
            prompt.reject(error.to_string());
            assert_eq!(prompt.text(), line);
            let (start, end) = prompt.error().expect("the line was rejected").span;
            line[start..end].to_owned()
        };
        assert_eq!(wrong_part("putt x 1"), "putt");
        assert_eq!(wrong_part("put x 1 R3"), "R3");
        assert_eq!(wrong_part("hold kind=Prepare"), "kind=Prepare");
        assert_eq!(wrong_part("put x"), "");
        assert_eq!(wrong_part("put 'x 1"), "'x 1");
    }

    #[test]
    fn new_text_replaces_a_selected_line() {
        let rejected = |then: &str| {
            let mut prompt = Prompt::default();
            type_in(&mut prompt, "putt x 1");
            prompt.reject("unknown command 'putt'".to_owned());
            type_in(&mut prompt, then);
            prompt
        };
        let mut prompt = rejected("put x 1");
        assert_eq!(prompt.text(), "put x 1");
        prompt.back();
        assert_eq!(prompt.text(), "putt x 1");
        // A space cannot start another command, so it continues the line.
        assert_eq!(rejected(" @R2").text(), "putt x 1 @R2");
        let mut prompt = rejected("");
        press(&mut prompt, KeyCode::Backspace);
        type_in(&mut prompt, "2");
        assert_eq!(prompt.text(), "putt x 2");
        let mut prompt = rejected("");
        prompt.insert("get x");
        assert_eq!(prompt.text(), "get x");
    }

    #[test]
    fn pasted_text_loses_its_control_characters() {
        assert_eq!(
            pasted_lines("put x 1\r\nget\tx\r\u{1b}[31mdel x\n\n"),
            ["put x 1", "get x", "[31mdel x"]
        );
        let mut prompt = Prompt::default();
        prompt.insert("a\u{7}b\u{1b}c");
        assert_eq!(prompt.text(), "abc");
    }

    #[test]
    fn tab_inserts_the_common_prefix_and_then_the_candidates() {
        let known = KnownNames { replicas: 5, ..KnownNames::default() };
        let mut prompt = Prompt::default();
        type_in(&mut prompt, "dro");
        prompt.complete(&known, true);
        assert_eq!(prompt.text(), "drop ");
        type_in(&mut prompt, "kind=Pre");
        prompt.complete(&known, true);
        assert_eq!(prompt.text(), "drop kind=PreAccept");
        prompt.complete(&known, true);
        prompt.complete(&known, true);
        assert_eq!(prompt.text(), "drop kind=PreAcceptReply");
        prompt.complete(&known, false);
        assert_eq!(prompt.text(), "drop kind=PreAccept");
    }

    proptest! {
        #[test]
        #[ignore = "long"]
        fn long_no_input_causes_a_panic(
            text in "\\PC{0,20}",
            keys in proptest::collection::vec(0usize..9, 0..30),
        ) {
            let known = KnownNames { replicas: 5, ..KnownNames::default() };
            let mut prompt = Prompt::default();
            prompt.insert(&text);
            for key in keys {
                match key {
                    0 => press(&mut prompt, KeyCode::Left),
                    1 => press(&mut prompt, KeyCode::Backspace),
                    2 => press(&mut prompt, KeyCode::Delete),
                    3 => prompt.complete(&known, true),
                    4 => prompt.back(),
                    5 => prompt.forward(),
                    6 => type_in(&mut prompt, "é"),
                    7 => prompt.reject(format!("\"{text}\" is wrong")),
                    _ => drop(prompt.accept()),
                }
                prop_assert!(prompt.scroll(7) <= prompt.cursor_column());
                prompt.candidates(&known);
            }
        }
    }
}
