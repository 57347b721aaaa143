//! Executes commands while a replay is shown, on the simulated cluster.

use crate::model::context::{Context, Severity};
use crate::model::course::challenge::actions::play_move;
use crate::model::jobs::BranchAdvance;
use crate::model::jobs::Job;
use crate::model::jobs::actions::stop_replay;
use crate::model::observed::Origin;
use crate::model::player::Ahead;
use crate::model::player::playback::actions::start_playback;
use crate::model::reports::follow_replay;
use crate::model::reports::on_report;
use crate::model::reports::take_pending;
use crate::model::requests::Pending;
use crate::model::requests::acknowledgement::confirmed;
use crate::model::requests::send::order_of;
use crate::model::requests::send::send_request;
use crate::model::showing::Showing;
use crate::model::timeline::branches::begin_branch;
use crate::model::timeline::clocks::pause_branch;
use crate::model::timeline::clocks::start_branch_clock;
use crate::model::timeline::replay::BURST_MAX;
use crate::model::timeline::replay_jobs::continue_advance;
use crate::model::timeline::replay_jobs::play_steps;
use epaxos_core::Cluster;
use epaxos_core::script::command::StepCount;
use epaxos_core::script::command::{Inspection, NetworkChange, ScriptCommand};
use epaxos_core::script::service::{Clock, ScriptRequest};
use epaxos_core::script::session::Session;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::control::request::Report;
use epaxos_observe::control::request::ScriptResult;
use epaxos_observe::view::View;

/// Executes a command on the displayed replay. If the command has an effect, and the branch is
/// read-only or has later steps, the command starts a new branch.
pub(in crate::model) fn execute_on_branch(
    cx: &mut Context,
    command: &ScriptCommand,
) -> Result<(), String> {
    if follow_recording(cx, command) {
        return Ok(());
    }
    if cx.challenge_in_force().is_some() && !command.is_read_only() {
        return play_move(cx, command);
    }
    if let Some(Job::Advance(advance)) = cx.jobs.replay()
        && !command.is_read_only()
    {
        if *command != ScriptCommand::Pause {
            return Err(format!("{} is still running; Esc stops it", advance.title));
        }
        stop_replay(cx);
        return Ok(());
    }
    if !command.is_read_only() || matches!(command, ScriptCommand::Inspect(Inspection::Preview(_)))
    {
        cx.timeline.run_tree.check_reproducible()?;
    }
    check_size(command, cx.view())?;
    if cx.change_starts_branch() && !command.is_read_only() {
        if let Some(output) = try_without_branch(cx, command)? {
            cx.show_result(command.to_string(), Ok(output));
            return Ok(());
        }
        begin_branch(cx, None)?;
    }
    // A user who picks deliveries wants to pick the next one too.
    let is_by_hand = matches!(
        command,
        ScriptCommand::Step(StepCount::Some(_)) | ScriptCommand::Round | ScriptCommand::Deliver(_)
    );
    if is_by_hand && cx.has_real_time() && cx.stands_still() {
        pause_branch(cx);
    }
    send_request(cx, Origin::Branch, order_of(cx, command.clone()));
    serve_branch(cx);
    Ok(())
}

/// Returns the output of a command that needs no branch: it has no effect here, or applies to the
/// branches that start here.
fn try_without_branch(
    cx: &mut Context,
    command: &ScriptCommand,
) -> Result<Option<Vec<String>>, String> {
    let is_preparation = is_preparation(command, cx.has_real_time());
    let order = order_of(cx, command.clone());
    let Some(replay) = &mut cx.timeline.replay else { return Ok(None) };
    if !is_preparation {
        return replay.dry_run(ScriptRequest {
            id: 0,
            default_replica: cx.selection.target,
            order,
        });
    }
    let mut output = Session::default().perform(&mut replay.cluster, command)?;
    follow_replay(cx, Origin::Past);
    if output.is_empty() && !matches!(command, ScriptCommand::Break(_) | ScriptCommand::Unbreak(_))
    {
        output.push("this applies to branches that start here".to_owned());
    }
    confirmed(command, Ok(output)).map(Some)
}

