//! What the user looks at, so that the monitor can take back a key that was meant as a letter.

use crate::model::actions::clocks::start_branch_clock;
use crate::model::actions::lessons::show_page;
use crate::model::actions::timeline::go_to_and_report;
use crate::model::actions::timeline::show_live;
use crate::model::context::Context;
use crate::model::context::course::list::Lessons;
use crate::model::context::selection::Selection;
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
        lessons: cx.course.lessons.clone(),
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

/// Returns to an earlier state of the same lesson. Its branch keeps the steps of a later page.
fn restore_lessons(cx: &mut Context, mut before: Option<Lessons>) {
    let earlier_page = before.as_ref().and_then(Lessons::shown).map(|active| active.page);
    if let Some((then, now)) = earlier_page.zip(cx.lesson().map(|active| active.page))
        && then != now
    {
        show_page(cx, then);
        if let Some((earlier, later)) = before.as_mut().zip(cx.course.lessons.take()) {
            earlier.active = later.active;
        }
    }
    cx.course.lessons = before;
}
