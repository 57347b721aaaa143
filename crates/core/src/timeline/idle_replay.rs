//! A simulated cluster that follows the live run at a short distance, while the monitor has nothing else to do.
//!
//! It is one more checkpoint, so the way to a recent step is short however long the run is. It moves in place, because
//! a copy costs more as the run grows.

use std::sync::Arc;

use crate::sim::cluster::SimulatedCluster;
use crate::timeline::tree::{BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::log::Log;

impl RunTree {
    /// Whether [`Self::follow`] has a slice of work.
    pub fn needs_following(&self) -> bool {
        let reached = self.checkpoints.follower.as_ref().map_or(0, |own| own.view().log.len());
        !self.checkpoints.has_diverged
            && reached + DISTANCE + STEPS_AT_ONCE <= self.main().len()
            && self.check_reproducible().is_ok()
    }

    /// Keeps a copy of a cluster that replays the run itself, if it is at the right distance from the end.
    pub(super) fn offer_follower(&mut self, cluster: &SimulatedCluster) {
        if cluster.view().log.len() + DISTANCE == self.main().len() {
            self.checkpoints.follower = Some(Arc::new(cluster.clone()));
        }
    }

    /// Replays a few more steps of the run itself, if it needs that. `live` is the log of its cluster.
    pub fn follow(&mut self, live: &Log) {
        if !self.needs_following() {
            return;
        }
        let mut shared = self.checkpoints.follower.take().unwrap_or_else(|| Arc::new(self.start()));
        let cluster = Arc::make_mut(&mut shared);
        let reached = cluster.view().log.len();
        for at in reached..reached + STEPS_AT_ONCE {
            cluster.expect_step(live.get(at).map(|entry| entry.step.clone()));
            // The user hears of it on the way to a later step.
            if self.replay_step(BranchId::MAIN, at, cluster).is_err() {
                self.checkpoints.has_diverged = true;
                return;
            }
        }
        cluster.take_answers();
        self.checkpoints.follower = Some(shared);
    }
}

/// How many steps the user can go back without a long replay.
const DISTANCE: u64 = 1_000;

const STEPS_AT_ONCE: u64 = 100;
