//! The snapshot that a lagging replica fetches, and the one that a replica offers to others.

use std::collections::BTreeMap;

use crate::event::{Reason, Timer, TimerKind};
use crate::image::{DraftImage, IncomingImage, OutgoingImage, RunningImage};
use crate::replica::Options;
use crate::state::durable::Durable;
use crate::state::log_size::LogSize;
use crate::terms::attributes::Dependencies;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::message::{FetchSnapshot, SnapshotContent, SnapshotPart};
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

/// The snapshots in transit. A lagging replica has exactly one timer, that of its snapshot. A crash
/// loses them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Snapshots {
    /// `None` unless the replica is lagging.
    incoming: Option<Box<IncomingImage>>,
    outgoing: Option<Box<OutgoingImage>>,
    /// The number of snapshots that the replica has installed since it started.
    installed: u64,
    /// Whether the last of them had several parts, until the replica has caught up.
    was_large: bool,
}

/// What a lagging replica does when its timer fires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotStep {
    /// It waits: decisions are still arriving.
    Wait,
    /// It asks for the decisions again: they have stopped arriving after a snapshot.
    Refetch,
    /// It requests a part.
    Request,
    /// It requests the first part from the next replica, since this one has sent nothing.
    Skip(ReplicaId),
}

/// The receiver.
impl Snapshots {
    /// Returns the prefixes that others have truncated and the replica has not executed. `None` unless
    /// it is lagging.
    pub(crate) fn missing(&self) -> Option<&Dependencies> {
        self.incoming.as_ref().map(|incoming| &incoming.missing)
    }

    /// Begins to lag, as `from` has reported. The replica has `executed` instances, and lacks `first`.
    /// It waits for decisions until `due`.
    pub(crate) fn begin_lag(
        &mut self,
        from: ReplicaId,
        missing: Dependencies,
        executed: u64,
        (due, first): (Time, InstanceId),
    ) {
        self.incoming = Some(Box::new(IncomingImage {
            missing,
            from,
            is_requested: false,
            number: executed,
            rejected: BTreeMap::new(),
            parts: 0,
            received: 0,
            requested: 0,
            content: SnapshotContent::default(),
            resends: 0,
            executed,
            due,
            instance: first,
        }));
    }

    /// Records that a lagging replica lacks these prefixes as well.
    pub(crate) fn extend_lag(&mut self, missing: &Dependencies) {
        self.incoming().missing.merge(missing);
    }

    /// Ends the lag without a snapshot.
    pub(crate) fn end_lag(&mut self) {
        self.incoming = None;
    }

    /// Returns the timer of a lagging replica.
    pub(crate) fn next_timer(&self) -> Option<(Time, Timer)> {
        let IncomingImage { due, instance, .. } = **self.incoming.as_ref()?;
        Some((due, Timer { instance, kind: TimerKind::Resend }))
    }

    /// Sets the timer, which names the `first` missing instance.
    pub(crate) fn set_timer(&mut self, (due, first): (Time, InstanceId)) {
        let incoming = self.incoming();
        (incoming.due, incoming.instance) = (due, first);
    }

    /// Returns how often the replica has repeated its request since the last part.
    pub(crate) fn resends(&self) -> u32 {
        self.incoming.as_ref().map_or(0, |incoming| incoming.resends)
    }

    /// Returns the sender of the snapshot, and how many of how many parts have arrived, if any has.
    pub(crate) fn progress(&self) -> Option<(ReplicaId, u32, u32)> {
        let incoming = self.incoming.as_ref().filter(|incoming| incoming.received > 0)?;
        Some((incoming.from, incoming.received, incoming.parts))
    }

    /// Whether the replica has installed a snapshot of several parts, and has not requested another one.
    pub(crate) fn follows_one(&self) -> bool {
        self.was_large && self.incoming.as_ref().is_none_or(|incoming| !incoming.is_requested)
    }

    /// Records that the replica has fetched all that followed its snapshot.
    pub(crate) fn stop_following(&mut self) {
        self.was_large = false;
    }

