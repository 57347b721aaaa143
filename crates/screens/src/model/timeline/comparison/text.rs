//! A comparison as lines: in two columns for a screen, and as sentences for a pipe.

use std::time::Duration;

use crate::cells::text;
use epaxos_core::timeline::compare::Comparison;
use epaxos_core::timeline::compare_clients::{ChangedRequest, ClientComparison};
use epaxos_core::timeline::compare_row::ComparisonRow;
use epaxos_observe::text::count::counted;
use epaxos_observe::text::time::short_duration;

/// Formats the comparison in two columns: the first step that differs, the values that differ, one line for all that
/// is identical, and the later steps.
pub(super) fn columns(comparison: &Comparison, names: &[String; 2], width: usize) -> Vec<String> {
    let mut lines = divergence(comparison, names);
    let label = 21;
    let column = width.saturating_sub(label + 4) / 2;
    let fit = |words: &str| text::left(&text::cut(words, column), column);
    let line = |mark: &str, what: &str, [one, other]: &[String; 2]| {
        let line = format!("{mark} {} {} {}", text::left(what, label), fit(one), fit(other));
        line.trim_end().to_owned()
    };
    let groups = comparison.rows.chunk_by(|one, other| one.instance == other.instance);
    let first_difference = |rows: &[ComparisonRow]| rows.iter().position(ComparisonRow::differs);
    let (mut different, same): (Vec<_>, Vec<_>) =
        groups.partition(|rows| first_difference(rows).is_some());
    // The rows of an instance begin with its decision, which matters more than its costs.
    different.sort_by_key(|rows| rows[0].instance.and(first_difference(rows)));
    if !different.is_empty() {
        lines.extend([String::new(), line(" ", "≠ marks a difference", names)]);
    }
    let is_instance = |rows: &&[ComparisonRow]| rows[0].instance.is_some();
    let more =
        different.iter().filter(|rows| is_instance(rows)).count().saturating_sub(INSTANCES_MAX);
    different.truncate(different.len() - more);
    for rows in different {
        let (differing, equal): (Vec<_>, Vec<_>) = rows.iter().partition(|row| row.differs());
        if let Some(id) = rows[0].instance {
            let command = if rows[0].differs() { "" } else { &rows[0].values[0] };
            lines.push(text::cut(format!("{id} {command}").trim_end(), width));
        }
        lines.extend(differing.iter().map(|row| line("≠", row.label, &row.values)));
        let equal: Vec<_> = equal.iter().map(|row| row.label).collect();
        if !equal.is_empty() {
            lines.push(text::cut(&format!("  identical: {}", equal.join(", ")), width));
        }
    }
    lines.extend(more_instances(more));
    let same: Vec<_> = same.iter().filter_map(|rows| Some(rows[0].instance?.to_string())).collect();
    if !same.is_empty() && comparison.diverged_at.is_some() {
        let folded = format!("{}: {}", counted(same.len(), "identical instance"), same.join(" "));
        lines.extend([String::new(), text::cut(&folded, width)]);
    }
    lines.extend(entries(comparison, names, width));
    lines
}

/// Formats the comparison without columns, so that no value is cut.
pub(super) fn sentences(comparison: &Comparison, names: &[String; 2]) -> Vec<String> {
    let mut lines = divergence(comparison, names);
    let different: Vec<_> = comparison.rows.iter().filter(|row| row.differs()).collect();
    let mut instances: Vec<_> = different.iter().filter_map(|row| row.instance).collect();
    instances.dedup();
    let unlisted = instances.split_off(instances.len().min(INSTANCES_MAX));
    let is_listed = |row: &&ComparisonRow| row.instance.is_none_or(|id| instances.contains(&id));
    for ComparisonRow { instance, label, values, .. } in different.into_iter().filter(is_listed) {
        let instance = instance.map(|id| format!("{id} ")).unwrap_or_default();
        lines.push(format!(
            "{instance}{label}: {} in {}; {} in {}",
            values[0], names[0], values[1], names[1]
        ));
    }
    lines.extend(more_instances(unlisted.len()));
    let Some(at) = comparison.diverged_at else { return lines };
    for (side, name) in names.iter().enumerate() {
        let steps = comparison.entries.iter().map_while(|both| both[side].as_ref());
        lines.extend((at..).zip(steps).map(|(id, sentence)| format!("{name} #{id}: {sentence}")));
    }
    lines.extend((comparison.more > 0).then(|| format!("and {} more", comparison.more)));
    lines
}

