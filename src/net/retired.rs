//! Released items that the program does not use.

#![expect(deprecated, reason = "the retired items refer to each other")]

use crate::net::link::LinkWriter;
use crate::net::task_group::TaskGroup;

/// The retired cache of encoded batches.
pub mod encode_cache {
    /// An empty cache.
    #[deprecated(note = "each link encodes its own messages")]
    #[derive(Clone, Debug, Default)]
    pub struct EncodeCache(());
}

impl LinkWriter {
    /// Shares a task with the links to the other peers.
    #[deprecated(note = "each link encodes its own messages")]
    #[must_use]
    pub fn sharing(self, _cache: encode_cache::EncodeCache, group: TaskGroup) -> Self {
        self.in_group(group)
    }
}
