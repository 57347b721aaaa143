//! Starts a live cluster, or attaches to one.

use std::sync::Arc;
use std::time::SystemTime;

use tokio::runtime::Runtime;
use tokio::sync::mpsc;

use crate::live::cluster::burst::BurstPace;
use crate::live::cluster::lockstep::Lockstep;
use crate::live::cluster::quiescence::Quiescence;
use crate::live::cluster::replicas::LiveReplicas;
use crate::live::cluster::{LiveCluster, LiveSubscribers};
use crate::live::embedded::EmbeddedCluster;
use crate::live::remote::{AttachError, AttachOptions, RemoteCluster};
use crate::net::client::members::is_dialable;
use crate::net::service::batching::Batching;
use crate::replica::clock::{self, Clock};
use crate::replica::event_throttle::Subscriber;
use crate::replica::options::{ClusterOptions, StartError};
use epaxos_observe::control::backlog::Backlog;
use epaxos_observe::control::cluster::Proposer;
use epaxos_observe::control::load::LoadGenerator;
use epaxos_observe::control::proposals::Proposals;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::view::View;
use epaxos_protocol::terms::epoch::Incarnation;

impl LiveCluster {
    /// Starts a cluster.
    ///
    /// In lockstep the gates stay closed: messages are delivered one at a time in the order of
    /// sending, and time passes only during `sleep`. A script then prints the same output every
    /// time, event for event, as in the simulator.
    pub fn start(options: &ClusterOptions, lockstep: bool) -> Result<LiveCluster, StartError> {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
        let runtime = runtime.map_err(StartError::Runtime)?;
        let (answer_sender, inbox) = mpsc::unbounded_channel();
        let paused = options.paused || lockstep;
        let started = ClusterOptions { paused, ..options.clone() };
        let subscriber = Subscriber::from(answer_sender.clone());
        let backlog = subscriber.backlog.clone();
        let cluster = EmbeddedCluster::start(&started, Some(subscriber), runtime.handle())?;
        // The stored states, with their members, are in the inbox once each replica has answered.
        runtime.block_on(cluster.stats());
        let clients = clients(options.data.is_some());
        let replicas = LiveReplicas::Embedded(cluster);
        let channels = (answer_sender, inbox, backlog);
        let mut live = Self::new(runtime, replicas, channels, clients, own_name());
        live.lockstep = lockstep.then(Lockstep::default);
        live.batching =
            if options.separate_commands { Batching::Refused } else { Batching::Allowed };
        live.receive(Report::Event(ClusterEvent::Conditions(options.network_conditions())));
        Ok(live)
    }

    /// Attaches to a cluster whose replicas run in other processes. They continue after
    /// [`LiveCluster::shutdown`].
    ///
    /// In lockstep, messages are delivered as in [`LiveCluster::start`]. The cluster must be paused.
    pub fn attach(options: &AttachOptions, lockstep: bool) -> Result<LiveCluster, AttachError> {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
        let runtime = runtime.map_err(|error| AttachError::Runtime(error.to_string()))?;
        let (answer_sender, inbox) = mpsc::unbounded_channel();
        let subscriber = Subscriber::from(answer_sender.clone());
        let backlog = subscriber.backlog.clone();
        let cluster = runtime.block_on(RemoteCluster::attach(options, subscriber))?;
        let conditions = cluster.initial_conditions().clone();
        if let Some(endpoint) = options.endpoints.iter().find(|it| !is_dialable(it)) {
            return Err(AttachError::Endpoint(endpoint.clone()));
        }
        let clients = clients(!lockstep);
        let replicas = LiveReplicas::Remote(cluster);
        let channels = (answer_sender, inbox, backlog);
        let name = options.name.as_str().into();
        let mut live = Self::new(runtime, replicas, channels, clients, name);
        live.lockstep = lockstep.then(Lockstep::default);
        let conditions = NetworkConditions { paused: conditions.paused && !lockstep, ..conditions };
        live.receive(Report::Event(ClusterEvent::Conditions(conditions)));
        Ok(live)
    }

    fn new(
        runtime: Runtime,
        replicas: LiveReplicas,

        (answer_sender, inbox, backlog): Channels,
        (proposer, load): (Proposer, LoadGenerator),
        name: Arc<str>,
    ) -> LiveCluster {
        let mut live = LiveCluster {
            view: View::new(replicas.config().clone()),
            runtime,
            replicas,
            name,
            connections: Default::default(),
            last_wipe: Incarnation::FOUNDER,
            room_check: None,
            inbox,
            answer_sender,
            backlog,
            quiescence: Quiescence::default(),
            answers: Vec::new(),
            proposals: Proposals::default(),
            awaited: Vec::new(),
            refusal: None,
            burst: BurstPace::default(),
            proposer,
            batching: Batching::Refused,
            load,
            load_clock: Clock::new(clock::present(), false),
            lockstep: None,
            subscribers: LiveSubscribers::default(),
        };
        live.connect_clients(live.replicas.ids());
        live
    }
}

/// The ends of the channel for reports, and the backlog.
type Channels = (mpsc::UnboundedSender<Report>, mpsc::UnboundedReceiver<Report>, Arc<Backlog>);

/// Returns a name for this monitor that no other one has.
pub fn own_name() -> Arc<str> {
    let user = std::env::var("USER").unwrap_or_else(|_| "a monitor".to_owned());
    format!("{user} (process {})", std::process::id()).into()
}

/// Returns the clients for the script and for the load. They have new names if the replicas may remember
/// the requests of earlier processes.
fn clients(has_history: bool) -> (Proposer, LoadGenerator) {
    if !has_history {
        return Default::default();
    }
    let since = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
    (Proposer::with_name(&format!("script-{since}")), LoadGenerator::numbered(since))
}