    /// Returns what to do when the timer fires. The replica has `executed` instances. With `by_sender`, a
    /// rejected snapshot raises only the number that its own sender must exceed.
    pub(crate) fn on_timer(
        &mut self,
        executed: u64,
        by_sender: bool,
        unreachable: ReplicaSet,
        options: &Options,
    ) -> SnapshotStep {
        let follows = options.resumes_snapshots && self.follows_one();
        let incoming = self.incoming();
        if !incoming.is_requested {
            if incoming.executed < executed {
                (incoming.executed, incoming.resends) = (executed, 0);
                return SnapshotStep::Wait;
            }
            if follows && incoming.resends == 0 {
                incoming.resends = 1;
                return SnapshotStep::Refetch;
            }
            (incoming.is_requested, incoming.resends) = (true, 0);
            return SnapshotStep::Request;
        }
        incoming.resends += 1;
        incoming.requested = incoming.received;
        let IncomingImage { from, number, received, resends, .. } = *incoming;
        let mut others = from.successors(options.quorums.replicas()).filter(|it| *it != options.id);
        let next = others.find(|next| !unreachable.contains(*next)).unwrap_or(from);
        if received == 0 {
            let own = incoming.rejected.get(&next).copied().unwrap_or(executed);
            self.start_again(next, if by_sender { own } else { number });
            return SnapshotStep::Skip(from);
        }
        // If only one message was lost, the parts that have arrived remain useful.
        let resumes = options.resumes_snapshots;
        let most = if resumes { options.thresholds[Threshold::SnapshotResends] } else { 1 };
        if (u64::from(resends) > most || unreachable.contains(from)) && next != from {
            self.start_again(next, executed);
        }
        SnapshotStep::Request
    }

    /// Returns the requests for the next parts, and their receiver. The replica has `executed` instances.
    pub(crate) fn request(
        &mut self,
        executed: u64,
        options: &Options,
    ) -> (ReplicaId, Vec<FetchSnapshot>) {
        let incoming = self.incoming();
        let IncomingImage { from, number, received, requested, parts, instance, .. } = *incoming;
        if received == 0 {
            return (from, vec![FetchSnapshot { instance, number: number.max(executed), part: 0 }]);
        }
        let window = u32::try_from(options.thresholds[Threshold::SnapshotWindow]).unwrap_or(1);
        incoming.requested =
            parts.min(received + if options.resumes_snapshots { window } else { 1 });
        let next = requested.max(received)..incoming.requested;
        (from, next.map(|part| FetchSnapshot { instance, number, part }).collect())
    }

    /// Whether a part has arrived before.
    pub(crate) fn is_repeated(&self, from: ReplicaId, message: &SnapshotPart) -> bool {
        self.incoming.as_ref().is_some_and(|it| {
            (from, message.number) == (it.from, it.number) && message.part < it.received
        })
    }

    /// Adds a part. Returns the content of the snapshot if it is complete. The number of parts of a
    /// draft may change.
    pub(crate) fn add_part(
        &mut self,
        from: ReplicaId,
        message: SnapshotPart,
        is_draft: bool,
    ) -> Result<Option<SnapshotContent>, Reason> {
        let expected = self.incoming.as_mut().filter(|it| expects(it, from, &message, is_draft));
        let incoming = expected.ok_or(Reason::OtherSnapshot)?;
        let SnapshotPart { instance: _, number, part, parts, content } = message;
        if part == 0 {
            (incoming.from, incoming.number) = (from, number);
            incoming.content = SnapshotContent::default();
            (incoming.is_requested, incoming.requested) = (true, 0);
        }
        (incoming.received, incoming.parts, incoming.resends) = (part + 1, parts, 0);
        let SnapshotContent { progress, executed, values, writes } = &mut incoming.content;
        *progress = progress.take().or(content.progress);
        executed.extend(content.executed);
        values.extend(content.values);
        writes.extend(content.writes);
        Ok((incoming.received >= incoming.parts).then(|| std::mem::take(&mut incoming.content)))
    }

