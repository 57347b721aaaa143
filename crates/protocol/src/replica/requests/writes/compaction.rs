//! Shrinks a long record in two steps. One compaction sets a watermark after its writes, and the next one drops
//! those before the watermark. A write thus keeps its answer for the time between two compactions.
//!
//! The dropped numbers become swept ones. In a record that has dropped a client, they raise its highest number instead.
//! The limit of 100 writes per key still applies.

use crate::replica::requests::writes::{Older, Write, Writes};

/// Where a record ended at the last compaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Watermark {
    /// The number of recent writes before it.
    pub writes: usize,
    pub generation: u64,
}

impl Writes {
    pub(in crate::replica::requests) fn generation(&self) -> Option<u64> {
        self.watermark.as_ref().map(|watermark| watermark.generation)
    }

    pub(in crate::replica::requests) fn needs_compaction(&self) -> bool {
        self.excess() > 0 || self.watermark.is_some()
    }

    pub(in crate::replica::requests) fn is_empty(&self) -> bool {
        self.recent.is_empty() && self.older.is_none()
    }

    /// Drops the writes before the watermark, and sets a new one if the record is still long. Returns the dropped
    /// writes whose numbers the caller must keep.
    pub(in crate::replica::requests) fn compact(&mut self, generation: u64) -> Option<Self> {
        let dropped =
            self.watermark.take().and_then(|watermark| self.drop_oldest(watermark.writes));
        let watermark = Watermark { writes: self.recent.len(), generation };
        self.watermark = (self.excess() > 0).then(|| Box::new(watermark));
        dropped
    }

    /// Drops all older writes, and `count` of the recent ones.
    fn drop_oldest(&mut self, count: usize) -> Option<Self> {
        let recent = self.recent.drain(..count).collect();
        let dropped = Self { recent, older: self.older.take(), ..Self::default() };
        self.recent.shrink_to_fit();
        self.recent_memory = self.recent.iter().map(Write::memory).sum();
        // The stored form cannot tell whether a record without recent writes is marked.
        self.is_marked |= self.recent.is_empty();
        if !dropped.has_floor() {
            return Some(dropped);
        }
        // A floor applies to all clients, so it must stay with its key. It can stand for the rest too.
        self.older =
            Some(Box::new(Older { count: 1, floor: dropped.highest(), ..Older::default() }));
        None
    }
}
