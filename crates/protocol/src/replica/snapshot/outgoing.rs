//! The sender of a snapshot: it copies its state once, and sends the copy part by part.
//!
//! While it has the copy, it retains all instances that it has executed since. The receiver can
//! then fetch their decisions. This ends when the receivers have caught up, or when these instances
//! become too many.

use crate::command::StateMachine;
use crate::event::Reason;
use crate::id::ReplicaId;
use crate::instance::Phase;
use crate::message::{FetchSnapshot, Message, SnapshotContent, SnapshotProgress};
use crate::replica::state::ITEM_BYTES;
use crate::replica::{Output, Replica, require};
use crate::thresholds::Threshold;

impl<M: StateMachine> Replica<M> {
    /// Sends the requested part of the snapshot, or the first part of a newer snapshot.
    pub(in crate::replica) fn on_fetch_snapshot(
        &mut self,
        from: ReplicaId,
        message: &FetchSnapshot,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        require(self.missing().is_none(), Reason::Lagging)?;
        let FetchSnapshot { instance, number, part } = *message;
        // A request for the first part asks for a snapshot with a higher number.
        let least = if part == 0 { number.saturating_add(1) } else { number };
        if !self.snapshots.offers(least) {
            if self.executed() < least {
                // The other replica will send decisions, from the last report on. That report may be
                // thousands of instances old.
                out.push(Output::Send { to: from, message: self.progress_report(instance, false) });
                return Err(Reason::OtherSnapshot);
            }
            self.take_snapshot();
        }
        let part = Box::new(self.snapshots.part_for(from, message));
        out.push(Output::Send { to: from, message: Message::SnapshotPart(part) });
        Ok(())
    }

    /// Offers a copy of the state of this replica. Keys, values and commands share their memory with
    /// the original.
    fn take_snapshot(&mut self) {
        // The receiver takes the executed prefixes for a progress report.
        self.durable.has_reported = true;
        let part_bytes = self.options.thresholds[Threshold::SnapshotPartBytes];
        let mut parts = Parts::new(self.options.retention.retain_bytes.min(part_bytes));
        // The instances come last. If this replica restarts and creates the same snapshot again, it
        // may have truncated some of them, but the parts before them are the same.
        for (key, value) in self.store.machine.contents() {
            parts.next((key.len() + value.len()) as u64).values.push((key, value));
        }
        for writes in self.store.writes() {
            parts.next(writes.bytes()).writes.push(writes);
        }
        let executed = self.durable.instances.iter().filter(|(_, it)| it.phase == Phase::Executed);
        for (id, instance) in executed {
            let decision = self.rules.decision(id, instance);
            parts.next(instance.bytes()).executed.extend(decision);
        }
        let mut parts = parts.list;
        if self.options.resumes_snapshots && parts.len() > 1 {
            // Even on a slow link, an empty first part soon shows the receiver who sends.
            parts.insert(0, SnapshotContent::default());
        }
        parts[0].progress = Some(SnapshotProgress {
            truncated: self.durable.truncated,
            executed_by: self.durable.executed_by.clone(),
        });
        self.snapshots.offer(self.executed(), self.executed_prefixes(), parts);
    }
}

/// Distributes the content of a snapshot over parts of about the same size.
struct Parts {
    list: Vec<SnapshotContent>,
    /// The size of the last part, in bytes.
    bytes: u64,
    limit: u64,
}

impl Parts {
    fn new(limit: u64) -> Self {
        Self { list: vec![SnapshotContent::default()], bytes: 0, limit }
    }

    /// Returns the part for the next item, which has a size of `bytes`.
    fn next(&mut self, bytes: u64) -> &mut SnapshotContent {
        let bytes = bytes + ITEM_BYTES;
        if self.bytes > 0 && self.bytes + bytes > self.limit {
            self.list.push(SnapshotContent::default());
            self.bytes = 0;
        }
        self.bytes += bytes;
        self.list.last_mut().expect("there is always a part")
    }
}
