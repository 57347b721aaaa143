//! A cluster in one process. Its replicas communicate over gRPC on the loopback interface.

mod data;

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use tokio::runtime::Handle;
use tokio::sync::mpsc;

use crate::net::listen::Port;
use crate::net::peers::handshake::Hello;
use crate::net::service::bounds::Usage;
use crate::replica::breakpoints::StopSignal;
use crate::replica::clock::{self, Clock};
use crate::replica::driver::ControlOperation;
use crate::replica::event_throttle::Subscriber;
use crate::replica::handle::ReplicaHandle;
use crate::replica::launch::ClusterContext;
use crate::replica::stats::ReplicaStats;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::host::HostError;
use epaxos_protocol::terms::epoch::Incarnation;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

use crate::replica::options::{ClusterOptions, StartError, check_address, listen, listen_error};
use crate::security::credentials::AccessPolicy;

/// A running cluster.
#[derive(Debug)]
pub struct EmbeddedCluster {
    options: ClusterOptions,
    context: ClusterContext,
    replicas: BTreeMap<ReplicaId, ReplicaHandle>,
    endpoints: BTreeMap<ReplicaId, String>,
}

impl EmbeddedCluster {
    /// Starts a cluster on a runtime. The cluster reports its events to `subscriber`. Without one,
    /// the replicas create no events.
    pub fn start(
        options: &ClusterOptions,
        subscriber: Option<Subscriber>,
        runtime: &Handle,
    ) -> Result<EmbeddedCluster, StartError> {
        options.endpoints.iter().flatten().try_for_each(|endpoint| check_address(endpoint))?;
        // Checks the size and the number of endpoints.
        options.config(
            options.endpoints.clone().unwrap_or_else(|| vec![String::new(); options.replicas]),
        )?;
        let stored = options.data.as_ref().map(|folder| data::check_data(folder, options.replicas));
        let stored = stored.transpose()?.flatten();
        let (replicas, found) =
            stored.map_or((options.replicas, ReplicaSet::NONE), |it| (it.founders, it.found));
        let options = ClusterOptions { replicas, ..options.clone() };
        let _runtime = runtime.enter();
        // Bind all ports first: if one is in use, no replica has started.
        let (mut listeners, mut endpoints) = (Vec::new(), BTreeMap::new());
        for id in (ReplicaSet::all(replicas) | found).iter() {
            let (listener, endpoint) = bind(&options, id)?;
            listeners.push((id, listener));
            endpoints.insert(id, endpoint);
        }
        let first = endpoints.values().take(replicas).cloned().collect();
        let mut context = ClusterContext::new(&options, first, subscriber)?;
        for (id, endpoint) in &endpoints {
            context.configure(*id, endpoint.clone());
        }
        let mut replicas = BTreeMap::new();
        for (id, listener) in listeners {
            // The folder of a removed founder may be gone.
            context.joins = stored.is_some() && !found.contains(id);
            replicas.insert(id, context.start_replica(id, listener)?);
        }
        Ok(EmbeddedCluster { options, context, replicas, endpoints })
    }

    /// Starts an empty replica with a new ID. Its clock begins at `now`, or else with that of R0.
    pub(super) async fn add(
        &mut self,
        id: ReplicaId,
        incarnation: Incarnation,
        conditions: &NetworkConditions,
        now: Option<Time>,
    ) -> Result<(), StartError> {
        let (listener, endpoint) = bind(&self.options, id)?;
        let (sender, mut times) = mpsc::unbounded_channel();
        self.control(ReplicaId(0), ControlOperation::Now(sender)).await.ok();
        let context = &mut self.context;
        context.clock = Clock::new(clock::present(), conditions.paused);
        context.clock.set_forward(now.or(times.try_recv().ok()).unwrap_or_default());
        context.conditions.clone_from(conditions);
        context.configure(id, endpoint.clone());
        self.replicas.insert(id, context.start_joiner(id, listener, incarnation)?);
        self.endpoints.insert(id, endpoint);
        Ok(())
    }

    pub(super) fn has_folder(&self) -> bool {
        self.options.data.is_some()
    }

    /// Returns the replicas that run, members or not.
    pub(super) fn replicas(&self) -> &BTreeMap<ReplicaId, ReplicaHandle> {
        &self.replicas
    }

    /// Returns the configuration of the cluster.
    pub fn config(&self) -> &ClusterConfig {
        &self.context.config
    }

    /// Returns the endpoint of a replica, as `host:port`.
    pub fn endpoint(&self, replica: ReplicaId) -> &str {
        &self.endpoints[&replica]
    }

    /// Returns the introduction that a replica sends to the others.
    pub fn hello(&self, replica: ReplicaId) -> &Hello {
        self.replicas[&replica].admission.identity()
    }

    /// Returns the number of messages and requests that a replica rejected because of their
    /// content.
    pub fn rejected(&self, replica: ReplicaId) -> u64 {
        self.replicas[&replica].rejected.load(Ordering::Relaxed)
    }

    /// Returns how often the clients of a replica reached its limits.
    pub fn usage(&self, replica: ReplicaId) -> Usage {
        self.replicas[&replica].bounds.usage()
    }

    /// Returns the signal that stops all replicas at a breakpoint.
    pub(super) fn stop_signal(&self) -> &StopSignal {
        &self.context.stop_signal
    }

    /// Executes a control operation on a replica or its gate. Returns after the replica has
    /// reported all events of the operation.
    pub async fn control(
        &self,
        replica: ReplicaId,
        operation: impl Into<ControlOperation>,
    ) -> Result<(), ControlError> {
        self.replicas.get(&replica).ok_or(HostError::Down(replica))?.control(operation).await
    }

    /// Returns the statistics of each replica. Those of a replica that has stopped are empty.
    pub async fn stats(&self) -> Vec<ReplicaStats> {
        let (sender, mut received) = mpsc::unbounded_channel();
        let mut all = Vec::new();
        for replica in self.replicas.keys().copied() {
            self.control(replica, ControlOperation::Stats(sender.clone())).await.ok();
            all.push(received.try_recv().unwrap_or_default());
        }
        all
    }

    /// Stops all replicas and waits for the end of their tasks.
    pub async fn shutdown(&self) {
        self.context.tasks.shutdown().await;
    }
}

/// Binds the configured or spare port of a replica, or else a free one. Also returns the endpoint.
fn bind(options: &ClusterOptions, id: ReplicaId) -> Result<(Port, String), StartError> {
    let listed = options.endpoints.iter().flatten().chain(&options.spare_endpoints).nth(id.index());
    let listener = listen(id, listed.map_or(LOOPBACK, String::as_str))?;
    let endpoint = listed.cloned().map_or_else(|| local(&listener), Ok)?;
    // Nobody has chosen this port, so no other process has a reason to call it.
    if options.endpoints.is_none() && options.access == AccessPolicy::Local {
        let private = listener.into_private();
        return Ok((private.map_err(|error| listen_error(id, endpoint.clone(), error))?, endpoint));
    }
    Ok((options.restrict_access(id, &endpoint, listener)?, endpoint))
}

fn local(listener: &Port) -> Result<String, StartError> {
    match listener.address() {
        Ok(address) => Ok(address.to_string()),
        Err(source) => {
            let endpoint = LOOPBACK.to_owned();
            Err(StartError::Listen { replica: ReplicaId(0), endpoint, source })
        }
    }
}

/// Any free port of the loopback interface.
const LOOPBACK: &str = "127.0.0.1:0";
