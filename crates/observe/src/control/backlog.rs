//! Measures how far the monitor lags behind the reports of a cluster.

use std::sync::atomic::{AtomicU64, Ordering};

/// The amount of reported events that the monitor has not processed yet. The unit is
/// [`ClusterEvent::weight`], because one report can contain one event or a thousand.
///
/// [`ClusterEvent::weight`]: crate::events::cluster_event::ClusterEvent::weight
#[derive(Debug, Default)]
pub struct Backlog {
    reported: AtomicU64,
    processed: AtomicU64,
    /// The largest acceptable backlog; 0 means unlimited.
    limit: AtomicU64,
    /// The number of times that the limit was exceeded.
    overflows: AtomicU64,
}

impl Backlog {
    /// Sets the largest acceptable backlog. From now on, the monitor must acknowledge events.
    pub fn set_limit(&self, limit: u64) {
        self.limit.store(limit.max(1), Ordering::Relaxed);
    }

    /// Returns the largest acceptable backlog, or `None` if it is unlimited.
    pub fn limit(&self) -> Option<u64> {
        Some(self.limit.load(Ordering::Relaxed)).filter(|limit| *limit > 0)
    }

    /// Adds a reported event of this weight.
    pub fn add(&self, weight: u64) {
        self.reported.fetch_add(weight, Ordering::Relaxed);
    }

    /// Removes processed events of this weight.
    pub fn acknowledge(&self, weight: u64) {
        self.processed.fetch_add(weight, Ordering::Relaxed);
    }

    /// Returns the weight of the unprocessed events.
    pub fn len(&self) -> u64 {
        let processed = self.processed.load(Ordering::Relaxed);
        self.reported.load(Ordering::Relaxed).saturating_sub(processed)
    }

    /// Returns whether all events are processed.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Records that the limit was exceeded. All replicas then stop their reports.
    pub fn overflow(&self) {
        self.overflows.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the number of times that the limit was exceeded.
    pub fn overflows(&self) -> u64 {
        self.overflows.load(Ordering::Relaxed)
    }
}
