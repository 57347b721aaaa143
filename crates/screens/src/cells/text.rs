//! Text that fits into columns.

use std::borrow::Cow;
use std::time::Duration;

use ratatui::style::Style;
use ratatui::text::Span;
use unicode_segmentation::UnicodeSegmentation;
use unicode_width::UnicodeWidthStr;

use crate::cells::glyphs;
use epaxos_observe::control::load::LoadGenerator;
pub(crate) use epaxos_observe::text::time::micros;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::command::shown;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::message::Message;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Returns the first word of an operation.
pub(crate) fn verb(operation: &Operation) -> &'static str {
    match operation {
        Operation::Put(..) => "put",
        Operation::Get(_) => "get",
        Operation::Delete(_) => "del",
        Operation::Transaction(it) if it.as_swap().is_some() => "cas",
        Operation::Transaction(_) => "txn",
        Operation::List(_) => "list",
        Operation::Sweep(_) => "sweep",
    }
}

/// Shortens the prefix of a generated key to `~/`. In a narrow cell, it would make all such keys look alike.
pub(crate) fn short_key(key: &str) -> Cow<'_, str> {
    LoadGenerator::strip_prefix(key).map_or(key.into(), |rest| format!("~/{rest}").into())
}

/// Returns an operation with its [short key](short_key).
pub(crate) fn abridged(operation: &Operation) -> Cow<'_, Operation> {
    let Cow::Owned(key) = short_key(operation.key()) else { return Cow::Borrowed(operation) };
    match operation {
        Operation::Put(_, value) => Cow::Owned(Operation::Put(key.as_str().into(), value.clone())),
        Operation::Get(_) => Cow::Owned(Operation::get(&key)),
        _ => Cow::Borrowed(operation),
    }
}

/// Returns the number of terminal columns that a text takes.
pub fn width(text: &str) -> usize {
    text.width()
}

/// Removes control characters and cuts the text to at most `columns`. A text that is cut ends in
/// `…`.
pub fn cut(text: &str, columns: usize) -> String {
    let text: String = text.chars().filter(|c| !shown::is_control(*c)).collect();
    if text.width() <= columns {
        return text;
    }
    let mut kept = String::new();
    let mut used = 0;
    for grapheme in text.graphemes(true) {
        let width = grapheme.width();
        if used + width + 1 > columns {
            break;
        }
        used += width;
        kept.push_str(grapheme);
    }
    if columns > 0 {
        kept.push(glyphs::CUT);
    }
    kept
}

/// Cuts or pads the text to exactly `columns`, aligned left.
pub fn left(text: &str, columns: usize) -> String {
    let text = cut(text, columns);
    let space = columns.saturating_sub(text.width());
    text + &" ".repeat(space)
}

/// Cuts or pads the text to exactly `columns`, aligned right.
pub(crate) fn right(text: &str, columns: usize) -> String {
    let text = cut(text, columns);
    " ".repeat(columns.saturating_sub(text.width())) + &text
}

/// Returns a table cell of exactly `columns`, aligned left. Its last column is always blank, so
/// that the next cell never touches it.
pub(crate) fn cell(text: &str, columns: usize, style: Style) -> Span<'static> {
    Span::styled(left(&cut(text, columns.saturating_sub(1)), columns), style)
}

/// Returns a table cell of exactly `columns`, aligned right. Its first column is always blank.
pub(crate) fn number(text: &str, columns: usize, style: Style) -> Span<'static> {
    Span::styled(right(&cut(text, columns.saturating_sub(1)), columns), style)
}

/// Returns a table cell without a blank column: for a mark, the last cell of a row, or a cell
/// before a [`number`].
pub(crate) fn whole(text: &str, columns: usize, style: Style) -> Span<'static> {
    Span::styled(left(text, columns), style)
}

/// Returns the width of a column that holds these texts and a blank; at least `least`.
pub(crate) fn column<T: AsRef<str>>(texts: impl IntoIterator<Item = T>, least: usize) -> usize {
    let widest = texts.into_iter().map(|text| width(text.as_ref()) + 1).max();
    widest.unwrap_or(0).max(least)
}

/// Lists the names of replicas.
pub(crate) fn listed(replicas: ReplicaSet) -> String {
    replicas.iter().map(|id| id.to_string()).collect::<Vec<_>>().join(" ")
}

/// Formats a count in fewer than `columns` characters: as thousands or millions if necessary, or as
/// `+` if even that is too long.
pub(crate) fn brief(count: u64, columns: usize) -> String {
    let units = [(1, ""), (1_000, "k"), (1_000_000, "M")];
    let known = units.into_iter().filter(|(size, _)| count >= *size || *size == 1);
    let mut texts = known.map(|(size, unit)| format!("{}{unit}", count / size));
    texts.find(|text| text.len() < columns).unwrap_or_else(|| "+".to_owned())
}

