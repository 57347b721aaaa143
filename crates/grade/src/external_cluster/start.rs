//! Starts external replicas, or connects to running ones.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use tokio::sync::mpsc;

use crate::calls::Calls;
use crate::external_cluster::{
    Dialling, ExternalCluster, ExternalClusterOptions, InboxItem, StartedReplicas,
};
use crate::inferred_events::InferredEvents;
use crate::processes::{Notify, Processes, StartCommand};
use crate::proxies::Proxies;
use crate::rules::{Rules, Scope};
use epaxos_analysis::check::DecisionChecker;
use epaxos_files::config::Endpoint;
use epaxos_observe::control::cluster::Proposer;
use epaxos_observe::control::gate::Gate;
use epaxos_observe::control::load::LoadGenerator;
use epaxos_observe::control::proposals::Proposals;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::view::View;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_server::net::client::Connection;
use epaxos_server::net::peers::liveness::Distance;

impl ExternalCluster {
    /// Starts the replicas of a cluster, or connects to running ones.
    pub fn start(
        options: &ExternalClusterOptions,
        config: ClusterConfig,
        scope: Scope,
        notify: Notify,
    ) -> Result<Self, String> {
        let mut cluster = Self::prepare(options, config, scope)?;
        cluster.start_replicas(Dialling::AtStart, notify)?;
        // The replicas may send messages at the start.
        cluster.listen(None, options.quiet);
        Ok(cluster)
    }

    /// Returns a cluster whose replicas have yet to start.
    pub(crate) fn prepare(
        options: &ExternalClusterOptions,
        config: ClusterConfig,
        scope: Scope,
    ) -> Result<Self, String> {
        let mut cluster = Self::without_replicas(config, scope, options.quiet)?;
        let connect = |endpoint: &Endpoint| {
            let _runtime = cluster.runtime.enter();
            let address = endpoint.to_string();
            let connection = match (&options.start, &options.credentials) {
                // The time limits of a network would end the calls to a replica that is only busy.
                (Some(_), None) => Connection::at_distance(&address, Distance::SameProcess),
                (_, credentials) => Connection::new(&address, credentials.as_ref()),
            };
            connection.ok_or_else(|| format!("\"{address}\" is not an address"))
        };
        cluster.connections = options.endpoints.iter().map(connect).collect::<Result<_, _>>()?;
        if let Some(command) = &options.start {
            cluster.started = Some(cluster.prepare_replicas(command, options)?);
        } else {
            // Running replicas may already know requests under the default client name.
            let since = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos();
            cluster.proposer = Proposer::with_name(&format!("grade-{since}"));
            cluster.load = LoadGenerator::numbered(since);
        }
        Ok(cluster)
    }

    /// Returns a cluster whose replicas have ended after these events. A monitor can look at it.
    pub fn ended(config: ClusterConfig, events: Vec<ClusterEvent>) -> Result<Self, String> {
        let mut cluster = Self::without_replicas(config, Scope::Lesson, Duration::ZERO)?;
        for event in events {
            cluster.publish(event);
        }
        let paused = NetworkConditions { paused: true, ..cluster.view.conditions.clone() };
        cluster.publish(ClusterEvent::Conditions(paused));
        Ok(cluster)
    }

    /// Starts the replicas that do not run yet. Corrects the assumption about their dialling, so that the
    /// next start need not wait for it in vain.
    pub(crate) fn start_replicas(
        &mut self,
        assumed: Dialling,
        notify: Notify,
    ) -> Result<Dialling, String> {
        let Some(StartedReplicas { processes, proxies, dialling, .. }) = &mut self.started else {
            return Ok(assumed);
        };
        proxies.listen_for(self.view.ids().collect())?;
        processes.start_all(notify)?;
        for id in self.view.ids() {
            proxies.open_links(id).map_err(|reason| reason + &processes.start_errors(id))?;
        }
        if assumed == Dialling::OnDemand || !proxies.wait_for_all_dials() {
            *dialling = Dialling::OnDemand;
        }
        if self.view.log.is_empty() {
            self.began = Instant::now();
        }
        Ok(*dialling)
    }

    /// Starts some replicas, whose connections to the others are refused. Returns whether they are ready for
    /// requests: a replica may also wait for all its peers first.
    pub(crate) fn start_some(
        &mut self,
        early: ReplicaSet,
        dialling: Dialling,
    ) -> Result<bool, String> {
        let StartedReplicas { processes, proxies, .. } = self.started()?;
        proxies.listen_for(early)?;
        Ok(processes.start_some(early)?
            && proxies.open_links_among(early, READY_LIMIT)?
            && (dialling == Dialling::OnDemand || proxies.wait_for_dials(early, READY_LIMIT)))
    }

    fn prepare_replicas(
        &self,
        command: &StartCommand,
        options: &ExternalClusterOptions,
    ) -> Result<StartedReplicas, String> {
        let outbox = self.outbox.clone();
        // The cluster may have been dropped.
        let observer = Arc::new(move |seen| drop(outbox.send(InboxItem::Observation(seen))));
        let proxies = Proxies::new(self.runtime.handle(), &options.endpoints, observer)?;
        let processes = Processes::new(command, &proxies.configurations, options.logs.as_deref())?;
        let gates = vec![Gate::new(NetworkConditions::default()); options.endpoints.len()];
        Ok(StartedReplicas { processes, proxies, gates, dialling: Dialling::AtStart })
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
            has_content: scope != Scope::Messages,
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
            proposals: Proposals::default(),
            open: BTreeMap::new(),
            clients: BTreeMap::new(),
            first_refusal: None,
            trace: Vec::new(),
            reports: Vec::new(),
            began: Instant::now(),
            quiet,
            runtime,
        })
    }
}

/// How long replicas that listen may take to serve, or to dial, before they count as waiting for a peer.
const READY_LIMIT: Duration = Duration::from_millis(500);
