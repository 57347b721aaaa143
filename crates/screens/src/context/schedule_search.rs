//! The state of a search for a schedule.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::tree::BranchId;

/// A search that runs outside the screen.
#[derive(Clone, Debug)]
pub struct ActiveSearch {
    /// The goal.
    pub goal: Goal,
    /// The position at which the search starts.
    pub(super) from: (BranchId, u64),
    /// Whether this was the live cluster.
    pub(super) live: bool,
    /// Whether the search is cancelled. The search thread reads this.
    pub cancelled: Arc<AtomicBool>,
}

impl ActiveSearch {
    /// Whether the search starts in a branch.
    pub(super) fn starts_in(&self, branch: BranchId) -> bool {
        self.from.0 == branch
    }
}
