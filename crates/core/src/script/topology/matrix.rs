//! Round-trip times as a table, with a row and a column for each site.

use std::time::Duration;

use super::builder::{Builder, time};
use epaxos_protocol::quorum::CLUSTER_SIZES;

/// Adds the times of a table. The sites have the order of the columns.
pub(super) fn add(builder: &mut Builder, text: &str) -> Result<(), String> {
    // Within a line, # may begin a spreadsheet's error, such as #N/A.
    let lines = (1..).zip(text.lines().map(|line| line.split(" # ").next().unwrap_or_default()));
    let is_content = |line: &str| !line.trim_start().starts_with('#') && !line.starts_with("sep=");
    let lines: Vec<(usize, _)> = lines.filter(|(_, line)| is_content(line)).collect();
    // A decimal comma is never more frequent than the separator beside it.
    let count =
        |sign: &u8| lines.iter().flat_map(|(_, it)| it.bytes()).filter(|it| it == sign).count();
    let separator = b",;\t".iter().copied().max_by_key(count).filter(|sign| count(sign) > 0);
    let rows = lines.iter().map(|(number, line)| (*number, cells(line, separator)));
    // A title, or a note below the table, has only one cell.
    let rows: Vec<_> = rows.filter(|(_, cells)| cells.len() > 1).collect();
    let Some(((first, heading), rows)) = rows.split_first() else {
        return Err("expected pairs of sites, such as VA-CA=64ms, or a table of times".to_owned());
    };
    let has_corner =
        rows.iter().all(|(_, cells)| !name(&cells[0]).eq_ignore_ascii_case(&name(&heading[0])));
    let sites: Vec<_> = heading[usize::from(has_corner)..].iter().map(|cell| name(cell)).collect();
    let (sites, rows) = without_remarks(&sites, rows);
    for (index, site) in sites.iter().enumerate() {
        let id = builder.site(site).map_err(|reason| format!("line {first}: {reason}"))?;
        if id.index() != index {
            return Err(format!("line {first}: {site} has two columns"));
        }
    }
    rows.iter().try_for_each(|(number, cells)| {
        add_row(builder, &sites, cells).map_err(|reason| format!("line {number}: {reason}"))
    })
}

/// The number of a line, and its cells.
type Row = (usize, Vec<String>);

/// Removes the columns of remarks: those that have no row, and something other than times. If the others
/// would be no cluster, such a column is rather that of a site with a wrong time.
fn without_remarks(columns: &[String], rows: &[Row]) -> (Vec<String>, Vec<Row>) {
    let is_time = |cell: &String| milliseconds(cell).is_ok();
    let is_remark = |index: usize| {
        let cells = rows.iter().filter_map(|(_, cells)| cells.get(index + 1));
        let mut cells = cells.filter(|cell| !is_empty(cell)).peekable();
        rows.iter().all(|(_, cells)| !name(&cells[0]).eq_ignore_ascii_case(&columns[index]))
            && (cells.peek().is_none() || !cells.all(is_time))
    };
    let mut kept: Vec<_> =
        (0..columns.len()).take(COLUMNS_MAX).filter(|it| !is_remark(*it)).collect();
    if !CLUSTER_SIZES.contains(&kept.len()) {
        kept = (0..columns.len()).collect();
    }
    let ends_with_site = kept.last().is_some_and(|last| last + 1 == columns.len());
    let row = |(number, cells): &Row| {
        // A remark may also have no heading.
        let further = cells.get(columns.len() + 1..).unwrap_or_default();
        let times = further.iter().take_while(|cell| ends_with_site && is_time(cell));
        let own = kept.iter().map_while(|index| cells.get(index + 1));
        (*number, cells[..1].iter().chain(own).chain(times).cloned().collect())
    };
    (kept.iter().map(|index| columns[*index].clone()).collect(), rows.iter().map(row).collect())
}

/// Further columns can only be remarks. Each search for one reads all rows.
const COLUMNS_MAX: usize = 32;

fn is_empty(cell: &str) -> bool {
    ["", "-", "–"].contains(&cell)
}

fn add_row(builder: &mut Builder, sites: &[String], cells: &[String]) -> Result<(), String> {
    let from = name(&cells[0]);
    let same = sites.iter().find(|site| **site == from);
    let Some(from) = same.or_else(|| sites.iter().find(|site| site.eq_ignore_ascii_case(&from)))
    else {
        return Err(format!("\"{from}\" has no column; the columns are {}", sites.join(", ")));
    };
    if cells.len() > sites.len() + 1 {
        return Err(format!("{from} has {} times for {} sites", cells.len() - 1, sites.len()));
    }
    for (to, cell) in sites.iter().zip(&cells[1..]) {
        if to != from && !is_empty(cell) {
            let time = milliseconds(cell).map_err(|why| format!("\"{cell}\" for {to}: {why}"))?;
            builder.add(from, to, time)?;
        }
    }
    Ok(())
}

/// Returns the cells of a line, without the empty ones at its end.
fn cells(line: &str, separator: Option<u8>) -> Vec<String> {
    let Some(separator) = separator else { return super::pairs::words(line) };
    let mut reader = csv::ReaderBuilder::new()
        .has_headers(false)
        .delimiter(separator)
        .from_reader(line.as_bytes());
    let record = reader.records().flatten().next().unwrap_or_default();
    let mut cells: Vec<_> =
        record.iter().map(|cell| cell.trim().trim_matches('"').to_owned()).collect();
    while cells.pop_if(|cell| cell.is_empty()).is_some() {}
    cells
}

/// Returns the name of a site as one word.
fn name(cell: &str) -> String {
    cell.split_whitespace().collect::<Vec<_>>().join("_")
}

/// Parses a time. Without a unit, it counts milliseconds.
fn milliseconds(cell: &str) -> Result<Duration, String> {
    let text: String = cell.split_whitespace().collect();
    let number = text.trim_end_matches(char::is_alphabetic);
    if number.strip_prefix("1,").is_some_and(|rest| rest.len() == 3) {
        return Err(
            "the comma may mark thousands or decimals; omit it, or write a point".to_owned()
        );
    }
    let text = text.replace(',', ".");
    text.parse::<f64>().map_or_else(|_| time(&text), |number| time(&format!("{number:.3}ms")))
}
