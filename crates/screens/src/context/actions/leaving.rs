//! The end of the monitor, or of its cluster. Replicas in other processes continue without the monitor,
//! and end its pause and its faults.

use crate::context::{Context, Severity, ShownCluster};
use crate::effect::UiEffect;
use epaxos_core::observe::count::counted;
use epaxos_core::observe::network::NetworkConditions;

impl Context {
    /// Returns whether the monitor saves this run when it ends. The data of other clusters stays
    /// there, and a lesson can be played again.
    pub fn is_run_saved(&self) -> bool {
        let tree = &self.timeline.run_tree;
        self.settings.saves_runs
            && self.settings.cluster == ShownCluster::Own
            && !self.settings.has_lessons
            && tree.check_reproducible().is_ok()
            && tree.iter().any(|(_, branch)| !branch.is_empty())
    }

    /// Whether this is a cluster of the monitor that the user has done nothing with.
    pub(crate) fn is_untouched(&self) -> bool {
        self.check_reset().is_ok()
            && self.showing().is_live()
            && !self.timeline.has_work()
            && self.timeline.is_idle()
            && self.view().log.is_empty()
            && self.view().load.is_none()
            && self.view().conditions == NetworkConditions::default()
    }

    /// Returns why the monitor must not replace this cluster.
    pub(crate) fn check_reset(&self) -> Result<(), String> {
        let reason = if self.is_elsewhere() {
            "reset does not touch replicas in other processes; epaxos-tui alone starts a new cluster"
        } else if self.settings.has_data {
            "reset never deletes stored data; for an empty cluster, start without --data"
        } else if !self.timeline.is_live() && !self.front_end().is_in_browser() {
            "a recording has no live cluster to reset; epaxos-tui alone starts one"
        } else {
            return Ok(());
        };
        Err(reason.to_owned())
    }

    /// Ends the work on a run that another one replaces. Describes what the user may still wait for.
    pub(crate) fn abandon(&mut self) -> Vec<String> {
        let live = self.timeline.live_or_shown();
        let load = live.view.load.map(|_| "the load has stopped".to_owned());
        let waiting = Some(live.requests.pending.len()).filter(|count| *count > 0);
        let waiting = waiting.map(|it| format!("{} ended early", counted(it, "waiting command")));
        let search = self.cancel_search().map(|_goal| "the search has stopped".to_owned());
        [load, waiting, search].into_iter().flatten().collect()
    }

    /// Quits the monitor. If work would be lost, the monitor first says so, and quits at the second command.
    pub(crate) fn leave(&mut self) {
        self.leave_or_ask(None);
    }

    /// Quits the monitor at the second command in any case.
    pub(crate) fn leave_after_question(&mut self) {
        let fate = if self.view().config.external { "end with" } else { "continue without" };
        let question = format!("the replicas {fate} the monitor; quit again to leave");
        self.leave_or_ask(Some(question).filter(|_| !self.feedback.asked_to_leave));
    }

    fn leave_or_ask(&mut self, otherwise: Option<String>) {
        let is_expected = self.settings.saves_runs && !self.settings.has_lessons;
        let loses_work = self.timeline.has_work() && is_expected && !self.is_run_saved();
        let warning =
            "branches and bookmarks of this run are not saved; export them, or quit again to leave";
        let question = loses_work.then(|| warning.to_owned());
        match question.filter(|_| !self.feedback.asked_to_leave).or(otherwise) {
            Some(question) => {
                self.feedback.asked_to_leave = true;
                self.notify(question, Severity::Bad);
            }
            None => self.feedback.effects.push(UiEffect::Quit),
        }
    }
}
