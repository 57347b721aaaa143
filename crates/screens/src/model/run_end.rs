//! The end of the monitor, or of its cluster. Replicas in other processes continue without the monitor,
//! and end its pause and its faults.

use crate::model::availability::check_reset;
use crate::model::context::Context;
use crate::model::context::RunKind;
use crate::model::jobs::actions::cancel_search;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::text::count::counted;

impl Context {
    /// Returns whether the monitor saves this run when it ends. The data of other clusters stays
    /// there, and a lesson can be played again.
    pub fn is_run_saved(&self) -> bool {
        let tree = self.timeline.run_tree();
        self.settings.saves_runs
            && matches!(self.kind, RunKind::Own(_) | RunKind::Recording)
            && tree.check_reproducible().is_ok()
            && tree.iter().any(|(_, branch)| !branch.is_empty())
    }
}

/// Whether this is a cluster of the monitor that the user has done nothing with.
pub(crate) fn is_untouched(cx: &Context) -> bool {
    check_reset(cx).is_ok()
        && cx.showing().is_live()
        && !cx.timeline.has_work()
        && cx.timeline.is_idle()
        && cx.view().log.is_empty()
        && cx.view().load.is_none()
        && cx.view().conditions == NetworkConditions::default()
}

/// Ends the work on a run that another one replaces. Describes what the user may still wait for.
pub(crate) fn abandon(cx: &mut Context) -> Vec<String> {
    let live = cx.timeline.live_or_shown();
    let load = live.view.load.map(|_| "the load has stopped".to_owned());
    let waiting = Some(live.requests.count()).filter(|count| *count > 0);
    let waiting = waiting.map(|it| format!("{} ended early", counted(it, "waiting command")));
    let search = cancel_search(cx).then(|| "the search has stopped".to_owned());
    [load, waiting, search].into_iter().flatten().collect()
}
