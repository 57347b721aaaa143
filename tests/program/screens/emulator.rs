//! A terminal emulator with configurable character widths. Like a real terminal, it clears a whole
//! wide character when a write covers one half of it.

use std::cell::RefCell;
use std::io;
use std::io::Write;
use std::rc::Rc;

use vte::{Params, Parser, Perform};

/// Returns the number of columns that the terminal uses for a character.
pub type Width = fn(char) -> usize;

/// The cells of a terminal, and its cursor.
struct Cells {
    width: Width,
    rows: Vec<Vec<String>>,
    /// The column and row of the cursor.
    cursor: (usize, usize),
}

impl Cells {
    /// Blanks a cell and the other half of a wide character in it. An empty string marks the second
    /// half.
    fn blank(&mut self, column: usize, row: usize) {
        let cells = &mut self.rows[row];
        if cells[column].is_empty() {
            " ".clone_into(&mut cells[column - 1]);
        }
        if cells.get(column + 1).is_some_and(String::is_empty) {
            " ".clone_into(&mut cells[column + 1]);
        }
        " ".clone_into(&mut cells[column]);
    }
}

impl Perform for Cells {
    fn print(&mut self, c: char) {
        let width = (self.width)(c);
        let (column, row) = self.cursor;
        if width == 0 {
            let before = column.checked_sub(1);
            let before = before.map(|it| if self.rows[row][it].is_empty() { it - 1 } else { it });
            if let Some(before) = before {
                self.rows[row][before].push(c);
            }
            return;
        }
        if column + width > self.rows[row].len() {
            assert!(row + 1 < self.rows.len(), "the screen scrolls because of {c:?}");
            self.cursor = (0, row + 1);
            return self.print(c);
        }
        for covered in column..column + width {
            self.blank(covered, row);
        }
        self.rows[row][column] = c.to_string();
        for covered in column + 1..column + width {
            self.rows[row][covered].clear();
        }
        self.cursor.0 += width;
    }

    fn csi_dispatch(&mut self, parameters: &Params, _: &[u8], _: bool, action: char) {
        let mut parameters = parameters.iter().map(|parameter| usize::from(parameter[0]));
        let mut next = || parameters.next().unwrap_or(0);
        match (action, self.cursor.1) {
            ('H', _) => {
                let row = next().max(1) - 1;
                self.cursor = (next().max(1) - 1, row);
            }
            ('K', row) => {
                assert_eq!(next(), 2, "only whole lines are cleared");
                self.rows[row].fill(" ".to_owned());
            }
            ('J', _) => self.rows.iter_mut().for_each(|row| row.fill(" ".to_owned())),
            _ => {}
        }
    }
}

/// A terminal that interprets the bytes written to it. Clones share the same cells.
#[derive(Clone)]
pub struct Emulator(Rc<RefCell<(Parser, Cells)>>);

impl Emulator {
    pub fn new((columns, rows): (u16, u16), width: Width) -> Self {
        let rows = vec![vec![" ".to_owned(); columns.into()]; rows.into()];
        Self(Rc::new(RefCell::new((Parser::new(), Cells { width, rows, cursor: (0, 0) }))))
    }

    /// Returns the text of each cell, row by row.
    pub fn rows(&self) -> Vec<Vec<String>> {
        self.0.borrow().1.rows.clone()
    }
}

impl Write for Emulator {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let (parser, cells) = &mut *self.0.borrow_mut();
        parser.advance(cells, bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
