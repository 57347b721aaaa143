//! Finds the names and values after the `#` of a link, also after a mail or chat program has changed it.

use percent_encoding::percent_decode_str;

/// What a sentence or its markup may put around a link: the opening sign, and the closing one.
pub(super) const BRACKETS: [(char, char); 4] = [('(', ')'), ('<', '>'), ('[', ']'), ('{', '}')];

/// The part of a link after `#`, as it was written.
pub(super) struct Fragment(String);

impl Fragment {
    pub(crate) fn of(link: &str) -> Self {
        // A mail breaks a long link into lines, and a reply quotes them.
        let joined: String = link.lines().map(|line| line.trim_start_matches(['>', ' '])).collect();
        let decoded = percent_decode_str(&joined).decode_utf8_lossy().replace("&amp;", "&");
        let after = decoded.split('#').nth(1).unwrap_or_default();
        let mut text = after.replace(is_invisible, "");
        let unopened = BRACKETS.iter().filter(|(opening, _)| !text.contains(*opening));
        let unopened: Vec<char> = unopened.map(|(_, closing)| *closing).collect();
        let is_added = |sign| PUNCTUATION.contains(sign) || unopened.contains(&sign);
        text.truncate(text.trim_end_matches(is_added).len());
        Self(text)
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns the first part, which may be a word without a value.
    pub(crate) fn first(&self) -> &str {
        self.parts().next().unwrap_or_default()
    }

    pub(crate) fn value(&self, name: &str) -> Option<&str> {
        self.parts().find_map(|part| part.strip_prefix(name)?.strip_prefix('='))
    }

    /// Trackers append their parameters with either sign.
    fn parts(&self) -> impl Iterator<Item = &str> {
        self.0.split(['&', '?'])
    }
}

/// Whether a character is a space, a soft hyphen, or a mark without width.
fn is_invisible(sign: char) -> bool {
    sign.is_whitespace()
        || matches!(sign, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}')
}

const PUNCTUATION: &str = ".,;:!?'\"`*~/…’”»。，";
