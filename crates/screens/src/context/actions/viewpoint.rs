//! What the user looks at, so that the monitor can take back a key that was meant as a letter.

use crate::context::Context;
use crate::context::selection::Selection;
use epaxos_core::timeline::tree::BranchId;

/// The displayed position and the selection.
pub(crate) struct Viewpoint {
    /// `None` for the live cluster.
    position: Option<(BranchId, u64)>,
    selection: Selection,
    /// Whether time passes there.
    runs: bool,
}

impl Context {
    pub(crate) fn viewpoint(&self) -> Viewpoint {
        let position = (!self.showing().is_live()).then(|| self.timeline.position());
        Viewpoint { position, selection: self.selection.clone(), runs: !self.stands_still() }
    }

    pub(crate) fn return_to(&mut self, Viewpoint { position, selection, runs }: Viewpoint) {
        match position {
            None => self.show_live(),
            Some(position) if position == self.timeline.position() => {}
            // The branch may have gone on since.
            Some(_) if runs && !self.stands_still() => {}
            Some((branch, at)) => self.go_to_and_report(branch, at),
        }
        if runs && self.stands_still() {
            self.start_branch_clock();
        }
        self.feedback.message = None;
        self.selection = selection;
    }
}
