//! Keeps the message about a failed command true while replicas fail and return: it suggests a replica
//! that is up, and goes when the cause is over.

use crate::cells::text::listed;
use crate::model::connectivity;
use crate::model::requests::addressees::Addressees;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// A failure that an unavailable replica may have caused.
#[derive(Debug)]
pub(crate) struct Outage {
    error: String,
    /// The receiver of a proposal that it has not accepted.
    receiver: Option<ReplicaId>,
    /// The replicas that may be the cause.
    suspects: ReplicaSet,
    /// Those of them that the monitor has seen unavailable.
    failed: ReplicaSet,
    /// The ticks since the failure.
    ticks: u32,
    /// The message on the screen.
    pub(crate) shown: String,
}

impl Outage {
    /// Returns the outage behind the error of a command.
    pub(crate) fn of_command(error: &str, addressees: Addressees) -> Self {
        Self::new(error, addressees.proposer, addressees.all)
    }

    /// Returns the outage behind a failed answer. The request may still take effect, so the message
    /// does not suggest a repetition.
    pub(crate) fn of_answer(error: &str, view: &View) -> Self {
        Self::new(error, None, ReplicaSet::all(view.replicas.len()))
    }

    fn new(error: &str, receiver: Option<ReplicaId>, suspects: ReplicaSet) -> Self {
        let (error, shown) = (error.to_owned(), error.to_owned());
        Self { error, receiver, suspects, failed: ReplicaSet::default(), ticks: 0, shown }
    }

    /// Processes a tick.
    pub(crate) fn tick(&mut self) {
        self.ticks = self.ticks.saturating_add(1);
    }

    /// Returns the message for the present state of the cluster, as an error while the outage lasts.
    pub(crate) fn message(&mut self, view: &View) -> Result<String, String> {
        let all = view.ids();
        let up: ReplicaSet = all.filter(|id| view.replica(*id).is_available()).collect();
        // A client can notice the end of a process a moment before the monitor does.
        if self.ticks < 2 {
            self.failed = self.failed.iter().chain(self.suspects.without(up).iter()).collect();
        }
        if !self.failed.is_empty() && self.failed.without(up).is_empty() {
            let are = if self.failed.len() == 1 { "is" } else { "are" };
            return Ok(format!("{} {are} up again", listed(self.failed)));
        }
        let error = &self.error;
        let Some(at) = self.receiver.filter(|at| self.failed.contains(*at)) else {
            return Err(error.clone());
        };
        // The error then comes from the system, such as a refused connection, and names no replica.
        let cause = match view.replica(at).unreachable {
            Some(_) => format!("{at} is unreachable: {error}"),
            None => error.clone(),
        };
        Err(match connectivity::next_serving(view, at) {
            Some(other) => format!("{cause}; try @{other}, which is up"),
            None => format!("{cause}; no other replica is available"),
        })
    }
}
