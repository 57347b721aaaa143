//! Replays a run on a new live cluster.

use crate::cli::resources;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::text::count::counted;
use epaxos_server::live::cluster::{LiveCluster, Rerun, RerunError};

/// Replays the main branch of a run on a new gRPC cluster. Returns a summary, or the first
/// difference.
pub(super) fn rerun(run_tree: &RunTree) -> Result<String, String> {
    run_tree.check_reproducible()?;
    let expected = run_tree.expected(BranchId::MAIN).map_err(|error| error.to_string())?;
    resources::require_growing(run_tree.config().replicas(), false, resources::processors())
        .map_err(|error| error.to_string())?;
    let Rerun { same, error } = LiveCluster::rerun(run_tree.config(), &expected, |_| ())?;
    let steps = counted(expected.len(), "step");
    let summary = format!("{same} of {steps} had the same result on gRPC");
    match error {
        None => Ok(summary),
        Some(error @ RerunError::Panic { .. }) => Ok(format!("{summary}; {error}")),
        Some(error) => Err(format!("{summary}; {error}")),
    }
}
