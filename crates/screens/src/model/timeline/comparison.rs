//! Lists the branches, and compares two of them side by side.

use crate::cells::text;
use crate::command::action::PastAction;
use crate::model::context::Context;
use crate::model::jobs::actions::seek_first;
use epaxos_core::timeline::compare::{Comparison, ComparisonRow, compare};
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::text::count::counted;

/// Shows the differences between two branches. The default of the first is the parent of the
/// current branch, and the default of the second is the current branch.
pub(in crate::model) fn compare_branches(
    cx: &mut Context,
    one: Option<&str>,
    other: Option<&str>,
) -> Result<(), String> {
    let (here, _) = cx.timeline.position();
    let run_tree = &mut cx.timeline.run_tree;
    let fork = run_tree.get(here).and_then(|branch| branch.fork).map(|(from, _)| from);
    let none = "main has no parent branch; name a branch to compare it with".to_owned();
    let one = one.map_or(fork.ok_or(none), |name| run_tree.named(name))?;
    let other = other.map_or(Ok(here), |name| run_tree.named(name))?;
    if one == other {
        return Err("a branch cannot be compared with itself; name another one".to_owned());
    }
    let mut ends = Vec::new();
    let name = |id: BranchId| cx.timeline.run_tree.get(id).map(|branch| branch.name.clone());
    let command = PastAction::Compare(name(one), name(other));
    if seek_first(cx, one, u64::MAX, command.clone()) || seek_first(cx, other, u64::MAX, command) {
        return Ok(());
    }
    let run_tree = &mut cx.timeline.run_tree;
    for branch in [one, other] {
        ends.push(run_tree.at(branch, u64::MAX).map_err(|error| error.to_string())?);
    }
    let views = [0, 1].map(|run| epaxos_observe::control::cluster::Cluster::view(&ends[run]));
    let comparison = compare(views);
    let names = [one, other].map(|id: BranchId| {
        run_tree.get(id).map_or_else(String::new, |branch| branch.name.clone())
    });
    let title = format!("compare {} {}", names[0], names[1]);
    let output = if cx.front_end().has_screen() {
        lines(&comparison, &names, cx.window_columns)
    } else {
        sentences(&comparison, &names)
    };
    cx.show_result(title, Ok(output));
    Ok(())
}

/// Formats the comparison in two columns: the figures, the first step that differs, the values that differ, one
/// line for all that is identical, and the later steps.
fn lines(comparison: &Comparison, names: &[String; 2], width: usize) -> Vec<String> {
    let mut lines = figures(comparison, names);
    lines.extend(divergence(comparison, names));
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
fn sentences(comparison: &Comparison, names: &[String; 2]) -> Vec<String> {
    let mut lines = figures(comparison, names);
    lines.extend(divergence(comparison, names));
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

/// Formats the figures of the dashboard side by side, and ends with an empty line.
fn figures(comparison: &Comparison, names: &[String; 2]) -> Vec<String> {
    let rows = comparison.figures.iter().map(|row| (row.label, &row.values));
    let rows: Vec<_> = [("whole run", names)].into_iter().chain(rows).collect();
    let labels = text::column(rows.iter().map(|(label, _)| label), 0);
    let column = text::column(rows.iter().flat_map(|(_, values)| *values), 8);
    let line = |(label, [one, other]): &(&str, &[String; 2])| {
        format!(
            "{}{} {}",
            text::left(label, labels),
            text::right(one, column),
            text::right(other, column)
        )
    };
    rows.iter().map(line).chain([String::new()]).collect()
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
