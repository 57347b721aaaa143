//! Proposes a burst with backpressure.
//!
//! If messages queue for longer than the timeouts of the replicas, these retransmit and recover, which makes the
//! queues longer still. So a large burst waits while many messages are in transit. Held and delayed messages
//! need no processor, and do not count.

use std::time::Duration;

use crate::live::cluster::LiveCluster;
use crate::net::batching::Batching;
use epaxos_core::control::cluster::Cluster;
use epaxos_core::control::error::ControlError;
use epaxos_protocol::command::{Operation, RequestId};
use epaxos_protocol::id::ReplicaId;

impl LiveCluster {
    /// Proposes operations, and returns when the last one is sent.
    pub(super) fn burst(
        &mut self,
        proposals: Vec<(ReplicaId, Operation)>,
    ) -> Result<Vec<RequestId>, ControlError> {
        let batching =
            if proposals.len() > SEPARATE_MAX { Batching::Allowed } else { self.batching };
        // Only proposals that wait together form a batch.
        let together = match proposals.len() {
            _ if self.view.config.batch && batching == Batching::Allowed => OPEN_MAX,
            ..=SIMULTANEOUS_MAX => SIMULTANEOUS_MAX,
            _ => 1,
        };
        let answered = self.answers.len();
        let mut requests = Vec::with_capacity(proposals.len());
        let mut window = WINDOW;
        let mut gets_answers = true;
        for (at, operation) in proposals {
            self.replicas.check_access(at)?;
            if self.effective_conditions().paused {
                requests.extend(self.propose(at, vec![operation])?);
                continue;
            }
            let begins_group = !requests.is_empty() && requests.len().is_multiple_of(together);
            if begins_group && !self.wait_until(STALL, |cluster| cluster.queued() < window) {
                // The messages are those of other clients, or their receiver has stopped.
                window = window.saturating_mul(2).max(self.queued());
            }
            let commands = self.make_commands(vec![operation]);
            requests.extend(self.submit(at, commands, batching));
            self.drain_inbox();
            // Held messages or faults may block all answers.
            gets_answers = gets_answers && self.wait_for_memory(answered + requests.len());
        }
        Ok(requests)
    }

    /// Returns the number of messages that wait for a processor, or soon will.
    fn queued(&self) -> usize {
        self.view.in_flight.in_transit() + self.quiescence.unprocessed() * self.view.replicas.len()
    }

    /// Waits until few of `expected` answers are missing, and the monitor has processed most events.
    /// Open calls and unread events take most of the memory of a burst. Returns `false` after a
    /// timeout.
    fn wait_for_memory(&mut self, expected: usize) -> bool {
        let has_room = |cluster: &Self| {
            expected <= cluster.answers.len() + OPEN_MAX
                && cluster.backlog.limit().is_none_or(|_| cluster.backlog.len() <= BACKLOG_MAX)
        };
        // The progress of the monitor sends no report, so the wait has short parts.
        (0..200).any(|_| self.wait_until(STALL / 200, has_room))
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

/// The longest wait before one proposal.
const STALL: Duration = Duration::from_secs(1);