/// Formats what the clients have experienced up to an `end`, side by side, and ends with an empty line.
pub(super) fn clients(
    clients: &ClientComparison,
    names: &[String; 2],
    end: Option<Duration>,
    width: usize,
) -> Vec<String> {
    let span = end.map_or("whole run".to_owned(), |end| format!("first {}", short_duration(end)));
    let figure = |row: &ComparisonRow| (row.label.to_owned(), row.values.clone(), "");
    let mut rows = vec![(span, names.clone(), "")];
    rows.extend(clients.latencies.iter().map(figure));
    if !clients.requests.is_empty() {
        rows.push((
            "waits that changed most".to_owned(),
            Default::default(),
            "why the longer one waited",
        ));
    }
    rows.extend(clients.requests.iter().map(|changed| {
        let waits = [0, 1].map(|side| wait(changed, side));
        (format!("  {}", request_name(changed)), waits, changed.cause.as_str())
    }));
    rows.extend(clients.figures.iter().map(figure));
    let labels = text::column(rows.iter().map(|(label, ..)| label), 0);
    let columns =
        [0, 1].map(|side| text::column(rows.iter().map(|(_, values, _)| &values[side]), 0) + 1);
    let line = |(label, values, cause): &(String, [String; 2], &str)| {
        let [one, other] = [0, 1].map(|side| text::right(&values[side], columns[side]));
        let start = format!("{}{one}{other}  ", text::left(label, labels));
        // The cause matters more than the command that it has hit.
        let fits = text::width(&start) + text::width(cause) <= width;
        let cause = if fits { cause } else { cause.split(", for ").next().unwrap_or(cause) };
        text::cut(format!("{start}{cause}").trim_end(), width)
    };
    rows.iter().map(line).chain([String::new()]).collect()
}

fn request_name(changed: &ChangedRequest) -> String {
    let command = &changed.requests[0].command;
    let operation = text::cut(&text::abridged(&command.operation).to_string(), COMMAND_COLUMNS_MAX);
    let request = command.request.to_string();
    // The number tells requests apart, and the client may have a long name.
    let (client, number) = request.rsplit_once('#').unwrap_or((&request, ""));
    format!("{operation} ({}#{number})", text::cut(client, CLIENT_COLUMNS_MAX))
}

fn wait(changed: &ChangedRequest, side: usize) -> String {
    let wait = short_duration(changed.waits[side]);
    match changed.requests[side].end {
        None => format!(">{wait}"),
        Some(end) if end.is_answered => wait,
        Some(_) => "failed".to_owned(),
    }
}

fn more_instances(count: usize) -> Option<String> {
    (count > 0).then(|| format!("and {} with a difference", counted(count, "more instance")))
}

/// Describes the first step that differs.
fn divergence(comparison: &Comparison, names: &[String; 2]) -> Vec<String> {
    let before = match comparison.diverged_at {
        None => return vec!["The branches are identical.".to_owned()],
        Some(0) => "at their first step".to_owned(),
        Some(at) => format!("after {}. At #{at}", counted(at, "common step")),
    };
    let steps = names.iter().zip(&comparison.at_divergence).map(|(name, sentence)| {
        format!("  {name}: {}", sentence.as_deref().unwrap_or("the branch has ended."))
    });
    std::iter::once(format!("The branches diverge {before}:")).chain(steps).collect()
}

/// Formats the steps of both branches from the first difference on.
fn entries(comparison: &Comparison, names: &[String; 2], width: usize) -> Vec<String> {
    let Some(at) = comparison.diverged_at else { return Vec::new() };
    let label = 7;
    let column = width.saturating_sub(label + 2) / 2;
    let fit = |words: &str| text::left(&text::cut(words, column), column);
    let line = |what: &str, values: [&str; 2]| {
        let line = format!("{} {} {}", text::left(what, label), fit(values[0]), fit(values[1]));
        line.trim_end().to_owned()
    };
    let mut lines = vec![String::new(), line("steps", [&names[0], &names[1]])];
    for (id, sentence) in (at..).zip(&comparison.entries) {
        let [one, other] = sentence.each_ref().map(|sentence| sentence.as_deref().unwrap_or("–"));
        lines.push(line(&format!("#{id}"), [one, other]));
    }
    if comparison.more > 0 {
        lines.push(format!("and {} more", comparison.more));
    }
    lines
}

/// The most instances whose differences a comparison lists.
const INSTANCES_MAX: usize = 10;

const COMMAND_COLUMNS_MAX: usize = 16;
const CLIENT_COLUMNS_MAX: usize = 6;
