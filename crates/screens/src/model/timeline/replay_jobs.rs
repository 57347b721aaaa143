//! The jobs that replay steps. Each slice is short, so that the screen still responds to keys.

use crate::command::action::Action;
use crate::model::context::Context;
use crate::model::context::Severity;
use crate::model::jobs::AfterSeek;
use crate::model::jobs::BranchAdvance;
use crate::model::jobs::Job;
use crate::model::jobs::STEPS_PER_SLICE;
use crate::model::jobs::actions::keep_job;
use crate::model::observed::Origin;
use crate::model::reports::follow_replay;
use crate::model::timeline::branches::begin_branch;
use crate::model::timeline::breakpoints::remove_spent_breakpoint;
use crate::model::timeline::clocks::pause_branch;
use crate::model::timeline::comparison::show_comparison;
use crate::model::timeline::replay::Replay;
use crate::model::timeline::travel::go_to;
use crate::model::timeline::travel::go_to_and_report;
use crate::model::timeline::travel::report_position;
use crate::model::timeline::travel::show_replay;
use crate::model::timeline::travel::skip_steps;
use epaxos_core::Cluster;
use epaxos_core::script::stepping::steppable;
use epaxos_core::timeline::experiment::Experiment;
use epaxos_core::timeline::tree::Branch;
use epaxos_core::timeline::tree::BranchId;
use epaxos_core::timeline::tree::Seek;
use epaxos_core::timeline::what_if::WhatIf;
use epaxos_observe::control::free_run;
use epaxos_observe::control::free_run::FREE_RUN_MAX;
use epaxos_observe::control::stepwise::{Stepwise, deliver_with_faults};
use epaxos_observe::network::conditions::NetworkConditions;

/// The result of one slice.
enum AdvanceResult {
    /// No message can move.
    Idle,
    /// The slice is over, and messages can still move.
    More,
    /// This entry reached the goal.
    GoalMet(u64),
    /// A breakpoint stopped the branch. The user already has the message.
    Breakpoint,
}

/// Does a slice of a seek. Returns the action that has waited for its end.
pub(in crate::model) fn continue_seek(
    cx: &mut Context,
    mut seek: Box<Seek>,
    then: AfterSeek,
) -> Result<Option<Action>, String> {
    let is_done = cx.timeline.run_tree.continue_seek(&mut seek, STEPS_PER_SLICE);
    if !is_done.map_err(|error| error.to_string())? {
        keep_job(cx, Job::Seek(seek, then));
        return Ok(None);
    }
    cx.feedback.clear_message();
    let AfterSeek::Perform(action) = then else {
        go_to_and_report(cx, seek.branch(), seek.at());
        return Ok(None);
    };
    Ok(Some(action))
}

/// Starts or continues a what-if branch.
pub(in crate::model) fn continue_what_if(
    cx: &mut Context,
    mut what_if: Box<WhatIf>,
) -> Result<(), String> {
    if !cx.timeline.run_tree.continue_what_if(&mut what_if, STEPS_PER_SLICE)? {
        keep_job(cx, Job::WhatIf(what_if));
        return Ok(());
    }
    let branch = what_if.branch();
    let restless = what_if.is_restless();
    let cluster = what_if.into_cluster();
    let len = cx.timeline.run_tree.get(branch).map_or(0, Branch::len);
    show_replay(cx, branch, len, cluster);
    let name = cx.timeline.branch().name.clone();
    let end = if restless {
        format!(", up to {}: timers still fire", humantime::format_duration(FREE_RUN_MAX))
    } else {
        String::new()
    };
    let message = format!("{name} is the run with this change{end}; compare lists the differences");
    cx.notify(message, Severity::Good);
    Ok(())
}

/// Starts or continues an experiment. At its end, shows the branch and its comparison with the original.
pub(in crate::model) fn continue_experiment(
    cx: &mut Context,
    mut experiment: Box<Experiment>,
) -> Result<(), String> {
    if !cx.timeline.run_tree.continue_experiment(&mut experiment, STEPS_PER_SLICE)? {
        keep_job(cx, Job::Experiment(experiment));
        return Ok(());
    }
    let parent = experiment.parent();
    let original_name =
        cx.timeline.run_tree.get(parent).map(|own| own.name.clone()).unwrap_or_default();
    // The second of two experiments in a row has both changes.
    let base = if parent == BranchId::MAIN {
        String::new()
    } else {
        format!(", on top of {original_name}")
    };
    let title = format!("what-if {}{base}", experiment.change());
    let (branch, [original, changed]) = experiment.finish();
    let len = cx.timeline.run_tree.get(branch).map_or(0, Branch::len);
    let view = changed.view().clone();
    show_replay(cx, branch, len, changed);
    show_comparison(cx, title, [parent, branch], [original.view(), &view], None);
    let name = &cx.timeline.branch().name;
    let way_back =
        format!("this is {name}, with the change; switch {original_name} returns to the original");
    cx.notify(way_back, Severity::Good);
    Ok(())
}