/// Returns the attributes that a message carries, such as `seq=2 deps={R4.1}`. Empty if it carries
/// none.
pub(crate) fn attributes(message: &Message) -> String {
    message.attributes().map(ToString::to_string).unwrap_or_default()
}

/// Returns the instance of a message or a timer. Empty if it belongs to a change of the members.
pub(crate) fn instance(id: InstanceId) -> String {
    id.real().map(|id| id.to_string()).unwrap_or_default()
}

/// Formats the rest of a countdown. It rounds up, so that it ends with the event.
pub(crate) fn seconds_left(left: Duration) -> String {
    format!("{}s", left.as_millis().div_ceil(1_000).max(1))
}

/// Formats a duration with a unit that keeps it short. The smallest unit is 1 µs.
pub(crate) fn duration(duration: Duration) -> String {
    micros(u64::try_from(duration.as_micros()).unwrap_or(u64::MAX))
}

/// Shortens a line of the trace to at most `columns`. First it omits words that the rest of the
/// line implies. If that is not enough, it cuts the line, but keeps its end: the reason in
/// parentheses, or the name of the message in brackets.
pub(crate) fn trace(line: &str, columns: usize) -> String {
    let mut line = line.to_owned();
    for replacements in SHORTER {
        if width(&line) <= columns {
            return line;
        }
        for (long, short) in *replacements {
            line = line.replacen(long, short, 1);
        }
    }
    // The content of a message matters more than its sender and its name, which other lines have too.
    if let Some(at) = line.rfind(" (from R")
        && width(&line) > columns
    {
        let path = line[at..].split_once(", ").map(|(_, path)| format!(" ({path}"));
        line.replace_range(at.., &path.unwrap_or_default());
    }
    let name = line.rfind(" [R").and_then(|at| Some(at..=at + line[at..].find(']')?));
    let after_name = name.as_ref().map(|name| *name.start());
    if let Some(name) = name
        && width(&line) > columns
    {
        line.replace_range(name, "");
    }
    let end = after_name.or_else(|| line.rfind(" (")).or_else(|| line.rfind(" ["));
    let end = end.filter(|at| 3 * width(&line[*at..]) <= 2 * columns);
    match end {
        Some(at) if width(&line) > columns => {
            let (start, end) = line.split_at(at);
            cut(start, columns - width(end)) + end
        }
        _ => cut(&line, columns),
    }
}

/// Abbreviations for lines of the trace, in groups. Each group applies only if the line is still
/// too long after the groups before it. The attributes stay as they are.
const SHORTER: &[&[(&str, &str)]] = &[
    &[("(in a component of ", "(component of ")],
    &[
        ("(PreAccept from ", "(from "),
        ("(Accept from ", "(from "),
        ("(Commit from ", "(from "),
        (" have the proposal)", ")"),
        (" accepted)", ")"),
        (" replies for a fast quorum)", " replies)"),
        ("(slow path: attributes differ)", "(attributes differ)"),
    ],
    &[
        ("(slow path: ", "(slow: "),
        ("(fast path: ", "(fast: "),
        (" slow path)", " slow)"),
        (" fast path)", " fast)"),
    ],
    &[("(attributes differ)", "(slow)")],
];

/// Breaks text into lines of at most `columns`: between words, or within a word that is longer than
/// a line. Removes only control characters and spaces at the breaks.
pub(crate) fn wrap(text: &str, columns: usize) -> Vec<String> {
    let columns = columns.max(1);
    let mut lines: Vec<String> = Vec::new();
    let (mut line, mut used) = (String::new(), 0);
    for word in text.split(' ') {
        let word: String = word.chars().filter(|c| !shown::is_control(*c)).collect();
        let width = word.width();
        if !line.is_empty() && used + 1 + width > columns {
            lines.push(std::mem::take(&mut line));
            used = 0;
        }
        if !line.is_empty() {
            line.push(' ');
            used += 1;
        }
        if width <= columns {
            line.push_str(&word);
            used += width;
            continue;
        }
        for grapheme in word.graphemes(true) {
            let width = grapheme.width();
            if used > 0 && used + width > columns {
                lines.push(std::mem::take(&mut line));
                used = 0;
            }
            line.push_str(grapheme);
            used += width;
        }
    }
    lines.push(line);
    lines
}

