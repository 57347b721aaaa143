//! Writes frames to the terminal correctly, even if the terminal has other character widths.
//!
//! Terminals disagree about the width of some text: flags, joined emoji, and characters that are
//! newer than the terminal. Such text would shift the rest of its row, and parts of it would remain
//! after it disappears. Therefore, when a row with such text changes, the canvas clears the line
//! and draws the whole row, and sets the cursor position after each cell of uncertain width. The
//! row then depends only on its own cells, not on earlier frames.

use std::io;
use std::io::Write;
use std::iter;

use ratatui::backend::{Backend, ClearType, CrosstermBackend, WindowSize};
use ratatui::buffer::{Buffer, Cell, CellDiffOption, CellWidth};
use ratatui::crossterm::cursor::{Hide, MoveTo, Show};
use ratatui::crossterm::queue;
use ratatui::crossterm::terminal::{
    BeginSynchronizedUpdate, Clear, ClearType as CrosstermClearType, EndSynchronizedUpdate,
};
use ratatui::layout::{Position, Rect, Size};
use ratatui::{Frame, Terminal};
use unicode_width::UnicodeWidthChar;

/// The drawing area of the terminal.
#[derive(Debug)]
pub struct Canvas<W: Write> {
    terminal: Terminal<CellWriter<W>>,
    /// The last content of each row that has text of uncertain width; `None` for other rows.
    rows: Vec<Option<Vec<Cell>>>,
}

impl<W: Write> Canvas<W> {
    /// Creates a canvas with a width in columns and a height in rows. `writer` leads to the
    /// terminal.
    pub fn new(writer: W, (width, height): (u16, u16)) -> io::Result<Self> {
        let size = Size { width, height };
        let terminal = Terminal::new(CellWriter {
            writer,
            size,
            cells: Vec::new(),
            cursor: None,
            shown_cursor: None,
        })?;
        Ok(Self { terminal, rows: Vec::new() })
    }

    /// Changes the size. The next frame draws every cell.
    ///
    /// `Terminal::clear` is no alternative: it asks the terminal for the cursor position, and the
    /// monitor's input reader would take the answer.
    pub(crate) fn resize(&mut self, (width, height): (u16, u16)) -> io::Result<()> {
        let size = Size { width, height };
        self.terminal.backend_mut().size = size;
        self.rows.clear();
        self.terminal.resize(Rect::from((Position::ORIGIN, size)))
    }

    /// Draws a frame. Writes only the differences from the last one.
    pub fn draw(&mut self, render: impl FnOnce(&mut Frame)) -> io::Result<()> {
        let rows = &mut self.rows;
        let drawn = self.terminal.draw(|frame| {
            render(frame);
            select_rows(frame.buffer_mut(), rows);
        });
        drawn.map(|_| ())
    }
}

/// Marks the rows to draw completely, and those among them that have not changed. `rows` holds the
/// rows that were drawn completely in the last frame.
fn select_rows(buffer: &mut Buffer, rows: &mut Vec<Option<Vec<Cell>>>) {
    let width = usize::from(buffer.area.width).max(1);
    rows.resize(buffer.content.len() / width, None);
    for (drawn, cells) in rows.iter_mut().zip(buffer.content.chunks_mut(width)) {
        let uncertain = cells.iter().any(|cell| !has_certain_width(cell.symbol()));
        if uncertain {
            fit(cells);
        }
        let option = match &*drawn {
            None if !uncertain => continue,
            Some(before) if before[..] == *cells => CellDiffOption::Skip,
            _ => {
                *drawn = uncertain.then(|| cells.to_vec());
                CellDiffOption::AlwaysUpdate
            }
        };
        for cell in cells {
            cell.set_diff_option(option);
        }
    }
}

/// Replaces symbols that could exceed the end of the row, and invisible characters.
fn fit(cells: &mut [Cell]) {
    let width = cells.len();
    for (index, cell) in cells.iter_mut().enumerate() {
        let symbol = cell.symbol();
        let first = symbol.chars().next().unwrap_or(' ');
        let available = width - index;
        if has_certain_width(symbol) || (!is_invisible(first) && width_max(symbol) <= available) {
            continue;
        }
        let fits = !is_invisible(first) && char_width_max(first) <= available;
        cell.set_char(if fits { first } else { REPLACEMENT });
    }
}

/// Whether a symbol has the same width in every terminal. This holds for common letters and for the
/// characters that the screens use.
pub fn has_certain_width(symbol: &str) -> bool {
    // Most cells of a frame end here.
    if symbol.len() == 1 {
        return true;
    }
    let mut chars = symbol.chars();
    symbol.is_ascii()
        || match (chars.next(), chars.next()) {
            (Some(c), None) => matches!(c,
                '¡'..='¬' | '®'..='ʯ' | 'Ͱ'..='҂' | 'Ҋ'..='ԯ' // Latin, Greek and Cyrillic letters.
                | '‐'..='‧' | '‰'..='›' | '←'..='⇿' | '∀'..='⋿' | '─'..='◼' | '✓' | '✗'
                | '⠀'..='⣿' // Braille, which diagrams consist of.
                | '、'..='〗' | 'ぁ'..='ゖ' | 'ァ'..='ヺ' | '一'..='鿋' | '가'..='힣'),
            _ => false,
        }
}

/// Whether a character is invisible but could take columns.
fn is_invisible(c: char) -> bool {
    c.width().is_none_or(|width| width == 0)
        || matches!(
            c,
            '\u{AD}' | '\u{2028}' | '\u{2029}' | '\u{115F}' | '\u{3164}' | '\u{FFA0}' | '\u{FFF9}'
                ..='\u{FFFB}'
        )
}

