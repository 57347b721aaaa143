//! Estimates the memory of a record, for the quota of the store.

use crate::replica::requests::writes::{Write, Writes};
use crate::terms::command::{Client, Operation, RequestId};
use crate::terms::stored_writes::KEPT_READ_BYTES_MAX;

/// The memory of the few writes in a short record. The quota counts it with the key.
const SHORT_BYTES: u64 = 256;

/// The memory of a recent write, without its name and its result.
pub(in crate::replica::requests) const WRITE_BYTES: usize = 96;

/// The memory of a result, and of each of its reads, without keys and values.
const RESULT_BYTES: usize = 96;

/// The memory of a client with older writes, without its name and its ranges.
const CLIENT_BYTES: usize = 208;

const RANGE_BYTES: usize = 24;

impl Write {
    pub(super) fn memory(&self) -> u64 {
        let result = self.result.as_ref().map(|it| RESULT_BYTES * (1 + it.reads.len()) + it.size());
        (WRITE_BYTES + self.client.len() + result.unwrap_or(0)) as u64
    }
}

impl Writes {
    /// Returns the memory of the record beyond that of a short one.
    pub(in crate::replica::requests) fn excess(&self) -> u64 {
        let older = self.older.as_ref().map_or(0, |older| {
            older.clients.len() * CLIENT_BYTES + older.name_bytes + older.ranges * RANGE_BYTES
        });
        (self.recent_memory + older as u64).saturating_sub(SHORT_BYTES)
    }
}

/// Returns about the most bytes that a request adds to the record of its key.
#[doc(hidden)]
pub fn record_growth_max(request: &RequestId, operation: &Operation) -> u64 {
    let (Client::Named(client), true) = (&request.client, operation.is_write()) else { return 0 };
    let result = match operation {
        Operation::Transaction(transaction) => {
            let reads = |succeeded| {
                transaction.branch(succeeded).iter().filter(|it| !it.is_write()).count()
            };
            let reads = reads(true).max(reads(false));
            RESULT_BYTES * (1 + reads) + reads.min(1) * KEPT_READ_BYTES_MAX
        }
        _ => 0,
    };
    (WRITE_BYTES + client.len() + result) as u64
}
