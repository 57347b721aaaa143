//! The sender of a snapshot: it sends its state of one moment part by part.
//!
//! Meanwhile it retains all instances that it has executed since. The receiver can
//! then fetch their decisions. This ends when the receivers have caught up, or when these instances
//! become too many.

use crate::event::Reason;
use crate::image::{DraftImage, OutgoingImage};
use crate::replica::incremental_snapshot::Parts;
use crate::replica::{Output, Replica, require};
use crate::terms::command::{Command, StateMachine};
use crate::terms::id::ReplicaId;
use crate::terms::instance::Phase;
use crate::terms::message::{FetchSnapshot, Message, SnapshotContent, SnapshotProgress};
use crate::util::thresholds::Threshold;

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
                out.push(Output::send(from, self.progress_report(instance, false)));
                return Err(Reason::OtherSnapshot);
            }
            self.take_snapshot();
        }
        // The receiver will request a window of further parts, unless it learns that they do not exist.
        let window = self.options.thresholds[Threshold::SnapshotWindow];
        let is_continued = self.snapshots.offered().is_some_and(|it| it.number == number);
        let wanted = if is_continued { u64::from(part) } else { 0 } + window + 1;
        let wanted = usize::try_from(wanted).ok().filter(|_| self.drafts_snapshots());
        self.read_parts(wanted.unwrap_or(usize::MAX));
        let part = Box::new(self.snapshots.part_for(from, message));
        out.push(Output::send(from, Message::SnapshotPart(part)));
        Ok(())
    }

    /// Offers the present state of this replica. Keys, values and commands share their memory with
    /// the original.
    fn take_snapshot(&mut self) {
        // The receiver takes the executed prefixes for a progress report.
        self.durable.has_reported = true;
        let executed = self.durable.instances.iter().filter(|(_, it)| it.phase == Phase::Executed);
        let executed = executed.filter_map(|(id, it)| self.rules.decision(id, it)).collect();
        let mut draft = DraftImage::of(&mut self.store, executed);
        let mut parts = vec![SnapshotContent::default()];
        let first = Parts { list: &mut parts, limit: self.part_bytes(), wanted: 2 };
        let has_several = draft.fill(first, &self.store);
        if self.options.resumes_snapshots && has_several {
            // Even on a slow link, an empty first part soon shows the receiver who sends.
            parts.insert(0, SnapshotContent::default());
        }
        parts[0].progress = Some(SnapshotProgress {
            truncated: self.durable.truncated,
            executed_by: self.durable.executed_by.clone(),
        });
        self.snapshots.offer(self.executed(), self.executed_prefixes(), parts, draft);
    }

    /// Continues the draft of the offered snapshot until it has the `wanted` number of parts, or all.
    fn read_parts(&mut self, wanted: usize) {
        let limit = self.part_bytes();
        if let Some(OutgoingImage { parts, draft, .. }) = self.snapshots.offered() {
            draft.take_if(|it| !it.fill(Parts { list: parts, limit, wanted }, &self.store));
        }
    }

    /// Keeps the effects of commands out of the offered snapshot. Call this before their execution.
    pub(in crate::replica) fn preserve_snapshot(&mut self, commands: &[Command]) {
        let limit = self.part_bytes();
        if let Some(OutgoingImage { parts, draft: Some(draft), .. }) = self.snapshots.offered() {
            for command in commands.iter().filter(|it| self.rules.membership.preserves_snapshot(it))
            {
                draft.preserve(command, parts, limit, &mut self.store);
            }
        }
    }

    /// Returns the size of a part. That of a draft must not depend on an option: a transfer continues after a
    /// restart of its sender, and the receiver would not notice a gap between two parts.
    fn part_bytes(&self) -> u64 {
        let most = self.options.thresholds[Threshold::SnapshotPartBytes];
        if self.drafts_snapshots() { most } else { most.min(self.options.retention.retain_bytes) }
    }
}
