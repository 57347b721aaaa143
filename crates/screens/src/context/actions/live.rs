//! Follows the live cluster: the outputs of its commands, its outages, and the test that it has failed.

use crate::context::Context;
use crate::context::Navigation;
use crate::context::RunKind;
use crate::context::Severity;
use crate::context::observed::Observed;
use crate::context::observed::Origin;
use crate::context::outage::Outage;
use epaxos_core::control::request::Report;
use epaxos_core::control::request::ScriptResult;
use epaxos_core::observe::cluster_event::ClusterEvent;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::timeline::tree::BranchId;

impl Context {
    /// Processes reports of the live cluster.
    pub(crate) fn on_reports(&mut self, reports: Vec<Report>) {
        for report in reports {
            if let Report::CommandOutput { request, result } = report {
                self.on_live_output(request, result);
                continue;
            }
            let is_step = matches!(report, Report::Event(ClusterEvent::Step(_)));
            self.on_report(Origin::Live, report);
            if is_step && self.showing().is_live() {
                self.show_failed_test();
            }
        }
        let message = self.feedback.message.as_ref().map(|(shown, _)| shown.as_str());
        // The past and the branches have replicas of their own.
        let is_shown = self.showing().is_live();
        if let Some(Observed { requests, view, .. }) = &mut self.timeline.live
            && let Some((message, severity)) =
                requests.update_outage(message, is_shown.then_some(view))
        {
            self.notify(message, severity);
        }
        self.check_until();
        if let Some(message) = self.feedback.last.take() {
            self.notify(message, Severity::Good);
        }
    }

    fn on_live_output(&mut self, request: u64, output: ScriptResult) {
        let Some(pending) = self.take_pending(Origin::Live, request, &output) else { return };
        // A read-only monitor can propose at no replica.
        if let Err(error) = &output
            && self.kind != RunKind::ReadOnly
            && let Some(live) = &mut self.timeline.live
        {
            live.requests.outage = Some(Outage::of_command(error, pending.addressees));
        }
        if matches!(pending.command, ScriptCommand::Step(_)) && self.showing().is_live() {
            self.derived.timers.follow_step(self.timeline.view());
        }
        if !self.continue_until(request, &output) {
            self.show_result(pending.command.to_string(), output);
        }
    }

    /// Goes to the failure, if the step that has just arrived completes its run.
    fn show_failed_test(&mut self) {
        let is_complete =
            self.failed_test.as_ref().filter(|test| test.steps == self.view().log.len());
        let Some(test) = is_complete.cloned() else { return };
        if let Some(instance) = test.instance {
            self.selection.select_for_program(instance);
            self.navigate(Navigation::Violation);
        }
        let mut reason = test.reason;
        if test.at < test.steps && self.front_end().has_screen() {
            self.go_to_and_report(BranchId::MAIN, test.at);
        } else if test.at < test.steps {
            // Lines have told the whole run, and no header would say that the monitor has gone back.
            reason = format!("{reason}; goto #{} shows the cause", test.at.saturating_sub(1));
        }
        self.feedback.last = None;
        self.notify(reason, Severity::Bad);
    }
}
