//! Loads memory into the processor's cache before it is needed. This changes no result.
//!
//! Old instances and most keys are not in the cache. Code that processes one after another waits
//! for each in turn. A short loop that only reads them lets the processor wait for many at once.

use std::hint::black_box;
use std::sync::Arc;

use smallvec::SmallVec;

use crate::command::{Command, Key};

/// The number of values to load at once.
pub const PREFETCHED: usize = 32;

/// Keys to load at once.
pub type PrefetchedKeys<'a> = SmallVec<[&'a Key; PREFETCHED]>;

/// Loads the reference count and the first command of each batch.
pub fn commands<'a>(batches: impl Iterator<Item = &'a Arc<[Command]>>) {
    for batch in batches {
        black_box(Arc::strong_count(batch));
        black_box(batch.first().map(|first| (first.request.number, first.operation.is_write())));
    }
}
