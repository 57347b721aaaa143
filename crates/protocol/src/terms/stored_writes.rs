//! The record of the writes of a key by named clients, in a form that a host can store and a snapshot
//! can contain.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::terms::command::{Key, TransactionResult};

/// The most bytes of keys and values that a record keeps of the reads of one transaction.
pub const KEPT_READ_BYTES_MAX: usize = 1 << 10;

/// The approximate size of a [`RecentWrite`] without its name and result. The parts of a snapshot, and so
/// recordings, depend on it.
const RECENT_WRITE_BYTES: usize = 32;

/// The same for [`ClientNumbers`] without its name and ranges.
const CLIENT_NUMBERS_BYTES: usize = 48;

/// The writes of one key by named clients. A replica uses them to recognize repeated requests.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct StoredWrites {
    /// The key.
    pub key: Key,
    /// The latest writes, in order of execution. The last one appears twice if a
    /// [sweep](crate::terms::command::Sweep) has marked the record. One entry may be a
    /// [watermark](RecentWrite::is_watermark).
    pub recent: Vec<RecentWrite>,
    /// The request numbers of older writes, by client, in client order.
    pub older: Vec<ClientNumbers>,
    /// The number of older writes.
    pub count: u64,
    /// The highest number of the clients that are no longer in `older`.
    pub floor: Option<u64>,
}

/// A write of a named client.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RecentWrite {
    /// The client.
    pub client: Arc<str>,
    /// The number of the request.
    pub number: u64,
    /// A digest of the operation.
    pub digest: u64,
    /// The result of a transaction. It has no reads if these exceed [`KEPT_READ_BYTES_MAX`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub result: Option<Arc<TransactionResult>>,
}

/// The request numbers that one client has used.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ClientNumbers {
    /// The client.
    pub client: Arc<str>,
    /// The first and the last number of each range, in ascending order.
    pub ranges: Vec<(u64, u64)>,
    /// The value of [`StoredWrites::count`] when the last number was added.
    pub since: u64,
}

impl StoredWrites {
    /// Returns whether these are numbers from records that sweeps have dropped. They apply to every key.
    pub fn is_swept(&self) -> bool {
        self.key.is_empty() && self.recent.is_empty() && !self.older.is_empty()
    }

    /// Returns the approximate size of the record in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        let recent = self.recent.iter().map(|RecentWrite { client, result, .. }| {
            client.len() + RECENT_WRITE_BYTES + result.as_deref().map_or(0, TransactionResult::size)
        });
        let older = self.older.iter().map(|numbers| {
            let ranges = size_of_val(numbers.ranges.as_slice());
            numbers.client.len() + CLIENT_NUMBERS_BYTES + ranges
        });
        (self.key.len() + recent.chain(older).sum::<usize>()) as u64
    }
}

impl RecentWrite {
    pub(crate) fn watermark(generation: u64) -> Self {
        Self { client: "".into(), number: generation, digest: 0, result: None }
    }

    /// Returns whether this entry is no write, but shows where the record ended at its last compaction.
    pub fn is_watermark(&self) -> bool {
        self.client.is_empty() && self.digest == 0
    }
}

impl ClientNumbers {
    /// Returns the first and the last number of each range in one list, as the storage and the
    /// messages contain them.
    pub fn bounds(&self) -> Vec<u64> {
        self.ranges.iter().flat_map(|(first, last)| [*first, *last]).collect()
    }
}

/// Returns the ranges with these [bounds](ClientNumbers::bounds). `None` if the last bound is missing.
pub fn ranges_from_bounds(bounds: &[u64]) -> Option<Vec<(u64, u64)>> {
    let (pairs, rest) = bounds.as_chunks();
    rest.is_empty().then(|| pairs.iter().map(|[first, last]| (*first, *last)).collect())
}
