//! Checks that a running replica can have an image.

use std::time::Duration;

use crate::event::TimerKind;
use crate::image::{AttemptImage, DraftImage, ReplicaImage, RunningImage, StageImage};
use crate::replica::{HOLD_AFTER_MAX, Options, Replica, Timeouts};
use crate::state::durable::Durable;
use crate::state::validity::{COUNT_MAX, ClusterRange, InvalidState, ensure};
use crate::terms::attributes::Attributes;
use crate::terms::command::StateMachine;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::message::{RecoverReply, SnapshotContent};

impl Options {
    /// Checks that a replica with these options can have the image.
    pub(crate) fn check(&self, image: &ReplicaImage) -> Result<(), InvalidState> {
        let replicas = self.quorums.replicas();
        let Timeouts { fast_path, resend, resend_max, recover } = self.timeouts;
        let next = image.progress.membership.as_ref().and_then(|own| own.decision());
        let mut timeouts =
            [fast_path, resend, resend_max].into_iter().chain(recover).chain(self.ask_after);
        ensure!(
            replicas == image.progress.executed_by.len()
                && self.permits_size(replicas)
                && next.is_none_or(|next| self.permits_size(next.members.len()))
                && self.hold_after.is_none_or(|limit| limit.get() <= HOLD_AFTER_MAX)
                && timeouts.all(|it| (Duration::from_micros(1)..=DURATION_MAX).contains(&it)),
            "the options are impossible"
        );
        Ok(())
    }
}

/// The longest time that a clock can count.
const DURATION_MAX: Duration = Duration::from_micros(u64::MAX);

/// A counter of repetitions never reaches this.
const REPETITIONS_MAX: u32 = u32::MAX / 2;

/// Checks the parts of an image that need no execution graph.
pub(super) fn running(
    image: &RunningImage,
    durable: &Durable,
    options: &Options,
) -> Result<(), InvalidState> {
    let (own, valid) = (options.id, ClusterRange(options.quorums.replicas()));
    let is_peer = |id: ReplicaId| valid.replica(id) && id != own;
    let exists =
        |id: InstanceId| valid.id(id) && (id.replica != own || id.slot < durable.next_slot);
    let is_open = |id: InstanceId| {
        exists(id)
            && !durable.truncated.contains(id)
            && durable.instances.get(id).is_none_or(|it| !it.phase.is_committed())
    };
    let mut accesses = image.keys.known.iter().flat_map(|it| it.writes.iter().chain(&it.reads));
    ensure!(
        accesses.all(|(id, seq)| exists(*id) && *seq <= Attributes::SEQ_MAX)
            && (image.keys.left as u64) < COUNT_MAX,
        "the conflict index is impossible"
    );
    let lost = image.losses.iter().flat_map(|losses| &losses.groups);
    let held = image.held.iter().flat_map(|(_, it)| &it.groups).chain(lost).flatten();
    let retry = image.losses.as_ref().and_then(|losses| losses.retry);
    ensure!(retry.is_none_or(|(_, id)| exists(id) && !is_open(id)), "a retry is impossible");
    ensure!(
        image.requests.iter().map(|it| &it.command).chain(held).all(|it| valid.command(it))
            && image.counted.values().all(|it| it.keys.is_sorted_by(|one, next| one < next))
            && (image.counted.is_empty() || options.hold_after.is_some()),
        "a request is impossible"
    );
    ensure!(
        image.attempts.is_sorted_by(|one, next| one.instance < next.instance)
            && image
                .attempts
                .iter()
                .all(|it| is_open(it.instance) && attempt(it, durable, options)),
        "an attempt is impossible"
    );
    ensure!(
        image.recoveries.is_sorted_by(|one, next| one.instance < next.instance)
            && image.recoveries.iter().all(|it| is_open(it.instance) && it.tries < REPETITIONS_MAX)
            && image.waiting_recoveries.keys().all(|id| valid.id(*id)),
        "a recovery is impossible"
    );
    let has_valid_peers = image.peers.iter().all(|peer| {
        let is_near = |(distance, _)| distance < DURATION_MAX;
        valid.prefixes(&peer.truncated) && peer.distance.estimate.is_none_or(is_near)
    });
    ensure!(
        image.peers.len() == valid.0
            && image.peers[own.index()].silent.is_none()
            && image.peers.iter().all(|peer| peer.silent.is_some() || !peer.is_unreachable)
            && has_valid_peers
            && valid.replicas(image.progress_requested),
        "the state of a peer is impossible"
    );
    ensure!(image.asks.iter().all(|ask| exists(ask.instance)), "an awaited decision is impossible");
    let mut fetches = image.fetches.iter();
    ensure!(
        fetches.all(|(row, it)| valid.replica(*row) && is_peer(it.from) && it.bytes < COUNT_MAX),
        "a request for decisions is impossible"
    );
    ensure!(snapshots(image, options), "a snapshot is impossible");
    let counts = [image.installed_snapshots, image.unreported.commands, image.unreported.bytes];
    ensure!(counts.iter().all(|count| *count < COUNT_MAX), "a counter is impossible");
    let mut undecided = image.pending_truncation.iter().flat_map(|(_, undecided)| undecided);
    ensure!(undecided.all(|id| valid.id(*id)), "the planned truncation is impossible");
    Ok(())
}

