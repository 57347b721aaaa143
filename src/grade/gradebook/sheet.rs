//! The points of a class, as a table and as CSV.

use std::fmt;

use unicode_width::UnicodeWidthStr;

use crate::grade::gradebook::spreadsheet::{text_cell, with_byte_order_mark};

/// The points of each submission for each task.
pub struct MarkSheet {
    /// The name of each task, and its maximum.
    pub columns: Vec<(String, u32)>,
    pub rows: Vec<SheetRow>,
}

/// The results of a submission.
pub struct SheetRow {
    pub name: String,
    /// The points for each task. `None` if there was nothing to judge.
    pub points: Vec<Option<u32>>,
    /// Why it has lost points.
    pub reasons: Vec<String>,
    /// Further lines below the table.
    pub remarks: Vec<String>,
}

impl SheetRow {
    fn total(&self) -> u32 {
        self.points.iter().flatten().sum()
    }
}

impl MarkSheet {
    fn maximum(&self) -> u32 {
        self.columns.iter().map(|(_, maximum)| maximum).sum()
    }

    /// Returns CSV with one line for each submission.
    pub fn to_csv(&self) -> anyhow::Result<Vec<u8>> {
        let mut writer = csv::Writer::from_writer(Vec::new());
        let tasks = self.columns.iter().map(|(name, _)| name.as_str());
        let head = ["submission", "points", "maximum"].into_iter().chain(tasks);
        writer.write_record(head.chain(["reasons"]).map(text_cell))?;
        for row in &self.rows {
            let sums = [text_cell(&row.name), row.total().to_string(), self.maximum().to_string()];
            let points = row.points.iter().map(|points| points.unwrap_or(0).to_string());
            // An arrow alone should not give the file a byte order mark.
            let reasons = text_cell(&row.reasons.join("; ").replace('→', "->"));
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
        for row in self.rows.iter().filter(|row| row.reasons.len() + row.remarks.len() > 0) {
            writeln!(f, "\n{}", row.name)?;
            row.reasons.iter().chain(&row.remarks).try_for_each(|note| writeln!(f, "  {note}"))?;
        }
        Ok(())
    }
}

fn line(name: &str, cells: impl Iterator<Item = String>, sum: String) -> Vec<String> {
    [name.to_owned()].into_iter().chain(cells).chain([sum]).collect()
}
