//! The messages in flight of a simulated run.

use std::collections::VecDeque;
use std::ops::Index;

use epaxos_protocol::terms::message::Envelope;

/// The messages in flight, oldest first. Hundreds may wait, and any of them may be next. They are boxed,
/// so that a removal moves little memory.
#[derive(Debug, Default)]
pub(super) struct Flights(VecDeque<Box<Envelope>>);

impl Flights {
    pub(crate) fn push(&mut self, envelope: Envelope) {
        self.0.push_back(Box::new(envelope));
    }

    pub(crate) fn remove(&mut self, index: usize) -> Envelope {
        *self.0.remove(index).expect("the message is in flight")
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Envelope> + Clone {
        self.0.iter().map(|envelope| &**envelope)
    }
}

impl Index<usize> for Flights {
    type Output = Envelope;

    fn index(&self, index: usize) -> &Envelope {
        &self.0[index]
    }
}
