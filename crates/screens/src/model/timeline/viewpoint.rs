//! What the user looks at, so that the monitor can take back a key that was meant as a letter.

use crate::model::context::Context;
use crate::model::course::actions::restore_lessons;
use crate::model::course::list::Lessons;
use crate::model::selection::Selection;
use crate::model::timeline::clocks::start_branch_clock;
use crate::model::timeline::travel::go_to_and_report;
use crate::model::timeline::travel::show_live;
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

pub(crate) fn viewpoint(cx: &Context) -> Viewpoint {
    let position = (!cx.showing().is_live()).then(|| cx.timeline.position());
    Viewpoint {
        position,
        selection: cx.selection.clone(),
        runs: !cx.stands_still(),
        lessons: cx.course.lessons().cloned(),
    }
}

pub(crate) fn return_to(
    cx: &mut Context,
    Viewpoint { position, selection, runs, lessons }: Viewpoint,
) {
    restore_lessons(cx, lessons);
    match position {
        None => show_live(cx),
        Some(position) if position == cx.timeline.position() => {}
        // The branch may have gone on since.
        Some(_) if runs && !cx.stands_still() => {}
        Some((branch, at)) => go_to_and_report(cx, branch, at),
    }
    if runs && cx.stands_still() {
        start_branch_clock(cx);
    }
    cx.feedback.clear_message();
    cx.selection = selection;
}
