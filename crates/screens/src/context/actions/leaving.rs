//! The end of the monitor. Replicas in other processes continue without it, under the conditions that
//! it leaves behind.

use crate::context::{Context, Severity, ShownCluster};
use crate::effect::UiEffect;
use epaxos_core::observe::count::counted;
use epaxos_core::observe::network::NetworkConditions;
use epaxos_core::observe::view::View;
use epaxos_core::timeline::saved_run::SavedRun;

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

    /// Describes the branches or bookmarks that the user expects to be saved, but that would be lost.
    fn unsaved_work(&self) -> Option<String> {
        let tree = &self.timeline.run_tree;
        let has_work = tree.iter().count() > 1 || !self.timeline.bookmarks.is_empty();
        let is_kept = self.is_run_saved() && SavedRun::is_complete(tree);
        let is_expected = self.settings.saves_runs && !self.settings.has_lessons;
        (has_work && is_expected && !is_kept)
            .then(|| "branches and bookmarks of this run are not saved; export them".to_owned())
    }

    /// Quits the monitor. If other processes keep a paused or disturbed cluster, or if work would be
    /// lost, the monitor first says so, and quits at the second command.
    pub fn leave(&mut self) {
        self.leave_or_ask(None);
    }

    /// Quits the monitor at the second command in any case.
    pub(crate) fn leave_after_question(&mut self) {
        let fate = if self.view.config.external { "end with" } else { "continue without" };
        let question = format!("the replicas {fate} the monitor; quit again to leave");
        self.leave_or_ask(Some(question).filter(|_| !self.feedback.asked_to_leave));
    }

    fn leave_or_ask(&mut self, otherwise: Option<String>) {
        let replay = self.timeline.replay.as_ref();
        let live = replay.and_then(|replay| replay.live()).map_or(&self.view, |(view, _)| view);
        let legacy = match self.settings.cluster {
            ShownCluster::Attached if !self.feedback.asked_to_leave => legacy(live)
                .map(|it| format!("{it}; change that first"))
                .or_else(|| self.unsaved_work()),
            _ if !self.feedback.asked_to_leave => self.unsaved_work(),
            _ => None,
        };
        match legacy.map(|it| format!("{it}, or quit again to leave")).or(otherwise) {
            Some(question) => {
                self.feedback.asked_to_leave = true;
                self.notify(question, Severity::Bad);
            }
            None => self.feedback.effects.push(UiEffect::Quit),
        }
    }
}

/// Describes the conditions that hold up the cluster. `None` if there are none.
fn legacy(view: &View) -> Option<String> {
    let conditions = NetworkConditions { topology: None, ..view.conditions.clone() };
    if conditions.is_open() {
        return None;
    }
    let state = if conditions.paused { "the cluster stays paused" } else { "the faults remain" };
    Some(match view.in_flight.held().count() as u64 {
        0 => state.to_owned(),
        held => format!("{state}, with {}", counted(held, "held message")),
    })
}
