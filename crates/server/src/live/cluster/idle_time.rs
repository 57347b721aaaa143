//! Lets the clocks keep up with real time while slow motion has nothing to slow down.
//!
//! No replica can know that the whole network is idle. So the monitor sets all clocks forward in small
//! steps, as `clock` does. A replica only sees time pass, and its safety depends on no clock.

use std::time::Duration;

use tokio::time::Instant;

use crate::live::cluster::LiveCluster;
use crate::live::cluster::replicas::LiveReplicas;

/// The real time between two steps.
pub(super) const INTERVAL: Duration = Duration::from_millis(20);

impl LiveCluster {
    /// Whether the clocks run slower than they should now.
    pub(super) fn is_idle_in_slow_motion(&self) -> bool {
        let conditions = &self.view.conditions;
        self.view.pace() != conditions.slow
            && matches!(self.replicas, LiveReplicas::Embedded(_))
            && !conditions.paused
            && self.lockstep.is_none()
            && !self.replicas.is_stopped()
    }

    /// Gives each clock the time that slow motion has withheld since a moment.
    pub(super) fn catch_up(&mut self, since: Instant) {
        // A long command, such as `sleep`, keeps its meaning.
        let passed = since.elapsed().min(10 * INTERVAL);
        let withheld = passed.saturating_sub(self.view.conditions.slow.on_clocks(passed));
        self.runtime.block_on(self.replicas.advance_clocks(withheld));
    }
}
