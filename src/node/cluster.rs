//! A cluster in one process. Its replicas communicate over gRPC on the loopback interface.

use std::io;
use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::runtime::Handle;
use tokio::sync::mpsc;

use crate::net::bounds::Usage;
use crate::net::handshake::Hello;
use crate::node::breakpoints::StopSignal;
use crate::node::driver::ControlOperation;
use crate::node::event_throttle::Subscriber;
use crate::node::launch::ClusterContext;
use crate::node::replica_handle::ReplicaHandle;
use crate::node::stats::ReplicaStats;
use crate::node::tasks::Tasks;
use crate::storage::identity::StorageIdentity;
use crate::storage::replica_storage::{ReplicaStorage, has_data, replica_folder};
use epaxos_core::control::error::ControlError;
use epaxos_core::observe::cluster_event::ClusterConfig;
use epaxos_protocol::id::ReplicaId;

pub use crate::node::options::{ClusterOptions, StartError};

/// A running cluster.
#[derive(Debug)]
pub struct EmbeddedCluster {
    config: ClusterConfig,
    replicas: Vec<ReplicaHandle>,
    stop_signal: Arc<StopSignal>,
    tasks: Tasks,
}

impl EmbeddedCluster {
    /// Starts a cluster on a runtime. The cluster reports its events to `subscriber`. Without one,
    /// the replicas create no events.
    pub fn start(
        options: &ClusterOptions,
        subscriber: Option<Subscriber>,
        runtime: &Handle,
    ) -> Result<EmbeddedCluster, StartError> {
        if let Some(folder) = &options.data {
            check_data(folder, options.replicas)?;
        }
        let _runtime = runtime.enter();
        // Bind all ports first: if one is in use, no replica has started.
        let endpoints = match &options.endpoints {
            Some(endpoints) => endpoints.clone(),
            None => vec![LOOPBACK.to_owned(); options.replicas],
        };
        let listeners = endpoints.iter().enumerate();
        let listeners = listeners.map(|(id, at)| listen(ReplicaId::from_index(id), at));
        let listeners: Vec<_> = listeners.collect::<Result<_, _>>()?;
        for ((id, endpoint), listener) in endpoints.iter().enumerate().zip(&listeners) {
            options.check_access(ReplicaId::from_index(id), endpoint, listener)?;
        }
        let endpoints = match &options.endpoints {
            Some(endpoints) => endpoints.clone(),
            None => listeners.iter().map(local).collect::<Result<_, _>>()?,
        };
        let context = ClusterContext::new(options, endpoints, subscriber)?;
        let replicas = ReplicaId::all(options.replicas).zip(listeners);
        let replicas = replicas.map(|(id, listener)| context.start_replica(id, listener));
        let replicas = replicas.collect::<Result<_, _>>()?;
        let ClusterContext { config, stop_signal, tasks, .. } = context;
        Ok(EmbeddedCluster { config, replicas, stop_signal, tasks })
    }

    /// Returns the configuration of the cluster.
    pub fn config(&self) -> &ClusterConfig {
        &self.config
    }

    /// Returns the endpoint of a replica, as `host:port`.
    pub fn endpoint(&self, replica: ReplicaId) -> &str {
        &self.config.endpoints[replica.index()]
    }

    /// Returns the introduction that a replica sends to the others.
    pub fn hello(&self, replica: ReplicaId) -> &Hello {
        self.replicas[replica.index()].admission.identity()
    }

    /// Returns the number of messages and requests that a replica rejected because of their
    /// content.
    pub fn rejected(&self, replica: ReplicaId) -> u64 {
        self.replicas[replica.index()].rejected.load(Ordering::Relaxed)
    }

    /// Returns how often the clients of a replica reached its limits.
    pub fn usage(&self, replica: ReplicaId) -> Usage {
        self.replicas[replica.index()].bounds.usage()
    }

    /// Returns the number of messages of a replica that were discarded before they reached their
    /// receiver.
    pub fn lost(&self, replica: ReplicaId) -> u64 {
        self.replicas[replica.index()].lost.load(Ordering::Relaxed)
    }

    /// Returns the signal that stops all replicas at a breakpoint.
    pub(super) fn stop_signal(&self) -> &StopSignal {
        &self.stop_signal
    }

    /// Executes a control operation on a replica or its gate. Returns after the replica has
    /// reported all events of the operation.
    pub async fn control(
        &self,
        replica: ReplicaId,
        operation: impl Into<ControlOperation>,
    ) -> Result<(), ControlError> {
        self.replicas[replica.index()].control(operation).await
    }

    /// Returns the statistics of each replica. Those of a replica that has stopped are empty.
    pub async fn stats(&self) -> Vec<ReplicaStats> {
        let (sender, mut received) = mpsc::unbounded_channel();
        let mut all = Vec::new();
        for replica in ReplicaId::all(self.replicas.len()) {
            self.control(replica, ControlOperation::Stats(sender.clone())).await.ok();
            all.push(received.try_recv().unwrap_or_default());
        }
        all
    }

    /// Stops all replicas and waits for the end of their tasks.
    pub async fn shutdown(&self) {
        self.tasks.shutdown().await;
    }
}

/// Checks that the folder has the data of all replicas, or no votes at all. Otherwise some replicas
/// would return without their votes, and the others would reject them.
fn check_data(folder: &Path, replicas: usize) -> Result<(), StartError> {
    // The start of the replica reports a folder that cannot be read.
    let is_used = |id: &ReplicaId| has_data(&replica_folder(folder, *id)).unwrap_or(true);
    let (found, missing): (Vec<_>, Vec<_>) = ReplicaId::all(replicas).partition(is_used);
    let Some(missing) = missing.first().copied() else { return Ok(()) };
    for replica in found {
        // The data keeps its own incarnation.
        let identity = StorageIdentity { replica, replicas, incarnation: 0 };
        // A first start may have ended before it created all folders. No replica has met another then.
        let storage = ReplicaStorage::open(folder, identity)?;
        if !storage.peers()?.is_empty() || storage.starts().origin.is_some() {
            return Err(StartError::MissingData { replica: missing, folder: folder.to_owned() });
        }
    }
    Ok(())
}

/// Binds the port of a replica.
pub(super) fn listen(replica: ReplicaId, endpoint: &str) -> Result<TcpListener, StartError> {
    let endpoint_name = || endpoint.to_owned();
    match endpoint.rsplit_once(':') {
        Some((host, port)) if !host.is_empty() && port.parse::<u16>().is_ok() => {}
        _ => return Err(StartError::Endpoint { endpoint: endpoint_name() }),
    }
    TcpListener::bind(endpoint).map_err(|error| listen_error(replica, endpoint_name(), error))
}

/// Explains why a replica cannot listen at `endpoint`.
pub(super) fn listen_error(replica: ReplicaId, endpoint: String, source: io::Error) -> StartError {
    match source.kind() {
        io::ErrorKind::AddrInUse => StartError::PortInUse { replica, endpoint },
        io::ErrorKind::AddrNotAvailable => StartError::OtherHost { replica, endpoint },
        _ => StartError::Listen { replica, endpoint, source },
    }
}

fn local(listener: &TcpListener) -> Result<String, StartError> {
    match listener.local_addr() {
        Ok(address) => Ok(address.to_string()),
        Err(source) => {
            let endpoint = LOOPBACK.to_owned();
            Err(StartError::Listen { replica: ReplicaId(0), endpoint, source })
        }
    }
}

/// Any free port of the loopback interface.
const LOOPBACK: &str = "127.0.0.1:0";
