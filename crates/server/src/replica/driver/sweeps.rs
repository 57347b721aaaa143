//! Proposes compactions, and does the work of a large sweep or compaction between other inputs.
//!
//! A replica proposes a compaction when long records take more than the room left in the quota, or when it has refused
//! a write. The records must also take 1/64 of the quota. Compactions are at least 5 s apart, so none drops a younger
//! write.
//!
//! Slices take at most half of the replica's time. It proposes no further sweep until they have ended.

use std::time::Duration;

use tokio::time::Instant;
use tracing::info;

use crate::replica::driver::Driver;
use epaxos_protocol::terms::time::Time;

impl Driver {
    /// Proposes a compaction if the records of named writes take room from the quota.
    pub(super) fn free_records(&mut self, now: Time) {
        let Some(replica) = self.node.host().replica() else { return };
        if let Some(generation) = self.quota.due_compaction(replica)
            && self.node.can_sweep()
        {
            let bytes = replica.long_record_bytes();
            info!("{} proposes a compaction of {bytes} bytes of deduplication records", self.id());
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
