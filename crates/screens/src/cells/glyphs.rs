//! The special characters of the screens, and their ASCII substitutes for terminals and fonts
//! without Unicode.
//!
//! The panels draw in Unicode. With `--ascii`, `to_ascii` converts the finished frame, so the
//! conversion covers everything: borders, arrows in trace lines, diagrams, and the user's text.

use ratatui::buffer::Buffer;
use unicode_width::UnicodeWidthStr;

/// Marks the selected row.
pub(crate) const SELECTED: &str = "►";
/// Marks the end of truncated text.
pub(crate) const CUT: char = '…';
/// Separates sender and receiver.
pub(crate) const TO: &str = "→";
/// The cluster is paused.
pub(crate) const PAUSED: &str = "‖";
/// The cluster is running.
pub(crate) const RUNNING: &str = "▶";
/// The screen shows the past.
pub(crate) const BACK: &str = "◄";
/// The position on the timeline.
pub(crate) const KNOB: &str = "●";
/// The levels of a small bar chart, lowest first.
pub const BARS: [&str; 9] = [" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"];

/// Replaces every character that is not ASCII.
pub(crate) fn to_ascii(buffer: &mut Buffer) {
    let mut is_covered = false;
    for cell in &mut buffer.content {
        // A wide character takes its cell and the empty one after it.
        if std::mem::take(&mut is_covered) {
            cell.set_char('?');
        } else if !cell.symbol().is_ascii() {
            is_covered = cell.symbol().width() > 1;
            let first = cell.symbol().chars().next().unwrap_or(' ');
            cell.set_char(if is_covered { '?' } else { ascii(first) });
        }
    }
}

/// Returns a line of text in ASCII. Signs get their substitutes. The user's characters become escapes such as
/// `\u{e9}`, so that different values stay different.
pub fn line_to_ascii(line: &str) -> String {
    let mut converted = String::with_capacity(line.len());
    for (part, is_quoted) in split_at_quotes(line) {
        for c in part.chars() {
            match c {
                _ if c.is_ascii() => converted.push(c),
                _ if is_quoted || ascii(c) == '?' => converted.extend(c.escape_unicode()),
                // Unlike a cell, a line has room for these.
                '→' => converted.push_str("->"),
                '←' => converted.push_str("<-"),
                CUT => converted.push_str("..."),
                _ => converted.push(ascii(c)),
            }
        }
    }
    converted
}

/// Replaces the signs of a line that a screen reader would name or skip.
pub fn line_to_speech(line: &str) -> String {
    let spoken = |part: &str| {
        part.replace(" → ", " to ").replace('→', " to ").replace('←', "from").replace(CUT, "...")
    };
    split_at_quotes(line)
        .map(|(part, is_quoted)| if is_quoted { part.to_owned() } else { spoken(part) })
        .collect()
}

/// Returns the parts of a line, and whether each stands between double quotes, as a value with signs does.
fn split_at_quotes(line: &str) -> impl Iterator<Item = (&str, bool)> {
    let mut is_escaped = false;
    let is_quote = move |c: char| {
        let was_escaped = is_escaped;
        is_escaped = c == '\\' && !was_escaped;
        c == '"' && !was_escaped
    };
    line.split_inclusive(is_quote).zip([false, true].into_iter().cycle())
}

/// Returns the ASCII substitute for a character of width 1.
fn ascii(c: char) -> char {
    match c {
        c if c.is_ascii() => c,
        '─' | '━' | '═' | '╌' | '╶' | '╴' | '–' | '▂' | '▃' => '-',
        '│' | '┃' | '║' | '┊' | '┆' | '╎' | '‖' => '|',
        '→' | '►' | '▶' | '▷' | '⇢' | '»' | '⇥' | '⇉' => '>',
        '←' | '◄' | '◀' | '◁' | '⇠' | '«' | '⇤' | '⇇' => '<',
        '↑' | '▲' | '△' | '⇡' => '^',
        '↓' | '▼' | '▽' | '⇣' => 'v',
        '●' | '◍' | '◆' | '•' => '*',
        '○' => 'o',
        'µ' => 'u',
        '≠' => '!',
        '·' | '□' | '▯' | '▁' | '┄' | '\u{2800}'..='\u{28ff}' => '.',
        '…' => '~',
        '▄' | '▅' => '=',
        '■' | '▮' | '▆' | '▇' | '█' | '▒' | '▓' | '░' => '#',
        '✓' => 'y',
        '×' | '✗' => 'x',
        '▏' => '_',
        '┌' | '┐' | '└' | '┘' | '├' | '┤' | '┬' | '┴' | '┼' | '╔' | '╗' | '╚' | '╝' | '╠' | '╣'
        | '╦' | '╩' | '╬' | '╪' | '╫' | '╭' | '╮' | '╰' | '╯' | '╞' | '╡' | '╤' | '╧' | '╟'
        | '╢' | '╥' | '╨' | '┏' | '┓' | '┗' | '┛' | '╋' => '+',
        _ => '?',
    }
}
