//! The part of Markdown that the text of a lesson may use: lists, subheadings, bold, italics and code.
//!
//! A full parser would change what lessons already say, such as `<b>`, `&lt;`, `a_b_c` or `2*3*4`.

use std::fmt;

use serde::Serialize;

/// A paragraph, or an item of a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct TextLine<'a> {
    /// The bullet or the number of an item, with a space. Empty for a paragraph.
    pub marker: &'a str,
    /// The words, without the signs of their emphasis.
    pub spans: Vec<(Emphasis, &'a str)>,
}

/// How words stand out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub enum Emphasis {
    /// Not at all.
    Plain,
    /// `**bold**`
    Bold,
    /// `*italic*`
    Italic,
    /// Between backticks.
    Code,
}

impl<'a> TextLine<'a> {
    /// Parses a text of a lesson or a challenge, which has each item of a list on a line of its own.
    pub fn all(text: &'a str) -> impl Iterator<Item = Self> {
        text.lines().map(Self::of)
    }

    pub(crate) fn of(line: &'a str) -> Self {
        let (first, rest) = line.split_once(' ').unwrap_or(("", line));
        let is_number = |digits: &str| digits.len() <= 2 && digits.parse::<u8>().is_ok();
        match first {
            "-" | "*" => Self { marker: BULLET, spans: spans(rest.trim_start()) },
            "###" => Self { marker: "", spans: vec![(Emphasis::Bold, rest)] },
            _ if first.strip_suffix(['.', ')']).is_some_and(is_number) => {
                Self { marker: &line[..=first.len()], spans: spans(rest.trim_start()) }
            }
            _ => Self { marker: "", spans: spans(line) },
        }
    }
}

impl fmt::Display for TextLine<'_> {
    /// Writes the line without emphasis.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.marker)?;
        self.spans.iter().try_for_each(|(_, words)| f.write_str(words))
    }
}

/// Appends a line of the file to a text. As in Markdown, a list within a paragraph starts at 1: another
/// number just ends a sentence.
pub(super) fn join(text: &mut String, line: &str) {
    let is_item = match TextLine::of(line).marker {
        "" => false,
        BULLET | "1. " | "1) " => true,
        _ => text.contains('\n') || !TextLine::of(text).marker.is_empty(),
    };
    if !text.is_empty() {
        text.push(if is_item { '\n' } else { ' ' });
    }
    text.push_str(line);
}

fn spans(line: &str) -> Vec<(Emphasis, &str)> {
    let mut spans = Vec::new();
    let mut done = 0;
    for (start, _) in line.match_indices(['*', '`']) {
        if start >= done
            && !line[..start].ends_with(is_in_word)
            && let Some((emphasis, words, length)) = emphasized(&line[start..])
        {
            spans.extend([(Emphasis::Plain, &line[done..start]), (emphasis, words)]);
            done = start + length;
        }
    }
    spans.push((Emphasis::Plain, &line[done..]));
    spans.retain(|(_, words)| !words.is_empty());
    spans
}

/// Returns the emphasized words at the start of a text, and their length with the signs.
fn emphasized(text: &str) -> Option<(Emphasis, &str, usize)> {
    SIGNS.into_iter().find_map(|(sign, emphasis)| {
        let (words, after) = text.strip_prefix(sign)?.split_once(sign)?;
        let is_whole = !words.is_empty() && words.trim() == words && !after.starts_with(is_in_word);
        is_whole.then_some((emphasis, words, text.len() - after.len()))
    })
}

/// Other scripts may have no spaces between their words.
fn is_in_word(sign: char) -> bool {
    sign.is_ascii_alphanumeric() || sign == '*'
}

const SIGNS: [(&str, Emphasis); 3] =
    [("**", Emphasis::Bold), ("*", Emphasis::Italic), ("`", Emphasis::Code)];

const BULLET: &str = "• ";

#[cfg(test)]
mod tests {
    use super::Emphasis::{Bold, Code, Italic, Plain};
    use super::*;
    use crate::lesson::Lesson;

    #[test]
    fn emphasis_encloses_whole_words() {
        assert_eq!(
            spans("**A b**, *c* (`d *e*`)"),
            [
                (Bold, "A b"),
                (Plain, ", "),
                (Italic, "c"),
                (Plain, " ("),
                (Code, "d *e*"),
                (Plain, ")")
            ]
        );
        for text in
            ["EPaxos* and EPaxos*", "2*3*4", "a * b * c", "<b>&lt;</b> a_b_c", "**open", "****"]
        {
            assert_eq!(spans(text), [(Plain, text)]);
        }
    }

    #[test]
    fn each_item_of_a_list_keeps_its_line() {
        for (text, expected) in [
            ("Note:\n- one\n  more\n* two", &["Note:", "• one more", "• two"][..]),
            ("Do:\n1. this\n2. that\n\n3) last", &["Do:", "1. this", "2. that", "3) last"]),
            ("It returns\n3. Then it ends.", &["It returns 3. Then it ends."]),
            ("One.\n### Next\nTwo.", &["One.", "Next", "Two."]),
        ] {
            let lesson = Lesson::parse(&format!("# T\n- a\n- b\n## S\n{text}")).unwrap();
            let lines = lesson.steps[0].narration.iter().flat_map(|text| TextLine::all(text));
            assert_eq!(lines.map(|line| line.to_string()).collect::<Vec<_>>(), expected);
            assert_eq!(lesson.about, "- a\n- b");
        }
    }
}
