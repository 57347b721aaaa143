//! Opens a failed test at its cause.

use crate::context::{Context, Navigation, Severity};
use epaxos_core::timeline::tree::BranchId;

impl Context {
    /// Goes to the failure, if the step that has just arrived completes its run.
    pub(super) fn show_failed_test(&mut self) {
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