/// Executes a command as a control of the player, if the run has a recorded course from here. Returns
/// whether nothing is left to do.
fn follow_recording(cx: &mut Context, command: &ScriptCommand) -> bool {
    let is_main = cx.timeline.position().0 == BranchId::MAIN;
    // After an undo, a command is a new move.
    let has_next = cx.has_next_step() && cx.showing() != Showing::Challenge;
    match command {
        ScriptCommand::Step(StepCount::Some(count)) if has_next => {
            play_steps(cx, (*count).into());
        }
        ScriptCommand::Step(StepCount::All) if has_next => play_steps(cx, u64::MAX),
        ScriptCommand::Step(_) if is_main => {
            cx.notify(cx.showing().end(), Severity::Plain);
        }
        _ if !cx.has_real_time() => return false,
        ScriptCommand::Run if has_next && cx.ahead() == Ahead::RecordedSteps => {
            start_playback(cx);
        }
        ScriptCommand::Run if is_main => cx.notify(cx.showing().end(), Severity::Plain),
        ScriptCommand::Pause if cx.playback.is_on() => cx.playback.stop(),
        _ => return false,
    }
    true
}

/// Lets the displayed branch execute its requests, or a slice of a long one.
pub(in crate::model) fn serve_branch(cx: &mut Context) {
    let Some(replay) = &mut cx.timeline.replay else { return };
    let reports = replay.cluster.serve(&mut replay.service, Clock::OnDemand);
    replay.at = replay.cluster.view().log.len();
    for report in reports {
        let Report::CommandOutput { request, result } = report else {
            on_report(cx, Origin::Branch, report);
            continue;
        };
        if let Some(pending) = take_pending(cx, Origin::Branch, request, &result) {
            finish_on_branch(cx, &pending, result);
        }
    }
    cx.timeline.replay.iter_mut().for_each(|replay| replay.follow_clock());
}

/// Processes the output of a command in a branch. Unless that is paused, a job delivers the new messages first.
fn finish_on_branch(cx: &mut Context, pending: &Pending, output: ScriptResult) {
    let command = &pending.command;
    let title = command.to_string();
    let sets_in_motion = !command.is_read_only() && !is_preparation(command, cx.has_real_time());
    let output = match confirmed(command, output) {
        Ok(lines) if sets_in_motion && !cx.view().conditions.paused => lines,
        other => return cx.show_result(title, other),
    };
    start_branch_clock(cx);
    continue_advance(
        cx,
        BranchAdvance {
            title,
            output,
            answered_before: cx.feedback.answered,
            goal: None,
            delayed: *command == ScriptCommand::Step(StepCount::All) || !cx.has_real_time(),
            deadline: None,
            last: None,
        },
    );
}

/// Whether a command only says how the run goes on. It needs no branch, and sets none in motion.
fn is_preparation(command: &ScriptCommand, has_real_time: bool) -> bool {
    match command {
        ScriptCommand::Break(_) | ScriptCommand::Unbreak(_) => true,
        ScriptCommand::Pause | ScriptCommand::Network(NetworkChange::Slow(_)) => has_real_time,
        _ => false,
    }
}

/// Refuses a command that would take too long.
fn check_size(command: &ScriptCommand, view: &View) -> Result<(), String> {
    match (command, view.load) {
        (ScriptCommand::Sleep(duration), Some(load))
            if !view.conditions.paused
                && duration.as_millis() * u128::from(load.rate.thousandths) / 1_000_000
                    > u128::from(BURST_MAX) =>
        {
            Err(format!(
                "a sleep in a branch has at most {BURST_MAX} commands of the load; shorten it"
            ))
        }
        _ => Ok(()),
    }
}
