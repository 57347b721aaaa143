//! Counters of the storage of a replica.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use hdrhistogram::Histogram;

use crate::replica::stats::{latencies, record};

/// The statistics of a replica's file since the start of the process.
#[derive(Clone, Debug)]
pub struct StorageStats {
    /// The time that each write took until it was on the disk, in microseconds.
    pub writes: Histogram<u64>,
    /// The size of the journal since the last checkpoint, in bytes.
    pub journal_bytes: u64,
}

/// The statistics that a storage thread updates, and others read.
#[derive(Clone, Debug)]
pub(crate) struct StorageCounters(Arc<Mutex<StorageStats>>);

impl StorageCounters {
    /// Creates the counters for a journal of this size.
    pub(crate) fn new(journal_bytes: u64) -> Self {
        Self(Arc::new(Mutex::new(StorageStats { writes: latencies(), journal_bytes })))
    }

    /// Records a write.
    pub(crate) fn add(&self, time: Duration, journal_bytes: u64) {
        let mut stats = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        record(&mut stats.writes, Some(time), 1);
        stats.journal_bytes = journal_bytes;
    }

    /// Returns the statistics.
    pub(crate) fn read(&self) -> StorageStats {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