    /// Discards all parts, and expects from `from` the first part of a snapshot with a higher number
    /// than `above`.
    pub(crate) fn start_again(&mut self, from: ReplicaId, above: u64) {
        let incoming = self.incoming();
        (incoming.from, incoming.number, incoming.received) = (from, above, 0);
        incoming.content = SnapshotContent::default();
    }

    /// Records that only `from` must exceed this number. Another sender may have executed no more instances, but
    /// the right ones.
    pub(crate) fn note_rejection(&mut self, from: ReplicaId, above: u64) {
        self.incoming().rejected.insert(from, above);
    }

    /// Returns the state after the installation of a snapshot: none is in transit.
    pub(crate) fn after_snapshot(&self) -> Self {
        let was_large = self.incoming.as_ref().is_some_and(|incoming| incoming.parts > 1);
        Self { installed: self.installed + 1, was_large, ..Self::default() }
    }

    /// Returns the state in the next epoch: no snapshot is in transit.
    pub(crate) fn after_epoch(&self) -> Self {
        Self { installed: self.installed, ..Self::default() }
    }

    pub(crate) fn installed(&self) -> u64 {
        self.installed
    }

    fn incoming(&mut self) -> &mut IncomingImage {
        self.incoming.as_mut().expect("a lagging replica fetches a snapshot")
    }
}

/// The sender.
impl Snapshots {
    /// Whether the replica offers a snapshot of at least `number` executed instances.
    pub(crate) fn offers(&self, number: u64) -> bool {
        self.outgoing.as_ref().is_some_and(|it| it.number >= number && !it.parts.is_empty())
    }

    /// Offers a snapshot of `number` executed instances, with these prefixes, in place of an older one.
    pub(crate) fn offer(
        &mut self,
        number: u64,
        executed: Dependencies,
        parts: Vec<SnapshotContent>,
        draft: DraftImage,
    ) {
        let (receivers, sent, sent_bytes) = Default::default();
        let outgoing = OutgoingImage {
            number,
            executed,
            parts,
            draft: Some(draft),
            receivers,
            sent,
            sent_bytes,
        };
        self.outgoing = Some(Box::new(outgoing));
    }

    /// Returns the offered snapshot, to continue its draft.
    pub(crate) fn offered(&mut self) -> Option<&mut OutgoingImage> {
        self.outgoing.as_deref_mut()
    }

    /// Returns the requested part of the offered snapshot, or its first part if the request is for
    /// another one.
    pub(crate) fn part_for(&mut self, to: ReplicaId, request: &FetchSnapshot) -> SnapshotPart {
        let outgoing = self.outgoing.as_mut().expect("the replica offers a snapshot");
        outgoing.receivers.insert(to);
        let parts = u32::try_from(part_count(outgoing)).unwrap_or(u32::MAX);
        let is_known =
            outgoing.number == request.number && (request.part as usize) < outgoing.parts.len();
        let part = if is_known { request.part } else { 0 };
        let content = outgoing.parts[part as usize].clone();
        if part >= outgoing.sent {
            outgoing.sent = part + 1;
            outgoing.sent_bytes += part_size(&content);
        }
        SnapshotPart { instance: request.instance, number: outgoing.number, part, parts, content }
    }

