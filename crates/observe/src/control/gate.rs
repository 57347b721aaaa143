//! The gate of a replica. Every message passes the gate after it has crossed the network. The gate
//! forwards the message at once, or holds it where the monitor shows it.

use std::collections::BTreeMap;

use crate::control::delays::Delays;
use crate::network::conditions::{Delivery, Held, HeldBy, NetworkConditions};
use epaxos_protocol::terms::id::MessageId;
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::time::Time;

/// The gate of one replica. It is plain data without a clock. The cost per
/// message stays low with any number of held messages.
#[derive(Clone, Debug, Default)]
pub struct Gate {
    /// The current network conditions.
    conditions: NetworkConditions,
    /// Whether the gate forwards every message unchanged. This makes the common case fast.
    open: bool,
    /// Held messages with the reason, by position in the order of their arrival.
    held: BTreeMap<u64, (Envelope, HeldBy)>,
    /// The position of each held message.
    positions: BTreeMap<MessageId, u64>,
    /// The delays of the held messages.
    delays: Delays,
    /// The position of the last message that was held.
    last_position: u64,
    /// The total size of the held messages, in bytes.
    bytes: u64,
}

impl Gate {
    /// Creates a gate without held messages.
    pub fn new(conditions: NetworkConditions) -> Self {
        Self { open: conditions.is_open(), conditions, ..Self::default() }
    }

    /// Accepts a message that arrives. Returns the message if it may continue, or the reason why
    /// the gate holds it.
    pub fn admit(&mut self, envelope: Envelope, now: Time) -> Result<Envelope, Held> {
        if self.open {
            return Ok(envelope);
        }
        match self.delays.held_by(&self.conditions, &envelope, now) {
            None => {
                self.delays.forget(envelope.id);
                Ok(envelope)
            }
            Some(why) => Err(self.insert(envelope, why)),
        }
    }

    /// Holds a message behind all others.
    fn insert(&mut self, envelope: Envelope, why: HeldBy) -> Held {
        let id = envelope.id;
        self.bytes += envelope.message.bytes();
        self.last_position += 1;
        self.positions.insert(id, self.last_position);
        self.held.insert(self.last_position, (envelope, why));
        Held { id, why }
    }

    /// Returns the current network conditions.
    pub(crate) fn conditions(&self) -> &NetworkConditions {
        &self.conditions
    }

    /// Holds a message that was about to be delivered when the cluster paused. If it had a delay,
    /// the delay stays over.
    pub(crate) fn hold(&mut self, envelope: Envelope, now: Time) -> Held {
        self.delays.finish(&self.conditions, &envelope, now);
        self.insert(envelope, HeldBy::Pause)
    }

    /// Returns whether the held messages exceed their memory limit.
    pub(crate) fn is_full(&self) -> bool {
        self.bytes > BYTES_MAX && self.held.len() > 1
    }

    /// Returns all held messages in order of arrival, each with the reason.
    pub(crate) fn held(&self) -> Vec<(Envelope, HeldBy)> {
        self.held.values().cloned().collect()
    }

    /// Returns a held message.
    pub fn get(&self, id: MessageId) -> Option<&Envelope> {
        let (envelope, _) = self.held.get(self.positions.get(&id)?)?;
        Some(envelope)
    }

    /// Removes a held message, to be delivered or dropped.
    pub fn take(&mut self, id: MessageId) -> Option<Envelope> {
        let position = self.positions.remove(&id)?;
        let (envelope, _) = self.held.remove(&position)?;
        self.bytes -= envelope.message.bytes();
        self.delays.forget(id);
        Some(envelope)
    }

    /// Duplicates a held message. The duplicate is held too, with its own delay. Returns the
    /// original message, and the reason why the duplicate is held.
    pub fn duplicate(
        &mut self,
        id: MessageId,
        copy: MessageId,
        now: Time,
    ) -> Option<(Envelope, Held)> {
        let (envelope, original) = self.held.get(self.positions.get(&id)?)?.clone();
        let duplicate = Envelope { id: copy, ..envelope.clone() };
        let why = self.delays.held_by(&self.conditions, &duplicate, now).unwrap_or_else(|| {
            // A user who duplicates a held message expects to decide about both, so the duplicate
            // is held for the same reason as the original if nothing else holds it.
            self.delays.share(id, copy, original);
            original
        });
        Some((envelope, self.insert(duplicate, why)))
    }

    /// Changes the network conditions. Returns the messages that may now continue, in order of
    /// arrival, and those that are held for a different reason than before. An unchanged delay
    /// continues; a new delay starts now.
    pub fn set_conditions(
        &mut self,
        conditions: NetworkConditions,
        now: Time,
    ) -> (Vec<Envelope>, Vec<Held>) {
        self.open = conditions.is_open();
        self.conditions = conditions;
        let (mut released, mut changed) = (Vec::new(), Vec::new());
        for (envelope, held) in self.held.values_mut() {
            match self.delays.held_by(&self.conditions, envelope, now) {
                None => released.push(envelope.id),
                Some(why) if why != *held => {
                    *held = why;
                    changed.push(Held { id: envelope.id, why });
                }
                Some(_) => {}
            }
        }
        let released = released.into_iter().filter_map(|id| self.take(id)).collect();
        (released, changed)
    }

