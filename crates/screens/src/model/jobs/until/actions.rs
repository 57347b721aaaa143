//! The command `until`: runs the live cluster or a branch until it reaches a goal.

use std::time::Duration;

use crate::model::confirmation::rule::confirm_command;
use crate::model::context::{Context, Severity};
use crate::model::jobs::BranchAdvance;
use crate::model::jobs::Job;
use crate::model::jobs::actions::end_until;
use crate::model::jobs::schedule_search::already_met;
use crate::model::jobs::until::RunUntil;
use crate::model::player::playback::actions::mark_step_start;
use crate::model::requests::acknowledgement::as_text;
use crate::model::requests::send::request_live;
use crate::model::timeline::replay_jobs::continue_advance;
use epaxos_core::script::command::{ScriptCommand, StepCount};
use epaxos_core::timeline::goal::Goal;
use epaxos_observe::control::request::ScriptResult;
use epaxos_observe::text::time::time_word;

/// Executes `until`.
pub(crate) fn execute_until(cx: &mut Context, goal: Goal) {
    if let Some(message) = already_met(&goal, cx.view(), cx.checks()) {
        cx.notify(message, Severity::Plain);
        return;
    }
    if !cx.showing().is_live() {
        cx.derived.subject.set_held(false);
        continue_advance(
            cx,
            BranchAdvance {
                title: format!("until {goal}"),
                output: Vec::new(),
                answered_before: cx.feedback.answered,
                goal: Some(goal),
                delayed: true,
                deadline: None,
                last: None,
            },
        );
        return;
    }
    start_until(cx, goal);
}

/// Runs the live cluster. Sets a breakpoint if one can express the goal; otherwise the screen
/// checks each new entry.
fn start_until(cx: &mut Context, goal: Goal) {
    // The run ends with a pause.
    if !confirm_command(cx, &ScriptCommand::Pause) {
        return;
    }
    end_until(cx);
    let mut unbreak = None;
    if let Some(query) = goal.breakpoint() {
        let is_own = !cx.view().conditions.breakpoints.contains(&query);
        unbreak = is_own.then(|| ScriptCommand::Unbreak(query.clone()));
        request_live(cx, ScriptCommand::Break(query));
    }
    cx.notify(format!("running until {goal}{}", as_text(goal.texts())), Severity::Plain);
    mark_step_start(cx, &ScriptCommand::Step(StepCount::All));
    // A breakpoint stops the cluster at the exact entry. Without one, the screen checks after each step.
    let count = if goal.is_breakpoint() { StepCount::All } else { StepCount::Some(1) };
    let is_paused = cx.view().conditions.paused;
    let step = if is_paused { request_live(cx, ScriptCommand::Step(count)) } else { None };
    cx.jobs.start(Job::Until(RunUntil {
        goal,
        unbreak,
        last_hit: cx.view().breakpoint_hit.clone(),
        checked: cx.view().log.len(),
        violations: cx.checks().violations().len(),
        step,
        idle_at: None,
        has_resumed: false,
    }));
}

/// Ends a run that has taken too long for a front end in which nobody can cancel it.
pub(crate) fn give_up_goal(cx: &mut Context, waited: Duration) {
    give_up(cx, &format!(" within {}", time_word(waited)));
}

/// Checks the new log entries of the live cluster for the goal.
pub(in crate::model) fn check_until(cx: &mut Context) {
    let Some(until) = cx.jobs.until().cloned() else { return };
    let view = &cx.timeline.live_or_shown().view;
    let checks = &cx.timeline.live_or_shown().checks;
    if view.breakpoint_hit != until.last_hit {
        return end_until(cx);
    }
    let (len, violations) = (view.log.len(), checks.violations().len());
    let paused = view.conditions.paused;
    if len == until.checked || until.goal.is_breakpoint() {
        return;
    }
    let met_at = if until.goal.is_violation() {
        let new = checks.violations().get(until.violations);
        new.map(|violation| violation.at.saturating_sub(1))
    } else if until.goal.violation && violations <= until.violations {
        None
    } else {
        until.goal.already(view).filter(|at| *at >= until.checked)
    };
    if let Some(now) = cx.jobs.until_mut() {
        now.checked = len;
    }
    let Some(at) = met_at else { return };
    end_until(cx);
    if !paused {
        request_live(cx, ScriptCommand::Pause);
    }
    // This message follows the answers in the same reports.
    cx.feedback.last = Some(format!("{} at #{at}", until.goal));
}

/// Processes the result of a step request of the run. Returns false if the request has another
/// origin or the run has ended.
pub(in crate::model) fn continue_until(
    cx: &mut Context,
    request: u64,
    output: &ScriptResult,
) -> bool {
    let Some(until) = cx.jobs.until_mut().filter(|until| until.step == Some(request)) else {
        return false;
    };
    until.step = None;
    let stepped = !until.goal.is_breakpoint() && output.is_ok();
    check_until(cx);
    if cx.jobs.until().is_none() {
        return false;
    }
    if stepped {
        let step = request_live(cx, ScriptCommand::Step(StepCount::Some(1)));
        if let Some(until) = cx.jobs.until_mut() {
            until.step = step;
        }
    } else if may_move(cx) && !cx.view().config.external {
        // The goal may need time to pass: for the load, a delay or a timer.
        request_live(cx, ScriptCommand::Run);
        if let Some(until) = cx.jobs.until_mut() {
            until.has_resumed = true;
        }
    } else {
        give_up(cx, ", and no message is left to deliver");
    }
    true
}

/// Whether the live cluster may take a step without the user. An attached one has clients of its own.
fn may_move(cx: &Context) -> bool {
    cx.timeline.live_or_shown().view.can_move() || cx.kind.is_attached()
}

/// Ends the run without its goal, and leaves the cluster as it was.
fn give_up(cx: &mut Context, reason: &str) {
    let Some(RunUntil { goal, has_resumed, .. }) = cx.jobs.until().cloned() else { return };
    let earlier = goal.already(&cx.timeline.live_or_shown().view).filter(|_| goal.is_event());
    let earlier = earlier.map(|at| format!("; the last match was #{at}")).unwrap_or_default();
    end_until(cx);
    if has_resumed {
        request_live(cx, ScriptCommand::Pause);
    }
    cx.notify(format!("{goal} was not reached{reason}{earlier}"), Severity::Bad);
}

/// Ends the run if the cluster is idle without reaching the goal: no message can move, no timer,
/// command or load is pending, and the last tick found the same.
pub(crate) fn check_until_idle(cx: &mut Context) {
    let Some(until) = cx.jobs.until() else { return };
    let view = &cx.timeline.live_or_shown().view;
    let is_idle = !view.conditions.paused && !may_move(cx) && cx.timeline.is_idle();
    let idle_at = is_idle.then(|| view.log.len());
    if idle_at.is_some() && until.idle_at == idle_at {
        give_up(cx, ", and the cluster is idle");
    } else if let Some(until) = cx.jobs.until_mut() {
        until.idle_at = idle_at;
    }
}