/// Returns the maximum width of a symbol in any terminal, in columns.
fn width_max(symbol: &str) -> usize {
    symbol.chars().map(char_width_max).sum()
}

fn char_width_max(c: char) -> usize {
    match c.width() {
        // A terminal that does not support a joiner or a modifier of emoji shows it as a character.
        Some(0) if matches!(c, '\u{200B}'..='\u{20FF}' | '\u{FE00}'..='\u{FE0F}') => 1,
        Some(0) if c < '\u{1F000}' => 0,
        None => 0,
        // Letters are narrow, except in wide scripts. Other signs can appear as emoji.
        Some(1) if c.is_alphabetic() && c < '\u{1F000}' => 1,
        Some(_) => 2,
    }
}

/// Replaces a character that cannot be shown.
const REPLACEMENT: char = '?';

/// Collects a frame, and writes it at once. Without synchronized output, a visible cursor would jump to
/// each changed cell.
#[derive(Debug)]
struct CellWriter<W: Write> {
    writer: W,
    size: Size,
    /// The bytes that draw the next frame.
    cells: Vec<u8>,
    /// The place of the cursor in the next frame, and in the last one. `None` if it is hidden.
    cursor: Option<Position>,
    shown_cursor: Option<Position>,
}

impl<W: Write> Backend for CellWriter<W> {
    type Error = io::Error;

    /// Writes the cells in runs. A run ends after a cell of uncertain width, because the inner
    /// backend sets the cursor position at the start of each run.
    fn draw<'a, I>(&mut self, cells: I) -> io::Result<()>
    where
        I: Iterator<Item = (u16, u16, &'a Cell)>,
    {
        // The row that is being drawn completely, and the end of its last cell.
        let (mut row, mut covered) = (None, 0);
        let is_whole = |cell: &Cell| cell.diff_option == CellDiffOption::AlwaysUpdate;
        let mut cells = cells.peekable();
        while let Some((x, y, cell)) = cells.next() {
            if is_whole(cell) {
                if row != Some(y) {
                    queue!(self.cells, MoveTo(0, y), Clear(CrosstermClearType::CurrentLine))?;
                    (row, covered) = (Some(y), 0);
                }
                if x < covered {
                    continue;
                }
            }
            let mut last = (x, cell);
            let run = iter::from_fn(|| {
                covered = last.0 + last.1.cell_width();
                if !has_certain_width(last.1.symbol()) {
                    return None;
                }
                let next = cells.next_if(|(x, next_y, cell)| {
                    !is_whole(cell) || (row == Some(*next_y) && *x >= covered)
                })?;
                last = (next.0, next.2);
                Some(next)
            });
            CrosstermBackend::new(&mut self.cells).draw(iter::once((x, y, cell)).chain(run))?;
        }
        Ok(())
    }

    fn hide_cursor(&mut self) -> io::Result<()> {
        self.cursor = None;
        Ok(())
    }

    fn show_cursor(&mut self) -> io::Result<()> {
        self.cursor.get_or_insert_default();
        Ok(())
    }

    fn get_cursor_position(&mut self) -> io::Result<Position> {
        Ok(self.cursor.unwrap_or_default())
    }

    fn set_cursor_position<P: Into<Position>>(&mut self, position: P) -> io::Result<()> {
        self.cursor = Some(position.into());
        Ok(())
    }

    fn clear(&mut self) -> io::Result<()> {
        self.clear_region(ClearType::All)
    }

    fn clear_region(&mut self, region: ClearType) -> io::Result<()> {
        CrosstermBackend::new(&mut self.cells).clear_region(region)
    }

    fn size(&self) -> io::Result<Size> {
        Ok(self.size)
    }

    fn window_size(&mut self) -> io::Result<WindowSize> {
        Ok(WindowSize { columns_rows: self.size, pixels: Size::ZERO })
    }

    fn flush(&mut self) -> io::Result<()> {
        if self.cells.is_empty() && self.cursor == self.shown_cursor {
            return Ok(());
        }
        let mut frame = Vec::new();
        queue!(frame, BeginSynchronizedUpdate, Hide)?;
        frame.append(&mut self.cells);
        if let Some(Position { x, y }) = self.cursor {
            queue!(frame, MoveTo(x, y), Show)?;
        }
        queue!(frame, EndSynchronizedUpdate)?;
        self.shown_cursor = self.cursor;
        self.writer.write_all(&frame)?;
        self.writer.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Records each call of `write`.
    struct Writes(Vec<String>);

    impl Write for Writes {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.push(String::from_utf8_lossy(bytes).into_owned());
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_frame_is_one_write_with_a_hidden_cursor_and_an_equal_one_is_none() {
        let mut canvas = Canvas::new(Writes(Vec::new()), (80, 24)).unwrap();
        canvas.resize((60, 16)).unwrap();
        for column in [3, 3, 4] {
            let render = |frame: &mut Frame| {
                frame.render_widget("text", frame.area());
                frame.set_cursor_position((column, 0));
            };
            canvas.draw(render).unwrap();
        }
        let writes = &canvas.terminal.backend().writer.0;
        let [first, moved] = &writes[..] else { panic!("{writes:?}") };
        assert!(first.starts_with("\x1b[?2026h\x1b[?25l") && first.contains("text"), "{first:?}");
        assert!(first.ends_with("\x1b[1;4H\x1b[?25h\x1b[?2026l"), "{first:?}");
        assert_eq!(moved, "\x1b[?2026h\x1b[?25l\x1b[1;5H\x1b[?25h\x1b[?2026l");
    }
}
