//! Flow control of a replica in its own process: backpressure on its clients, and acknowledgements for its links.

use crate::net::link::PeerLink;
use crate::net::server::PendingRequest;
use crate::replica::backpressure::{Arrival, WaitingRequests};
use crate::replica::driver::Driver;
use crate::replica::send_window::{SendWindow, WINDOW_MIN};
use epaxos_protocol::id::{InstanceId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::instance::Instance;
use epaxos_protocol::node::{Grouping, Request};
use epaxos_protocol::quorum::ReplicaSet;
use epaxos_protocol::replica::Replica;
use epaxos_protocol::time::Time;

#[derive(Debug, Default)]
pub(super) struct FlowControl {
    pub waiting: WaitingRequests,
    window: SendWindow,
    /// The epoch, and the first own slot that the window has not counted.
    counted: Option<(u64, u64)>,
    /// The bytes of the requests that the node has received, and not proposed yet.
    unproposed: u64,
    /// See [`Flow::received`](crate::net::pulse::Flow::received).
    pub received: [u64; REPLICAS_MAX],
}

impl Driver {
    /// Passes requests to the node, or lets them wait.
    pub(super) fn request(&mut self, requests: Vec<PendingRequest>, grouping: Grouping) {
        if self.flow.waiting.is_empty() && (self.has_window() || !self.applies_backpressure()) {
            self.pass_to_node((requests, grouping));
        } else {
            self.flow.waiting.push((requests, grouping));
        }
    }

    /// Passes one batch of the waiting requests to the node, which must have proposed all earlier ones. Returns
    /// `false` if none can go.
    pub(super) fn release_waiting(&mut self, now: Time) -> bool {
        self.quota.note_proposed();
        self.update_window(now);
        if self.flow.waiting.is_empty() {
            return false;
        }
        let is_limited = self.applies_backpressure();
        if is_limited && (!self.has_window() || self.flow.window.must_drain(now)) {
            return false;
        }
        // The first instance measures the base latency. Small batches after it keep the links busy.
        let batch_bytes = self.flow.window.in_flight().min(WINDOW_MIN);
        while let Some(arrival) = self.flow.waiting.pop() {
            self.pass_to_node(arrival);
            if is_limited && (self.flow.unproposed >= batch_bytes || !self.has_window()) {
                break;
            }
        }
        true
    }

    /// A paused replica takes all requests, and one that cannot lead refuses them at once.
    fn applies_backpressure(&self) -> bool {
        self.node.is_unattended() && self.node.check_leads().is_ok()
    }

    fn has_window(&self) -> bool {
        let held = self.node.host().replica().map_or(0, Replica::held_bytes);
        self.flow.unproposed + held < self.flow.window.room()
    }

    fn pass_to_node(&mut self, (mut requests, grouping): Arrival) {
        self.quota.admit(self.node.host(), &mut requests, grouping);
        let requests = requests.into_iter().map(|PendingRequest { request, responder }| {
            self.flow.unproposed += request.operation.size() as u64;
            Request { id: request.id, operation: request.operation, client: responder }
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
        // A recovery may wait for a failed replica, and must not stop the commands for other keys.
        let is_over =
            |instance: &Instance| instance.phase.is_committed() || !instance.ballot.is_initial();
        let (written, stored) = self.rounds.entries;
        window.record_decisions(written, |slot| own(slot).is_none_or(is_over));
        window.record_stored(now, stored);
    }

    /// Passes the acknowledgements in the pulses to the links, and tells the replica which peers are congested.
    pub(super) fn follow_congestion(&mut self) {
        let me = self.id();
        // What a monitor drops or holds has arrived, for all that the links know.
        let is_undisturbed = self.node.is_unattended() && self.node.gate().conditions().is_open();
        for link in self.links.iter_mut().flatten() {
            let flow = link.contact().and_then(|contact| contact.pulse().get()?.flow);
            let received = flow.map(|flow| flow.received[me.index()]);
            link.acknowledge(if is_undisturbed && link.is_open() { received } else { None });
        }
        let congested = self.rounds.neighbours.congested(self.congested_links());
        self.node.set_congested(congested);
    }

    /// Returns the peers to which large messages are in transit.
    pub(super) fn congested_links(&self) -> ReplicaSet {
        let is_congested =
            |id: &ReplicaId| self.links[id.index()].as_ref().is_some_and(PeerLink::is_congested);
        ReplicaId::all(REPLICAS_MAX).filter(is_congested).collect()
    }
}
