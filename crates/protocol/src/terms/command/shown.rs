//! The text of users in a form that people can read, and that neither controls a terminal nor hides a part.
//!
//! The letters and marks of all scripts stay as they are. Escapes are those of Rust, and `\xff` for a byte that
//! is not UTF-8, so two values never have the same form.

use std::borrow::Cow;
use std::fmt::Write;

use unicode_normalization::char::{compose, is_combining_mark};
use unicode_width::UnicodeWidthStr;

/// Returns a key or a value as one word: in quotation marks, unless a script would read it without them.
pub(crate) fn word(value: &[u8]) -> String {
    let is_bare = |c| is_plain(c) || is_combining_mark(c) || is_joiner(c);
    // A script takes these for a slip, or for the receiver of a proposal.
    let is_doubtful =
        |text: &str| text.is_empty() || text.ends_with(',') || text.starts_with("at=");
    let text = str::from_utf8(value).ok();
    let text = text.filter(|text| !is_doubtful(text) && text.chars().all(is_bare));
    text.map_or_else(|| quoted(value), name)
}

/// Returns a name as it is, or in quotation marks if it needs an escape.
pub fn name(text: &str) -> String {
    let quoted = quoted(text);
    if quoted.len() == text.len() + 2 { text.to_owned() } else { quoted }
}

/// Returns a key or a value in quotation marks.
pub fn quoted(value: impl AsRef<[u8]>) -> String {
    let mut shown = String::from('"');
    for chunk in value.as_ref().utf8_chunks() {
        // The previous character, if it is visible, and the number of marks since the last letter.
        let (mut before, mut marks) = (None, 0);
        for c in chunk.valid().chars() {
            marks = if !c.is_ascii() && is_combining_mark(c) { marks + 1 } else { 0 };
            let is_shown = marks <= MARKS_MAX && is_visible(before, c);
            before = Some(c).filter(|_| is_shown && c != ' ');
            match c {
                _ if is_shown => shown.push(c),
                _ if c.is_ascii() => shown.extend(c.escape_debug()),
                _ => shown.extend(c.escape_unicode()),
            }
        }
        for byte in chunk.invalid() {
            write!(shown, "\\x{byte:02x}").expect("a string takes any text");
        }
    }
    shown + "\""
}

/// Returns whether a character can move the cursor, end a line, or reorder the text around it.
pub fn is_control(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Returns lines in which [such characters](is_control) are escaped, apart from line feeds and tabs. The escapes
/// are those of JSON, so JSON keeps its meaning.
pub fn lines(text: &str) -> Cow<'_, str> {
    let is_raw = |c: char| is_control(c) && c != '\n' && c != '\t';
    if !text.contains(is_raw) {
        return text.into();
    }
    let escape = |c| if is_raw(c) { format!("\\u{:04x}", u32::from(c)) } else { String::from(c) };
    text.chars().map(escape).collect()
}

/// Returns whether a reader sees a character, or its effect on the one `before` it.
fn is_visible(before: Option<char>, c: char) -> bool {
    match (before, c) {
        (_, '"' | '\\') => false,
        _ if c.is_ascii() => !c.is_control(),
        // These choose between a sign and its emoji.
        (Some(base), '\u{fe0e}' | '\u{fe0f}') => {
            String::from_iter([base, c]).width() != String::from(base).width()
        }
        // Joiners shape Arabic, the scripts of South Asia, and emoji.
        (Some('\u{620}'..='\u{dff}'), _) if is_joiner(c) => true,
        (Some('\u{2600}'..='\u{27bf}' | '\u{fe0f}' | '\u{1f300}'..='\u{1faff}'), '\u{200d}') => {
            true
        }
        _ if is_blank(c) => false,
        // The pair would look like another character.
        (Some(base), _) if compose(base, c).is_some() => false,
        _ if is_combining_mark(c) => before.is_some(),
        _ => c.is_alphanumeric() || c.escape_debug().len() == 1,
    }
}

/// Returns whether a character needs no quotation marks.
pub(super) fn is_plain(c: char) -> bool {
    c.is_alphanumeric() || "_-./:+,%&=~".contains(c)
}

fn is_joiner(c: char) -> bool {
    matches!(c, '\u{200c}' | '\u{200d}')
}

/// Returns whether a letter, a mark or a sign has no picture.
fn is_blank(c: char) -> bool {
    matches!(
        c,
        '\u{34f}' | '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}' | '\u{180b}'..='\u{180f}' | '\u{2800}'
            | '\u{3164}' | '\u{fe00}'..='\u{fe0f}' | '\u{ffa0}' | '\u{e0100}'..='\u{e01ef}'
    )
}

/// The most marks in a row. More could cover the lines above.
const MARKS_MAX: usize = 6;

/// Returns a text with a space in place of each control character.
pub fn on_one_line(text: &str) -> String {
    text.replace(is_control, " ")
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn living_scripts_stay_as_they_are() {
        for text in
            ["नमस्ते", "สวัสดีครับ", "வணக்கம்", "مَرْحَبًا", "می\u{200c}خواهم", "ශ්\u{200d}රී", "ẹ́", "한글"]
        {
            assert_eq!(word(text.as_bytes()), text);
        }
        for text in ["❤️", "👩🏽\u{200d}🚀", "1️⃣ 🇮🇳", "it's नमस्ते"]
        {
            assert_eq!(word(text.as_bytes()), format!("\"{text}\""));
        }
    }

    #[test]
    fn what_could_deceive_is_escaped() {
        for (value, shown) in [
            ("a\u{202e}b".as_bytes(), r#""a\u{202e}b""#),
            (b"\x1b[2J\n\"\\", r#""\u{1b}[2J\n\"\\""#),
            ("a\u{200d}b\u{a0}\u{9b}".as_bytes(), r#""a\u{200d}b\u{a0}\u{9b}""#),
            ("a\u{3164}".as_bytes(), r#""a\u{3164}""#),
            ("a\u{fe0f}".as_bytes(), r#""a\u{fe0f}""#),
            ("e\u{301}".as_bytes(), r#""e\u{301}""#),
            ("\u{94d} \u{94d}".as_bytes(), r#""\u{94d} \u{94d}""#),
            (b"a\xff\xfe", r#""a\xff\xfe""#),
        ] {
            assert_eq!(word(value), shown);
        }
        assert!(
            word(format!("x{}", "\u{336}".repeat(7)).as_bytes()).ends_with("\u{336}\\u{336}\"")
        );
        assert_eq!(lines("[\"\u{202e}é\u{7f}\"]\n"), "[\"\\u202eé\\u007f\"]\n");
    }

    proptest! {
        #[test]
        fn different_values_have_different_forms(
            values in vec(vec(proptest::sample::select(&b"\\\"xf\xff\xe2\x80\xae"[..]), 0..5), 0..200),
        ) {
            let mut seen = std::collections::BTreeMap::new();
            for value in &values {
                prop_assert!(!word(value).contains(is_control));
                prop_assert_eq!(*seen.entry(word(value)).or_insert(value), value);
            }
        }
    }
}
