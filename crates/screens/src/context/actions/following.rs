//! Holds and releases the views, by the rule of [`Following`].

use crate::context::following::Following;
use crate::context::{Context, Navigation};
use epaxos_protocol::instance::Phase;

impl Context {
    /// Lets every view follow again.
    pub(crate) fn release_views(&mut self) {
        self.navigate(Navigation::Continue);
        if self.selection.follow {
            return;
        }
        self.selection.release();
        let selected = self.selection.instance.and_then(|id| self.view().best_known(id));
        // An open instance is still the present for a user who steps through it.
        let is_open = selected.is_some_and(|known| known.phase != Phase::Executed);
        if !(is_open && self.stands_still()) {
            self.selection.select_newest(self.timeline.view());
        }
    }

    /// Holds the selection while an answer is open, and ends that hold afterwards.
    pub(crate) fn sync_answer(&mut self, is_open: bool) {
        self.questions.is_open = is_open;
        if is_open {
            self.selection.select_for_answer(self.selection.instance);
        } else if self.selection.end_answer() && !self.stands_still() {
            self.selection.select_newest(self.timeline.view());
        }
    }
}