fn snapshots(image: &RunningImage, options: &Options) -> bool {
    let valid = ClusterRange(options.quorums.replicas());
    let has_valid_incoming = image.incoming.iter().all(|it| {
        image.attempts.is_empty()
            && valid.replica(it.from)
            && it.from != options.id
            && valid.id(it.instance)
            && valid.prefixes(&it.missing)
            && valid.snapshot(&it.content)
            && it.rejected.values().chain([&it.number]).all(|number| *number < COUNT_MAX)
            && it.resends.max(it.received).max(it.requested) < REPETITIONS_MAX
    });
    let has_valid_outgoing = image.outgoing.iter().all(|it| {
        (options.resumes_snapshots || !it.parts.is_empty())
            && it.sent_bytes < COUNT_MAX
            && it.draft.iter().all(|draft| !it.parts.is_empty() && is_valid_draft(draft, valid))
            && it.parts.iter().all(|part| valid.snapshot(part))
            && valid.replicas(it.receivers)
            && valid.prefixes(&it.executed)
    });
    has_valid_incoming && has_valid_outgoing
}

fn is_valid_draft(draft: &DraftImage, valid: ClusterRange) -> bool {
    let writes =
        draft.swept.iter().chain(draft.writes.former.values().flatten()).cloned().collect();
    let rest = SnapshotContent {
        writes,
        executed: draft.executed.clone().into(),
        ..SnapshotContent::default()
    };
    draft.items < COUNT_MAX && valid.snapshot(&rest)
}

fn attempt(image: &AttemptImage, durable: &Durable, options: &Options) -> bool {
    let (id, valid) = (image.instance, ClusterRange(options.quorums.replicas()));
    let is_reply = |(from, reply): (&ReplicaId, &RecoverReply)| {
        valid.replica(*from) && reply.instance == id && valid.recover_reply(reply)
    };
    let has_valid_stage = match &image.stage {
        StageImage::PreAccepting { asked, votes } => {
            valid.replicas(*asked)
                && votes.first().is_some_and(|(leader, _)| *leader == options.id)
                && votes.iter().all(|(from, it)| valid.replica(*from) && valid.attributes(id, it))
        }
        StageImage::Accepting { asked, voters } => {
            valid.replicas(*asked) && valid.replicas(*voters)
        }
        StageImage::Recovering(replies) => replies.iter().all(is_reply),
        StageImage::Validating(it) | StageImage::Waiting(it) => {
            it.instance == id
                && it.quorum.len() >= options.quorums.slow()
                && it.answered.contains(options.id)
                && valid.replicas(it.quorum)
                && valid.replicas(it.answered)
                && valid.proposal(id, &it.proposal)
                && it.conflicts.keys().all(|other| valid.id(*other))
                && it.late.iter().all(is_reply)
        }
    };
    let has_valid_timer = match image.timer {
        TimerKind::FastPath => matches!(image.stage, StageImage::PreAccepting { .. }),
        TimerKind::Resend => true,
        TimerKind::Recover | TimerKind::Change => false,
    };
    has_valid_stage
        && has_valid_timer
        && image.resends < REPETITIONS_MAX
        && durable.instances.get(id).is_some()
}

/// Checks what a replica plans against what it has executed.
pub(super) fn prefixes<M: StateMachine>(replica: &Replica<M>) -> Result<(), InvalidState> {
    let executed = replica.executed_prefixes();
    ensure!(
        replica.truncation.planned().is_none_or(|it| executed.covers(it)),
        "the planned truncation is not executed"
    );
    ensure!(replica.missing().is_none_or(|it| !executed.covers(it)), "the replica does not lag");
    Ok(())
}
