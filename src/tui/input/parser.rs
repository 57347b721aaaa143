//! Splits the bytes of a terminal into keys, clicks, pastes and reports.
//!
//! Bytes arrive in pieces of any size. The parser processes a sequence when it is complete. Only
//! known sequences act as a key, a click or a paste. A terminal also reports its colours, its
//! cursor position and its modes. The parser returns the reports that the monitor needs, and
//! discards all others.
//!
//! In old terminals, the Esc byte is ambiguous: it is a key, and also the start of every sequence.
//! Therefore the parser waits a moment for bytes after an Esc ([`Parser::timeout`]). Terminals with
//! kitty's keyboard protocol send a unique sequence for the Esc key.

use std::time::Duration;

use ratatui::crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers};
use terminput_crossterm::to_crossterm;

/// An input from the terminal.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum TerminalInput {
    /// The user pressed a key, used the mouse or pasted text.
    Event(Event),
    /// The lightness of the terminal's background, from 0.0 (black) to 1.0 (white).
    Background(f32),
    /// The terminal supports kitty's keyboard protocol.
    Keyboard {
        /// Whether the protocol is on, so that the terminal sends the Esc key as a unique sequence.
        distinct_escape: bool,
    },
    /// The position of a key, given as the character that it types on an English keyboard.
    Position {
        /// The character that the user typed.
        typed: char,
        /// The character of the same key on an English keyboard.
        english: char,
    },
}

/// Converts bytes to inputs, and keeps incomplete sequences.
#[derive(Debug, Default)]
pub(crate) struct Parser {
    /// The bytes that are not processed yet.
    pending: Vec<u8>,
    /// The number of pending bytes already searched for the end of a paste.
    searched: usize,
    /// Whether the Esc at the start of `pending` has already acted as a key.
    escape_acted: bool,
    /// Whether an Esc has just acted as a key. The rest of a sequence that it started can still
    /// arrive.
    late: bool,
    /// Whether the terminal sends the Esc key as a unique sequence. The Esc byte then always starts
    /// a sequence.
    distinct_escape: bool,
}

/// The classification of the first pending bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Prefix {
    /// A complete input of this many bytes.
    Complete(usize),
    /// The Esc key, followed by independent input.
    Escape,
    /// Either typed text or the start of a sequence.
    Ambiguous,
    /// The start of a sequence that a user would not type.
    Incomplete,
}

impl Parser {
    /// Adds bytes, and returns the complete inputs.
    pub(crate) fn take(&mut self, bytes: &[u8]) -> Vec<TerminalInput> {
        let Some(first) = bytes.first() else { return Vec::new() };
        if std::mem::take(&mut self.late) && b"[]OPX^_".contains(first) {
            self.pending.push(ESC);
            self.escape_acted = true;
        }
        self.pending.extend(bytes);
        self.advance(false)
    }

    /// Returns the time to wait for more bytes before a call to [`Parser::time_out`]. Returns
    /// `None` if no timeout is necessary.
    pub(crate) fn timeout(&self) -> Option<Duration> {
        if self.pending.is_empty() {
            return self.late.then_some(LATE_TIMEOUT);
        }
        match self.classify(&self.pending) {
            Prefix::Ambiguous if self.distinct_escape => Some(SEQUENCE_TIMEOUT),
            Prefix::Ambiguous if self.escape_acted || self.pending.len() == 1 => {
                Some(ESCAPE_TIMEOUT)
            }
            Prefix::Ambiguous => Some(SEQUENCE_TIMEOUT),
            Prefix::Complete(_) | Prefix::Escape | Prefix::Incomplete => None,
        }
    }

    /// Processes ambiguous bytes as typed text, because no more bytes have arrived in time.
    pub(crate) fn time_out(&mut self) -> Vec<TerminalInput> {
        self.late = self.pending == [ESC];
        if self.pending.is_empty() { Vec::new() } else { self.advance(true) }
    }

    /// Processes the complete inputs. With `escape`, the first byte is the Esc key.
    fn advance(&mut self, mut escape: bool) -> Vec<TerminalInput> {
        let pending = std::mem::take(&mut self.pending);
        let (mut inputs, mut rest) = (Vec::new(), pending.as_slice());
        while !rest.is_empty() {
            let prefix =
                if std::mem::take(&mut escape) { Prefix::Escape } else { self.classify(rest) };
            let length = match prefix {
                Prefix::Complete(length) => {
                    self.read(&rest[..length], &mut inputs);
                    length
                }
                Prefix::Escape => {
                    if !self.escape_acted {
                        inputs.extend(event(&[ESC]).map(TerminalInput::Event));
                    }
                    1
                }
                Prefix::Incomplete | Prefix::Ambiguous => break,
            };
            rest = &rest[length..];
            (self.searched, self.escape_acted) = (0, false);
        }
        if rest.starts_with(PASTE) {
            self.searched = rest.len();
        }
        self.pending = rest.to_vec();
        inputs
    }

