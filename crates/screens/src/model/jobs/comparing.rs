//! The state of the command `compare`.

use std::time::Duration;

use epaxos_core::timeline::compare_clients::{common_end, steps_until};
use epaxos_core::timeline::tree::{BranchId, Seek};
use epaxos_observe::view::View;

/// The replays that a comparison needs: to the end of each branch, and then to the end of their common span.
pub(crate) struct Comparing {
    pub branches: [BranchId; 2],
    pub views: [Option<View>; 2],
    /// The running replay, and the index of its branch.
    pub seek: Seek,
    pub side: usize,
    /// The end of the common span, once both views have shown it.
    pub end: Option<Duration>,
}

impl Comparing {
    /// Returns the progress of the running replay, in percent.
    pub(crate) fn percent(&self) -> u64 {
        self.seek.percent()
    }

    /// Returns the index of a branch that needs a replay, and its position.
    pub(in crate::model) fn next_replay(&mut self) -> Option<(usize, u64)> {
        let [Some(one), Some(other)] = &self.views else { return Some((1, u64::MAX)) };
        let views = [one, other];
        // A replay to the common end leaves nothing further to cut.
        let first_uncut = if self.end.is_some() { self.side + 1 } else { 0 };
        let end = self.end.or_else(|| common_end(views))?;
        self.end = Some(end);
        let mut cuts = (first_uncut..2).map(|side| (side, steps_until(views[side], end)));
        cuts.find(|(side, steps)| *steps < views[*side].log.len())
    }
}
