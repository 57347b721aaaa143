//! Splits a line into words as they are written, and finds its comment.

/// The position of a scanner among the quotation marks and backslashes of a shell.
#[derive(Default)]
pub(super) struct Quoting {
    open: Option<char>,
    is_escaped: bool,
}

impl Quoting {
    /// Passes a character. Returns whether it stands outside all quoting.
    pub(crate) fn is_bare(&mut self, character: char) -> bool {
        if std::mem::take(&mut self.is_escaped) {
            return false;
        }
        let is_bare = self.open.is_none();
        match (self.open, character) {
            (None | Some('"'), '\\') => self.is_escaped = true,
            (None, '"' | '\'') => self.open = Some(character),
            (Some(open), _) if open == character => self.open = None,
            _ => {}
        }
        is_bare
    }
}

/// Returns the words of a line as they are written, with their quotation marks and with those of
/// a comment.
pub(super) fn written_words(line: &str) -> impl Iterator<Item = &str> {
    let mut quoting = Quoting::default();
    line.split(move |c| quoting.is_bare(c) && matches!(c, ' ' | '\t' | '\n'))
        .filter(|word| !word.is_empty())
}

/// Like [`written_words`], up to the comment.
pub(super) fn spellings(line: &str) -> impl Iterator<Item = &str> {
    written_words(line).take_while(|word| !word.starts_with('#'))
}

/// Whether a word names a step, as `#12` does.
pub(super) fn is_step_number(word: &str) -> bool {
    word.strip_prefix('#').is_some_and(|number| number.parse::<u64>().is_ok())
}
