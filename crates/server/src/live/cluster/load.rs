//! Proposes the load of a live cluster: between the requests of a monitor, and during `sleep`.

use std::time::Duration;

use tokio::time::Instant;

use crate::live::cluster::LiveCluster;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::stepwise::Stepwise;
use epaxos_protocol::terms::time::Time;

impl LiveCluster {
    /// Returns the time on the clock of the load.
    pub(super) fn load_time(&self) -> Time {
        if self.lockstep.is_some() { self.now() } else { self.load_clock.now() }
    }

    /// Returns when the next command of the load is due in real time. `None` if the cluster stands
    /// still or has no load.
    pub(super) fn load_deadline(&self) -> Option<Instant> {
        let due = self.load.due(&self.view)?;
        let runs = self.lockstep.is_none() && !self.replicas.is_stopped();
        self.load_clock.instant_of(due).filter(|_| runs).map(Instant::from_std)
    }

    /// Proposes the commands that are due, without waiting.
    pub(super) fn submit_load(&mut self) {
        let now = self.load_time();
        while self.load.due(&self.view).is_some_and(|due| due <= now) {
            if let Some((at, command)) = self.load.next(&self.view, now) {
                self.submit(at, vec![command], self.batching);
            }
        }
    }

    /// Proposes the next command in lockstep, and waits until its messages have reached their gates.
    pub(super) fn step_load(&mut self) -> Result<(), ControlError> {
        // The choice of the replica depends on the answers so far.
        self.wait_until_quiet()?;
        let now = self.load_time();
        let Some((at, command)) = self.load.next(&self.view, now) else { return Ok(()) };
        let requests = self.submit(at, vec![command], self.batching);
        self.wait_for_proposals(at, &requests)
    }

    /// Processes reports for this time. Proposes the load, until a breakpoint stops the cluster.
    pub(super) fn sleep_with_load(&mut self, duration: Duration) {
        let (end, last_hit) = (Instant::now() + duration, self.view.breakpoint_hit.clone());
        let next = |cluster: &Self| {
            let due = cluster.load_deadline().filter(|due| *due < end);
            due.filter(|_| cluster.view.breakpoint_hit == last_hit)
        };
        loop {
            let due = next(self);
            let left = due.unwrap_or(end).saturating_duration_since(Instant::now());
            // Another monitor may pause or resume the cluster in the meantime.
            if self.wait_until(left, |cluster| next(cluster) != due) {
                continue;
            }
            // A wait also ends early when the process must end.
            if due.is_none_or(|due| Instant::now() < due) {
                return;
            }
            self.submit_load();
        }
    }
}
