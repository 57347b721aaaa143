//! Starts replicas: their storage, event loop, gRPC services and links.

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::{mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;
use tracing::{error, info};

use crate::net::bounds::Limits;
use crate::net::convert::MessageCodec;
use crate::net::handshake::admission::{
    PeerAdmission, PeerRecorder, RejectionReporter, StoredPast,
};
use crate::net::handshake::history::{Footprint, Starts};
use crate::net::handshake::{Hello, Incarnation};
use crate::net::health::Health;
use crate::net::link::PeerLink;
use crate::net::liveness::{Distance, enable_keep_alive};
use crate::net::monitor::MonitorHost;
use crate::net::reachability::Contact;
use crate::net::server::{Incoming, Service, serve};
use crate::node::breakpoints::StopSignal;
use crate::node::clock;
use crate::node::clock::Clock;
use crate::node::driver::{ControlOperation, ControlRequest, Driver, DriverConfig, DriverStorage};
use crate::node::event_throttle::Subscriber;
use crate::node::monitor::session::MonitorSessions;
use crate::node::options::{ClusterOptions, StartError};
use crate::node::replica_handle::ReplicaHandle;
use crate::node::storage_thread::StorageThread;
use crate::node::tasks::Tasks;
use crate::security::credentials::Credentials;
use crate::storage::identity::StorageIdentity;
use crate::storage::replica_storage::{ReplicaStorage, StorageChanges};
use epaxos_core::observe::cluster_event::ClusterConfig;
use epaxos_core::observe::network::NetworkConditions;
use epaxos_protocol::command::Key;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::kv::Store;
use epaxos_protocol::quorum::ReplicaSet;
use epaxos_protocol::replica::{Options, StoredState};

/// The parts that all replicas of a cluster share.
#[derive(Debug)]
pub(super) struct ClusterContext {
    pub config: ClusterConfig,
    pub conditions: NetworkConditions,
    pub limits: Limits,
    pub max_store_bytes: Option<u64>,
    /// The credentials for TLS, if the replicas use it.
    pub credentials: Option<Credentials>,
    pub panic_at: Option<(ReplicaId, Key)>,
    pub monitor_timeout: Duration,
    pub start: Instant,
    pub subscriber: Option<Subscriber>,
    /// The signal that stops all replicas at a breakpoint.
    pub stop_signal: Arc<StopSignal>,
    /// The incarnation of every replica that has no data folder.
    pub incarnation: Incarnation,
    /// A number that no other process has.
    pub process: u128,
    /// The folder in which the replicas store their state.
    pub data: Option<PathBuf>,
    /// Whether the replicas run in one process or in several.
    pub distance: Distance,
    /// Receives a sentence for each rejection by another replica.
    pub on_rejection: RejectionReporter,
    pub tasks: Tasks,
}

impl ClusterContext {
    /// Creates the shared parts of a cluster with these options, whose replicas listen at
    /// `endpoints`. The clocks start now.
    pub fn new(
        options: &ClusterOptions,
        endpoints: Vec<String>,
        subscriber: Option<Subscriber>,
    ) -> Result<Self, StartError> {
        Ok(Self {
            config: options.config(endpoints)?,
            conditions: options.network_conditions(),
            limits: options.limits.clone(),
            max_store_bytes: options.max_store_bytes,
            credentials: options.access.credentials().cloned(),
            panic_at: options.panic_at.clone(),
            monitor_timeout: options.monitor_timeout,
            start: clock::start(),
            subscriber,
            stop_signal: Arc::default(),
            incarnation: options.incarnation.map_or_else(random_incarnation, Ok)?,
            process: random_incarnation()?.0,
            data: options.data.clone(),
            distance: Distance::SameProcess,
            on_rejection: RejectionReporter::default(),
            tasks: Tasks::default(),
        })
    }

    /// Returns the health of replica `id` before anything is known about it. A replica within a
    /// monitor serves clients until the user stops it.
    fn initial_health(&self, id: ReplicaId) -> Health {
        match self.distance {
            Distance::SameProcess => Health::Ready,
            Distance::Network => Health::Unready(format!("{id} has just started").into()),
        }
    }

    /// Opens the storage of replica `id`, and reads its state.
    fn open_storage(&self, id: ReplicaId, folder: &Path) -> Result<OpenStorage, StartError> {
        let Incarnation(incarnation) = self.incarnation;
        let replicas = self.config.replicas();
        let identity = StorageIdentity { replica: id, replicas, incarnation };
        let mut storage = ReplicaStorage::open(folder, identity)?;
        let state = storage.has_state().then(|| storage.load(&self.config.options)).transpose()?;
        let peers = storage.peers()?.into_iter();
        let peers = peers.map(|(id, incarnation)| (id, Incarnation(incarnation))).collect();
        let incarnation = Incarnation(storage.identity().incarnation);
        let mut starts = storage.starts();
        starts.add_own(getrandom::u32().map_err(|error| StartError::Random(error.to_string()))?);
        // No peer may know a start that is not on the disk.
        storage.write(&StorageChanges { starts: Some(starts.clone()), ..Default::default() })?;
        let thread = StorageThread::start(storage, Options { id, ..self.config.options.clone() })
            .map_err(StartError::Runtime)?;
        Ok(OpenStorage { incarnation, peers, starts, state, thread })
    }

    /// Returns the handshakes of replica `id`.
    fn admission(&self, id: ReplicaId, stored: Option<&OpenStorage>) -> PeerAdmission {
        let incarnation = stored.map_or(self.incarnation, |stored| stored.incarnation);
        let endpoints = self.config.endpoints.clone().into();
        let hello = Hello { replica: id, endpoints, incarnation };
        let report = self.on_rejection.clone();
        let Some(stored) = stored else { return PeerAdmission::new(hello, report) };
        let storage = stored.thread.peers();
        let record = PeerRecorder::new(move |peers| {
            storage.set(peers.into_iter().map(|(id, Incarnation(number))| (id, number)).collect());
        });
        PeerAdmission::with_known_peers(hello, report, &stored.peers, record)
    }

    /// Starts replica `id`, which the others reach through `listener`. Call this on a runtime.
    pub fn start_replica(
        &self,
        id: ReplicaId,
        listener: TcpListener,
    ) -> Result<ReplicaHandle, StartError> {
        let Self { config, tasks: Tasks { tracker, cancel }, .. } = self;
        let endpoint = &config.endpoints[id.index()];
        let listening =
            |source| StartError::Listen { replica: id, endpoint: endpoint.clone(), source };
        listener.set_nonblocking(true).map_err(listening)?;
        let listener = tokio::net::TcpListener::from_std(listener).map_err(listening)?;

        enable_keep_alive(&listener, self.distance).map_err(listening)?;

        let stored = self.data.as_ref().map(|folder| self.open_storage(id, folder));
        let stored = stored.transpose()?;
        let admission = self.admission(id, stored.as_ref());
        if self.distance == Distance::SameProcess {
            admission.set_embedded();
        }
        let (queue, incoming) = mpsc::channel(QUEUE_CAPACITY);
        let health = self.initial_health(id);
        let handle = ReplicaHandle::new(id, queue, self.limits.clone(), admission, health);
        if let Some(stored) = &stored {
            stored.show_past(&handle, config.replicas());
        }
        if let Some(subscriber) = &self.subscriber {
            handle.loss_subscribers.add(subscriber.clone());
        }
        let codec = match stored.as_ref().and_then(|stored| stored.state.as_ref()) {
            Some(state) => MessageCodec::for_state(id, &state.durable),
            None => MessageCodec { me: id, replicas: config.replicas() },
        };
        let panic_at = self.panic_at.as_ref().filter(|(at, _)| *at == id);
        let driver = Driver::new(DriverConfig {
            options: Options { id, ..config.options.clone() },
            batch: config.batch,
            queue: incoming,
            links: self.links(&handle, codec)?,
            conditions: self.conditions.clone(),
            clock: Clock::new(self.start, self.conditions.paused),
            // Anonymous requests need new numbers after a process restart. If the state does not
            // survive the process, a constant makes runs reproducible.
            first_number: match self.distance {
                Distance::SameProcess if stored.is_none() => 0,
                _ => self.incarnation.first_number(),
            },
            subscriber: self.subscriber.clone(),
            stop_signal: self.stop_signal.clone(),
            panic_key: panic_at.map(|(_, key)| key.clone()),
            storage: stored.map(|OpenStorage { state, thread, .. }| DriverStorage {
                state,
                thread,
                admission: handle.admission.clone(),
            }),
        });
        tracker.spawn(supervise(driver.with_quota(self.max_store_bytes), cancel.clone()));
        tracker.spawn(cancel.clone().run_until_cancelled_owned(handle.clone().track_rejections()));
        tracker.spawn(cancel.clone().run_until_cancelled_owned(handle.clone().track_features()));
        let ReplicaHandle { queue, rejected, bounds, health, .. } = handle.clone();
        let health = health.subscribe();
        let handshake = Arc::new(handle.admission.clone());
        let (group, cancel) = (None, cancel.clone());
        let sessions = MonitorSessions {
            replica: handle.clone(),
            config: config.clone().into(),
            process: self.process,
            timeout: self.monitor_timeout,
        };
        let monitors: Option<Arc<dyn MonitorHost>> = Some(Arc::new(sessions));
        let service =
            Service { codec, queue, handshake, rejected, bounds, monitors, health, group, cancel };
        tracker.spawn(serve(listener, service, self.credentials.clone()));
        info!("{id} listens at {endpoint}");
        Ok(handle)
    }

    /// Returns a link to each other replica, and starts the writer tasks.
    fn links(
        &self,
        replica: &ReplicaHandle,
        codec: MessageCodec,
    ) -> Result<Vec<Option<PeerLink>>, StartError> {
        let (unreachable, changes) = watch::channel(ReplicaSet::default());
        self.tasks.spawn(replica.clone().track_unreachable(changes));
        let link = |(index, endpoint): (usize, &String)| {
            let to = ReplicaId::from_index(index);
            if to == replica.id {
                return Ok(None);
            }
            let (at, losses) = ((endpoint.as_str(), self.distance), replica.losses());
            let handshake = Arc::new(replica.admission.clone());
            let (mut link, mut writer) = PeerLink::new(codec, to, at, handshake, losses)
                .ok_or_else(|| StartError::Endpoint { endpoint: endpoint.clone() })?;
            if self.distance == Distance::Network {
                link.probe(&mut writer, Contact::new(to, unreachable.clone()));
            }
            let Tasks { tracker, cancel } = &self.tasks;
            let writer = writer.with_tls(self.credentials.as_ref());
            tracker.spawn(writer.run(cancel.clone()));
            Ok(Some(link))
        };
        self.config.endpoints.iter().enumerate().map(link).collect()
    }
}

/// The open storage of a replica, with its contents.
struct OpenStorage {
    incarnation: Incarnation,
    /// The known incarnations of other replicas.
    peers: Vec<(ReplicaId, Incarnation)>,
    /// The known starts, with the present one.
    starts: Starts,
    /// `None` if the replica has never stored anything.
    state: Option<StoredState<Store>>,
    thread: StorageThread,
}

impl OpenStorage {
    /// Lets the handshakes of the replica compare its data with what its peers know.
    fn show_past(&self, replica: &ReplicaHandle, replicas: usize) {
        let mut at_start = vec![Footprint::default(); replicas];
        if let Some(StoredState { durable, reserved, .. }) = &self.state {
            at_start = Footprint::all_in(durable, replica.id);
            at_start[replica.id.index()].slots = durable.next_slot.max(*reserved);
        }
        // The handle contains the handshakes, and a copy of it here would never be freed.
        let (queue, storage) = (replica.queue.downgrade(), self.thread.peers());
        let past = StoredPast {
            at_start,
            footprints: Box::new(move || Box::pin(footprints(queue.upgrade()))),
            record: Box::new(move |starts| storage.set_starts(starts)),
        };
        replica.admission.compare_past(self.starts.clone(), past);
    }
}

/// Asks the event loop with this queue for the footprints in its state.
async fn footprints(
    queue: Option<mpsc::Sender<Incoming<ControlRequest>>>,
) -> Option<Vec<Footprint>> {
    let ((sender, mut footprints), (done, _doing)) =
        (mpsc::unbounded_channel(), oneshot::channel());
    let operation = ControlOperation::Footprints(sender);
    queue?.send(Incoming::Control(ControlRequest { operation, done })).await.ok()?;
    footprints.recv().await
}

/// Returns a random incarnation, which no other process has.
fn random_incarnation() -> Result<Incarnation, StartError> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| StartError::Random(error.to_string()))?;
    Ok(Incarnation(u128::from_le_bytes(bytes)))
}

/// Runs an event loop in a separate task, so that a panic ends only this replica. The loop catches
/// panics of the replica itself; this covers unexpected ones.
pub(super) async fn supervise(driver: Driver, cancel: CancellationToken) {
    let id = driver.id();
    match tokio::spawn(driver.run(cancel)).await {
        Ok(()) => info!("{id} has stopped"),
        Err(failure) => error!("{id} has failed and stopped: {failure}"),
    }
}

/// The capacity of the input queue of a replica. When it is full, peers and clients wait, and then
/// the outgoing queue of each peer fills up.
const QUEUE_CAPACITY: usize = 16 << 10;
