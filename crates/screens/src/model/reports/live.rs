//! Follows the live cluster: the outputs of its commands, its outages, and the test that it has failed.

use crate::model::context::Context;
use crate::model::context::Navigation;
use crate::model::context::RunKind;
use crate::model::context::Severity;
use crate::model::jobs::until::actions::check_until;
use crate::model::jobs::until::actions::continue_until;
use crate::model::observed::Observed;
use crate::model::observed::Origin;
use crate::model::reports::on_report;
use crate::model::reports::take_pending;
use crate::model::requests::acknowledgement::confirmed;
use crate::model::requests::outage::Outage;
use crate::model::timeline::travel::go_to_and_report;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::control::request::Report;
use epaxos_observe::control::request::ScriptResult;
use epaxos_observe::events::cluster_event::ClusterEvent;

/// Processes reports of the live cluster.
pub(crate) fn on_reports(cx: &mut Context, reports: Vec<Report>) {
    for report in reports {
        if let Report::CommandOutput { request, result } = report {
            on_live_output(cx, request, result);
            continue;
        }
        let is_step = matches!(report, Report::Event(ClusterEvent::Step(_)));
        on_report(cx, Origin::Live, report);
        if is_step && cx.showing().is_live() {
            show_failed_test(cx);
        }
    }
    let message = cx.feedback.message.as_ref().map(|(shown, _)| shown.as_str());
    // The past and the branches have replicas of their own.
    let is_shown = cx.showing().is_live();
    if let Some(Observed { requests, view, .. }) = cx.timeline.live_mut()
        && let Some((message, severity)) = requests.update_outage(message, is_shown.then_some(view))
    {
        cx.notify(message, severity);
    }
    check_until(cx);
    if let Some(message) = cx.feedback.last.take() {
        cx.notify(message, Severity::Good);
    }
}

fn on_live_output(cx: &mut Context, request: u64, output: ScriptResult) {
    let Some(pending) = take_pending(cx, Origin::Live, request, &output) else { return };
    // A read-only monitor can propose at no replica.
    if let Err(error) = &output
        && cx.kind != RunKind::ReadOnly
        && let Some(live) = cx.timeline.live_mut()
    {
        live.requests.set_outage(Outage::of_command(error, pending.addressees));
    }
    if matches!(pending.command, ScriptCommand::Step(_)) && cx.showing().is_live() {
        cx.derived.timers.follow_step(cx.timeline.view());
    }
    if !continue_until(cx, request, &output) {
        let output =
            if pending.is_of_monitor { output } else { confirmed(&pending.command, output) };
        cx.show_result(pending.command.to_string(), output);
    }
}

/// Goes to the failure, if the step that has just arrived completes its run.
fn show_failed_test(cx: &mut Context) {
    let is_complete = cx.failed_test.as_ref().filter(|test| test.steps == cx.view().log.len());
    let Some(test) = is_complete.cloned() else { return };
    if let Some(instance) = test.instance {
        cx.selection.select_for_program(instance);
        cx.navigate(Navigation::Violation);
    }
    let mut reason = test.reason;
    if test.at < test.steps && cx.front_end().has_screen() {
        go_to_and_report(cx, BranchId::MAIN, test.at);
    } else if test.at < test.steps {
        // Lines have told the whole run, and no header would say that the monitor has gone back.
        reason = format!("{reason}; goto #{} shows the cause", test.at.saturating_sub(1));
    }
    cx.feedback.last = None;
    cx.notify(reason, Severity::Bad);
}
