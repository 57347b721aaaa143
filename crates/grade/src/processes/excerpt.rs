//! The beginning and the end of many lines.

use epaxos_observe::text::count::counted;

/// Lines as a program wrote them. If they are too many, a note replaces the middle.
#[derive(Clone, Debug, Default)]
pub(crate) struct Excerpt {
    lines: Vec<String>,
    omitted: usize,
}

impl Excerpt {
    pub(crate) fn add(&mut self, line: &str) {
        self.lines.push(line.to_owned());
        if self.lines.len() > FIRST_LINES + LAST_LINES {
            self.lines.remove(FIRST_LINES);
            self.omitted += 1;
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.lines.len() + self.omitted
    }

    pub(crate) fn into_lines(mut self) -> Vec<String> {
        if self.omitted > 0 {
            self.lines.insert(FIRST_LINES, format!("[{} omitted]", counted(self.omitted, "line")));
        }
        self.lines
    }
}

const FIRST_LINES: usize = 30;

const LAST_LINES: usize = 12;
