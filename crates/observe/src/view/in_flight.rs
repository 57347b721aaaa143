//! The messages in flight: sent, but neither delivered nor lost.

use std::collections::{BTreeMap, BTreeSet};

use crate::events::cluster_event::{ClusterEvent, Effect, ShownState, StepInput};
use crate::events::log::EntryId;
use crate::network::conditions::HeldBy;
use crate::network::filter::Filter;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;

/// A message in flight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Flight {
    /// The message.
    pub envelope: Envelope,
    /// Its position in the order of sending, from 0.
    pub sent: u64,
    /// The entry that sent it.
    pub entry: EntryId,
    /// Why the receiver's gate holds it. None before it arrives there.
    pub held: Option<HeldBy>,
}

/// All messages in flight, the oldest first.
#[derive(Clone, Debug, Default)]
pub struct InFlight {
    /// Flights are large, and each removal moves the neighbours in the tree.
    flights: BTreeMap<u64, Box<Flight>>,
    by_id: BTreeMap<MessageId, u64>,
    /// The held messages. Of many messages in flight, few may be held.
    held: BTreeSet<u64>,
    /// The number of messages that a delay holds.
    delayed: usize,
    /// For each message with duplicates, the highest number of a duplicate.
    copies: BTreeMap<(ReplicaId, u64), u32>,
    sent: u64,
    steps: EntryId,
}

impl InFlight {
    /// Updates the messages in flight after a cluster event.
    pub fn apply(&mut self, event: &ClusterEvent) {
        match event {
            ClusterEvent::Step(step) => {
                match &step.input {
                    StepInput::Deliver(envelope)
                    | StepInput::Drop(envelope)
                    | StepInput::Lose(envelope) => self.remove(envelope.id),
                    StepInput::Duplicate(envelope, copy) => self.duplicate(envelope, *copy),
                    StepInput::Propose(_)
                    | StepInput::Wake
                    | StepInput::Crash
                    | StepInput::Restart
                    | StepInput::Reconnect(_)
                    | StepInput::Wipe(_)
                    | StepInput::Change(_)
                    | StepInput::Unreachable(_)
                    | StepInput::Panic(_)
                    | StepInput::Load(_) => {}
                    StepInput::Show(snapshot) => self.show(step.replica, snapshot),
                }
                for effect in &step.effects {
                    if let Effect::Send(envelope) = effect {
                        self.insert(envelope.clone(), None);
                    }
                }
                self.steps += 1;
            }
            ClusterEvent::Held(envelope, why) => self.hold(envelope, *why),
            ClusterEvent::Lost(id) => {
                self.steps += u64::from(self.by_id.contains_key(id));
                self.remove(*id);
            }
            ClusterEvent::Reachability { replica, failure: Some(_) } => self.forget(*replica),
            ClusterEvent::Conditions(_)
            | ClusterEvent::Load(_)
            | ClusterEvent::Armed
            | ClusterEvent::Throttled { .. }
            | ClusterEvent::Reachability { .. }
            | ClusterEvent::ChangedBy { .. } => {}
        }
    }

    fn insert(&mut self, envelope: Envelope, held: Option<HeldBy>) {
        // Another process of the sender may have used the name.
        self.remove(envelope.id);
        let sent = self.sent;
        self.sent += 1;
        self.by_id.insert(envelope.id, sent);
        if held.is_some() {
            self.held.insert(sent);
        }
        self.delayed += usize::from(is_delayed(held));
        self.flights.insert(sent, Box::new(Flight { envelope, sent, entry: self.steps, held }));
    }

    /// Records that a gate holds a message. If the monitor has not seen its sending, the message is
    /// new.
    fn hold(&mut self, envelope: &Envelope, why: HeldBy) {
        let flight = self.by_id.get(&envelope.id).and_then(|sent| self.flights.get_mut(sent));
        let Some(flight) = flight.filter(|it| it.envelope == *envelope) else {
            return self.insert(envelope.clone(), Some(why));
        };
        self.delayed -= usize::from(is_delayed(flight.held));
        self.delayed += usize::from(is_delayed(Some(why)));
        flight.held = Some(why);
        self.held.insert(flight.sent);
    }

    fn duplicate(&mut self, envelope: &Envelope, copy: MessageId) {
        let highest = self.copies.entry((copy.sender, copy.number)).or_default();
        *highest = copy.copy.max(*highest);
        let held = self.get(envelope.id).and_then(|flight| flight.held);
        self.insert(Envelope { id: copy, ..envelope.clone() }, held);
    }

    /// Removes the messages to an unreachable replica, and those from it that have not arrived. Their
    /// fate is unknown.
    fn forget(&mut self, replica: ReplicaId) {
        let is_unknown = |flight: &&Flight| {
            let Envelope { id, to, .. } = &flight.envelope;
            *to == replica || (id.sender == replica && flight.held.is_none())
        };
        let ids = self.iter().filter(is_unknown).map(|flight| flight.envelope.id);
        for id in ids.collect::<Vec<_>>() {
            self.remove(id);
        }
    }

    /// Replaces the messages to a replica by the held ones of its snapshot. The others are unknown,
    /// because steps were skipped.
    fn show(&mut self, replica: ReplicaId, snapshot: &ShownState) {
        let envelopes = self.flights.values().map(|flight| &flight.envelope);
        let ids: Vec<_> = envelopes.filter(|it| it.to == replica).map(|it| it.id).collect();
        for id in ids {
            self.remove(id);
        }
        for (envelope, why) in &snapshot.held {
            self.insert(envelope.clone(), Some(*why));
        }
    }

    fn remove(&mut self, id: MessageId) {
        if let Some(sent) = self.by_id.remove(&id) {
            let removed = self.flights.remove(&sent);
            self.delayed -= usize::from(is_delayed(removed.and_then(|flight| flight.held)));
            self.held.remove(&sent);
        }
    }

    /// Returns a message in flight.
    pub fn get(&self, id: MessageId) -> Option<&Flight> {
        self.flights.get(self.by_id.get(&id)?).map(Box::as_ref)
    }

    /// Returns all messages in flight, the oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Flight> {
        self.flights.values().map(Box::as_ref)
    }

    /// Returns the messages held at a gate, the oldest first.
    pub fn held(&self) -> impl DoubleEndedIterator<Item = &Flight> {
        self.held.iter().filter_map(|sent| self.flights.get(sent)).map(Box::as_ref)
    }

    /// Returns the held messages that match a filter, the oldest first.
    pub fn matching(&self, filter: Filter) -> impl DoubleEndedIterator<Item = &Flight> {
        self.held().filter(move |flight| filter.matches(&flight.envelope))
    }

    /// Returns the number of messages in flight.
    pub fn len(&self) -> usize {
        self.flights.len()
    }

    /// Whether no message is in flight.
    pub fn is_empty(&self) -> bool {
        self.flights.is_empty()
    }

    /// Returns the number of messages that have not reached the gate of their receiver.
    pub fn in_transit(&self) -> usize {
        self.flights.len() - self.held.len()
    }

    /// Returns the number of messages that a delay holds at a gate.
    pub fn delayed(&self) -> usize {
        self.delayed
    }

    /// Returns an unused name for the next duplicate of a message.
    pub fn next_copy_id(&self, id: MessageId) -> MessageId {
        let highest = self.copies.get(&(id.sender, id.number)).copied().unwrap_or(0);
        MessageId { copy: highest + 1, ..id }
    }
}

fn is_delayed(held: Option<HeldBy>) -> bool {
    matches!(held, Some(HeldBy::Delay(_)))
}
