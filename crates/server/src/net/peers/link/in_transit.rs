//! The large messages that a link has accepted, and that its peer has not acknowledged.
//!
//! A stream loses nothing while it lasts. A second copy of such a message would only wait behind the first, and
//! delay the reply whose absence has caused it. The link drops the copy instead, as any network may.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use epaxos_protocol::terms::id::{Ballot, InstanceId};
use epaxos_protocol::terms::message::{Envelope, Message, MessageKind};

#[derive(Debug, Default)]
pub(super) struct InTransit {
    /// The messages, by their epoch and their content.
    messages: BTreeMap<(u64, Content), Tracked>,
    /// The last acknowledgement. While there is none, no message is tracked.
    receipt: Option<Receipt>,
    /// How often it has been the same while messages were in transit.
    repeats: u32,
}

#[derive(Debug)]
struct Tracked {
    number: u64,
    /// The acknowledgements that have not covered it.
    age: u32,
}

/// A cumulative acknowledgement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Receipt {
    /// How many earlier streams of the link have ended.
    pub stream: u64,
    /// One more than the highest number of a message that has arrived.
    pub received: u64,
}

/// What all copies of a message have in common.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Content {
    Instance(InstanceId, MessageKind, Option<Ballot>),
    SnapshotPart(u64, u32),
}

fn key(Envelope { epoch, message, .. }: &Envelope) -> (u64, Content) {
    let content = match message {
        Message::SnapshotPart(part) => Content::SnapshotPart(part.number, part.part),
        _ => Content::Instance(message.instance(), message.kind(), message.ballot()),
    };
    (*epoch, content)
}

impl InTransit {
    pub(crate) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// Returns whether a message takes longer than distance explains.
    pub(crate) fn is_late(&self) -> bool {
        self.messages.values().any(|tracked| tracked.age >= LATE_AGE)
    }

    /// Tracks a message for a stream. Returns `false` if a copy of it is in transit there.
    pub(crate) fn insert(&mut self, envelope: &Envelope, stream: u64) -> bool {
        if self.receipt.is_none_or(|receipt| receipt.stream != stream) {
            return true;
        }
        let Entry::Vacant(entry) = self.messages.entry(key(envelope)) else { return false };
        entry.insert(Tracked { number: envelope.id.number, age: 0 });
        true
    }

    /// Forgets a message that the link has lost.
    pub(crate) fn remove(&mut self, envelope: &Envelope) {
        self.messages.remove(&key(envelope));
    }

    /// Forgets the messages that have arrived, or may be lost.
    pub(crate) fn acknowledge(&mut self, receipt: Option<Receipt>) {
        let before = std::mem::replace(&mut self.receipt, receipt);
        self.repeats = if before == receipt && !self.is_empty() { self.repeats + 1 } else { 0 };
        match before.zip(receipt) {
            Some((before, now)) if before.stream == now.stream && self.repeats < REPEATS_MAX => {
                self.messages.retain(|_, tracked| {
                    tracked.age += 1;
                    tracked.number >= now.received
                });
            }
            _ => self.messages.clear(),
        }
    }
}

/// The size from which a message is worth tracking, in bytes.
pub(crate) const TRACKED_BYTES: u64 = 1 << 10;

/// So many acknowledgements take about a second.
const LATE_AGE: u32 = 7;

/// After so many equal acknowledgements, which take a minute, the link no longer trusts them. A peer with
/// streams from two processes of one replica confuses their numbers.
const REPEATS_MAX: u32 = 400;

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::terms::id::{MessageId, ReplicaId};
    use epaxos_protocol::terms::message::Recover;

    const NOTHING: Receipt = Receipt { stream: 0, received: 7 };

    fn request(number: u64, round: u32) -> Envelope {
        let sender = ReplicaId(0);
        let ballot = Ballot { round, ..Ballot::initial(sender) };
        let message = Message::Recover(Recover { instance: InstanceId::new(sender, 0), ballot });
        Envelope { id: MessageId { sender, number, copy: 0 }, to: ReplicaId(1), message, epoch: 0 }
    }

    fn with_one_message() -> InTransit {
        let mut in_transit = InTransit::default();
        in_transit.acknowledge(Some(NOTHING));
        assert!(in_transit.insert(&request(7, 1), 0));
        in_transit
    }

    #[test]
    fn only_a_copy_for_the_same_stream_is_dropped() {
        let mut in_transit = with_one_message();
        in_transit.acknowledge(Some(NOTHING));
        assert!(!in_transit.insert(&request(8, 1), 0));
        assert!(in_transit.insert(&request(9, 2), 0));
        assert!(in_transit.insert(&Envelope { epoch: 1, ..request(10, 1) }, 0));
        assert!(in_transit.insert(&request(11, 1), 1));
    }

    #[test]
    fn steady_traffic_is_not_late() {
        let mut in_transit = with_one_message();
        for round in 8..30 {
            in_transit.insert(&request(round.into(), round), 0);
            in_transit.acknowledge(Some(Receipt { received: u64::from(round) - 2, ..NOTHING }));
            assert!(!in_transit.is_empty() && !in_transit.is_late());
        }
        (0..LATE_AGE).for_each(|_| in_transit.acknowledge(Some(NOTHING)));
        assert!(in_transit.is_late());
    }

    #[test]
    fn a_message_is_forgotten_when_it_has_arrived_or_may_be_lost() {
        let ends: [fn(&mut InTransit); 5] = [
            |tracked| tracked.acknowledge(Some(Receipt { received: 8, ..NOTHING })),
            |tracked| tracked.acknowledge(Some(Receipt { stream: 1, ..NOTHING })),
            |tracked| tracked.acknowledge(None),
            |tracked| tracked.remove(&request(7, 1)),
            |tracked| (0..REPEATS_MAX).for_each(|_| tracked.acknowledge(Some(NOTHING))),
        ];
        for end in ends {
            let mut in_transit = with_one_message();
            end(&mut in_transit);
            assert!(in_transit.is_empty());
        }
    }
}
