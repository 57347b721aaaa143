//! The sender of a snapshot: it copies its state once, and sends the copy part by part.
//!
//! While it has the copy, it retains all instances that it has executed since. The receiver can
//! then fetch their decisions. This ends when the receivers have caught up, or when these instances
//! exceed the limits for a lagging replica.

use crate::attributes::Dependencies;
use crate::command::StateMachine;
use crate::event::Reason;
use crate::id::ReplicaId;
use crate::instance::Phase;
use crate::message::{FetchSnapshot, Message, SnapshotContent, SnapshotPart, SnapshotProgress};
use crate::quorum::ReplicaSet;
use crate::replica::{Output, Replica};
use crate::thresholds::Threshold;

/// A snapshot of this replica. A crash loses it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(in crate::replica) struct OutgoingSnapshot {
    /// The number of instances that this replica had executed at the time of the snapshot.
    pub(in crate::replica) number: u64,
    /// The executed prefix of each row at that time.
    pub(in crate::replica) executed: Dependencies,
    pub(in crate::replica) parts: Vec<SnapshotContent>,
    /// The replicas that have requested a part.
    pub(in crate::replica) receivers: ReplicaSet,
}

impl<M: StateMachine> Replica<M> {
    /// Sends the requested part of the snapshot, or the first part of a newer snapshot.
    pub(in crate::replica) fn on_fetch_snapshot(
        &mut self,
        from: ReplicaId,
        message: &FetchSnapshot,
        out: &mut Vec<Output>,
    ) {
        let FetchSnapshot { instance, number, part } = *message;
        // A request for the first part asks for a snapshot with a higher number.
        let least = if part == 0 { number.saturating_add(1) } else { number };
        let reason = match &self.outgoing {
            _ if self.missing().is_some() => Some(Reason::Lagging),
            Some(snapshot) if snapshot.number >= least => None,
            _ => (self.executed < least).then_some(Reason::OtherSnapshot),
        };
        if let Some(reason) = reason {
            if reason == Reason::OtherSnapshot {
                // The other replica will send decisions, from the last report on. That report may be
                // thousands of instances old.
                out.push(Output::Send { to: from, message: self.progress_report(instance, false) });
            }
            return self.ignore(from, &Message::FetchSnapshot(message.clone()), reason, out);
        }
        let existing = self.outgoing.take().filter(|snapshot| snapshot.number >= least);
        let mut snapshot = existing.unwrap_or_else(|| Box::new(self.take_snapshot()));
        snapshot.receivers.insert(from);
        let is_known = snapshot.number == number && (part as usize) < snapshot.parts.len();
        let part = if is_known { part } else { 0 };
        let message = SnapshotPart {
            instance,
            number: snapshot.number,
            part,
            parts: u32::try_from(snapshot.parts.len()).expect("a snapshot has fewer parts"),
            content: snapshot.parts[part as usize].clone(),
        };
        out.push(Output::Send { to: from, message: Message::SnapshotPart(Box::new(message)) });
        self.outgoing = Some(snapshot);
    }

    /// Copies the state of this replica. Keys, values and commands share their memory with the
    /// original.
    fn take_snapshot(&mut self) -> OutgoingSnapshot {
        // The receiver takes the executed prefixes for a progress report.
        self.durable.has_reported = true;
        let part_bytes = self.options.thresholds[Threshold::SnapshotPartBytes];
        let mut parts = Parts::new(self.options.retention.retain_bytes.min(part_bytes));
        // The instances come last. If this replica restarts and creates the same snapshot again, it
        // may have truncated some of them, but the parts before them are the same.
        for (key, value) in self.machine.contents() {
            parts.next((key.len() + value.len()) as u64).values.push((key, value));
        }
        for writes in self.requests.stored_writes() {
            parts.next(writes.bytes()).writes.push(writes);
        }
        let executed = self.durable.instances.iter().filter(|(_, it)| it.phase == Phase::Executed);
        for (id, instance) in executed {
            let decision = (self.options.rules.decision)(id, instance);
            parts.next(instance.bytes()).executed.extend(decision);
        }
        let mut parts = parts.list;
        parts[0].progress = Some(SnapshotProgress {
            truncated: self.durable.truncated,
            executed_by: self.durable.executed_by.clone(),
        });
        let (number, executed) = (self.executed, self.executed_prefixes());
        OutgoingSnapshot { number, executed, parts, receivers: ReplicaSet::default() }
    }

    /// Deletes the snapshot if its receivers have executed what it contains, or if the instances
    /// that it retains exceed the limits. `own` are the executed prefixes of this replica.
    pub(in crate::replica) fn release_snapshot(&mut self, own: &Dependencies) {
        let Some(snapshot) = &self.outgoing else { return };
        let has_executed =
            |peer: ReplicaId| self.durable.executed_by[peer.index()].covers(&snapshot.executed);
        if snapshot.receivers.iter().all(has_executed)
            || self.retains_too_much(&snapshot.executed, own)
        {
            self.outgoing = None;
        }
    }

    /// Returns the part of `prefixes` that this replica may truncate while it has a snapshot.
    pub(in crate::replica) fn without_snapshot_tail(
        &self,
        prefixes: &Dependencies,
    ) -> Dependencies {
        let snapshot = self.outgoing.as_ref();
        snapshot.map_or(*prefixes, |snapshot| prefixes.intersection(&snapshot.executed))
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

/// The approximate size of an item without its keys and values, in bytes.
const ITEM_BYTES: u64 = 100;
