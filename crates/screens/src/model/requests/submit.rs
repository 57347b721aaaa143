//! Executes a script command on the displayed cluster, whichever that is.

use crate::model::confirmation::rule::confirm_command;
use crate::model::context::Context;
use crate::model::context::Severity;
use crate::model::jobs::actions::end_until;
use crate::model::observed::Origin;
use crate::model::player::playback::actions::mark_step_start;
use crate::model::requests::send::order_of;
use crate::model::requests::send::send_request;
use crate::model::timeline::branch_execution::execute_on_branch;
use epaxos_core::script::command::ScriptCommand;
use epaxos_protocol::terms::time::Time;

/// Executes a script command on the displayed cluster: sends it to the live one, or executes it on
/// a branch.
pub(crate) fn submit(cx: &mut Context, command: ScriptCommand) {
    if !confirm_command(cx, &command) {
        return;
    }
    cx.feedback.submitted.push(command.clone());
    cx.derived.watching.mark_seen();
    // The changes arrive between commands too, so the monitor derives them from its own view. Without a screen, the live
    // cluster prints them.
    if let ScriptCommand::Watch(request) = &command
        && (cx.front_end().has_screen() || !cx.showing().is_live())
    {
        let output =
            cx.derived.watching.perform(request.clone(), cx.timeline.view(), cx.selection.target);
        return cx.show_result(command.to_string(), output);
    }
    mark_step_start(cx, &command);
    if command.proposes() {
        cx.derived.subject.await_proposal();
    }
    let ends_live_load = matches!(command, ScriptCommand::Load(None))
        && cx.view().load.is_none()
        && cx.timeline.live_or_shown().view.load.is_some();
    if ends_live_load {
        cx.notify("the load of the live cluster is off", Severity::Plain);
    } else if !cx.showing().is_live() {
        let result = execute_on_branch(cx, &command);
        return cx.notify_error(result);
    }
    if let ScriptCommand::Clock { replica, time } = command {
        cx.derived.timers.set_forward(replica, Time::default() + time);
    }
    match command {
        ScriptCommand::Run => end_until(cx),
        // The command itself removes the breakpoint of `until`.
        ScriptCommand::Unbreak(_) => drop(cx.jobs.take_until()),
        _ => {}
    }
    send_request(cx, Origin::Live, order_of(cx, command));
}
