//! The special characters of the screens, and their ASCII substitutes for terminals and fonts
//! without Unicode.
//!
//! The panels draw in Unicode. With `--ascii`, [`to_ascii`] converts the finished frame, so the
//! conversion covers everything: borders, arrows in trace lines, diagrams, and the user's text.

use ratatui::buffer::Buffer;
use unicode_width::UnicodeWidthStr;

/// Marks the selected row.
pub const SELECTED: &str = "►";
/// Marks the end of truncated text.
pub const CUT: char = '…';
/// Separates sender and receiver.
pub const TO: &str = "→";
/// The cluster is paused.
pub const PAUSED: &str = "‖";
/// The cluster is running.
pub const RUNNING: &str = "▶";
/// The screen shows the past.
pub const BACK: &str = "◄";
/// A commit on the timeline.
pub const DECISION: &str = "●";
/// The levels of a small bar chart, lowest first.
pub const BARS: [&str; 9] = [" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"];

/// Replaces every character that is not ASCII.
pub fn to_ascii(buffer: &mut Buffer) {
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
