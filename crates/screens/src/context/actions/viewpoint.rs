//! What the user looks at, so that the monitor can take back a key that was meant as a letter.

use crate::context::Context;
use crate::context::course::list::Lessons;
use crate::context::selection::Selection;
use epaxos_core::timeline::tree::BranchId;

/// The displayed position and the selection.
pub(crate) struct Viewpoint {
    /// `None` for the live cluster.
    position: Option<(BranchId, u64)>,
    selection: Selection,
    /// Whether time passes there.
    runs: bool,
    lessons: Option<Lessons>,
}

impl Context {
    pub(crate) fn viewpoint(&self) -> Viewpoint {
        let position = (!self.showing().is_live()).then(|| self.timeline.position());
        Viewpoint {
            position,
            selection: self.selection.clone(),
            runs: !self.stands_still(),
            lessons: self.course.lessons.clone(),
        }
    }

    pub(crate) fn return_to(
        &mut self,
        Viewpoint { position, selection, runs, lessons }: Viewpoint,
    ) {
        self.restore_lessons(lessons);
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
        self.feedback.clear_message();
        self.selection = selection;
    }

    /// Returns to an earlier state of the same lesson. Its branch keeps the steps of a later page.
    fn restore_lessons(&mut self, mut before: Option<Lessons>) {
        let earlier_page = before.as_ref().and_then(Lessons::shown).map(|active| active.page);
        if let Some((then, now)) = earlier_page.zip(self.lesson().map(|active| active.page))
            && then != now
        {
            self.show_page(then);
            if let Some((earlier, later)) = before.as_mut().zip(self.course.lessons.take()) {
                earlier.active = later.active;
            }
        }
        self.course.lessons = before;
    }
}
