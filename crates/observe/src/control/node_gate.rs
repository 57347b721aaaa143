//! The gate of a [node](epaxos_protocol::node) under the control of a user: it applies the network
//! conditions, and delivers, drops and duplicates held messages on request.

use std::collections::{BTreeMap, VecDeque};

use crate::control::error::ControlError;
use crate::control::gate::Gate;
use crate::network::conditions::{Delivery, Held, HeldBy, NetworkConditions};
use epaxos_protocol::node::{MessageGate, Passage};
use epaxos_protocol::rules::Rules;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::time::Time;

/// A [`Gate`] with the messages on their way into it and out of it.
#[derive(Clone, Debug)]
pub struct NodeGate {
    rules: &'static Rules,
    gate: Gate,
    /// What has happened, and the node has not taken yet.
    passages: VecDeque<Passage>,
    /// The messages that new conditions have released. A pause can still stop them.
    released: VecDeque<Envelope>,
    /// The messages from the network that the gate has not examined.
    arrived: VecDeque<Envelope>,
    /// The last copy number of the duplicates that users have made, by message. A link duplicates a
    /// message at most once, when the message leaves the gate.
    copy_numbers: BTreeMap<(ReplicaId, u64), u32>,
}

impl NodeGate {
    /// Creates a gate without messages.
    pub fn new(conditions: NetworkConditions, rules: &'static Rules) -> Self {
        Self {
            rules,
            gate: Gate::new(conditions),
            passages: VecDeque::new(),
            released: VecDeque::new(),
            arrived: VecDeque::new(),
            copy_numbers: BTreeMap::new(),
        }
    }

    /// Returns the network conditions.
    pub fn conditions(&self) -> &NetworkConditions {
        self.gate.conditions()
    }

    /// Returns all held messages in order of arrival, each with the reason.
    pub fn held(&self) -> Vec<(Envelope, HeldBy)> {
        self.gate.held()
    }

    /// Returns a held message.
    pub fn get(&self, id: MessageId) -> Result<&Envelope, ControlError> {
        self.gate.get(id).ok_or(ControlError::NotHeld(id))
    }

    /// Changes the network conditions.
    pub fn set_conditions(&mut self, conditions: NetworkConditions, now: Time) {
        let (released, held) = self.gate.set_conditions(conditions, now);
        self.released.extend(released);
        for held in held {
            self.passages.push_back(self.hold(held));
        }
    }

    /// Delivers a held message.
    pub fn deliver(&mut self, id: MessageId) -> Result<(), ControlError> {
        let envelope = self.gate.take(id).ok_or(ControlError::NotHeld(id))?;
        self.passages.push_back(Passage::Deliver(envelope));
        Ok(())
    }

    /// Drops a held message.
    pub fn drop(&mut self, id: MessageId) -> Result<(), ControlError> {
        let envelope = self.gate.take(id).ok_or(ControlError::NotHeld(id))?;
        self.passages.push_back(Passage::Drop(envelope));
        Ok(())
    }

    /// Duplicates a held message. The duplicate has the name `copy`, and is held too.
    pub fn duplicate(
        &mut self,
        id: MessageId,
        copy: MessageId,
        now: Time,
    ) -> Result<(), ControlError> {
        if copy.copy <= self.last_copy_of(id) {
            return Err(ControlError::DuplicateExists(copy));
        }
        let (envelope, held) =
            self.gate.duplicate(id, copy, now).ok_or(ControlError::NotHeld(id))?;
        self.copy_numbers.insert((id.sender, id.number), copy.copy);
        self.passages.extend([Passage::Duplicate(envelope, copy), self.hold(held)]);
        Ok(())
    }

    fn last_copy_of(&self, id: MessageId) -> u32 {
        self.copy_numbers.get(&(id.sender, id.number)).copied().unwrap_or(0)
    }

    fn hold(&self, Held { id, why }: Held) -> Passage {
        Passage::Hold(self.gate.get(id).expect("the gate holds it").clone(), why)
    }

    fn admit(&mut self, envelope: Envelope, now: Time) -> Passage {
        match self.gate.admit(envelope, now) {
            Ok(envelope) => self.leave(envelope),
            Err(held) if self.gate.is_full() => {
                Passage::Drop(self.gate.take(held.id).expect("the gate has just accepted it"))
            }
            Err(held) => self.hold(held),
        }
    }

    /// Applies the loss and the duplication of its link to a message that leaves the gate.
    fn leave(&mut self, envelope: Envelope) -> Passage {
        match self.gate.delivery_of(&envelope) {
            Delivery::Lost => Passage::Drop(envelope),
            Delivery::Once => Passage::Deliver(envelope),
            Delivery::Twice => {
                let copy = self.rules.node.next_copy(self.last_copy_of(envelope.id));
                let id = MessageId { copy, ..envelope.id };
                self.passages.push_back(Passage::Deliver(envelope.clone()));
                // The duplicate has its own delay, and may be lost.
                self.arrived.push_front(Envelope { id, ..envelope.clone() });
                Passage::Duplicate(envelope, id)
            }
        }
    }
}

impl MessageGate for NodeGate {
    fn arrive(&mut self, envelope: Envelope) {
        self.arrived.push_back(envelope);
    }

    fn next_passage(&mut self, now: Time) -> Option<Passage> {
        if let Some(passage) = self.passages.pop_front() {
            return Some(passage);
        }
        match self.released.pop_front().or_else(|| self.gate.take_due(now)) {
            Some(envelope) if self.is_paused() => {
                let held = self.gate.hold(envelope, now);
                Some(self.hold(held))
            }
            Some(envelope) => Some(self.leave(envelope)),
            None => self.arrived.pop_front().map(|envelope| self.admit(envelope, now)),
        }
    }

    fn next_due(&self) -> Option<Time> {
        self.gate.next_due()
    }

    fn is_paused(&self) -> bool {
        self.conditions().paused
    }
}
