//! Logs the progress of the snapshots that a replica fetches.

use std::time::Duration;

use tokio::time::Instant;
use tracing::info;

use crate::replica::status::ReplicaStatus;
use epaxos_protocol::terms::id::ReplicaId;

/// What the log has said so far.
#[derive(Debug, Default)]
pub(super) struct TransferLog {
    /// When it last named the progress of the present transfer.
    last: Option<Instant>,
    installed: u64,
}

impl TransferLog {
    /// Logs the progress in the status of a replica, if it is time.
    pub(crate) fn update(&mut self, id: ReplicaId, status: &ReplicaStatus) {
        if std::mem::replace(&mut self.installed, status.installed_snapshots) < self.installed {
            info!("{id} has installed a snapshot with {} keys", status.keys);
        }
        let Some((from, received, parts)) = status.snapshot else { return self.last = None };
        if self.last.is_none_or(|last| last.elapsed() >= INTERVAL) {
            info!("{id} fetches a snapshot from {from}, and has {received} of {parts} parts");
            self.last = Some(Instant::now());
        }
    }
}

/// The time between two lines about one transfer.
const INTERVAL: Duration = Duration::from_secs(5);
