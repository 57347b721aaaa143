//! Stopped replicas that meet again in memory, in virtual time.
//!
//! A replica answers a write when a quorum has stored its votes, so even the leader's folder may lack the decision.
//! Only the protocol finds it again, as after a restart of the cluster.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use epaxos_protocol::host::Restartable;
use epaxos_protocol::node::{Action, Node, NodeOptions, OpenGate, Requester};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// These replicas have no clients.
#[derive(Debug)]
enum NoClient {}

impl Requester for NoClient {}

/// Replicas with a network that loses nothing. They store nothing.
#[derive(Debug, Default)]
pub(super) struct Reunion {
    nodes: BTreeMap<ReplicaId, Node<NoClient>>,
    network: VecDeque<Envelope>,
    now: Time,
}

impl Reunion {
    /// Restarts a stored replica. The error says why its state is invalid.
    pub(super) fn add(&mut self, host: Restartable<Store>) -> Result<(), String> {
        let options = NodeOptions { proposes_sweeps: false, ..NodeOptions::default() };
        let mut node = Node::new(host, OpenGate::default(), options);
        node.resume(self.now)?;
        self.nodes.insert(node.id(), node);
        Ok(())
    }

    /// Lets the replicas exchange their decisions, and make those that a majority of them can.
    pub(super) fn settle(&mut self) {
        let present: ReplicaSet = self.nodes.keys().copied().collect();
        for (id, node) in &mut self.nodes {
            let listed = ReplicaSet::all(node.host().options().quorums.replicas());
            node.set_unreachable(self.now, listed.without(present));
            node.reconnect(self.now, (listed & present).without((*id).into()));
        }
        let end = self.now + SETTLING_MAX;
        loop {
            ReplicaId::all(REPLICAS_MAX).for_each(|id| self.advance(id));
            while let Some(envelope) = self.network.pop_front() {
                let to = envelope.to;
                if let Some(node) = self.nodes.get_mut(&to) {
                    node.receive(envelope);
                    self.advance(to);
                }
            }
            match self.nodes.values().filter_map(Node::next_wake).min() {
                Some(wake) if wake < end => self.now = wake.max(self.now),
                _ => return,
            }
        }
    }

    fn advance(&mut self, id: ReplicaId) {
        let Some(node) = self.nodes.get_mut(&id) else { return };
        node.tick(self.now);
        while node.advance(self.now) {}
        while let Some(action) = node.next_action() {
            if let Action::Send(envelope) = action {
                self.network.push_back(envelope);
            }
        }
    }

    pub(super) fn hosts(&self) -> impl DoubleEndedIterator<Item = &Restartable<Store>> {
        self.nodes.values().map(Node::host)
    }
}

/// Without a majority, the replicas would try for ever. A recovery waits up to 48 s between two attempts.
const SETTLING_MAX: Duration = Duration::from_mins(5);
