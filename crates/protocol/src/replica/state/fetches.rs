//! The open requests of a replica that catches up.

use std::collections::BTreeMap;

use crate::image::{FetchImage, RunningImage};
use crate::replica::Options;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::message::{Commit, Fetch};
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

/// The requests for progress and for missed decisions. Each row has at most one request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Fetches {
    rows: BTreeMap<ReplicaId, Fetching>,
    /// The replicas that have not answered a request for their progress.
    progress_requested: ReplicaSet,
    /// Until when each row is left to its leader; see [`Fetches::record_queued`].
    left_to_leader: BTreeMap<ReplicaId, Time>,
}

/// A request for missed decisions of one row.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Fetching {
    /// The replica that was asked.
    from: ReplicaId,
    /// The end of the requested slots, exclusive.
    asked: u64,
    /// The end of all missed slots, exclusive.
    end: u64,
    /// The committed prefix of the row when the replica last checked the progress of the request.
    committed: u64,
    /// The size of the keys and values received so far, in bytes.
    bytes: u64,
    /// How much of a reply the leader has delivered meanwhile, in bytes.
    queued: u64,
}

impl Fetches {
    /// Records a request for the progress of replicas whose messages may be lost. Earlier requests
    /// for decisions may be lost as well.
    pub(crate) fn request_progress(&mut self, peers: ReplicaSet) {
        self.rows.clear();
        self.progress_requested = peers.iter().chain(self.progress_requested.iter()).collect();
    }

    /// Records a progress report. Returns whether it answers a request.
    pub(crate) fn record_progress(&mut self, from: ReplicaId) -> bool {
        self.progress_requested.remove(from)
    }

    /// Forgets the requests to a replica that will not answer them.
    pub(crate) fn cancel(&mut self, from: ReplicaId) {
        self.rows.retain(|_, fetching| fetching.from != from);
    }

    /// Records a Commit from a congested leader. If its queue delivers the decisions about as fast as the replica
    /// that was asked for them, the two probably share a bottleneck. The row is then left to its leader for a while.
    pub(crate) fn record_queued(&mut self, now: Time, commit: &Commit, options: &Options) {
        let InstanceId { replica: row, slot } = commit.instance;
        let open = self.rows.get_mut(&row).filter(|open| open.from != row && slot < open.asked);
        let Some(open) = open else { return };
        let part_bytes = options.thresholds[Threshold::FetchBytes];
        open.queued +=
            commit.payload.bytes().max(part_bytes / options.thresholds[Threshold::FetchSize]);
        if open.queued > part_bytes / 4 {
            self.rows.remove(&row);
            self.left_to_leader.insert(row, now + 2 * options.timeouts.resend_max);
        }
    }

    /// Whether the decisions of a row are on their way, as replies or in the queue of its leader.
    pub(crate) fn is_expected(&self, now: Time, row: ReplicaId) -> bool {
        self.is_open(row) || self.left_to_leader.get(&row).is_some_and(|end| now < *end)
    }

    /// Whether a row has a request.
    pub(crate) fn is_open(&self, row: ReplicaId) -> bool {
        self.rows.contains_key(&row)
    }

    /// Whether the committed prefix of a row with a request has grown since the last check.
    pub(crate) fn check_arriving(&mut self, row: ReplicaId, committed: u64) -> bool {
        let arriving = self.rows.get_mut(&row).filter(|fetching| fetching.committed < committed);
        arriving.map(|fetching| fetching.committed = committed).is_some()
    }

    /// Returns the request to `from` for the first part of the decisions from `first` up to the slot
    /// `end`. It replaces an earlier one.
    pub(crate) fn open(
        &mut self,
        from: ReplicaId,
        first: InstanceId,
        end: u64,
        options: &Options,
    ) -> Fetch {
        let committed = first.slot;
        let asked = end.min(committed.saturating_add(options.thresholds[Threshold::FetchSize]));
        self.rows
            .insert(first.replica, Fetching { from, asked, end, committed, bytes: 0, queued: 0 });
        Fetch { instance: first, until: asked - 1 }
    }

    /// Records a decision of `bytes` bytes, after which its row is committed up to `committed`. Closes
    /// the request if all its decisions have arrived, or enough bytes for the sender to have stopped.
    /// Then returns the sender, and the end of all missed slots.
    pub(crate) fn record_decision(
        &mut self,
        id: InstanceId,
        bytes: u64,
        committed: u64,
        options: &Options,
    ) -> Option<(ReplicaId, u64)> {
        let fetching = self.rows.get_mut(&id.replica)?;
        if id.slot < fetching.asked && options.rules.counts_fetched_bytes() {
            fetching.bytes += bytes;
        }
        if committed < fetching.asked && fetching.bytes <= options.thresholds[Threshold::FetchBytes]
        {
            return None;
        }
        self.rows.remove(&id.replica).map(|fetching| (fetching.from, fetching.end))
    }

    pub(crate) fn store_in(&self, image: &mut RunningImage) {
        for (row, Fetching { from, asked, end, committed, bytes, .. }) in self.rows.clone() {
            image.fetches.insert(row, FetchImage { from, asked, end, committed, bytes });
        }
        image.progress_requested = self.progress_requested;
    }

    pub(crate) fn restore(&mut self, image: &RunningImage) {
        for (row, FetchImage { from, asked, end, committed, bytes }) in image.fetches.clone() {
            self.rows.insert(row, Fetching { from, asked, end, committed, bytes, queued: 0 });
        }
        self.progress_requested = image.progress_requested;
    }
}