    /// Deletes the offered snapshot if its receivers no longer need it, or if too much must be retained
    /// for them. `exceeds` says whether the log after some prefixes exceeds a size.
    ///
    /// A resumable snapshot of several parts may retain as much more as has been sent, so a transfer that is faster than the
    /// writes is never given up. Its receivers must fetch all of this after the installation, so it stays
    /// without its parts, and follows them until they are well within the usual limits.
    pub(crate) fn release(
        &mut self,
        durable: &Durable,
        options: &Options,
        exceeds: impl Fn(&Dependencies, LogSize) -> bool,
    ) {
        let Some(outgoing) = &mut self.outgoing else { return };
        let reported = outgoing.receivers.iter().map(|peer| durable.executed_by[peer.index()]);
        let by_all = reported.reduce(|one, other| one.intersection(&other));
        let by_all = by_all.unwrap_or(outgoing.executed);
        let is_installed = by_all.covers(&outgoing.executed);
        let LogSize { commands, bytes } = options.retention.lag_limit();
        let is_needed = if options.resumes_snapshots && outgoing.parts.len() != 1 {
            if is_installed {
                (outgoing.executed, outgoing.parts, outgoing.draft) = (by_all, Vec::new(), None);
            }
            let half = LogSize { commands: commands / 2, bytes: bytes / 2 };
            let most = LogSize {
                commands: commands.saturating_add(outgoing.sent_bytes / ITEM_BYTES),
                bytes: bytes.saturating_add(outgoing.sent_bytes),
            };
            (!is_installed || exceeds(&by_all, half)) && !exceeds(&outgoing.executed, most)
        } else {
            !is_installed && !exceeds(&outgoing.executed, LogSize { commands, bytes })
        };
        if !is_needed {
            self.outgoing = None;
        }
    }

    /// Returns the part of `prefixes` that the receivers of the offered snapshot do not need.
    pub(crate) fn unneeded(&self, prefixes: &Dependencies) -> Dependencies {
        self.outgoing.as_ref().map_or(*prefixes, |it| prefixes.intersection(&it.executed))
    }
}

impl Snapshots {
    pub(crate) fn store_in(&self, image: &mut RunningImage) {
        image.incoming = self.incoming.as_deref().cloned();
        image.outgoing = self.outgoing.as_deref().cloned();
        image.installed_snapshots = self.installed;
        image.installed_parts = self.was_large;
    }

    /// Returns the contents of both snapshots.
    pub(crate) fn contents(&self) -> impl Iterator<Item = &SnapshotContent> {
        let outgoing = self.outgoing.iter().flat_map(|outgoing| &outgoing.parts);
        self.incoming.iter().map(|incoming| &incoming.content).chain(outgoing)
    }

    /// Returns the draft of the offered snapshot.
    pub(crate) fn draft(&self) -> Option<&DraftImage> {
        self.outgoing.as_ref()?.draft.as_ref()
    }

    pub(crate) fn restore(&mut self, image: &RunningImage) {
        self.incoming = image.incoming.clone().map(Box::new);
        self.outgoing = image.outgoing.clone().map(Box::new);
        self.installed = image.installed_snapshots;
        self.was_large = image.installed_parts;
    }
}

/// The approximate size of an item of a snapshot without its keys and values, in bytes. It must stay the same, so
/// that a sender splits a snapshot in the same way after an upgrade.
pub(crate) const ITEM_BYTES: u64 = 100;

/// Returns the approximate size of a part, in bytes.
pub(crate) fn part_size(part: &SnapshotContent) -> u64 {
    part.bytes() + items(part) * ITEM_BYTES
}

fn items(part: &SnapshotContent) -> u64 {
    (part.executed.len() + part.values.len() + part.writes.len()) as u64
}

/// Returns the number of parts. For a draft, it assumes that the further parts are like the last full one.
fn part_count(OutgoingImage { parts, draft, .. }: &OutgoingImage) -> u64 {
    let unread =
        draft.as_ref().map_or(0, |it| it.items.saturating_sub(parts.iter().map(items).sum()));
    parts.len() as u64 + unread / parts.iter().nth_back(1).map_or(0, items).max(1)
}

/// Whether a part continues the snapshot, or begins one that the replica can use.
fn expects(
    incoming: &IncomingImage,
    from: ReplicaId,
    message: &SnapshotPart,
    is_draft: bool,
) -> bool {
    let SnapshotPart { number, part, parts, .. } = *message;
    let begun = incoming.received > 0;
    if part > 0 {
        return begun
            && (from, number) == (incoming.from, incoming.number)
            && part == incoming.received
            && (is_draft || parts == incoming.parts);
    }
    // The sender may have replaced its snapshot by a newer one. An earlier request to another
    // replica may be answered late.
    number > incoming.number && (!begun || from == incoming.from)
}
