//! Proposes compactions, and does the work of a large sweep or compaction between other inputs.

use std::time::Duration;

use tokio::time::Instant;

use crate::net::handshake::history::COMPACTION;
use crate::replica::driver::Driver;
use crate::replica::quota::log_compaction;
use epaxos_protocol::time::Time;

impl Driver {
    /// Proposes a compaction if the records of named writes take room from the quota, and all peers can execute it.
    pub(super) fn free_records(&mut self, now: Time) {
        let (Some(replica), Some(linker)) = (self.node.host().replica(), &self.linker) else {
            return;
        };
        self.quota.can_compact = linker.admission.all_support(self.peers().iter(), COMPACTION);
        if let Some(generation) = self.quota.due_compaction(replica)
            && self.node.can_sweep()
        {
            log_compaction(replica);
            self.node.compact(now, generation);
        }
    }

    /// Returns when the next slice of a sweep is due, if one has work left.
    pub(super) fn sweep_due(&self) -> Option<Instant> {
        self.node.is_sweeping().then_some(self.next_slice)
    }

    /// Does one slice, and then leaves as much time to the other inputs.
    pub(super) fn continue_sweep(&mut self) {
        let start = Instant::now();
        self.node.continue_sweep();
        self.next_slice = Instant::now() + start.elapsed().max(TIMER_RESOLUTION);
    }
}

/// A shorter pause might be none.
const TIMER_RESOLUTION: Duration = Duration::from_millis(1);
