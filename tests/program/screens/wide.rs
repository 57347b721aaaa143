//! Text whose width differs between terminals. It stays in its cells and leaves no traces when it
//! disappears.

use std::cell::Cell;

use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::chrome::render;
use epaxos_tui::tui::canvas::{Canvas, has_certain_width};
use epaxos_tui::tui::log_pane;
use ratatui::backend::CrosstermBackend;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::{Frame, Terminal, TerminalOptions, Viewport};
use unicode_width::UnicodeWidthChar;

use super::emulator::{Emulator, Width};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// Flags, joined and coloured emoji, variation selectors, combining marks, right-to-left letters,
/// and invisible characters.
const AWKWARD: [&str; 18] = [
    "🇩🇪",
    "🇩🇪🇫🇷🇯🇵",
    "🏴\u{E0067}\u{E0062}\u{E0065}\u{E006E}\u{E0067}\u{E007F}",
    "👨\u{200D}👩\u{200D}👧\u{200D}👦",
    "👍🏽",
    "❤\u{FE0F}",
    "1\u{FE0F}\u{20E3}",
    "☺",
    "e\u{301}\u{302}",
    "a\u{2028}b",
    "a\u{2029}b",
    "a\u{200B}b",
    "a\u{202E}b\u{202C}",
    "שלום",
    "السلام",
    "क्षत्रिय",
    "ｶﾞ",
    "漢字",
];

fn by_character(c: char) -> usize {
    c.width().unwrap_or(0)
}

/// The widths of an old terminal, which draws every emoji in one column.
fn narrow(c: char) -> usize {
    if c >= '\u{1F000}' { 1 } else { by_character(c) }
}

/// The widths of a terminal that reserves columns for every unknown character.
fn generous(c: char) -> usize {
    match c {
        '\u{1F000}'.. | '\u{2600}'..='\u{27BF}' if c != '✓' && c != '✗' => 2,
        '\u{200B}'..='\u{200F}' | '\u{2028}'..='\u{202E}' | '\u{FE0F}' | '\u{20E3}' => 1,
        _ => by_character(c),
    }
}

const WIDTHS: [(&str, Width); 3] =
    [("by character", by_character), ("narrow", narrow), ("generous", generous)];

/// A terminal that receives one frame after another.
struct Screen {
    size: (u16, u16),
    width: Width,
    emulator: Emulator,
    canvas: Canvas<Emulator>,
}

impl Screen {
    fn new(size: (u16, u16), width: Width) -> Self {
        let emulator = Emulator::new(size, width);
        let canvas = Canvas::new(emulator.clone(), size).unwrap();
        Self { size, width, emulator, canvas }
    }

    /// Draws a frame and checks that the result is the same as on an empty terminal.
    fn draw(&mut self, context: &str, render: impl Fn(&mut Frame)) {
        self.canvas.draw(&render).unwrap();
        let mut fresh = Self::new(self.size, self.width);
        fresh.canvas.draw(&render).unwrap();
        let rows = self.emulator.rows().into_iter().zip(fresh.emulator.rows());
        for (row, (actual, expected)) in rows.enumerate() {
            assert_eq!(actual.concat(), expected.concat(), "{context}, row {row}");
            assert_eq!(actual, expected, "{context}, row {row}");
        }
    }
}

#[test]
fn every_screen_looks_the_same_as_on_an_empty_terminal() {
    let puts = AWKWARD.iter().enumerate().map(|(index, text)| {
        // The text appears between other text and at the end of a line.
        format!("put '{text}' '{}{text}'", "v".repeat(index))
    });
    let puts: Vec<_> = puts.collect();
    let lines: Vec<&str> = puts.iter().map(String::as_str).collect();
    for size in [(120, 40), (80, 24)] {
        let mut user = User::with(ScriptedCluster::after(&lines), size);
        user.app = user.app.with_log(log_pane());
        user.send(ScreenEvent::Frame);
        let mut screens = WIDTHS.map(|(name, width)| (name, Screen::new(size, width)));
        for keys in ["5", "1", "2", "5 j j", "3", "4", "5", "8", "7", "5 ?", "Esc 2", "1", "5", "6"]
        {
            user.press(keys);
            for (name, screen) in &mut screens {
                let context = format!("{keys} at {size:?}, {name}");
                screen.draw(&context, |frame| render(frame, &user.app));
            }
        }
    }
}

#[test]
fn adjacent_text_keeps_its_position() {
    const SIZE: (u16, u16) = (24, 3);
    for (name, width) in WIDTHS {
        for text in AWKWARD {
            let mut screen = Screen::new(SIZE, width);
            for column in (0..SIZE.0).rev().chain([3, 8]) {
                let context = format!("{text} in column {column}, {name}");
                screen.draw(&context, |frame| {
                    frame.buffer_mut().set_string(column, 1, text, Style::new());
                });
                screen.draw(&context, |frame| {
                    let buffer = frame.buffer_mut();
                    buffer.set_string(0, 1, "beside", Style::new());
                    buffer.set_string(column, 1, text, Style::new());
                });
                let end = Cell::new(0);
                screen.draw(&context, |frame| {
                    let buffer = frame.buffer_mut();
                    let (next, _) = buffer.set_stringn(column, 1, text, usize::MAX, Style::new());
                    end.set(next);
                    buffer.set_string(end.get(), 1, "end", Style::new());
                });
                if end.get() + 3 <= SIZE.0 {
                    let row = &screen.emulator.rows()[1][usize::from(end.get())..];
                    assert_eq!(row[..3], ["e", "n", "d"], "{context}: {row:?}");
                }
                screen.draw(&context, |_| {});
            }
        }
    }
}

/// The defect that [`Canvas`] avoids: on a terminal that draws a flag as two letters, ratatui alone
/// leaves the second letter on the screen.
#[test]
fn ratatui_alone_leaves_half_of_a_flag() {
    let emulator = Emulator::new((8, 1), by_character);
    let viewport = Viewport::Fixed(Rect::new(0, 0, 8, 1));
    let backend = CrosstermBackend::new(emulator.clone());
    let mut terminal = Terminal::with_options(backend, TerminalOptions { viewport }).unwrap();
    for text in ["🇩🇪", "a"] {
        terminal.draw(|frame| frame.buffer_mut().set_string(0, 0, text, Style::new())).unwrap();
    }
    assert_eq!(emulator.rows()[0].concat().trim_end(), "a🇪");
}

/// Only text from the user needs whole rows to be redrawn.
#[test]
fn the_app_itself_uses_only_characters_of_certain_width() {
    let mut user = User::conflict((120, 40));
    user.app = user.app.with_log(log_pane());
    user.send(ScreenEvent::Frame);
    for keys in ["1", "2", "h", "3", "m", "t", "4", "5", "6", "7", "8", "w", "?", "Esc ["] {
        user.press(keys);
        for cell in &user.buffer().content {
            assert!(has_certain_width(cell.symbol()), "{:?} after {keys}", cell.symbol());
        }
    }
}
