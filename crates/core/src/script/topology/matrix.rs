//! Round-trip times as a table, with a row and a column for each site.

use std::time::Duration;

use super::builder::{Builder, too_many_sites};
use super::measure::{Measure, is_time, names_times};
use epaxos_observe::network::links::LinkId;
use epaxos_observe::text::count::counted;
use epaxos_observe::text::time::time_word;
use epaxos_protocol::terms::id::REPLICAS_MAX;
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;

/// Adds the times of a table. The sites have the order of the columns.
pub(super) fn add(builder: &mut Builder, text: &str) -> Result<(), String> {
    // Within a line, # may begin a spreadsheet's error, such as #N/A.
    let lines = (1..).zip(text.lines().map(|line| line.split(" # ").next().unwrap_or_default()));
    let (comments, lines): (Vec<(usize, _)>, Vec<_>) = lines
        .filter(|(_, line)| !line.starts_with("sep="))
        .partition(|(_, line)| line.trim_start().starts_with('#'));
    // A decimal comma is never more frequent than the separator beside it.
    let count =
        |sign: &u8| lines.iter().flat_map(|(_, it)| it.bytes()).filter(|it| it == sign).count();
    let separator = b",;\t|".iter().copied().max_by_key(count).filter(|sign| count(sign) > 0);
    let rows = lines.iter().map(|(number, line)| (*number, cells(line, separator)));
    // A title, a note below the table, or the empty row of a triangle has only one cell.
    let (rows, single): (Vec<_>, Vec<_>) =
        rows.filter(|(_, cells)| !is_rule(cells)).partition(|(_, cells)| cells.len() > 1);
    let mut measure = Measure::default();
    let titles = single.iter().map(|(number, cells)| (*number, cells[0].as_str()));
    // The empty row of a triangle is only a site, which may have the name of a unit.
    let is_site = |label: &str| {
        rows.first().is_some_and(|(_, heading)| heading.iter().any(|cell| cell == label))
    };
    for (number, label) in comments.into_iter().chain(titles.filter(|(_, label)| !is_site(label))) {
        measure.read(label).map_err(|reason| format!("line {number}: {reason}"))?;
    }
    if is_list(&rows) {
        return add_list(builder, &rows, measure, separator.is_some());
    }
    let Some(((first, heading), rows)) = rows.split_first() else {
        return Err("expected pairs of sites, such as VA-CA=64ms, or a table of times".to_owned());
    };
    let mut below = rows.iter().chain(single.iter().filter(|(number, _)| number > first));
    let has_corner =
        below.all(|(_, cells)| !name(&cells[0]).eq_ignore_ascii_case(&name(&heading[0])));
    if has_corner {
        measure.read(&heading[0]).map_err(|reason| format!("line {first}: {reason}"))?;
    }
    let sites: Vec<_> = heading[usize::from(has_corner)..].iter().map(|cell| name(cell)).collect();
    let (sites, mut rows) = without_remarks(&sites, rows);
    // Chosen sites have their order already.
    let unordered = if builder.has_choice() { &[] } else { &sites[..] };
    if unordered.len() > REPLICAS_MAX {
        return Err(format!("line {first}: {}", too_many_sites()));
    }
    for (index, site) in unordered.iter().enumerate() {
        let id = builder.site(site).map_err(|reason| format!("line {first}: {reason}"))?;
        if id.index() != index {
            return Err(format!("line {first}: {site} has two columns"));
        }
    }
    restore_blanks(&sites, &mut rows, separator.is_some())?;
    rows.iter().try_for_each(|(number, cells)| {
        add_row(builder, &sites, cells, measure)
            .map_err(|reason| format!("line {number}: {reason}"))
    })
}

/// The number of a line, and its cells.
type Row = (usize, Vec<String>);

/// Returns whether a line is empty or only draws a border, as below the heading in Markdown.
fn is_rule(cells: &[String]) -> bool {
    cells.iter().all(|cell| cell.chars().all(|sign| "-:=+".contains(sign)))
}

/// Returns the heading of a list, if it has one, and its other rows.
fn split_heading(rows: &[Row]) -> (Option<&Row>, &[Row]) {
    match rows.split_first() {
        Some((first, rest)) if !first.1.iter().skip(2).any(|cell| is_time(cell)) => {
            (Some(first), rest)
        }
        _ => (None, rows),
    }
}

