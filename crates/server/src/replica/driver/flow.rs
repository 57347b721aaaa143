//! Flow control of a replica in its own process: backpressure on its clients, and acknowledgements for its links.
//!
//! Suppose that 4 MB of commands wait for a link of 2.5 MB/s. Their replies miss the `resend` timer, and each
//! retransmission would make the queue longer. A replica in server mode breaks this loop in four places:
//!
//! * **Backpressure** (`send_window`, `backpressure`). A leader proposes only what fits its send window.
//! * **No second copy in transit** (`in_transit`). A link tracks each message of 1 KiB or more until a heartbeat
//!   acknowledges it, and drops its copies meanwhile. It forgets the message when the stream breaks, or after a minute
//!   without any progress.
//! * **Commands cross a link once** (`stream_dictionary`). An `Accept` or a `Commit` refers to the commands of an
//!   earlier message.
//! * **Repairs wait** (`load` in the protocol). A peer is *congested* if it serves, and a tracked message between it
//!   and this replica is a second old.

use tracing::warn;

use crate::net::peers::link::PeerLink;
use crate::net::server::{PendingRequest, Responder};
use crate::net::service::throttle::Throttle;
use crate::replica::backpressure::{Arrival, WaitingRequests, operations, size};
use crate::replica::driver::Driver;
use crate::replica::send_window::{SendWindow, WINDOW_MIN};
use epaxos_protocol::node::{Grouping, Request};
use epaxos_protocol::replica::Replica;
use epaxos_protocol::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::instance::Instance;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

#[derive(Debug, Default)]
pub(super) struct FlowControl {
    pub waiting: WaitingRequests,
    pub window: SendWindow,
    /// Why the replica refuses requests as a [straggler](Driver::straggles).
    pub refusal: Option<String>,
    refusal_log: Throttle,
    pub takeover_log: Throttle,
    /// The epoch, and the first own slot that the window has not counted.
    counted: Option<(u64, u64)>,
    /// The bytes of the requests that the node has received, and not proposed yet.
    unproposed: u64,
    /// See [`Flow::received`](crate::net::peers::heartbeat::Flow::received).
    pub received: [u64; REPLICAS_MAX],
}

impl Driver {
    /// Passes requests to the node, or lets them wait.
    pub(super) fn request(&mut self, mut requests: Vec<PendingRequest>, grouping: Grouping) {
        self.quota.admit(self.node.host(), &mut requests, grouping);
        if requests.is_empty() {
            return;
        }
        let arrival = (requests, grouping);
        self.claim(&arrival);
        if self.flow.waiting.is_empty() && self.may_propose() && !self.flow.window.is_clogged() {
            self.dispatch(arrival);
        } else {
            self.flow.waiting.push(arrival);
        }
    }

    /// Passes one batch of the waiting requests to the node, which must have proposed all earlier ones. Returns
    /// `false` if none can go.
    pub(super) fn release_waiting(&mut self, now: Time) -> bool {
        self.quota.note_proposed(self.flow.waiting.bytes() + self.hedges.parked.bytes());
        self.update_window(now);
        if self.flow.waiting.is_empty() || !self.may_propose() {
            return false;
        }
        if self.flow.window.is_clogged() && !self.takes_all() {
            return self.release_unblocked(now);
        }
        while self.flow.unproposed < RELEASED_BYTES
            && self.may_propose()
            && let Some(arrival) = self.flow.waiting.pop()
        {
            self.dispatch(arrival);
        }
        true
    }

    /// Passes on the next requests that the replica would not defer. They go alone: a batch of several keys could be
    /// deferred although none of its parts is.
    fn release_unblocked(&mut self, now: Time) -> bool {
        let replica = self.node.host().replica();
        let is_blocked = |arrival: &Arrival| {
            replica.is_some_and(|replica| replica.cause_to_hold(now, operations(arrival)).is_some())
        };
        let Some(arrival) = self.flow.waiting.pop_unblocked(is_blocked) else { return false };
        self.dispatch(arrival);
        true
    }

    fn may_propose(&self) -> bool {
        let replica = self.node.host().replica();
        // Lost commands return without asking the window.
        let used = self.flow.unproposed + replica.map_or(0, Replica::lost_bytes);
        used < self.flow.window.room() && !replica.is_some_and(Replica::is_cut_off)
            || self.takes_all()
    }

