//! The way of messages from the network to the replica.

use std::collections::VecDeque;

use crate::host::step::HeldBy;
use crate::terms::id::MessageId;
use crate::terms::message::Envelope;
use crate::terms::time::Time;

/// Decides what becomes of the messages that reach a node. A monitor uses this to hold, delay, drop and
/// duplicate them.
pub trait MessageGate {
    /// Accepts a message from the network.
    fn arrive(&mut self, envelope: Envelope);

    /// Returns the next thing that happens to a message until `now`.
    fn next_passage(&mut self, now: Time) -> Option<Passage>;

    /// Returns when the next delayed message continues.
    fn next_due(&self) -> Option<Time> {
        None
    }

    /// Returns whether the clock of the node stands still.
    fn is_paused(&self) -> bool {
        false
    }
}

/// What happens to a message at a gate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Passage {
    /// It continues to the replica.
    Deliver(Envelope),
    /// It is lost.
    Drop(Envelope),
    /// It has a duplicate with this name.
    Duplicate(Envelope, MessageId),
    /// It stays at the gate, for this reason.
    Hold(Envelope, HeldBy),
}

/// A gate that delivers every message, in the order of arrival.
#[derive(Clone, Debug, Default)]
pub struct OpenGate(VecDeque<Envelope>);

impl MessageGate for OpenGate {
    fn arrive(&mut self, envelope: Envelope) {
        self.0.push_back(envelope);
    }

    fn next_passage(&mut self, _now: Time) -> Option<Passage> {
        self.0.pop_front().map(Passage::Deliver)
    }
}
