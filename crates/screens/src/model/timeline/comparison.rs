//! Compares two branches over the same span of time, and shows them side by side.

mod text;

use std::time::Duration;

use crate::model::context::Context;
use crate::model::jobs::actions::keep_job;
use crate::model::jobs::comparing::Comparing;
use crate::model::jobs::{Job, STEPS_PER_SLICE};
use epaxos_core::Cluster;
use epaxos_core::timeline::compare::compare;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::view::View;

/// Shows the differences between two branches. The default of the first is the parent of the
/// current branch, and the default of the second is the current branch.
pub(in crate::model) fn compare_branches(
    cx: &mut Context,
    one: Option<&str>,
    other: Option<&str>,
) -> Result<(), String> {
    let (here, _) = cx.timeline.position();
    let run_tree = &mut cx.timeline.run_tree;
    let none = "main has no parent branch; name a branch to compare it with".to_owned();
    let one = one.map_or(run_tree.origin(here).ok_or(none), |name| run_tree.named(name))?;
    let other = other.map_or(Ok(here), |name| run_tree.named(name))?;
    if one == other {
        return Err("a branch cannot be compared with itself; name another one".to_owned());
    }
    let seek = run_tree.start_seek(one, u64::MAX);
    let comparing =
        Comparing { branches: [one, other], views: [None, None], seek, side: 0, end: None };
    continue_comparison(cx, Box::new(comparing))
}

/// Does a slice of the replays, and shows the comparison after the last.
pub(in crate::model) fn continue_comparison(
    cx: &mut Context,
    mut comparing: Box<Comparing>,
) -> Result<(), String> {
    loop {
        let run_tree = &mut cx.timeline.run_tree;
        let is_done = run_tree.continue_seek(&mut comparing.seek, STEPS_PER_SLICE);
        if !is_done.map_err(|error| error.to_string())? {
            keep_job(cx, Job::Compare(comparing));
            return Ok(());
        }
        let cluster = run_tree.finish_seek(comparing.seek.clone());
        comparing.views[comparing.side] = Some(cluster.view().clone());
        let Some((side, steps)) = comparing.next_replay() else { break };
        comparing.seek = run_tree.start_seek(comparing.branches[side], steps);
        comparing.side = side;
    }
    let Comparing { branches, views: [Some(one), Some(other)], end, .. } = *comparing else {
        unreachable!("a branch without a view needs a replay")
    };
    let title = format!("compare {}", names(&cx.timeline.run_tree, branches).join(" "));
    cx.feedback.clear_message();
    show_comparison(cx, title, branches, [&one, &other], end);
    Ok(())
}

/// Shows the differences between the views of two branches, which reach up to an `end`, or else are whole.
pub(super) fn show_comparison(
    cx: &mut Context,
    title: String,
    branches: [BranchId; 2],
    views: [&View; 2],
    end: Option<Duration>,
) {
    let comparison = compare(views);
    let names = names(&cx.timeline.run_tree, branches);
    let (width, details) = if cx.front_end().has_screen() {
        (cx.window_columns, text::columns(&comparison, &names, cx.window_columns))
    } else {
        (usize::MAX, text::sentences(&comparison, &names))
    };
    let clients = text::clients(&comparison.clients, &names, end, width);
    cx.show_result(title, Ok([clients, details].concat()));
}

fn names(run_tree: &RunTree, branches: [BranchId; 2]) -> [String; 2] {
    branches.map(|id| run_tree.get(id).map_or_else(String::new, |branch| branch.name.clone()))
}
