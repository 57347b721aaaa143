//! Copies of the cluster at some steps, which shorten every replay.

use std::collections::{BTreeMap, VecDeque};

use crate::sim::cluster::SimulatedCluster;
use crate::timeline::branch::BranchId;

/// Copies of the cluster, by branch and number of steps. Each copy contains the whole view of the
/// cluster, so the tree keeps few of them.
#[derive(Clone, Debug, Default)]
pub struct Checkpoints {
    kept: BTreeMap<(BranchId, u64), SimulatedCluster>,
    /// The distance between the checkpoints of each branch, in steps.
    strides: BTreeMap<BranchId, u64>,
    /// The targets of recent long replays, the latest last.
    recent: VecDeque<((BranchId, u64), SimulatedCluster)>,
}

impl Checkpoints {
    /// Returns the last checkpoint among the own steps of a branch that has at least `min` and at
    /// most `max` steps.
    pub fn last(&self, branch: BranchId, min: u64, max: u64) -> Option<(u64, &SimulatedCluster)> {
        if min > max {
            return None;
        }
        let mut found = self.kept.range((branch, min)..=(branch, max));
        let found = found.next_back().map(|((_, at), cluster)| (*at, cluster));
        let fits = |(of, at): &(BranchId, u64)| *of == branch && (min..=max).contains(at);
        let recent = self.recent.iter().filter(|(position, _)| fits(position));
        let recent = recent.map(|((_, at), cluster)| (*at, cluster));
        found.into_iter().chain(recent).max_by_key(|(at, _)| *at)
    }

    /// Keeps the cluster after `at` steps until newer ones replace it.
    pub fn keep(&mut self, branch: BranchId, at: u64, cluster: &SimulatedCluster) {
        self.recent.retain(|(position, _)| *position != (branch, at));
        if self.recent.len() == RECENT_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back(((branch, at), cluster.clone()));
    }

    /// Offers the cluster after `at` steps. A copy is kept if `at` is a multiple of the branch's
    /// stride. When a branch has too many copies, the stride doubles.
    pub fn offer(&mut self, branch: BranchId, at: u64, cluster: &SimulatedCluster) {
        let stride = self.strides.entry(branch).or_insert(STRIDE);
        if !at.is_multiple_of(*stride) || self.kept.contains_key(&(branch, at)) {
            return;
        }
        let own = self.kept.range((branch, 0)..=(branch, u64::MAX)).count();
        if own == KEPT_MAX {
            *stride *= 2;
            let stride = *stride;
            self.kept.retain(|(other, at), _| *other != branch || at.is_multiple_of(stride));
        }
        self.kept.insert((branch, at), cluster.clone());
    }

    /// Removes the checkpoints of all branches for which `branches` returns false.
    pub fn retain(&mut self, branches: impl Fn(BranchId) -> bool) {
        self.kept.retain(|(branch, _), _| branches(*branch));
        self.strides.retain(|branch, _| branches(*branch));
        self.recent.retain(|((branch, _), _)| branches(*branch));
    }
}

/// The initial distance between two checkpoints, in steps.
const STRIDE: u64 = 256;

/// How many targets of recent replays are kept.
const RECENT_MAX: usize = 4;

/// How many regular checkpoints a branch may have.
const KEPT_MAX: usize = 12;
