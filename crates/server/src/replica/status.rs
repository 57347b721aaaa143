//! The state of a replica for health checks and metrics.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use crate::net::peers::heartbeat::LastPulse;
use crate::net::service::health::Health;
use crate::replica::quota::QuotaStatus;
use crate::replica::stats::ReplicaStats;
use crate::replica::storage_stats::StorageStats;
use epaxos_protocol::state::log_size::LogSize;
use epaxos_protocol::terms::id::ReplicaId;

/// The state of a replica at one moment.
#[derive(Clone, Debug)]
pub struct ReplicaStatus {
    /// Whether the replica serves clients.
    pub health: Health,
    /// Who has paused the replica, if it is paused.
    pub paused_by: Option<Arc<str>>,
    /// The number of other replicas to which a stream is open, and that answer.
    pub connected: usize,
    /// The number of instances that the replica has executed, including truncated ones.
    pub executed: u64,
    /// The number of instances that another replica has reported as executed, and this one has not
    /// executed.
    pub lag: u64,
    /// The number of snapshots that the replica has installed since it last started.
    pub installed_snapshots: u64,
    /// The sender of the snapshot that the replica fetches, the parts that have arrived, and all parts.
    pub snapshot: Option<(ReplicaId, u32, u32)>,
    /// The number of instances in the log.
    pub instances: usize,
    /// The executed commands in the log.
    pub retained: LogSize,
    /// The number of keys in the store.
    pub keys: usize,
    /// The size of the store, and its limit.
    pub quota: QuotaStatus,
    /// The number of replicas in the cluster.
    pub replicas: usize,
    /// The last epoch that the replica has started.
    pub epoch: u64,
    /// `None` if the replica keeps its state in memory.
    pub storage: Option<StorageStats>,
    /// For how long a change of the members has kept the replica from leading commands.
    pub seal_wait: Duration,
    /// For how long its disk has finished no write, although one is due.
    pub disk_wait: Duration,
}

/// What an event loop shows without being asked. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Vitals {
    pub pulse: LastPulse,
    /// Its state while it waits for the disk, and so reads no questions.
    pub while_busy: watch::Sender<Option<(ReplicaStatus, ReplicaStats)>>,
}
