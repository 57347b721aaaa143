//! Starts external replicas, or connects to running ones.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use tokio::sync::mpsc;

use crate::config::Endpoint;
use crate::grade::calls::Calls;
use crate::grade::external_cluster::{
    Dialling, ExternalCluster, ExternalClusterOptions, InboxItem, StartedReplicas,
};
use crate::grade::inferred_events::InferredEvents;
use crate::grade::processes::{Processes, StartCommand};
use crate::grade::proxies::Proxies;
use crate::grade::rules::{Rules, Scope};
use epaxos_core::check::DecisionChecker;
use epaxos_core::control::cluster::Proposer;
use epaxos_core::control::gate::Gate;
use epaxos_core::control::load::LoadGenerator;
use epaxos_core::observe::cluster_event::{ClusterConfig, ClusterEvent};
use epaxos_core::observe::network::NetworkConditions;
use epaxos_core::observe::view::View;
use epaxos_protocol::id::ReplicaId;
use epaxos_server::net::client::Connection;

impl ExternalCluster {
    /// Starts the replicas of a cluster, or connects to running ones.
    pub fn start(options: &ExternalClusterOptions, config: ClusterConfig) -> Result<Self, String> {
        let mut cluster = Self::start_for(options, config, Scope::Lesson, &mut Dialling::AtStart)?;
        // The replicas may send messages at the start.
        cluster.listen(None, options.quiet);
        Ok(cluster)
    }

    /// Starts replicas that are judged in a scope. Corrects the assumption about their dialling, so that
    /// the next start need not wait for it in vain.
    pub(in crate::grade) fn start_for(
        options: &ExternalClusterOptions,
        config: ClusterConfig,
        scope: Scope,
        dialling: &mut Dialling,
    ) -> Result<Self, String> {
        let mut cluster = Self::without_replicas(config, scope, options.quiet)?;
        let connect = |endpoint: &Endpoint| {
            let _runtime = cluster.runtime.enter();
            let address = endpoint.to_string();
            let connection = Connection::with_tls(&address, options.credentials.as_ref());
            connection.ok_or_else(|| format!("\"{address}\" is not an address"))
        };
        cluster.connections = options.endpoints.iter().map(connect).collect::<Result<_, _>>()?;
        if let Some(command) = &options.start {
            cluster.started = Some(cluster.start_replicas(command, options, dialling)?);
        } else {
            // Running replicas may already know requests under the default client name.
            let since = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos();
            cluster.proposer = Proposer::with_name(&format!("grade-{since}"));
            cluster.load = LoadGenerator::numbered(since);
        }
        cluster.began = Instant::now();
        Ok(cluster)
    }

    /// Returns a cluster whose replicas have ended after these events. A monitor can look at it.
    pub(crate) fn ended(config: ClusterConfig, events: Vec<ClusterEvent>) -> Result<Self, String> {
        let mut cluster = Self::without_replicas(config, Scope::Lesson, Duration::ZERO)?;
        for event in events {
            cluster.publish(event);
        }
        let paused = NetworkConditions { paused: true, ..cluster.view.conditions.clone() };
        cluster.publish(ClusterEvent::Conditions(paused));
        Ok(cluster)
    }

    fn start_replicas(
        &self,
        command: &StartCommand,
        options: &ExternalClusterOptions,
        dialling: &mut Dialling,
    ) -> Result<StartedReplicas, String> {
        let outbox = self.outbox.clone();
        // The cluster may have been dropped.
        let observer = Arc::new(move |seen| drop(outbox.send(InboxItem::Observation(seen))));
        let mut proxies = Proxies::start(self.runtime.handle(), &options.endpoints, observer)?;
        let logs = options.logs.as_deref();
        let mut processes = Processes::new(command, &proxies.configurations, logs)?;
        processes.start_all()?;
        let replicas = options.endpoints.len();
        for id in ReplicaId::all(replicas) {
            proxies.open_links(id).map_err(|reason| reason + &processes.last_errors(id))?;
        }
        if *dialling == Dialling::AtStart && !proxies.wait_for_dials() {
            *dialling = Dialling::OnDemand;
        }
        let gates = vec![Gate::new(NetworkConditions::default()); replicas];
        Ok(StartedReplicas { processes, proxies, gates, dialling: *dialling })
    }

    fn without_replicas(
        config: ClusterConfig,
        scope: Scope,
        quiet: Duration,
    ) -> Result<Self, String> {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
        let runtime = runtime.map_err(|error| format!("cannot start threads: {error}"))?;
        let (outbox, inbox) = mpsc::unbounded_channel();
        let quorums = config.options.quorums;
        Ok(Self {
            view: View::new(ClusterConfig { external: true, ..config }),
            inbox,
            outbox,
            connections: Vec::new(),
            started: None,
            inferred: InferredEvents::default(),
            checker: DecisionChecker::new(quorums),
            calls: Calls::default(),
            rules: Rules::new(scope, quorums),
            findings: Vec::new(),
            originals: BTreeMap::new(),
            sent: vec![0; quorums.replicas()],
            sent_in_pause: BTreeMap::new(),
            carried: BTreeMap::new(),
            sleeping: false,
            proposer: Proposer::default(),
            load: LoadGenerator::default(),
            answers: Vec::new(),
            open: BTreeMap::new(),
            first_refusal: None,
            trace: Vec::new(),
            reports: Vec::new(),
            began: Instant::now(),
            quiet,
            runtime,
        })
    }
}
