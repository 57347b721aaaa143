//! Proposes a burst with backpressure.
//!
//! If messages queue for longer than the timeouts of the replicas, these retransmit and recover, which makes the
//! queues longer still. So a large burst waits while many messages are in transit. Held and delayed messages
//! need no processor, and do not count.

use std::time::Duration;

use tokio::time::Instant;

use crate::live::cluster::LiveCluster;
use crate::net::service::batching::Batching;
use epaxos_observe::control::burst::Writes;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::error::ControlError;

/// What the present burst has learned about the cluster.
#[derive(Debug, Default)]
pub(super) struct BurstPace {
    /// The number of queued messages at which it waits.
    window: usize,
    /// The number of open proposals at which it waits. `None` once held messages or faults have blocked the answers.
    open_max: Option<usize>,
}

impl LiveCluster {
    /// Proposes writes for a moment, and returns when the last of them is sent.
    pub(super) fn continue_burst(&mut self, writes: &mut Writes) -> Result<(), ControlError> {
        let batching =
            if writes.total() > SEPARATE_MAX { Batching::Allowed } else { self.batching };
        // Only proposals that wait together form a batch.
        let together = match writes.total() {
            _ if self.view.config.batch && batching == Batching::Allowed => OPEN_MAX,
            ..=SIMULTANEOUS_MAX => SIMULTANEOUS_MAX,
            _ => 1,
        };
        if writes.sent() == 0 {
            let open_max = Some(self.proposals.open().len() + OPEN_MAX);
            self.burst = BurstPace { window: WINDOW, open_max };
        }
        let end = Instant::now() + SLICE;
        while let Some((at, operation)) = writes.next() {
            // No wait would last, so all the rest would be sent at once.
            if self.subscribers.has_ended() {
                return Err(ControlError::Ended);
            }
            self.replicas.check_access(at)?;
            let is_paused = self.effective_conditions().paused;
            if is_paused {
                self.propose(at, vec![operation])?;
            } else {
                let commands = self.make_commands(vec![operation]);
                self.submit(at, commands, batching);
                self.drain_inbox();
                self.wait_for_memory();
            }
            let ends_group = writes.sent().is_multiple_of(together);
            if ends_group && !is_paused && writes.sent() < writes.total() {
                self.wait_for_window();
            }
            if (ends_group || is_paused) && Instant::now() >= end {
                break;
            }
        }
        Ok(())
    }

    fn wait_for_window(&mut self) {
        if !self.wait_until(STALL, |cluster| cluster.queued() < cluster.burst.window) {
            // The messages are those of other clients, or their receiver has stopped.
            self.burst.window = self.burst.window.saturating_mul(2).max(self.queued());
        }
    }

    /// Returns the number of messages that wait for a processor, or soon will.
    fn queued(&self) -> usize {
        self.view.in_flight.in_transit() + self.quiescence.unprocessed() * self.view.replicas.len()
    }

    /// Waits until few answers are missing, and the monitor has processed most events. Open calls and unread events
    /// take most of the memory of a burst.
    fn wait_for_memory(&mut self) {
        let Some(open_max) = self.burst.open_max else { return };
        let has_room = |cluster: &Self| {
            cluster.proposals.open().len() <= open_max
                && cluster.backlog.limit().is_none_or(|_| cluster.backlog.len() <= BACKLOG_MAX)
        };
        // The progress of the monitor sends no report, so the wait has short parts.
        if !(0..200).any(|_| self.wait_until(STALL / 200, has_room)) {
            self.burst.open_max = None;
        }
    }
}

/// A burst up to this size is sent at once, so that its writes conflict.
const SIMULTANEOUS_MAX: usize = 50;

/// A longer burst may form batches in any case, because no user can follow its instances.
const SEPARATE_MAX: usize = 1_000;

/// The number of queued messages at which a burst waits.
const WINDOW: usize = 40;

/// The number of commands of a burst that may be without an answer.
const OPEN_MAX: usize = 500;

/// The weight of unprocessed events at which a burst waits for the monitor.
const BACKLOG_MAX: u64 = 20_000;

/// The time after which a burst lets other requests through.
const SLICE: Duration = Duration::from_millis(20);

/// The longest wait before one proposal.
const STALL: Duration = Duration::from_secs(1);
