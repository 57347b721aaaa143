//! Backpressure on clients: a leader proposes commands only as fast as its cluster decides and stores them.
//!
//! Further requests wait here, and not in the queue of a link or a disk. There they would delay all replies to
//! other leaders, and would be carried out even after their clients have given up.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use tokio::time::Instant;

use crate::net::server::PendingRequest;
use epaxos_protocol::node::Grouping;
use epaxos_protocol::terms::command::{Key, Operation};

/// Requests that have arrived together.
pub(super) type Arrival = (Vec<PendingRequest>, Grouping);

/// The requests that wait for room in the [send window](super::send_window).
#[derive(Debug, Default)]
pub(super) struct WaitingRequests {
    /// In the order of their arrival.
    arrivals: VecDeque<Arrival>,
    /// Earlier ones that wait for a blocked key, in the same order.
    aside: VecDeque<Arrival>,
    /// The keys of those.
    keys_aside: BTreeSet<Key>,
    /// The size of the keys and values of all.
    bytes: u64,
    /// When a client last gave up while requests were waiting.
    abandoned: Option<Instant>,
    turns: u64,
}

impl WaitingRequests {
    pub(crate) fn is_empty(&self) -> bool {
        self.arrivals.is_empty() && self.aside.is_empty()
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Arrival> {
        self.aside.iter().chain(&self.arrivals)
    }

    pub(crate) fn push(&mut self, arrival: Arrival) {
        self.bytes += size(&arrival);
        self.arrivals.push_back(arrival);
    }

    /// Takes the oldest requests. While clients give up, it prefers the newest call: in the order of arrival, each
    /// would be proposed just too late. The requests of a stream keep their order.
    pub(crate) fn pop(&mut self) -> Option<Arrival> {
        self.take_back();
        self.turns += 1;
        let is_overloaded = self.abandoned.is_some_and(|last| last.elapsed() < OVERLOAD_LASTS);
        let is_call = |(_, grouping): &Arrival| *grouping != Grouping::Independent;
        let position = if is_overloaded && !self.turns.is_multiple_of(TURNS_PER_OLDEST) {
            self.arrivals.iter().rposition(is_call).unwrap_or(0)
        } else {
            0
        };
        self.arrivals.remove(position).inspect(|arrival| self.bytes -= size(arrival))
    }

    /// Takes the oldest requests that are not blocked, and sets the earlier ones aside. A stream must keep its order,
    /// so no request passes one with which it shares a key.
    pub(crate) fn pop_unblocked(
        &mut self,
        is_blocked: impl Fn(&Arrival) -> bool,
    ) -> Option<Arrival> {
        loop {
            let arrival = self.arrivals.pop_front()?;
            if !is_blocked(&arrival) && !keys(&arrival).any(|key| self.keys_aside.contains(key)) {
                self.bytes -= size(&arrival);
                return Some(arrival);
            }
            self.keys_aside.extend(keys(&arrival).cloned());
            self.aside.push_back(arrival);
        }
    }

    /// Returns the requests that were set aside to the front.
    fn take_back(&mut self) {
        self.keys_aside.clear();
        while let Some(arrival) = self.aside.pop_back() {
            self.arrivals.push_front(arrival);
        }
    }

    /// Records that a client has given up before its answer.
    pub(crate) fn note_abandoned(&mut self) {
        self.abandoned = Some(Instant::now());
    }

    /// Drops the requests whose clients have given up. Those that were set aside get another turn.
    pub(crate) fn shed(&mut self) {
        self.take_back();
        let before = self.arrivals.len();
        self.arrivals.retain(is_awaited);
        if self.arrivals.len() < before {
            self.bytes = self.arrivals.iter().map(size).sum();
            self.note_abandoned();
        }
    }
}

/// Returns whether a client still waits for one of some requests.
pub(super) fn is_awaited((requests, _): &Arrival) -> bool {
    requests.iter().any(|pending| !pending.responder.is_closed())
}

/// Returns the size of the keys and values in some requests.
pub(super) fn size(arrival: &Arrival) -> u64 {
    operations(arrival).map(|operation| operation.size() as u64).sum()
}

pub(super) fn operations((requests, _): &Arrival) -> impl Iterator<Item = &Operation> + Clone {
    requests.iter().map(|pending| &pending.request.operation)
}

fn keys(arrival: &Arrival) -> impl Iterator<Item = &Key> {
    operations(arrival).flat_map(Operation::accesses).map(|(key, _)| key)
}

/// How long the newest calls go first after a client has given up.
const OVERLOAD_LASTS: Duration = Duration::from_secs(5);

/// One of so many turns goes to the oldest requests in any case, so that patient clients do not starve.
const TURNS_PER_OLDEST: u64 = 16;