/// Shows the next recorded steps at once, up to a breakpoint.
pub(in crate::model) fn play_steps(cx: &mut Context, count: u64) {
    if count == 1 || cx.breakpoints().is_empty() {
        return skip_steps(cx, count);
    }
    let last = cx.timeline.position().1.saturating_add(count).min(cx.timeline.branch().len());
    let advance = BranchAdvance {
        title: "step".to_owned(),
        output: Vec::new(),
        answered_before: cx.feedback.answered,
        goal: None,
        delayed: true,
        deadline: None,
        last: Some(last),
    };
    continue_advance(cx, advance);
}

/// Continues a branch for one slice, and shows the result at the end.
pub(in crate::model) fn continue_advance(cx: &mut Context, mut advance: BranchAdvance) {
    let output = match advance_slice(cx, &mut advance) {
        Ok(AdvanceResult::More) => {
            return keep_job(cx, Job::Advance(advance));
        }
        Ok(AdvanceResult::Breakpoint) => return,
        Ok(AdvanceResult::Idle) if advance.last.is_some() => return report_position(cx, Ok(())),
        Ok(AdvanceResult::Idle) => match (&advance.goal, &cx.timeline.replay) {
            (Some(goal), None) => {
                Err(format!("{goal} was not reached; this is the live cluster again"))
            }
            (Some(goal), Some(replay)) => Err(replay.missed(goal)),
            (None, Some(replay))
                if !cx.has_real_time()
                    && advance.output.is_empty()
                    && cx.feedback.answered == advance.answered_before =>
            {
                Ok(Vec::from_iter(replay.suggest_sleep()))
            }
            (None, _) => Ok(advance.output),
        },
        Ok(AdvanceResult::GoalMet(at)) => {
            let goal = advance.goal.map(|goal| goal.to_string()).unwrap_or_default();
            return cx.notify(format!("{goal} at #{at}"), Severity::Good);
        }
        Err(sentence) => Err(sentence),
    };
    cx.show_result(advance.title, output);
}

fn advance_slice(cx: &mut Context, advance: &mut BranchAdvance) -> Result<AdvanceResult, String> {
    for _ in 0..STEPS_PER_SLICE {
        let (before, last_hit) = (cx.view().log.len(), cx.view().breakpoint_hit.clone());
        let violations = cx.checks().violations().len();
        if !advance_one(cx, advance)? {
            return Ok(AdvanceResult::Idle);
        }
        let mut new = (before..cx.view().log.len()).filter_map(|id| cx.view().log.get(id));
        if let Some(goal) = &advance.goal
            && (!goal.violation || cx.checks().violations().len() > violations)
            && let Some(at) = new.find(|entry| goal.is_seen(entry, cx.view())).map(|entry| entry.id)
        {
            pause_branch(cx);
            return Ok(AdvanceResult::GoalMet(at));
        }
        if cx.view().breakpoint_hit != last_hit {
            remove_spent_breakpoint(cx);
            pause_branch(cx);
            return Ok(AdvanceResult::Breakpoint);
        }
    }
    Ok(AdvanceResult::More)
}

/// Advances by one entry: along the recorded steps first, then with new ones. Returns whether
/// anything moved.
fn advance_one(cx: &mut Context, advance: &mut BranchAdvance) -> Result<bool, String> {
    let (branch, at) = cx.timeline.position();
    if advance.last.is_some_and(|last| at >= last) {
        return Ok(false);
    }
    if cx.has_next_step() {
        return go_to(cx, branch, at + 1).map(|()| true);
    }
    let goes_on = |replay: &Replay| {
        replay.can_move() || advance.goal.is_some() && replay.next_timer().is_some()
    };
    if cx.is_protected(branch) && cx.timeline.replay.as_deref().is_some_and(goes_on) {
        begin_branch(cx, None)?;
    }
    let is_open = !cx.change_starts_branch();
    let Some(replay) = &mut cx.timeline.replay else { return Ok(false) };
    let view = replay.cluster.view();
    // The goal may need time to pass, and the end pauses the branch again.
    if advance.goal.is_some()
        && is_open
        && view.conditions.paused
        && !replay.can_move()
        && view.can_move()
    {
        let running = NetworkConditions { paused: false, ..view.conditions.clone() };
        replay.cluster.set_conditions(running)?;
    }
    let paused = replay.cluster.view().conditions.paused;
    let advanced = if advance.goal.is_some() && !paused {
        let deadline = advance.deadline.unwrap_or_else(|| free_run::deadline(&replay.cluster));
        advance.deadline = Some(deadline);
        free_run::advance(&mut replay.cluster, deadline)?
    } else if paused {
        let next = steppable(replay.cluster.view()).next().map(|flight| flight.envelope.id);
        next.map(|id| deliver_with_faults(&mut replay.cluster, id)).transpose()?.is_some()
    } else {
        replay.cluster.move_one(advance.delayed)?
    };
    follow_replay(cx, Origin::Branch);
    Ok(advanced)
}
