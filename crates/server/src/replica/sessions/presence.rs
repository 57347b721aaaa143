//! Whether a monitor is really there.
//!
//! The system of a stopped process keeps its connections open. Only a request shows that the monitor still runs, so
//! an idle one sends a [heartbeat](super::messages::HEARTBEAT_INTERVAL).

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use tokio::sync::Mutex;

use crate::replica::driver::{ControlOperation, MonitorAction};
use crate::replica::handle::ReplicaHandle;
use crate::replica::sessions::messages::HEARTBEAT_INTERVAL;

/// Tells the replica when a session begins and ceases to count. What its monitor has set ends with the last one.
pub(super) struct Presence<'a> {
    replica: &'a ReplicaHandle,
    /// The name of the monitor. `None` if it can set nothing.
    monitor: Option<Arc<str>>,
    /// What the replica was last told.
    is_present: Mutex<bool>,
    /// The number of heartbeats that are missing since the last request.
    missed: AtomicU32,
}

impl<'a> Presence<'a> {
    pub(super) fn new(replica: &'a ReplicaHandle, monitor: Option<Arc<str>>) -> Self {
        Self { replica, monitor, is_present: Mutex::new(false), missed: AtomicU32::new(0) }
    }

    pub(super) async fn note_request(&self) {
        self.missed.store(0, Ordering::Relaxed);
        self.set(true).await;
    }

    pub(super) async fn set(&self, is_present: bool) {
        let mut told = self.is_present.lock().await;
        if *told == is_present {
            return;
        }
        if let Some(monitor) = &self.monitor {
            let action = if is_present { MonitorAction::Attach } else { MonitorAction::Forget };
            // The replica may stop at any time, and all its operations then fail.
            self.replica.control(ControlOperation::Monitor(monitor.clone(), action)).await.ok();
        }
        *told = is_present;
    }

    /// Takes the monitor for gone whenever it is silent for too long. Its session stays open. Never completes.
    pub(super) async fn watch_silence(&self) {
        loop {
            // This counts intervals, and not time: if this process was stopped itself, the monitor is not to blame.
            tokio::time::sleep(HEARTBEAT_INTERVAL).await;
            if self.missed.fetch_add(1, Ordering::Relaxed) == MISSED_MAX {
                self.set(false).await;
            }
        }
    }
}

/// A monitor may be silent for as long as the faults of a killed one last.
const MISSED_MAX: u32 = 30;
