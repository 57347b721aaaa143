//! The points of a class, as a table and as CSV.

use std::fmt;

use unicode_width::UnicodeWidthStr;

use crate::gradebook::spreadsheet::{text_cell, with_byte_order_mark};
use crate::inbox::Notes;
use epaxos_observe::text::count::counted;

/// The points of each submission for each task.
pub struct MarkSheet {
    /// The name of each task, and its maximum.
    pub columns: Vec<(String, u32)>,
    pub rows: Vec<SheetRow>,
    /// A sentence about each file that belongs to no row.
    pub unread: Vec<String>,
}

/// The mark for one task, or for all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    Points(u32),
    /// There was nothing to judge, which gives no points.
    Missing,
    /// No number may be imported. What was judged has earned this many points.
    InDoubt(u32),
}

impl Mark {
    /// Returns the points that what was judged has earned.
    pub(crate) fn so_far(self) -> u32 {
        match self {
            Self::Points(points) | Self::InDoubt(points) => points,
            Self::Missing => 0,
        }
    }

    /// Returns the points, unless they are in doubt.
    pub(crate) fn certain(self) -> Option<u32> {
        (!matches!(self, Self::InDoubt(_))).then(|| self.so_far())
    }

    fn cell(self) -> String {
        self.certain().map(|points| points.to_string()).unwrap_or_default()
    }
}

impl fmt::Display for Mark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Points(points) => write!(f, "{points}"),
            Self::Missing => f.write_str("–"),
            Self::InDoubt(_) => f.write_str("?"),
        }
    }
}

/// The results of a submission.
pub struct SheetRow {
    pub name: String,
    /// The mark for each task, if the row's files are not in doubt.
    pub points: Vec<Mark>,
    /// Why it has lost points.
    pub reasons: Vec<String>,
    pub notes: Notes,
    /// Further lines below the table.
    pub remarks: Vec<String>,
}

impl SheetRow {
    /// Returns the mark for each task. A doubt about the files concerns them all.
    pub(crate) fn marks(&self) -> impl Iterator<Item = Mark> {
        let is_certain = self.notes.doubts.is_empty();
        let mark = move |own: &Mark| if is_certain { *own } else { Mark::InDoubt(own.so_far()) };
        self.points.iter().map(mark)
    }

    pub(crate) fn total(&self) -> Mark {
        let sum = self.marks().map(Mark::so_far).sum();
        let is_certain =
            self.notes.doubts.is_empty() && self.marks().all(|mark| mark.certain().is_some());
        if is_certain { Mark::Points(sum) } else { Mark::InDoubt(sum) }
    }

    /// Returns the sentences about the row. The first one says if its mark is in doubt.
    pub(crate) fn sentences(&self) -> Vec<String> {
        let doubt = match self.total() {
            Mark::InDoubt(points) => {
                Some(format!("in doubt, with {} so far", counted(points, "point")))
            }
            _ => None,
        };
        doubt.into_iter().chain(self.reasons.iter().chain(self.notes.all()).cloned()).collect()
    }

    /// Returns the sentences in one line. A file that has not counted matters only if points are lost or in doubt.
    fn summary(&self) -> String {
        let is_plain = self.reasons.is_empty() && self.notes.choices.is_empty();
        if is_plain && self.total().certain().is_some() {
            return String::new();
        }
        let all = self.sentences().into_iter().map(|sentence| in_one_line(&sentence));
        let mut line = all.collect::<Vec<_>>().join("; ");
        if line.len() > CELL_BYTES_MAX {
            line.truncate(line.floor_char_boundary(CELL_BYTES_MAX));
            line += " ... the table has the rest";
        }
        line
    }
}

/// Shortens the error output after a sentence. A compiler begins with the cause, and a traceback ends with it.
fn in_one_line(reason: &str) -> String {
    match &reason.lines().map(str::trim).collect::<Vec<_>>()[..] {
        [sentence, first, _, .., last] => format!("{sentence} {first} ... {last}"),
        few => few.join(" "),
    }
}

impl MarkSheet {
    fn maximum(&self) -> u32 {
        self.columns.iter().map(|(_, maximum)| maximum).sum()
    }

    /// Returns the number of rows without a total.
    pub fn in_doubt(&self) -> usize {
        self.rows.iter().filter(|row| row.total().certain().is_none()).count()
    }

    /// Returns CSV with one line for each submission.
    pub fn to_csv(&self) -> anyhow::Result<Vec<u8>> {
        let mut writer = csv::Writer::from_writer(Vec::new());
        let tasks = self.columns.iter().map(|(name, _)| name.as_str());
        let head = ["submission", "points", "maximum"].into_iter().chain(tasks);
        writer.write_record(head.chain(["reasons"]).map(text_cell))?;
        for row in &self.rows {
            let sums = [text_cell(&row.name), row.total().cell(), self.maximum().to_string()];
            let points = row.marks().map(Mark::cell);
            // An arrow alone should not give the file a byte order mark.
            let reasons = text_cell(&row.summary().replace('→', "->"));
            writer.write_record(sums.into_iter().chain(points).chain([reasons]))?;
        }
        Ok(with_byte_order_mark(writer.into_inner()?))
    }
}

impl fmt::Display for MarkSheet {
    /// Writes a table of the points, and below it the reasons for lost points.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let heads = self.columns.iter().map(|(name, _)| name.clone());
        let mut lines = vec![line("submission", heads, "points".to_owned())];
        for row in &self.rows {
            lines.push(line(
                &row.name,
                row.marks().map(|mark| mark.to_string()),
                row.total().to_string(),
            ));
        }
        let maximum = self.columns.iter().map(|(_, maximum)| maximum.to_string());
        lines.push(line("maximum", maximum, self.maximum().to_string()));
        let width = |column: usize| lines.iter().map(|line| line[column].width()).max();
        let widths: Vec<_> = (0..self.columns.len() + 2).filter_map(width).collect();
        for line in &lines {
            for (column, (cell, width)) in line.iter().zip(&widths).enumerate() {
                let space = " ".repeat(width - cell.width());
                match column {
                    0 => write!(f, "{cell}{space}")?,
                    _ => write!(f, "  {space}{cell}")?,
                }
            }
            writeln!(f)?;
        }
        for row in &self.rows {
            write_section(f, &row.name, row.sentences().iter().chain(&row.remarks))?;
        }
        write_section(f, "Not read", self.unread.iter())
    }
}

fn write_section<'a>(
    f: &mut fmt::Formatter<'_>,
    title: &str,
    notes: impl Iterator<Item = &'a String>,
) -> fmt::Result {
    let mut lines = notes.flat_map(|note| note.lines()).peekable();
    if lines.peek().is_some() {
        writeln!(f, "\n{title}")?;
    }
    lines.try_for_each(|line| writeln!(f, "  {line}"))
}

fn line(name: &str, cells: impl Iterator<Item = String>, sum: String) -> Vec<String> {
    [name.to_owned()].into_iter().chain(cells).chain([sum]).collect()
}

/// A cell of Excel holds 32,767 characters.
const CELL_BYTES_MAX: usize = 32_000;
