//! The one reader of words, for commands, filters, goals and completion. It reads all that [`text`] prints.
//!
//! Quotation marks open at the start of a word, and after the name of a term, as in `key="my key"`. Elsewhere they are
//! text, as in `{"port":80}` and `it's`. Double quotation marks may contain escapes. Outside of quotation marks, a
//! backslash makes the next character a text.
//!
//! [`text`]: epaxos_protocol::terms::command::text

use std::borrow::Cow;

/// A word of a line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Word<'a> {
    /// The byte of the line at which it begins.
    pub start: usize,
    /// The word as it stands in the line.
    pub written: &'a str,
    /// What it means. An escape can give a byte that is not UTF-8.
    pub bytes: Vec<u8>,
    /// Its characters outside of quotation marks, without the escaped ones.
    pub bare: String,
    /// Whether a part of it is in quotation marks.
    pub is_quoted: bool,
    /// Whether the line ends within its quotation marks, or after its backslash.
    pub is_open: bool,
}

impl Word<'_> {
    /// Returns what the word means, as text.
    pub fn text(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.bytes)
    }

    /// Whether the word begins a comment.
    pub fn is_comment(&self) -> bool {
        self.written.starts_with('#')
    }

    /// Returns what the word would mean in SQL or CSV, if it has a doubled quotation mark. Here, that ends one
    /// quotation and begins the next, so both marks are lost.
    pub fn with_doubled_marks(&self) -> Option<Vec<u8>> {
        let has_pair =
            self.is_quoted && ["''", r#""""#].iter().any(|pair| self.written.contains(pair));
        let meant = has_pair.then(|| read_word(self.written, 0, Doubled::IsText).bytes);
        meant.filter(|meant| *meant != self.bytes)
    }

    /// Returns the byte of the line after the word.
    pub fn end(&self) -> usize {
        self.start + self.written.len()
    }

    fn push(&mut self, character: char) {
        self.bytes.extend(character.encode_utf8(&mut [0; 4]).as_bytes());
    }
}

impl AsRef<[u8]> for Word<'_> {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// The error for a word that [is open](Word::is_open).
pub const UNCLOSED: &str = "a quotation mark is not closed";

/// Returns the words of a line, with those of a comment.
pub fn words(line: &str) -> impl Iterator<Item = Word<'_>> {
    let mut end = 0;
    std::iter::from_fn(move || {
        let start = end + line[end..].find(|character| !is_space(character))?;
        let word = read_word(line, start, Doubled::IsLost);
        end = word.end();
        Some(word)
    })
}

/// Returns the words of a line up to its comment.
pub fn command_words(line: &str) -> impl Iterator<Item = Word<'_>> {
    words(line).take_while(|word| !word.is_comment())
}

fn is_space(character: char) -> bool {
    matches!(character, ' ' | '\t' | '\n')
}

/// What becomes of a quotation mark that is written twice within its quotation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Doubled {
    IsLost,
    IsText,
}

fn read_word(line: &str, start: usize, doubled: Doubled) -> Word<'_> {
    let mut word = Word { start, ..Word::default() };
    let mut rest = &line[start..];
    while !rest.starts_with(is_space)
        && let Some(character) = take(&mut rest)
    {
        match character {
            '"' | '\'' if opens_quotation(&word, character, rest) => {
                read_quotation(&mut word, character, doubled, &mut rest);
            }
            '\\' => match take(&mut rest) {
                Some(escaped) => word.push(escaped),
                None => word.is_open = true,
            },
            _ => {
                word.push(character);
                word.bare.push(character);
            }
        }
    }
    word.written = &line[start..line.len() - rest.len()];
    word
}

/// Whether a quotation mark between the start of a word and the `rest` of the line is more than text.
fn opens_quotation(start: &Word, mark: char, rest: &str) -> bool {
    let term = start.bytes.strip_prefix(b"!").unwrap_or(&start.bytes);
    let follows_name = match term {
        [] => true,
        [name @ .., sign] => b"=:".contains(sign) && name.iter().all(u8::is_ascii_alphabetic),
    };
    // The scripts that earlier releases have exported spell `a^b` as `a'^b'`.
    let is_exported_caret = mark == '\'' && rest.starts_with('^');
    follows_name || start.is_quoted || is_exported_caret
}