    fn classify(&self, bytes: &[u8]) -> Prefix {
        match bytes {
            [] => Prefix::Incomplete,
            [ESC] | [ESC, b'O'] => Prefix::Ambiguous,
            [ESC, b'O', rest @ ..] => {
                let end = rest.iter().position(|byte| !byte.is_ascii_digit() && *byte != b';');
                end.map_or(Prefix::Incomplete, |end| Prefix::Complete(end + 3))
            }
            [ESC, b'[', rest @ ..] if bytes.starts_with(PASTE) => {
                let from = self.searched.saturating_sub(PASTE_END.len() + 2).min(rest.len());
                let mut windows = rest[from..].windows(PASTE_END.len());
                let end = windows.position(|window| window == PASTE_END);
                let length = |end| 2 + from + end + PASTE_END.len();
                end.map_or(Prefix::Incomplete, |end| Prefix::Complete(length(end)))
            }
            [ESC, b'[', rest @ ..] => control_sequence(rest),
            [ESC, kind @ (b']' | b'P' | b'X' | b'^' | b'_'), rest @ ..] => {
                string(*kind, rest, self.escape_acted)
            }
            [ESC, ESC, ..] => Prefix::Escape,
            [ESC, rest @ ..] => match character(rest) {
                Prefix::Complete(length) => Prefix::Complete(length + 1),
                prefix => prefix,
            },
            _ => character(bytes),
        }
    }

    /// Processes one complete input.
    fn read(&mut self, bytes: &[u8], inputs: &mut Vec<TerminalInput>) {
        match bytes {
            [ESC, b']', body @ ..] => inputs.extend(background(body)),
            [ESC, b'P' | b'X' | b'^' | b'_', _, ..] => {}
            [ESC, b'[', b'?', flags @ .., b'u'] => {
                self.distinct_escape = number(flags).is_some_and(|flags| flags & 1 == 1);
                inputs.push(TerminalInput::Keyboard { distinct_escape: self.distinct_escape });
            }
            [ESC, b'[', body @ .., last] if !is_action(body, *last) => {}
            [ESC, b'[', body @ .., b'u'] => {
                let position = position(body);
                let key = event(bytes).map(|key| as_in_other_terminals(key, position.as_ref()));
                inputs.extend(position.into_iter().chain(key.map(TerminalInput::Event)));
            }
            _ => inputs.extend(event(bytes).map(TerminalInput::Event)),
        }
    }
}

fn event(bytes: &[u8]) -> Option<Event> {
    to_crossterm(terminput::Event::parse_from(bytes).ok()??).ok()
}

/// Most terminals send the same byte for Ctrl-[ and Esc, and users rely on that. The same holds for Tab and Enter.
fn as_in_other_terminals(input: Event, position: Option<&TerminalInput>) -> Event {
    let Event::Key(key) = input else { return input };
    let code = match position {
        Some(TerminalInput::Position { typed, english }) if !typed.is_ascii() => {
            KeyCode::Char(*english)
        }
        _ => key.code,
    };
    let code = match (key.modifiers, code) {
        (KeyModifiers::CONTROL, KeyCode::Char('[')) => KeyCode::Esc,
        (KeyModifiers::CONTROL, KeyCode::Char('i')) => KeyCode::Tab,
        (KeyModifiers::CONTROL, KeyCode::Char('m')) => KeyCode::Enter,
        _ => return input,
    };
    Event::Key(KeyEvent { code, modifiers: KeyModifiers::NONE, ..key })
}

/// Classifies a control sequence by the bytes after `ESC [`.
fn control_sequence(body: &[u8]) -> Prefix {
    match body {
        [] | [b'['] => return Prefix::Ambiguous,
        // The function keys of the Linux console.
        [b'[', b'A'..=b'E', ..] => return Prefix::Complete(4),
        // The oldest mouse reports end with three bytes of any value.
        [b'M', rest @ ..] if rest.len() < 3 => return Prefix::Incomplete,
        [b'M', ..] => return Prefix::Complete(6),
        // No sequence begins like this.
        [b'[' | b' '..=b'/', ..] => return Prefix::Escape,
        _ => {}
    }
    let Some(end) = body.iter().position(|byte| !(b' '..=b'?').contains(byte)) else {
        return Prefix::Incomplete;
    };
    match body[end] {
        // Every report and most keys have parameters. These are the keys without them.
        last if end == 0 && !b"ABCDEFHIOPQRSZ".contains(&last) => Prefix::Escape,
        b'@'..=b'~' => Prefix::Complete(end + 3),
        // Another input has interrupted the sequence.
        _ => Prefix::Complete(end + 2),
    }
}

