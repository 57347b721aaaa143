//! The window with the output of a command.

use crate::cells::text;
use crate::widgets::list::ListState;

/// The output of a command, and the scroll position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandOutput {
    /// The command.
    pub title: String,
    /// The lines of the output.
    pub lines: Vec<String>,
    /// The scroll position, in wrapped lines.
    pub place: ListState,
    /// The lines, wrapped to the width of the window.
    wrapped: Vec<String>,
    /// The width, in columns, for which the lines are wrapped.
    columns: usize,
}

impl CommandOutput {
    /// Creates a window at the start of the output.
    pub(crate) fn new(title: String, lines: Vec<String>) -> Self {
        Self { title, lines, place: ListState::default(), wrapped: Vec::new(), columns: 0 }
    }

    /// Returns the wrapped lines.
    pub fn shown(&self) -> &[String] {
        &self.wrapped
    }

    /// Adapts the output to the size of the window. Wraps the lines only if the width has changed,
    /// because a line can be as long as the run.
    pub(crate) fn sync(&mut self, columns: usize, rows: usize) {
        if self.columns != columns {
            self.columns = columns;
            self.wrapped = self.lines.iter().flat_map(|line| text::fold(line, columns)).collect();
        }
        self.place.clamp_offset(self.wrapped.len(), rows);
    }
}