    /// Returns how often a message that leaves the gate reaches the replica.
    pub(crate) fn delivery_of(&self, envelope: &Envelope) -> Delivery {
        if self.open { Delivery::Once } else { self.conditions.delivery_of(envelope) }
    }

    /// Returns the time when the next delay ends, by the replica's clock. `None` while everything
    /// is paused.
    pub fn next_due(&self) -> Option<Time> {
        let (due, _) = self.delays.next().filter(|_| !self.conditions.paused)?;
        Some(due)
    }

    /// Removes the message whose delay ended first. If several delays ended at the same time, the
    /// message with the lowest id comes first.
    pub fn take_due(&mut self, now: Time) -> Option<Envelope> {
        if self.next_due()? > now {
            return None;
        }
        let (_, id) = self.delays.next()?;
        self.take(id)
    }
}

/// The memory limit of the held messages, in bytes. The gate drops messages beyond it, which
/// happens when it holds messages for a long time under load.
const BYTES_MAX: u64 = 64 << 20;

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::network::filter::Filter;
    use crate::network::links::{Delay, PerLink};
    use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
    use epaxos_protocol::terms::message::{AcceptReply, Message, MessageKind};

    fn envelope(number: u64) -> Envelope {
        let instance = InstanceId::new(ReplicaId(0), 0);
        let reply = AcceptReply { instance, ballot: Ballot::initial(ReplicaId(0)) };
        let id = MessageId { sender: ReplicaId(1), number, copy: 0 };
        Envelope { id, to: ReplicaId(0), message: Message::AcceptReply(reply), epoch: 0 }
    }

    fn id(number: u64) -> MessageId {
        envelope(number).id
    }

    fn rule(kind: MessageKind) -> Filter {
        Filter { kind: Some(kind), ..Filter::default() }
    }

    fn paused() -> NetworkConditions {
        NetworkConditions { paused: true, ..NetworkConditions::default() }
    }

    #[test]
    fn an_open_gate_holds_nothing() {
        let mut gate = Gate::new(NetworkConditions::default());
        assert_eq!(gate.admit(envelope(0), Time(0)), Ok(envelope(0)));
        assert_eq!((gate.next_due(), gate.take(id(0))), (None, None));
    }

    #[test]
    #[ignore = "long"]
    fn long_the_size_of_held_messages_is_limited() {
        let mut gate = Gate::new(paused());
        let each = envelope(0).message.bytes();
        for number in 0..=BYTES_MAX / each {
            assert!(!gate.is_full());
            gate.admit(envelope(number), Time(0)).unwrap_err();
        }
        assert!(gate.is_full());
        gate.take(id(0)).unwrap();
        assert!(!gate.is_full());
        let copy = MessageId { copy: 1, ..id(1) };
        gate.duplicate(id(1), copy, Time(0)).unwrap();
        assert!(gate.is_full());
        gate.set_conditions(paused(), Time(0));
        assert!(gate.is_full(), "messages that stay held are counted once");
        gate.set_conditions(NetworkConditions::default(), Time(0));
        assert_eq!(gate.bytes, 0);
    }

    #[test]
    fn paused_messages_continue_in_order_of_arrival() {
        let mut gate = Gate::new(paused());
        for number in [2, 0, 1] {
            let held = gate.admit(envelope(number), Time(0)).unwrap_err();
            assert_eq!(held, Held { id: id(number), why: HeldBy::Pause });
        }
        assert_eq!(gate.take(id(0)), Some(envelope(0)));
        assert_eq!(gate.take(id(0)), None);
        let (released, changed) = gate.set_conditions(NetworkConditions::default(), Time(0));
        assert_eq!((released, changed), (vec![envelope(2), envelope(1)], vec![]));
    }

    #[test]
    fn a_rule_holds_matching_messages_after_the_pause() {
        let holds = vec![rule(MessageKind::AcceptReply)];
        let mut gate = Gate::new(paused());
        gate.admit(envelope(0), Time(0)).unwrap_err();
        let (released, changed) =
            gate.set_conditions(NetworkConditions { holds: holds.clone(), ..paused() }, Time(0));
        assert_eq!(changed, [Held { id: id(0), why: HeldBy::Rule }]);
        assert!(released.is_empty());
        let running = NetworkConditions { holds, ..NetworkConditions::default() };
        let (released, _) = gate.set_conditions(running, Time(0));
        assert!(released.is_empty());
        let other = NetworkConditions {
            holds: vec![rule(MessageKind::Commit)],
            ..NetworkConditions::default()
        };
        assert_eq!(gate.set_conditions(other, Time(0)).0, [envelope(0)]);
        assert_eq!(gate.admit(envelope(1), Time(0)), Ok(envelope(1)));
    }

    #[test]
    fn a_delay_ends_only_while_the_cluster_runs() {
        let delay = Delay::fixed(Duration::from_micros(10));
        let delays = vec![(rule(MessageKind::AcceptReply), delay)];
        let running = NetworkConditions { delays, ..NetworkConditions::default() };
        let mut gate = Gate::new(running.clone());
        gate.admit(envelope(0), Time(5)).unwrap_err();
        assert_eq!(gate.next_due(), Some(Time(15)));
        gate.set_conditions(NetworkConditions { paused: true, ..running.clone() }, Time(9));
        assert_eq!((gate.next_due(), gate.take_due(Time(20))), (None, None));
        let (released, changed) = gate.set_conditions(running, Time(9));
        assert_eq!((released, gate.take_due(Time(14))), (vec![], None));
        assert_eq!(changed.len(), 0, "the reason is the same delay: {changed:?}");
        assert_eq!(gate.take_due(Time(15)), Some(envelope(0)));
    }

    #[test]
    fn a_breakpoint_does_not_delay_a_message_again() {
        let mut slow = NetworkConditions::default();
        slow.link_delays.set(None, Delay::fixed(Duration::from_micros(10)));
        let mut gate = Gate::new(slow.clone());
        gate.admit(envelope(0), Time(0)).unwrap_err();
        let envelope = gate.take_due(Time(10)).unwrap();
        gate.set_conditions(NetworkConditions { paused: true, ..slow.clone() }, Time(10));
        let held = gate.hold(envelope.clone(), Time(10));
        assert_eq!(held, Held { id: id(0), why: HeldBy::Pause });
        assert_eq!(gate.set_conditions(slow, Time(10)).0, [envelope]);
    }

    #[test]
    fn a_duplicate_is_held_like_the_original() {
        let mut gate = Gate::new(paused());
        gate.admit(envelope(0), Time(0)).unwrap_err();
        let copy = MessageId { copy: 1, ..id(0) };
        let held = Held { id: copy, why: HeldBy::Pause };
        assert_eq!(gate.duplicate(id(0), copy, Time(0)), Some((envelope(0), held)));
        assert_eq!(gate.duplicate(id(1), copy, Time(0)), None);
        let duplicate = Envelope { id: copy, ..envelope(0) };
        let (released, _) = gate.set_conditions(NetworkConditions::default(), Time(0));
        assert_eq!(released, [envelope(0), duplicate]);
    }

    #[test]
    fn a_shorter_delay_overtakes_a_longer_one() {
        let mut link_delays = PerLink::default();
        let delay = Delay { min: Duration::ZERO, max: Duration::from_millis(40) };
        link_delays.set(None, delay);
        let mut gate = Gate::new(NetworkConditions { link_delays, ..NetworkConditions::default() });
        for number in 0..20 {
            gate.admit(envelope(number), Time(0)).unwrap_err();
        }
        let end = Time(40_000);
        let order: Vec<_> = std::iter::from_fn(|| gate.take_due(end)).collect();
        let numbers: Vec<_> = order.iter().map(|envelope| envelope.id.number).collect();
        assert_eq!(numbers.len(), 20);
        assert!(!numbers.is_sorted(), "no message overtook another: {numbers:?}");
    }

    #[test]
    fn messages_whose_delays_end_together_continue_in_order_of_their_ids() {
        let mut slow = NetworkConditions::default();
        slow.link_delays.set(None, Delay::fixed(Duration::from_micros(10)));
        let mut gate = Gate::new(slow);
        for number in [2, 0, 1] {
            gate.admit(envelope(number), Time(0)).unwrap_err();
        }
        let order = std::iter::from_fn(|| gate.take_due(Time(10)));
        assert_eq!(order.map(|envelope| envelope.id.number).collect::<Vec<_>>(), [0, 1, 2]);
    }

    #[test]
    fn a_new_delay_starts_at_once_and_ends_when_it_is_removed() {
        let mut slow = NetworkConditions::default();
        slow.link_delays.set(None, Delay::fixed(Duration::from_micros(10)));
        let mut gate = Gate::new(paused());
        gate.admit(envelope(0), Time(0)).unwrap_err();
        gate.set_conditions(slow.clone(), Time(50));
        assert_eq!(gate.next_due(), Some(Time(60)));
        slow.link_delays.set(None, Delay::fixed(Duration::from_micros(20)));
        gate.set_conditions(slow, Time(55));
        assert_eq!(gate.next_due(), Some(Time(75)));
        assert_eq!(gate.set_conditions(NetworkConditions::default(), Time(56)).0, [envelope(0)]);
    }
}