/// Classifies a string by the bytes after its first two. `ESC \` or the bell ends a string. `late`
/// tells whether the Esc of the string has already acted as a key.
fn string(kind: u8, body: &[u8], late: bool) -> Prefix {
    let known = match kind {
        b']' => body.first().is_some_and(u8::is_ascii_digit),
        b'P' => body.first().is_some_and(|byte| (b'!'..=b'?').contains(byte)),
        b'_' => body.first() == Some(&b'G'),
        _ => false,
    };
    let open = match known {
        true => Prefix::Incomplete,
        // The user presses or holds one of these keys.
        false if late && !body.is_empty() => Prefix::Escape,
        false => Prefix::Ambiguous,
    };
    let Some(end) = body.iter().position(u8::is_ascii_control) else { return open };
    match &body[end..] {
        [BELL, ..] => Prefix::Complete(end + 3),
        [ESC, b'\\', ..] => Prefix::Complete(end + 4),
        [ESC] => open,
        // A string has no control characters, so the user has pressed a key.
        _ if known => Prefix::Complete(end + 2),
        _ => Prefix::Escape,
    }
}

/// Classifies one UTF-8 character. An invalid byte counts as a complete input.
fn character(bytes: &[u8]) -> Prefix {
    let length = match bytes[0] {
        0xC2..=0xDF => 2,
        0xE0..=0xEF => 3,
        0xF0..=0xF4 => 4,
        _ => 1,
    };
    let follow = bytes[1..].iter().take(length - 1).take_while(|byte| **byte & 0xC0 == 0x80);
    match 1 + follow.count() {
        count if count == length => Prefix::Complete(length),
        count if count == bytes.len() => Prefix::Incomplete,
        _ => Prefix::Complete(1),
    }
}

/// Whether a control sequence is an action of the user, and not a report. `body` holds the
/// parameters, and `last` is the final byte.
fn is_action(body: &[u8], last: u8) -> bool {
    let plain = body.iter().all(|byte| (b'0'..=b';').contains(byte));
    let mut parameters = body.strip_prefix(b"<").unwrap_or(body).split(|byte| *byte == b';');
    match last {
        _ if body.starts_with(b"M") => body[2..].iter().chain([&last]).all(|byte| *byte > b' '),
        _ if body == b"[" => true,
        b'~' if body.starts_with(b"200~") => true,
        // Rows and columns count from 1. A click at 0 is invalid.
        b'M' | b'm' if plain || body.starts_with(b"<") => {
            let counts = |(index, part)| number(part).is_some_and(|part| index == 0 || part > 0);
            parameters.enumerate().all(counts)
        }
        b'~' | b'u' => plain,
        // With parameters, this is a report of the cursor position.
        b'R' => body.is_empty(),
        b'A'..=b'F' | b'H' | b'P' | b'Q' | b'S' | b'Z' => {
            plain && matches!(parameters.next(), Some(b"" | b"1"))
        }
        _ => false,
    }
}

/// Parses the report of the background colour, such as `11;rgb:0000/0000/0000`.
fn background(body: &[u8]) -> Option<TerminalInput> {
    let color = body.strip_prefix(b"11;")?;
    let end = color.iter().position(u8::is_ascii_control)?;
    let color = xterm_color::Color::parse(&color[..end]).ok()?;
    Some(TerminalInput::Background(color.perceived_lightness()))
}

/// Parses the position of a key on an English keyboard, if the terminal reports it:
/// `code:shifted:english;…`.
fn position(body: &[u8]) -> Option<TerminalInput> {
    let mut codes = body.split(|byte| *byte == b';').next()?.split(|byte| *byte == b':');
    let typed = char::from_u32(number(codes.next()?)?)?;
    let english = char::from_u32(number(codes.nth(1)?)?)?;
    Some(TerminalInput::Position { typed, english })
}

fn number(digits: &[u8]) -> Option<u32> {
    std::str::from_utf8(digits).ok()?.parse().ok()
}

const ESC: u8 = 0x1B;
const BELL: u8 = 0x07;
const PASTE: &[u8] = b"\x1b[200~";
const PASTE_END: &[u8] = b"\x1b[201~";

/// The time limit for the byte after an Esc. The user does not notice a delay of this length.
const ESCAPE_TIMEOUT: Duration = Duration::from_millis(50);

/// The time limit for the rest of a sequence if its first two or more bytes could also be typed
/// text.
const SEQUENCE_TIMEOUT: Duration = Duration::from_millis(500);

/// The time limit for the rest of a sequence whose Esc has already acted as a key.
const LATE_TIMEOUT: Duration = Duration::from_secs(2);

#[cfg(test)]
mod tests;
