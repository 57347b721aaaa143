//! The words and signs of a line as it is written.

use epaxos_observe::text::quoting::{Word, command_words};

/// Returns the words of a line up to its comment. `None` if a quotation mark is not closed.
pub(super) fn closed_words(line: &str) -> Option<Vec<Word<'_>>> {
    command_words(line).map(|word| (!word.is_open).then_some(word)).collect()
}

/// Returns the words of a line as they are written, up to its comment.
pub(super) fn spellings(line: &str) -> impl Iterator<Item = &str> {
    command_words(line).map(|word| word.written)
}

/// Whether a word names a step, as `#12` does.
pub fn is_step_number(word: &str) -> bool {
    word.strip_prefix('#').is_some_and(|number| number.parse::<u64>().is_ok())
}

pub(super) fn is_invisible(character: char) -> bool {
    matches!(character, '\u{ad}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2060}' | '\u{feff}')
}

/// Returns the marks that can close a typographic quotation mark. Languages pair them differently.
pub(super) fn closing_marks(opening: char) -> Option<&'static [char]> {
    match opening {
        '“' | '”' | '„' => Some(&['”', '“', '"']),
        '‘' | '’' | '‚' => Some(&['’', '‘', '\'']),
        '«' | '»' => Some(&['»', '«']),
        _ => None,
    }
}