    /// A paused replica takes all requests, and one that cannot lead refuses them at once.
    fn takes_all(&self) -> bool {
        !self.node.is_in_server_mode()
            || self.node.check_leads().is_err()
            || self.flow.refusal.is_some()
    }

    /// Handles requests whose turn has come.
    fn dispatch(&mut self, arrival: Arrival) {
        if let Some(why) = self.flow.refusal.clone() {
            let (requests, _) = arrival;
            for pending in requests {
                self.refuse(pending.responder, &why);
            }
        } else {
            self.propose_or_park(arrival);
        }
    }

    /// Answers a request with `UNAVAILABLE`, and tells the operator.
    pub(super) fn refuse(&mut self, mut responder: Responder, why: &str) {
        responder.reject(why);
        self.stats.refused += 1;
        // A monitor in this process shows each refusal itself.
        if self.rounds.due.is_some() {
            let me = self.id();
            let log = |more: &str| warn!("{me} refused a request: {why}{more}");
            self.flow.refusal_log.log(log);
        }
    }

    pub(super) fn pass_to_node(&mut self, arrival: Arrival) {
        self.flow.unproposed += size(&arrival);
        let (requests, grouping) = arrival;
        let requests = requests.into_iter().map(|PendingRequest { request, responder }| Request {
            id: request.id,
            operation: request.operation,
            client: responder,
        });
        self.node.request(requests, grouping);
    }

    fn update_window(&mut self, now: Time) {
        let FlowControl { window, counted, unproposed, .. } = &mut self.flow;
        *unproposed = 0;
        if self.rounds.due.is_none() {
            return;
        }
        let durable = self.node.host().durable();
        let epoch = durable.membership().number();
        let own = |slot| {
            let id = InstanceId::new(self.node.id(), slot);
            durable.instances.get(id)
        };
        match counted.replace((epoch, durable.next_slot)) {
            Some((before, first)) if before == epoch && first <= durable.next_slot => {
                for slot in first..durable.next_slot {
                    window.record_proposal(now, slot, own(slot).map_or(0, Instance::bytes));
                }
            }
            _ => *window = SendWindow::default(),
        }
        let me = self.node.id();
        let mut successor = None;
        let (written, stored) = self.rounds.entries;
        window.record_decisions(written, |slot| {
            let Some(instance) = own(slot) else { return true };
            if instance.ballot.replica != me {
                successor = Some(instance.ballot.replica);
            }
            // A recovery may wait for a failed replica, and must not stop the commands for other keys.
            instance.phase.is_committed() || !instance.ballot.is_initial()
        });
        window.record_stored(now, stored);
        window.record_held(now, self.node.host().held_bytes());
        if let Some(peer) = successor {
            self.warn_of_takeover(now, peer);
        }
    }

    /// Passes the acknowledgements in the pulses to the links, and tells the replica which peers are congested.
    pub(super) fn follow_congestion(&mut self) {
        let me = self.id();
        // What a monitor drops or holds has arrived, for all that the links know.
        let is_undisturbed = self.is_undisturbed();
        for link in self.links.iter_mut().flatten() {
            let pulse = link.contact().and_then(|contact| contact.pulse().get());
            let received = pulse.map(|pulse| pulse.flow.received[me.index()]);
            link.acknowledge(if is_undisturbed && link.is_open() { received } else { None });
        }
        let congested =
            self.rounds.neighbours.congested(me, self.links_with(PeerLink::is_congested));
        self.node.set_congested(congested);
    }

    /// Returns whether the replica is in server mode, and no monitor holds, drops or delays its messages.
    pub(super) fn is_undisturbed(&self) -> bool {
        self.node.is_in_server_mode() && self.node.gate().conditions().is_open()
    }

    /// Returns the peers whose links have a property.
    pub(super) fn links_with(&self, property: fn(&PeerLink) -> bool) -> ReplicaSet {
        let has_it = |id: &ReplicaId| self.links[id.index()].as_ref().is_some_and(property);
        ReplicaId::all(REPLICAS_MAX).filter(has_it).collect()
    }
}

/// The size of a batch of requests that have waited. Several fit into the smallest window, and keep the links and the
/// disks busy at the same time. A single one would leave them idle until its commit, and a backlog could last for ever.
const RELEASED_BYTES: u64 = WINDOW_MIN / 4;
