//! Copies of the cluster at some steps, which shorten every replay.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::sim::cluster::SimulatedCluster;
use crate::timeline::branch::BranchId;
use epaxos_observe::control::cluster::Cluster;

/// Copies of the cluster, by branch and number of steps. Each copy contains the whole view of the
/// cluster, so the tree keeps few of them, and its own copies share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Checkpoints {
    kept: BTreeMap<(BranchId, u64), Arc<SimulatedCluster>>,
    /// The distance between the checkpoints of each branch, in steps.
    strides: BTreeMap<BranchId, u64>,
    /// The targets of recent long replays, the latest last.
    recent: VecDeque<((BranchId, u64), Arc<SimulatedCluster>)>,
    /// The cluster that [follows](crate::timeline::idle_replay) the run itself.
    pub(super) follower: Option<Arc<SimulatedCluster>>,
    /// Whether that cluster has met a step that it cannot replay.
    pub(super) has_diverged: bool,
}

impl Checkpoints {
    /// Returns the last checkpoint among the own steps of a branch that has at least `min` and at
    /// most `max` steps.
    pub(crate) fn last(
        &self,
        branch: BranchId,
        min: u64,
        max: u64,
    ) -> Option<(u64, &SimulatedCluster)> {
        if min > max {
            return None;
        }
        let mut found = self.kept.range((branch, min)..=(branch, max));
        let found = found.next_back().map(|((_, at), cluster)| (*at, cluster));
        let fits = |(of, at): &(BranchId, u64)| *of == branch && (min..=max).contains(at);
        let recent = self.recent.iter().filter(|(position, _)| fits(position));
        let recent = recent.map(|((_, at), cluster)| (*at, cluster));
        let follower = self.follower.iter().map(|cluster| (cluster.view().log.len(), cluster));
        let follower = follower.filter(|(at, _)| fits(&(BranchId::MAIN, *at)));
        let (at, cluster) =
            found.into_iter().chain(recent).chain(follower).max_by_key(|(at, _)| *at)?;
        Some((at, cluster))
    }

    /// Keeps the cluster after `at` steps until newer ones replace it.
    pub(crate) fn keep(&mut self, branch: BranchId, at: u64, cluster: &SimulatedCluster) {
        self.recent.retain(|(position, _)| *position != (branch, at));
        if self.recent.len() == RECENT_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back(((branch, at), Arc::new(cluster.clone())));
    }

    /// Offers the cluster after `at` steps. A copy is kept if `at` is a multiple of the branch's
    /// stride. When a branch has too many copies, the stride doubles.
    fn offer(&mut self, branch: BranchId, at: u64, cluster: &SimulatedCluster) {
        let stride = self.strides.entry(branch).or_insert(STRIDE);
        if !at.is_multiple_of(*stride) || self.kept.contains_key(&(branch, at)) {
            return;
        }
        while self.kept.range((branch, 0)..=(branch, u64::MAX)).count() >= KEPT_MAX {
            *stride *= 2;
            let stride = *stride;
            self.kept.retain(|(other, at), _| *other != branch || at.is_multiple_of(stride));
        }
        self.kept.insert((branch, at), Arc::new(cluster.clone()));
    }

    /// Offers the cluster on the way to `goal`. Copies cost time and memory, and people mostly go on near the
    /// goal. So only the last and the fourth last multiple of the stride get one.
    pub(super) fn offer_before(
        &mut self,
        goal: u64,
        branch: BranchId,
        at: u64,
        cluster: &SimulatedCluster,
    ) {
        let stride = (goal / KEPT_MAX as u64).next_power_of_two().max(STRIDE);
        if at.is_multiple_of(stride) && [1, 4].contains(&(1 + (goal - at) / stride)) {
            self.offer(branch, at, cluster);
        }
    }

    /// Removes the checkpoints of all branches for which `branches` returns false.
    pub(crate) fn retain(&mut self, branches: impl Fn(BranchId) -> bool) {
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

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_observe::events::cluster_event::ClusterConfig;

    #[test]
    fn a_long_replay_leaves_two_copies_and_many_replays_a_dozen() {
        let cluster = SimulatedCluster::new(ClusterConfig::new(3));
        let mut checkpoints = Checkpoints::default();
        let mut replay = |goal: u64| {
            for multiple in 1..=goal / STRIDE {
                checkpoints.offer_before(goal, BranchId::MAIN, multiple * STRIDE, &cluster);
            }
            checkpoints.kept.keys().map(|(_, at)| *at).collect::<Vec<_>>()
        };
        assert_eq!(replay(94_000), [65_536, 90_112]);
        for thousands in (1..94).rev() {
            assert!(replay(thousands * 1_000).len() <= KEPT_MAX);
        }
    }
}
