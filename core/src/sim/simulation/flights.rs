//! The messages in flight of a simulated run.

use std::collections::VecDeque;
use std::ops::Index;

use crate::epaxos::message::Envelope;
use crate::sim::schedule::MessageChoice;

/// The messages in flight, oldest first. Hundreds may wait, and each action searches them. A search
/// therefore reads only a small hash of each one, and a removal moves only pointers.
#[derive(Debug, Default)]
pub(super) struct Flights {
    envelopes: VecDeque<Box<Envelope>>,
    /// The [`hash`] of each message.
    hashes: VecDeque<u32>,
}

impl Flights {
    #[inline]
    pub fn push(&mut self, envelope: Box<Envelope>) {
        self.hashes.push_back(hash(&MessageChoice::oldest(&envelope)));
        self.envelopes.push_back(envelope);
    }

    #[inline]
    pub fn remove(&mut self, index: usize) -> Box<Envelope> {
        let removed = if index == 0 {
            self.hashes.pop_front();
            self.envelopes.pop_front()
        } else {
            self.hashes.remove(index);
            self.envelopes.remove(index)
        };
        removed.expect("the message is in flight")
    }

    pub fn len(&self) -> usize {
        self.envelopes.len()
    }

    pub fn is_empty(&self) -> bool {
        self.envelopes.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Envelope> {
        self.envelopes.iter().map(|envelope| &**envelope)
    }

    /// Returns the same as [`MessageChoice::of`].
    pub fn choice(&self, index: usize) -> MessageChoice {
        let oldest = MessageChoice::oldest(&self[index]);
        let mut nth = 0;
        self.search(&oldest, |other| {
            nth += usize::from(other < index);
            other == index
        });
        MessageChoice { nth, ..oldest }
    }

    /// Returns the same as [`MessageChoice::find`].
    pub fn find(&self, choice: &MessageChoice) -> Option<usize> {
        let mut positions = 0..;
        self.search(choice, |_| positions.next() == Some(choice.nth))
    }

    /// Returns the first index of a message with these properties for which `is_wanted` holds.
    fn search(
        &self,
        choice: &MessageChoice,
        mut is_wanted: impl FnMut(usize) -> bool,
    ) -> Option<usize> {
        let (wanted, (older, newer)) = (hash(choice), self.hashes.as_slices());
        let mut start = 0;
        for block in older.chunks(BLOCK).chain(newer.chunks(BLOCK)) {
            if block.contains(&wanted) {
                for (index, hash) in (start..).zip(block) {
                    if *hash == wanted && choice.matches(&self[index]) && is_wanted(index) {
                        return Some(index);
                    }
                }
            }
            start += block.len();
        }
        None
    }
}

/// The number of hashes that the processor compares at once.
const BLOCK: usize = 32;

impl Index<usize> for Flights {
    type Output = Envelope;

    fn index(&self, index: usize) -> &Envelope {
        &self.envelopes[index]
    }
}

/// Returns a number that is equal for all messages with these properties.
fn hash(MessageChoice { from, to, kind, instance, .. }: &MessageChoice) -> u32 {
    let [slot, ..] = instance.slot.to_le_bytes();
    u32::from_le_bytes([from.0 << 4 | to.0, *kind as u8, instance.replica.0, slot])
}
