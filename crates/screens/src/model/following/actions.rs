//! Holds and releases the views, by the rule of [`Following`].

use crate::model::context::{Context, Navigation};
use crate::model::following::Following;
use epaxos_protocol::terms::instance::Phase;

/// Lets every view follow again.
pub(crate) fn release_views(cx: &mut Context) {
    cx.navigate(Navigation::Continue);
    if cx.selection.follow {
        return;
    }
    cx.selection.release();
    let selected = cx.selection.instance.and_then(|id| cx.view().best_known(id));
    // An open instance is still the present for a user who steps through it.
    let is_open = selected.is_some_and(|known| known.phase != Phase::Executed);
    if !(is_open && cx.stands_still()) {
        cx.selection.select_newest(cx.timeline.view());
    }
}

/// Holds the selection while an answer is open, and ends that hold afterwards.
pub(crate) fn sync_answer(cx: &mut Context, is_open: bool) {
    cx.questions.set_open(is_open);
    if is_open {
        cx.selection.select_for_answer(cx.selection.instance);
    } else if cx.selection.end_answer() && !cx.stands_still() {
        cx.selection.select_newest(cx.timeline.view());
    }
}