fn read_quotation(word: &mut Word, mark: char, doubled: Doubled, rest: &mut &str) {
    word.is_quoted = true;
    while let Some(character) = take(rest) {
        match character {
            _ if character == mark => {
                // An exported script begins a new quotation at each caret.
                let after_pair =
                    rest.strip_prefix(mark).filter(|after| mark == '"' || !after.starts_with('^'));
                let Some(after) = after_pair else { return };
                if doubled != Doubled::IsText {
                    return;
                }
                word.push(mark);
                *rest = after;
            }
            '\\' if mark == '"' => read_escape(word, rest),
            _ => word.push(character),
        }
    }
    word.is_open = true;
}

/// Reads what follows a backslash. If that is no escape, the backslash is text.
fn read_escape(word: &mut Word, rest: &mut &str) {
    if let Some((byte, after)) = escaped_byte(rest) {
        word.bytes.push(byte);
        *rest = after;
    } else if let Some((character, after)) = escaped_character(rest) {
        word.push(character);
        *rest = after;
    } else {
        word.push('\\');
    }
}

fn escaped_byte(text: &str) -> Option<(u8, &str)> {
    let (digits, after) = text.strip_prefix('x')?.split_at_checked(2)?;
    Some((u8::from_str_radix(digits, 16).ok()?, after))
}

fn escaped_character(mut text: &str) -> Option<(char, &str)> {
    let character = match take(&mut text)? {
        't' => '\t',
        'n' => '\n',
        'r' => '\r',
        '0' => '\0',
        same @ ('\\' | '"' | '$' | '`') => same,
        'u' => {
            let inside = text.strip_prefix('{')?;
            let (digits, after) = inside.split_at(inside.find(|c: char| !c.is_ascii_hexdigit())?);
            text = after.strip_prefix('}')?;
            char::from_u32(u32::from_str_radix(digits, 16).ok()?)?
        }
        _ => return None,
    };
    Some((character, text))
}

/// Removes the first character of a text, and returns it.
fn take(text: &mut &str) -> Option<char> {
    let first = text.chars().next()?;
    *text = &text[first.len_utf8()..];
    Some(first)
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;
    use epaxos_protocol::terms::command::text;

    fn texts(line: &str) -> Vec<String> {
        command_words(line).map(|word| word.text().into_owned()).collect()
    }

    #[test]
    fn a_quotation_mark_opens_only_where_a_text_begins() {
        for (line, expected) in [
            (r#"{"port":80} it's"#, &[r#"{"port":80}"#, "it's"][..]),
            (r#"'a b' "c d" '' e\ f # g"#, &["a b", "c d", "", "e f"]),
            (r#"key="my key" !'a b' !key:'c d'"#, &["key=my key", "!a b", "!key:c d"]),
            (r"'it'\''s' '#' a#b", &["it's", "#", "a#b"]),
            (r#""a\tb" 'a\tb' "C:\users\x" "\u{e9}""#, &["a\tb", r"a\tb", r"C:\users\x", "é"]),
        ] {
            assert_eq!(texts(line), expected, "{line}");
        }
    }

    #[test]
    fn a_line_can_end_within_a_word() {
        for line in ["a 'b c", r#"a "b\""#, r"a b\", "a key='b"] {
            assert!(words(line).last().unwrap().is_open, "{line}");
        }
    }

    proptest! {
        #[test]
        fn printed_values_are_read_back(
            bytes in vec(proptest::sample::select(&b"\\\"' #=xu{0}\0\t\xff\xe2\x80\xae"[..]), 0..8),
            letters in ".{0,8}",
        ) {
            let line = format!("{} {}", text(&bytes), text(letters.as_bytes()));
            let read: Vec<_> = command_words(&line).map(|word| word.bytes).collect();
            prop_assert_eq!(read, [bytes, letters.into_bytes()]);
        }

        /// Earlier releases have exported scripts with this library.
        #[test]
        fn the_words_of_exported_scripts_are_read_back(value in "[at0é ^$`!=#'\"\\\\]{0,8}") {
            let line = shlex::try_quote(&value).unwrap().into_owned();
            prop_assert_eq!(words(&line).find_map(|word| word.with_doubled_marks()), None);
            prop_assert_eq!(texts(&line), [value]);
        }
    }
}
