//! The messages in flight of a simulated run.

use std::collections::VecDeque;
use std::ops::Index;

use epaxos_protocol::id::{InstanceId, MessageId, ReplicaId};
use epaxos_protocol::message::{Envelope, Fetch, Message};

/// The messages in flight, oldest first. Hundreds may wait, and any of them may be next. Each one
/// therefore stays in its place, and a removal moves only the numbers of places.
#[derive(Debug)]
pub(super) struct Flights {
    /// The place of each message.
    order: VecDeque<usize>,
    places: Vec<Envelope>,
    /// The places without a message. The last one was used most recently, and is still in the cache.
    vacant: Vec<usize>,
}

impl Flights {
    pub fn new() -> Self {
        Self {
            order: VecDeque::with_capacity(USUAL_MAX),
            places: Vec::with_capacity(USUAL_MAX),
            vacant: Vec::with_capacity(USUAL_MAX),
        }
    }

    /// Takes `message` as the newest one, and leaves a placeholder behind. A message is large, and
    /// this copies it only once.
    #[inline]
    pub fn push(&mut self, id: MessageId, to: ReplicaId, message: &mut Message) {
        let place = self.vacant.pop().unwrap_or_else(|| {
            self.places.push(Envelope { id, to, message: PLACEHOLDER });
            self.places.len() - 1
        });
        self.order.push_back(place);
        let envelope = &mut self.places[place];
        (envelope.id, envelope.to) = (id, to);
        std::mem::swap(&mut envelope.message, message);
    }

    #[inline]
    pub fn remove(&mut self, index: usize) -> Message {
        let place = if index == 0 { self.order.pop_front() } else { self.order.remove(index) };
        let place = place.expect("the message is in flight");
        self.vacant.push(place);
        std::mem::replace(&mut self.places[place].message, PLACEHOLDER)
    }

    pub fn len(&self) -> usize {
        self.order.len()
    }

    pub fn is_empty(&self) -> bool {
        self.order.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Envelope> + Clone {
        self.order.iter().map(|place| &self.places[*place])
    }
}

impl Index<usize> for Flights {
    type Output = Envelope;

    fn index(&self, index: usize) -> &Envelope {
        &self.places[self.order[index]]
    }
}

/// Most runs never have more messages in flight.
const USUAL_MAX: usize = 256;

/// The content of a vacant place. No replica receives it.
const PLACEHOLDER: Message =
    Message::Fetch(Fetch { instance: InstanceId { replica: ReplicaId(0), slot: 0 }, until: 0 });
