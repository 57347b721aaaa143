//! Performs the actions that go to another step, or work with branches.

use crate::command::action::Destination;
use crate::command::action::PastAction;
use crate::model::context::Context;
use crate::model::context::Severity;
use crate::model::course::actions::turn_pages_back;
use crate::model::course::challenge::actions::restart_challenge;
use crate::model::course::challenge::actions::undo_move;
use crate::model::following::actions::release_views;
use crate::model::jobs::actions::seek_first;
use crate::model::showing::Showing;
use crate::model::timeline::branches::begin_branch;
use crate::model::timeline::branches::delete_branch;
use crate::model::timeline::comparison::compare_branches;
use crate::model::timeline::replay_jobs::continue_experiment;
use crate::model::timeline::replay_jobs::continue_what_if;
use crate::model::timeline::travel::go_along;
use crate::model::timeline::travel::go_to;
use crate::model::timeline::travel::report_position;
use crate::model::timeline::travel::show_live;
use crate::model::timeline::travel::step_back;
use epaxos_core::timeline::tree::BranchId;
use epaxos_core::timeline::what_if::StepChange;
use epaxos_protocol::terms::command::text;

pub(crate) fn travel(cx: &mut Context, action: PastAction) -> Result<(), String> {
    match action {
        PastAction::StepBack => take_back(cx, 1),
        PastAction::Back(count) if cx.lesson().is_some() && cx.showing().is_lesson() => {
            turn_pages_back(cx, count);
        }
        PastAction::Back(count) => take_back(cx, count),
        PastAction::Start if cx.showing().is_of_challenge() => restart_challenge(cx),
        PastAction::Start => go_to_destination(cx, &Destination::Start)?,
        PastAction::GoTo(destination) => go_to_destination(cx, &destination)?,
        PastAction::PreviousAction => go_along(cx, cx.timeline.nearest_action(false)),
        PastAction::NextAction => go_along(cx, cx.timeline.nearest_action(true)),
        PastAction::PreviousFork => go_along(cx, cx.timeline.nearest_fork(false)),
        PastAction::NextFork => go_along(cx, cx.timeline.nearest_fork(true)),
        PastAction::Bookmark(name) => {
            let name = cx.timeline.bookmark(name);
            let name = text(name.as_bytes());
            cx.notify(format!("goto {name} returns to this position"), Severity::Good);
        }
        PastAction::Bookmarks => {
            cx.show_result("bookmarks".to_owned(), Ok(cx.timeline.list_bookmarks()));
        }
        PastAction::DeleteBookmark(name) => {
            cx.timeline.resolve_destination(&Destination::Bookmark(name.clone()))?;
            cx.timeline.bookmarks.remove(&name);
            cx.notify(format!("deleted the bookmark {}", text(name.as_bytes())), Severity::Good);
        }
        PastAction::PreviousBookmark => go_to_bookmark(cx, cx.timeline.nearest_bookmark(false)?)?,
        PastAction::NextBookmark => go_to_bookmark(cx, cx.timeline.nearest_bookmark(true)?)?,
        PastAction::Branch(name) => begin_branch(cx, name.as_deref())?,
        PastAction::Branches => {
            cx.show_result("branches".to_owned(), Ok(cx.timeline.list_branches()));
        }
        PastAction::Switch(name) => {
            go_to(cx, cx.timeline.run_tree.named(&name)?, u64::MAX)?;
            report_position(cx, Ok(()));
        }
        PastAction::Delete(name) => delete_branch(cx, &name)?,
        PastAction::Rename(old, new) => {
            let (shown, _) = cx.timeline.position();
            let id = old.map_or(Ok(shown), |old| cx.timeline.run_tree.named(&old))?;
            cx.timeline.run_tree.rename(id, &new)?;
        }
        PastAction::WhatIf(entry, change, name) => {
            start_what_if(cx, entry, &change, name.as_deref())?;
        }
        PastAction::Experiment(first, change, name) => {
            let (of, _) = cx.timeline.position();
            let experiment =
                cx.timeline.run_tree.start_experiment(of, first, &change, name.as_deref())?;
            continue_experiment(cx, Box::new(experiment))?;
        }
        PastAction::Compare(one, other) => compare_branches(cx, one.as_deref(), other.as_deref())?,
    }
    Ok(())
}

/// Goes back by moves of a challenge, or else by steps, at most to the start.
pub(crate) fn take_back(cx: &mut Context, count: u32) {
    if cx.showing() != Showing::Challenge {
        return step_back(cx, count.into());
    }
    cx.playback.stop();
    for _ in 0..count {
        let before = cx.timeline.position();
        undo_move(cx);
        if cx.timeline.position() == before {
            break;
        }
    }
}

fn go_to_bookmark(cx: &mut Context, (branch, at): (BranchId, u64)) -> Result<(), String> {
    cx.playback.stop();
    go_to(cx, branch, at)?;
    let name = cx.timeline.describe_bookmark((branch, at)).unwrap_or_default();
    cx.notify(name, Severity::Plain);
    Ok(())
}

fn go_to_destination(cx: &mut Context, destination: &Destination) -> Result<(), String> {
    let is_now = *destination == Destination::Now;
    if is_now && cx.timeline.is_live() {
        let left = cx.timeline.branch();
        let way_back = left.fork.map(|_| format!("; switch {} returns to the branch", left.name));
        show_live(cx);
        cx.notify(
            format!("this is the live cluster{}", way_back.unwrap_or_default()),
            Severity::Plain,
        );
    } else {
        let (branch, at) = cx.timeline.resolve_destination(destination)?;
        go_to(cx, branch, at)?;
        report_position(cx, Ok(()));
    }
    if is_now {
        release_views(cx);
    }
    Ok(())
}

/// Changes a step in a new branch, and shows the result. Without a number, this is the selected
/// step or the last one.
fn start_what_if(
    cx: &mut Context,
    at: Option<u64>,
    change: &StepChange,
    name: Option<&str>,
) -> Result<(), String> {
    let (of, here) = cx.timeline.position();
    let default = || cx.selection.focused.entry.or(here.checked_sub(1));
    let at = at.or_else(default).ok_or("the run has no step to change")?;
    let command = PastAction::WhatIf(Some(at), change.clone(), name.map(str::to_owned));
    if seek_first(cx, of, at, command) {
        return Ok(());
    }
    let what_if = cx.timeline.run_tree.start_what_if(of, at, change, name)?;
    continue_what_if(cx, Box::new(what_if))
}
