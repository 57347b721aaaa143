//! Starts and deletes branches.

use crate::command::action::PastAction;
use crate::model::context::{Context, Severity};
use crate::model::jobs::actions::seek_first;
use crate::model::observed::Origin;
use crate::model::reports::follow_replay;
use crate::model::timeline::travel::go_to;
use crate::model::timeline::travel::jump;
use crate::model::timeline::travel::show_replay;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::control::cluster::Cluster;

/// Starts a branch at the displayed position, and shows it.
pub(in crate::model) fn begin_branch(cx: &mut Context, name: Option<&str>) -> Result<(), String> {
    let (from, at) = cx.timeline.position();
    let conditions = cx.view().conditions.clone();
    if cx.showing().is_live() {
        if let Some(ended) = cx.timeline.branch().ended {
            return Err(format!("a branch cannot start here: {ended}"));
        }
        if seek_first(cx, from, at, PastAction::Branch(name.map(str::to_owned))) {
            return Ok(());
        }
    }
    let id = cx.timeline.run_tree.branch(from, at, &conditions, name)?;
    // A displayed replay is already at this position.
    match cx.timeline.replay.as_ref().map(|replay| replay.cluster.clone()) {
        Some(cluster) => show_replay(cx, id, at, cluster),
        None => jump(cx, id, at)?,
    }
    // The load of the live cluster does not follow into a branch, and the charts mark its end.
    if cx.view().load.is_none()
        && let Some(replay) = &mut cx.timeline.replay
    {
        replay.cluster.set_load(None).map_err(|error| error.to_string())?;
        follow_replay(cx, Origin::Branch);
    }
    let name = cx.timeline.branch().name.clone();
    cx.notify(format!("this is {name}, in the simulator"), Severity::Good);
    Ok(())
}

pub(in crate::model) fn delete_branch(cx: &mut Context, name: &str) -> Result<(), String> {
    let deleted = cx.timeline.run_tree.named(name)?;
    if let Some(goal) = cx.jobs.search_from(deleted) {
        return Err(format!("a search for {goal} starts in this branch; cancel stops it"));
    }
    let (branch, at) = cx.timeline.position();
    if deleted == branch && deleted != BranchId::MAIN {
        let (from, at) = cx.timeline.branch().fork.unwrap_or((BranchId::MAIN, at));
        if seek_first(cx, from, at, PastAction::Delete(name.to_owned())) {
            return Ok(());
        }
        go_to(cx, from, at)?;
    }
    cx.timeline.run_tree.delete(deleted)?;
    cx.timeline.bookmarks.retain(|_, (of, _)| *of != deleted);
    cx.notify(format!("deleted {name}"), Severity::Plain);
    Ok(())
}