/// Whether each row has two sites and a time, and possibly remarks.
fn is_list(rows: &[Row]) -> bool {
    let (heading, pairs) = split_heading(rows);
    // A table with a column for each site may have its remarks first.
    let has_column =
        |site: &str| heading.is_some_and(|(_, cells)| column_of(cells, site).is_some());
    // A wrong or missing time gets its own error.
    let is_pair = |(_, cells): &Row| {
        !is_empty(&cells[1]) && !is_time(&cells[1]) && (cells.len() <= 3 || !has_column(&cells[0]))
    };
    pairs.len() > 1 && pairs.iter().all(is_pair)
}

fn add_list(
    builder: &mut Builder,
    rows: &[Row],
    mut measure: Measure,
    has_separator: bool,
) -> Result<(), String> {
    let (heading, pairs) = split_heading(rows);
    let column = column_of_times(heading, pairs)?;
    if let Some((number, cells)) = heading {
        // Without a separator, one heading may have several words.
        let label = cells.iter().skip(column).take(if has_separator { 1 } else { usize::MAX });
        let label = label.map(String::as_str).collect::<Vec<_>>().join(" ");
        measure.read(&label).map_err(|reason| format!("line {number}: {reason}"))?;
    }
    pairs.iter().try_for_each(|(number, cells)| {
        let time = cells.get(column).map_or("", String::as_str);
        add_cell(builder, &name(&cells[0]), &name(&cells[1]), time, measure)
            .map_err(|reason| format!("line {number}: {reason}"))
    })
}

/// Returns the column of a list in which most rows have a time. Of several, the heading must single out one.
fn column_of_times(heading: Option<&Row>, pairs: &[Row]) -> Result<usize, String> {
    let has_times = |column: &usize| {
        let times =
            pairs.iter().filter(|(_, cells)| cells.get(*column).is_some_and(|cell| is_time(cell)));
        2 * times.count() > pairs.len()
    };
    let is_named = |column: &&usize| {
        heading.and_then(|(_, cells)| cells.get(**column)).is_some_and(|cell| names_times(cell))
    };
    let columns: Vec<_> = (2..COLUMNS_MAX).filter(has_times).collect();
    let named: Vec<_> = columns.iter().filter(is_named).collect();
    match (&columns[..], &named[..]) {
        ([], _) => Ok(2),
        ([only], _) | (_, &[only]) => Ok(*only),
        _ => Err(format!(
            "line {}: several columns have numbers; head only that of the times with rtt",
            pairs[0].0
        )),
    }
}

/// Which cells of a table are written.
#[derive(Clone, Copy)]
enum Shape {
    Whole,
    NoDiagonal,
    Lower { has_diagonal: bool },
    Upper { has_diagonal: bool },
}

impl Shape {
    const ALL: [Self; 6] = [
        Self::Whole,
        Self::NoDiagonal,
        Self::Lower { has_diagonal: true },
        Self::Lower { has_diagonal: false },
        Self::Upper { has_diagonal: true },
        Self::Upper { has_diagonal: false },
    ];

    fn has(self, row: usize, column: usize) -> bool {
        match self {
            Self::Whole => true,
            Self::NoDiagonal => row != column,
            Self::Lower { has_diagonal } => column < row || has_diagonal && column == row,
            Self::Upper { has_diagonal } => column > row || has_diagonal && column == row,
        }
    }
}

/// Inserts the blank cells, of which spaces leave no trace. The lengths of all rows together tell where they were.
fn restore_blanks(sites: &[String], rows: &mut [Row], has_separator: bool) -> Result<(), String> {
    let indexes = rows.iter().map(|(_, cells)| column_of(sites, &name(&cells[0])));
    // A row without a column gets its own error.
    let Some(indexes) = indexes.collect::<Option<Vec<_>>>() else { return Ok(()) };
    let has_blank = |(_, cells): &Row| cells.iter().any(String::is_empty);
    if rows.iter().any(has_blank) {
        return Ok(());
    }
    let fits = |shape: &Shape| {
        rows.iter().zip(&indexes).all(|((_, cells), row)| {
            (0..sites.len()).filter(|column| shape.has(*row, *column)).count() == cells.len() - 1
        })
    };
    if let Some(shape) = Shape::ALL.into_iter().find(fits) {
        for ((_, cells), row) in rows.iter_mut().zip(indexes) {
            for column in (0..sites.len()).filter(|column| !shape.has(row, *column)) {
                cells.insert(column + 1, String::new());
            }
        }
        return Ok(());
    }
    // A separator would show a blank before the last time.
    match rows.iter().find(|(_, cells)| !has_separator && cells.len() <= sites.len()) {
        Some((number, cells)) => Err(format!(
            "line {number}: {} has {} for {} sites; write - in each empty cell",
            cells[0],
            counted(cells.len() - 1, "time"),
            sites.len()
        )),
        None => Ok(()),
    }
}

