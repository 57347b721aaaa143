//! Proposes a load to external replicas.

use std::time::Instant;

use crate::external_cluster::ExternalCluster;

impl ExternalCluster {
    /// Proposes the commands that are due. As in a burst, their messages count as steps of their own.
    pub(super) fn submit_load(&mut self) {
        let now = self.now();
        while self.load.due(&self.view).is_some_and(|due| due <= now) {
            if let Some((at, command)) = self.load.next(&self.view, now) {
                self.request(at, vec![command]);
            }
        }
    }

    /// Passes messages and proposes the load until `end`, or until a breakpoint is met.
    pub(super) fn run_load(&mut self, end: Instant) {
        let last_hit = self.view.breakpoint_hit.clone();
        while self.load.due(&self.view).is_some()
            && self.view.breakpoint_hit == last_hit
            && Instant::now() < end
        {
            self.submit_load();
            self.poll();
        }
    }
}
