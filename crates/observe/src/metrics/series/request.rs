//! A client's request with its times, and the bounded record of those that have ended.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use crate::causality::EntryId;
use epaxos_protocol::terms::command::{Command, RequestId};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Path;

/// A request at the replica that must answer it. Its times are on the clock of the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The replica.
    pub at: ReplicaId,
    /// The command.
    pub command: Command,
    /// The step in which it arrived, or in which the monitor first saw it.
    pub first_step: EntryId,
    /// The time of its arrival in microseconds. It is negative if the monitor attached later.
    pub(crate) arrival: i128,
    /// Its latest instance, and the first step that showed it.
    pub instance: Option<(InstanceId, EntryId)>,
    /// How long it took until the replica had committed it, and on which path.
    pub commit: Option<(Duration, Path)>,
    /// `None` while the client waits.
    pub end: Option<RequestEnd>,
}

/// The end of a client's wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestEnd {
    /// Its step.
    pub step: EntryId,
    /// How long the client has waited. The times of another implementation are unknown.
    pub wait: Option<Duration>,
    /// Whether the client got an answer. Otherwise it lost its replica.
    pub is_answered: bool,
}

/// Tells requests apart, also a retry from its first attempt. Later ones are greater.
pub type RequestKey = (EntryId, RequestId);

impl Request {
    pub(crate) fn new(at: ReplicaId, command: Command, first_step: EntryId, arrival: i128) -> Self {
        Self { at, command, first_step, arrival, instance: None, commit: None, end: None }
    }

    /// Returns what identifies it in a run.
    pub fn key(&self) -> RequestKey {
        (self.first_step, self.command.request.clone())
    }

    /// Returns how long its client has waited, if that is known.
    pub fn wait(&self, present: Duration) -> Option<Duration> {
        self.end.map_or_else(|| Some(self.age(present)), |end| end.wait)
    }

    /// Returns how long its client has waited for the answer, if it has got one.
    pub fn answered_after(&self) -> Option<Duration> {
        self.end.filter(|end| end.is_answered)?.wait
    }

    /// Returns when it has arrived, or the start if that was before the attach.
    pub fn arrived(&self) -> Duration {
        Duration::from_micros(self.arrival.try_into().unwrap_or_default())
    }

    pub(crate) fn age(&self, time: Duration) -> Duration {
        let micros = time.as_micros().cast_signed() - self.arrival;
        Duration::from_micros(micros.try_into().unwrap_or_default())
    }
}

/// The latest requests that have ended, and the slowest ones of the run.
#[derive(Clone, Debug, Default)]
pub(super) struct EndedRequests {
    latest: VecDeque<Arc<Request>>,
    /// The size of their operations.
    latest_bytes: usize,
    /// By their wait, and their number among the ended requests.
    slowest: BTreeMap<(Duration, u64), Arc<Request>>,
    pub count: u64,
}

impl EndedRequests {
    pub(super) fn add(&mut self, request: Request) {
        let wait = request.end.and_then(|end| end.wait).unwrap_or_default();
        let request = Arc::new(request);
        self.count += 1;
        let is_full = self.slowest.len() == SLOWEST_KEPT;
        if !is_full || self.slowest.keys().next().is_some_and(|(least, _)| wait > *least) {
            self.slowest.insert((wait, self.count), request.clone());
        }
        if self.slowest.len() > SLOWEST_KEPT {
            self.slowest.pop_first();
        }
        self.latest_bytes += request.command.operation.size();
        self.latest.push_back(request);
        while (self.latest.len() > LATEST_KEPT || self.latest_bytes > LATEST_BYTES_MAX)
            && let Some(oldest) = self.latest.pop_front()
        {
            self.latest_bytes -= oldest.command.operation.size();
        }
    }

    pub(super) fn latest(&self) -> impl ExactSizeIterator<Item = &Request> {
        self.latest.iter().rev().map(Arc::as_ref)
    }

    pub(super) fn slowest(&self) -> impl Iterator<Item = &Request> {
        self.slowest.values().rev().map(Arc::as_ref)
    }

    /// Returns those of the slowest that have ended before all of the latest.
    pub(super) fn earlier(&self) -> impl Iterator<Item = &Request> {
        let last = self.count - self.latest.len() as u64;
        let earlier = self.slowest.iter().filter(move |((_, number), _)| *number <= last);
        earlier.map(|(_, request)| request.as_ref())
    }
}

/// How many of the slowest requests of a run are kept.
pub const SLOWEST_KEPT: usize = 100;

/// At 20 requests per second, these nearly span the charts.
pub(super) const LATEST_KEPT: usize = 2_000;

/// A single value may have a megabyte.
const LATEST_BYTES_MAX: usize = 64 << 20;