fn column_of(sites: &[String], name: &str) -> Option<usize> {
    let same = sites.iter().position(|site| site == name);
    same.or_else(|| sites.iter().position(|site| site.eq_ignore_ascii_case(name)))
}

/// Removes the columns of remarks: those that have no row, and something other than times. If the others
/// would be no cluster, such a column is rather that of a site with a wrong time.
fn without_remarks(columns: &[String], rows: &[Row]) -> (Vec<String>, Vec<Row>) {
    let is_remark = |index: usize| {
        let cells = rows.iter().filter_map(|(_, cells)| cells.get(index + 1));
        let mut cells = cells.filter(|cell| !is_empty(cell)).peekable();
        rows.iter().all(|(_, cells)| !name(&cells[0]).eq_ignore_ascii_case(&columns[index]))
            && (cells.peek().is_none() || !cells.all(|cell| is_time(cell)))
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

fn add_row(
    builder: &mut Builder,
    sites: &[String],
    cells: &[String],
    measure: Measure,
) -> Result<(), String> {
    let from = name(&cells[0]);
    if builder.chosen(&from).is_none() {
        return Ok(());
    }
    let Some(from) = column_of(sites, &from).map(|column| &sites[column]) else {
        return Err(format!("\"{from}\" has no column; the columns are {}", sites.join(", ")));
    };
    if cells.len() > sites.len() + 1 {
        return Err(format!("{from} has {} times for {} sites", cells.len() - 1, sites.len()));
    }
    for (to, cell) in sites.iter().zip(&cells[1..]) {
        if to != from && !is_empty(cell) {
            add_cell(builder, from, to, cell, measure)?;
        }
    }
    Ok(())
}

fn add_cell(
    builder: &mut Builder,
    from: &str,
    to: &str,
    cell: &str,
    measure: Measure,
) -> Result<(), String> {
    let [Some(from), Some(to)] = &[from, to].map(|label| builder.chosen(label)) else {
        return Ok(());
    };
    if builder.has_choice() && from == to {
        // A list may have the time within a site.
        return Ok(());
    }
    let time = measure.round_trip(cell).map_err(|why| format!("\"{cell}\" for {to}: {why}"))?;
    let link = LinkId { from: builder.site(from)?, to: builder.site(to)? };
    let back = builder.topology.round_trips.of(link);
    // Both ends measure the same round trip, so the cells of a row are rather shifted.
    if !back.is_zero() && time.max(back) > 2 * time.min(back) + NOISE {
        return Err(format!(
            "{from} has {} to {to}, but {to} has {} to {from}; check the columns of both rows",
            time_word(time),
            time_word(back)
        ));
    }
    builder.add(from, to, time)
}

/// Short times may differ by this much.
const NOISE: Duration = Duration::from_millis(5);

/// Returns the cells of a line, without the empty ones at its end.
fn cells(line: &str, separator: Option<u8>) -> Vec<String> {
    let Some(separator) = separator else { return super::pairs::joined_at(&[], line) };
    // A line of Markdown also begins with its separator.
    let line = line.trim_start_matches(' ').strip_prefix('|').unwrap_or(line);
    let mut reader = csv::ReaderBuilder::new()
        .has_headers(false)
        .delimiter(separator)
        .from_reader(line.as_bytes());
    let record = reader.records().flatten().next().unwrap_or_default();
    let mut cells: Vec<_> =
        record.iter().map(|cell| cell.trim().trim_matches(['"', '*']).to_owned()).collect();
    while cells.pop_if(|cell| cell.is_empty()).is_some() {}
    cells
}

/// Returns the name of a site as one word.
fn name(cell: &str) -> String {
    cell.split_whitespace().collect::<Vec<_>>().join("_")
}
