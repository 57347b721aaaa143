//! The messages that a test holds, and the time that replicas need to react.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};

/// The network of a test.
#[derive(Debug, Default)]
pub(crate) struct Network {
    /// The messages in flight, in the order in which they were sent.
    held: Vec<Envelope>,
    /// Whether a message may overtake an earlier one of its link.
    pub reorders: bool,
    /// For each replica that owes a reply, since when.
    asked: BTreeMap<ReplicaId, Instant>,
    /// A moving average of the time until a reply.
    reaction: Duration,
}

impl Network {
    /// Holds a message that a replica has sent.
    pub(crate) fn hold(&mut self, envelope: Envelope) {
        if let Some(asked) = self.asked.remove(&envelope.id.sender) {
            self.reaction = (3 * self.reaction + asked.elapsed().min(REACTION_MAX)) / 4;
        }
        self.held.push(envelope);
    }

    /// Removes a message that is delivered or lost.
    pub(crate) fn remove(&mut self, id: MessageId) {
        self.held.retain(|envelope| envelope.id != id);
    }

    /// Removes a message that is delivered, and begins to measure the time until its reply.
    pub(crate) fn deliver(&mut self, envelope: &Envelope) {
        self.remove(envelope.id);
        if matches!(envelope.message.kind(), MessageKind::PreAccept | MessageKind::Accept) {
            self.asked.insert(envelope.to, Instant::now());
        }
    }

    /// Returns the messages in flight.
    pub(crate) fn held(&self) -> &[Envelope] {
        &self.held
    }

    /// Returns the messages that may be delivered next.
    pub(crate) fn heads(&self) -> impl Iterator<Item = &Envelope> {
        let mut links = BTreeSet::new();
        self.held.iter().filter(move |envelope| self.reorders || links.insert(LinkId::of(envelope)))
    }

    /// Returns whether a replica will probably still reply to a request.
    pub(crate) fn awaits_reply(&self) -> bool {
        self.asked.values().any(|asked| asked.elapsed() < REACTION_MAX)
    }

    /// Returns the time without news after which the replicas have probably reacted to everything.
    /// It follows their language and the load of the machine.
    pub(crate) fn pause(&self) -> Duration {
        (2 * self.reaction).max(PAUSE_MIN)
    }
}

const PAUSE_MIN: Duration = Duration::from_millis(3);

/// A longer time means that a replica had nothing to reply.
const REACTION_MAX: Duration = Duration::from_millis(40);
