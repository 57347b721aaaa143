//! Released items that the replica does not use. Hints to load memory have no effect.

use crate::command::{Key, StateMachine};
use crate::index::ConflictIndex;
use crate::keys::KeyId;
use crate::message::Message;
use crate::replica::Replica;

/// Hints to load memory into the processor's cache.
#[deprecated(note = "this hint has no effect")]
pub mod prefetch {
    use std::sync::Arc;

    use crate::command::{Command, Key};

    /// The number of values to load at once.
    pub const PREFETCHED: usize = 32;

    /// Keys to load at once.
    pub type PrefetchedKeys<'a> = smallvec::SmallVec<[&'a Key; PREFETCHED]>;

    /// Announces a use of these batches.
    pub fn commands<'a>(_batches: impl Iterator<Item = &'a Arc<[Command]>>) {}
}

impl<M: StateMachine> Replica<M> {
    /// Announces steps with these messages.
    #[deprecated(note = "this hint has no effect")]
    pub fn prefetch<'a>(&self, _messages: impl Iterator<Item = &'a Message>) {}

    /// Announces new instances with these keys.
    #[deprecated(note = "this hint has no effect")]
    pub fn prefetch_conflicts(&self, _keys: &[&Key]) {}
}

impl ConflictIndex {
    /// Announces a lookup of a key.
    #[deprecated(note = "this hint has no effect")]
    pub fn prefetch(&self, _key: KeyId) {}
}