/// Breaks a line of output like [`wrap`], keeps its indentation, and indents the lines after the
/// first by two more columns.
pub(crate) fn fold(line: &str, columns: usize) -> Vec<String> {
    let indent = line.chars().take_while(|c| *c == ' ').count();
    if width(line) <= columns || indent + HANGING >= columns / 2 {
        return if width(line) <= columns { vec![cut(line, columns)] } else { wrap(line, columns) };
    }
    // The first line could be longer than the others, but that is not worth a second pass.
    let inside = wrap(line.trim_start(), columns - indent - HANGING);
    let lines = inside.into_iter().enumerate();
    let margin = |index| " ".repeat(if index == 0 { indent } else { indent + HANGING });
    lines.map(|(index, line)| margin(index) + &line).collect()
}

/// The additional indentation of continuation lines, in columns.
const HANGING: usize = 2;

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn cutting_and_padding_count_terminal_columns() {
        assert_eq!(left("漢字", 3), "漢…");
        assert_eq!(left("e\u{301}tude", 4), "e\u{301}tu…");
        assert_eq!(right("12", 4), "  12");
        assert_eq!(cut("abc", 0), "");
        assert_eq!(wrap("the quick brown fox", 10), ["the quick", "brown fox"]);
        assert_eq!(wrap("a 0123456789 b", 4), ["a", "0123", "4567", "89 b"]);
    }

    #[test]
    fn a_shortened_message_loses_its_name_before_its_attributes() {
        let reply = "R1 → R0 PreAcceptReply R0.0 seq=2 deps={R4.0}";
        assert_eq!(trace(&format!("{reply} [R1-2]"), 52), format!("{reply} [R1-2]"));
        assert_eq!(trace(&format!("{reply} [R1-2]"), 47), reply);
        assert!(trace(&format!("{reply} [R1-2] dropped"), 47).ends_with("… dropped"));
        let line = "R1 R4.0 committed seq=2 deps={R0.0} (Commit from R4, slow path)";
        assert_eq!(trace(line, 47), "R1 R4.0 committed seq=2 deps={R0.0} (slow)");
    }

    #[test]
    fn a_shortened_line_of_the_trace_keeps_its_attributes_and_its_reason() {
        let line = "R4 R4.0 accepted seq=2 deps={R0.0} (slow path: attributes differ)";
        assert_eq!(trace(line, 66), line);
        assert_eq!(trace(line, 55), "R4 R4.0 accepted seq=2 deps={R0.0} (attributes differ)");
        let line = "R1 R4.0 committed seq=2 deps={R0.0} (Commit from R4, slow path)";
        assert_eq!(trace(line, 60), "R1 R4.0 committed seq=2 deps={R0.0} (from R4, slow path)");
        let line = "R1 R1.30 executed put hot aaaaaaaaaaaaaaaaaaaa = ok (in a component of 43)";
        assert_eq!(
            trace(line, 55),
            "R1 R1.30 executed put hot aaaaaaaaaaaa… (component of 43)".replacen(
                "aaaaaaaaaaaa",
                "aaaaaaaaaa",
                1
            )
        );
        assert_eq!(trace("R1 ← R0 PreAccept", 7), "R1 ← R…");
    }

    #[test]
    fn only_a_generated_key_loses_its_prefix() {
        let shown = |operation| abridged(&operation).to_string();
        assert_eq!(shown(Operation::put("load-3fa9/hot", "7")), "put ~/hot 7");
        assert_eq!(shown(Operation::get("load-3fa9/x")), "get ~/x");
        assert_eq!(shown(Operation::put("load-test/x", "7")), "put load-test/x 7");
    }

    #[test]
    fn durations_are_short() {
        assert_eq!([micros(7), micros(1_234), micros(21_000_000)], ["7µs", "1.2ms", "21.0s"]);
    }

    proptest! {
        #[test]
        fn a_padded_text_has_the_requested_width(text in "\\PC{0,12}", columns in 0usize..9) {
            prop_assert_eq!(width(&left(&text, columns)), columns);
            prop_assert_eq!(width(&right(&text, columns)), columns);
        }

        #[test]
        fn cells_never_touch(text in "\\PC{0,12}", columns in 1usize..9) {
            let cell = cell(&text, columns, Style::new());
            let number = number(&text, columns, Style::new());
            prop_assert!(cell.content.ends_with(' ') && cell.width() == columns);
            prop_assert!(number.content.starts_with(' ') && number.width() == columns);
        }

        #[test]
        fn wrapping_keeps_every_character(text in "[a-z 漢é]{0,60}", columns in 2usize..20) {
            let same = |text: &str| text.replace(' ', "");
            for lines in [wrap(&text, columns), fold(&text, columns)] {
                prop_assert!(lines.iter().all(|line| width(line) <= columns), "{lines:?}");
                prop_assert_eq!(same(&lines.concat()), same(&text));
            }
        }
    }
}
