//! The points of a class, as a table and as CSV.

use std::fmt;

use unicode_width::UnicodeWidthStr;

use crate::grade::gradebook::spreadsheet::{text_cell, with_byte_order_mark};
use crate::inbox::Notes;

/// The points of each submission for each task.
pub(crate) struct MarkSheet {
    /// The name of each task, and its maximum.
    pub columns: Vec<(String, u32)>,
    pub rows: Vec<SheetRow>,
    /// A sentence about each file that belongs to no row.
    pub unread: Vec<String>,
}

/// The results of a submission.
pub(crate) struct SheetRow {
    pub name: String,
    /// The points for each task. `None` if there was nothing to judge.
    pub points: Vec<Option<u32>>,
    /// Why it has lost points.
    pub reasons: Vec<String>,
    pub notes: Notes,
    /// Further lines below the table.
    pub remarks: Vec<String>,
}

impl SheetRow {
    fn total(&self) -> u32 {
        self.points.iter().flatten().sum()
    }

    /// Returns the reasons in one line. A file that has not counted matters only if points are lost or in doubt.
    fn summary(&self) -> String {
        if self.reasons.is_empty() && self.notes.doubts.is_empty() {
            return String::new();
        }
        let all = self.reasons.iter().chain(self.notes.all()).map(|reason| in_one_line(reason));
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

    /// Returns CSV with one line for each submission.
    pub(crate) fn to_csv(&self) -> anyhow::Result<Vec<u8>> {
        let mut writer = csv::Writer::from_writer(Vec::new());
        let tasks = self.columns.iter().map(|(name, _)| name.as_str());
        let head = ["submission", "points", "maximum"].into_iter().chain(tasks);
        writer.write_record(head.chain(["reasons"]).map(text_cell))?;
        for row in &self.rows {
            let sums = [text_cell(&row.name), row.total().to_string(), self.maximum().to_string()];
            let points = row.points.iter().map(|points| points.unwrap_or(0).to_string());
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
        let cell = |points: &Option<u32>| points.map_or("–".to_owned(), |own| own.to_string());
        for row in &self.rows {
            lines.push(line(&row.name, row.points.iter().map(cell), row.total().to_string()));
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
            write_section(
                f,
                &row.name,
                row.reasons.iter().chain(row.notes.all()).chain(&row.remarks),
            )?;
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
