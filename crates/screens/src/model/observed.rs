//! What the monitor knows about one cluster, live or simulated. All of it follows from the reports of that cluster.

use crate::model::checks::Checks;
use crate::model::requests::PendingCommands;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::proposals::{Answer, Proposals};
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::view::View;

/// A cluster as its reports show it.
pub(crate) struct Observed {
    pub view: View,
    pub checks: Checks,
    pub proposals: Proposals,
    pub requests: PendingCommands,
}

impl Observed {
    /// Creates the state before the first report.
    pub(crate) fn new(config: ClusterConfig) -> Self {
        Self {
            checks: Checks::new(&config),
            view: View::new(config),
            proposals: Proposals::default(),
            requests: PendingCommands::default(),
        }
    }

    /// Creates the state after the reports that a cluster has made so far.
    pub(crate) fn of(cluster: &impl Cluster) -> Self {
        let view = cluster.view().clone();
        let mut checks = Checks::new(&view.config);
        checks.restart(&view);
        let proposals = cluster.proposals().clone();
        Self { view, checks, proposals, requests: PendingCommands::default() }
    }

    /// Applies a report. Returns the answer that it gives to a proposal of the user.
    pub(crate) fn apply(&mut self, report: Report) -> Option<Answer> {
        let answer = self.proposals.apply(&report);
        match report {
            Report::Event(event) => {
                self.checks.event(&event);
                self.view.apply(event);
            }
            Report::Submitted { .. } => self.requests.note_submission(self.proposals.submissions()),
            Report::Progress { request, progress } => {
                self.requests.note_progress(request, progress);
            }
            Report::Refused(_) | Report::Answer(_) | Report::CommandOutput { .. } => {}
        }
        answer.filter(|answer| !self.requests.is_of_demo(answer))
    }
}

/// Which cluster a report is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Live,
    /// The displayed branch, which takes a new step.
    Branch,
    /// The displayed replay, which repeats what the run has recorded.
    Past,
}
