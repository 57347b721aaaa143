//! The verdict of the grader on the displayed run.

use epaxos_observe::view::View;
use epaxos_protocol::terms::id::InstanceId;

/// A test that the displayed replicas have failed. The grader has more rules than the monitor's checks.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct FailedTest {
    /// The name of the broken rule or property, if it has one.
    pub rule: Option<String>,
    /// What is wrong, in one line.
    pub reason: String,
    /// The instance to select.
    pub instance: Option<InstanceId>,
    /// The number of steps after which the failure shows.
    pub at: u64,
    /// The number of steps of the whole run.
    pub steps: u64,
}

/// Whether another implementation sends messages that reveal no instance, as in part A of the lab.
pub(crate) fn shows_only_messages(view: &View) -> bool {
    let replicas = &view.replicas;
    view.config.external
        && replicas.iter().any(|replica| replica.counters.sends.iter().any(|count| *count > 0))
        && replicas.iter().all(|replica| replica.instances.is_empty())
}
