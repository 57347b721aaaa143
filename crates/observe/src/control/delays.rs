//! The delays of the messages at a gate.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::network::conditions::{HeldBy, NetworkConditions};
use crate::view::in_flight::InFlight;
use epaxos_protocol::terms::id::MessageId;
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::time::Time;

/// The end of the delay of each delayed message, by the clock of its gate. Every kind of cluster
/// uses it, so a delay has the same effect everywhere.
#[derive(Clone, Debug, Default)]
pub struct Delays {
    /// The delay of each message, and its end.
    ends: BTreeMap<MessageId, (Duration, Time)>,
    /// The messages that only a delay holds, by its end.
    waiting: BTreeSet<(Time, MessageId)>,
}

impl Delays {
    /// Returns why the gate holds a message now, or `None` if the message may continue. The delay of
    /// the message starts at the first call, and starts again when its duration changes.
    pub fn held_by(
        &mut self,
        conditions: &NetworkConditions,
        envelope: &Envelope,
        now: Time,
    ) -> Option<HeldBy> {
        let end = self.end(conditions, envelope, now);
        let held = conditions.held_by(envelope, end, now);
        self.set_waiting(envelope.id, held);
        held
    }

    /// Returns the end of the delay of a message, or `None` without a delay.
    fn end(
        &mut self,
        conditions: &NetworkConditions,
        envelope: &Envelope,
        now: Time,
    ) -> Option<Time> {
        let delay = conditions.delay_of(envelope);
        match self.ends.get(&envelope.id) {
            Some((known, end)) if Some(*known) == delay => Some(*end),
            _ => {
                self.forget(envelope.id);
                let (delay, end) = (delay?, now + delay?);
                self.ends.insert(envelope.id, (delay, end));
                Some(end)
            }
        }
    }

    /// Records whether only its delay holds a message.
    fn set_waiting(&mut self, id: MessageId, held: Option<HeldBy>) {
        let Some((_, end)) = self.ends.get(&id) else { return };
        if let Some(HeldBy::Delay(_)) = held {
            self.waiting.insert((*end, id));
        } else {
            self.waiting.remove(&(*end, id));
        }
    }

    /// Records the delays of the messages that other gates hold, and removes messages that are no
    /// longer in flight.
    pub fn note(&mut self, conditions: &NetworkConditions, in_flight: &InFlight, now: Time) {
        if !conditions.delays_any() {
            return *self = Self::default();
        }
        self.ends.retain(|id, _| in_flight.get(*id).is_some());
        self.waiting.retain(|(_, id)| in_flight.get(*id).is_some());
        for flight in in_flight.held() {
            self.end(conditions, &flight.envelope, now);
            self.set_waiting(flight.envelope.id, flight.held);
        }
    }

    /// Ends the delay of a message now, although the conditions still delay it.
    pub(crate) fn finish(
        &mut self,
        conditions: &NetworkConditions,
        envelope: &Envelope,
        now: Time,
    ) {
        self.forget(envelope.id);
        let delay = conditions.delay_of(envelope);
        self.ends.extend(delay.map(|delay| (envelope.id, (delay, now))));
    }

    /// Delays a duplicate until the delay of the original ends.
    pub(crate) fn share(&mut self, original: MessageId, copy: MessageId, held: HeldBy) {
        self.forget(copy);
        if let Some(end) = self.ends.get(&original).copied() {
            self.ends.insert(copy, end);
            self.set_waiting(copy, Some(held));
        }
    }

    /// Removes a message that has left its gate.
    pub fn forget(&mut self, id: MessageId) {
        if let Some((_, end)) = self.ends.remove(&id) {
            self.waiting.remove(&(end, id));
        }
    }

    /// Returns the message whose delay ends first, with that time. Ignores messages held for
    /// another reason. If several delays end at the same time, the message with the lowest id comes
    /// first.
    pub fn next(&self) -> Option<(Time, MessageId)> {
        self.waiting.first().copied()
    }
}
