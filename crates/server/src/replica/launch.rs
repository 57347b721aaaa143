//! Starts replicas: their storage, event loop, gRPC services and links.

use std::io;
use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use tokio::sync::{mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;
use tracing::{error, info};

use crate::admission::{PeerAdmission, RejectionReporter, StoredPast};
use crate::net::client::members::is_dialable;
use crate::net::formats::convert::MessageCodec;
use crate::net::listen::Port;
use crate::net::monitor::MonitorHost;
use crate::net::peers::handshake::history::{Footprint, Starts};
use crate::net::peers::handshake::{Hello, LogIncarnation};
use crate::net::peers::liveness::Distance;
use crate::net::server::{Incoming, Service, serve};
use crate::net::service::bounds::Limits;
use crate::net::service::health::Health;
use crate::replica::breakpoints::StopSignal;
use crate::replica::clock;
use crate::replica::clock::Clock;
use crate::replica::driver::{
    ControlOperation, ControlRequest, Driver, DriverConfig, DriverStorage,
};
use crate::replica::event_throttle::Subscriber;
use crate::replica::handle::ReplicaHandle;
use crate::replica::links::{Configured, Linker, UNKNOWN};
use crate::replica::locator::Locator;
use crate::replica::options::{ClusterOptions, StartError};
use crate::replica::sessions::MonitorSessions;
use crate::replica::storage_thread::StorageThread;
use crate::replica::tasks::Tasks;
use crate::security::credentials::Credentials;
use crate::storage::identity::StorageIdentity;
use crate::storage::replica_storage::{ReplicaStorage, StorageChanges};
use crate::world;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::host::{Restartable, panic_message};
use epaxos_protocol::replica::{Options, StoredState};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::Key;
use epaxos_protocol::terms::epoch;
use epaxos_protocol::terms::epoch::Membership;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::{Quorums, ReplicaSet};

/// The input queue of an event loop.
type Queue = mpsc::Sender<Incoming<ControlRequest>>;

/// The parts that all replicas of a cluster share.
#[derive(Debug)]
pub(crate) struct ClusterContext {
    pub config: ClusterConfig,
    pub conditions: NetworkConditions,
    pub limits: Limits,
    pub max_store_bytes: Option<u64>,
    /// The credentials for TLS, if the replicas use it.
    pub credentials: Option<Credentials>,
    pub panic_at: Option<(ReplicaId, Key)>,
    pub monitor_timeout: Duration,
    /// The clock with which a replica starts.
    pub clock: Clock,
    pub subscriber: Option<Subscriber>,
    /// The signal that stops all replicas at a breakpoint.
    pub stop_signal: Arc<StopSignal>,
    /// The incarnation of every replica that has no data folder.
    pub incarnation: LogIncarnation,
    /// A number that no other process has.
    pub process: u128,
    /// The folder in which the replicas store their state.
    pub data: Option<PathBuf>,
    /// Whether the replicas run in one process or in several.
    pub distance: Distance,
    /// Receives a sentence for each rejection by another replica.
    pub on_rejection: RejectionReporter,
    /// The endpoints that count unless an epoch has others.
    pub configured: Configured,
    /// See [`ClusterOptions::join`].
    pub joins: bool,
    /// The options of a replica that chooses itself where it listens.
    pub listening: Option<ClusterOptions>,
    pub tasks: Tasks,
}

impl ClusterContext {
    /// Creates the shared parts of a cluster with these options, whose replicas listen at
    /// `endpoints`. The clocks start now.
    pub(crate) fn new(
        options: &ClusterOptions,
        endpoints: Vec<String>,
        subscriber: Option<Subscriber>,
    ) -> Result<Self, StartError> {
        Ok(Self {
            configured: Configured::new(&endpoints),
            joins: false,
            listening: None,
            config: options.config(endpoints)?,
            conditions: options.network_conditions(),
            limits: options.limits.clone(),
            max_store_bytes: options.max_store_bytes,
            credentials: options.access.credentials().cloned(),
            panic_at: options.panic_at.clone(),
            monitor_timeout: options.monitor_timeout,
            clock: Clock::new(clock::present(), options.paused),
            subscriber,
            stop_signal: Arc::default(),
            incarnation: options.incarnation.map_or_else(random_incarnation, Ok)?,
            process: random_incarnation()?.0,
            data: options.data.clone(),
            distance: Distance::SameProcess,
            on_rejection: options.on_rejection.clone().unwrap_or_default(),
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

    /// Sets the configured endpoint of an ID, for all replicas of this process.
    pub(crate) fn configure(&self, id: ReplicaId, endpoint: String) {
        self.configured.set(id, endpoint);
    }

    /// Returns the options of replica `id`, before it knows an epoch.
    fn options(&self, id: ReplicaId) -> Options {
        let quorums = Quorums::new(self.config.replicas().max((id.index() + 1) | 1));
        Options { id, quorums, ..self.config.options.clone() }
    }

    /// Opens the storage of replica `id`, and reads its state. With an incarnation, an unused one begins to
    /// join.
    fn open_storage(
        &self,
        id: ReplicaId,
        folder: &Path,
        joins_as: Option<epoch::Incarnation>,
    ) -> Result<OpenStorage, StartError> {
        let LogIncarnation(incarnation) = self.incarnation;
        let replicas = self.options(id).quorums.replicas();
        let identity = StorageIdentity { replica: id, replicas, incarnation };
        let mut storage = ReplicaStorage::open(folder, identity)?;
        // A replica that has never accepted a peer has never voted.
        if let Some(incarnation) = joins_as
            && storage.peers()?.is_empty()
            && storage.starts().origin.is_none()
            && storage.membership()?.is_none()
        {
            let mut host =
                Restartable::<Store>::new(Options { journaled: true, ..self.options(id) });
            host.wipe(incarnation);
            let entries = vec![host.take_journal_entry()];
            storage.write(&StorageChanges { entries, ..Default::default() })?;
        }
        let state = storage.has_state().then(|| storage.load(&self.config.options)).transpose()?;
        let peers = storage.peers()?.into_iter();
        let peers = peers.map(|(id, incarnation)| (id, LogIncarnation(incarnation))).collect();
        let incarnation = LogIncarnation(storage.identity().incarnation);
        let mut starts = storage.starts();
        starts.add_own((random_incarnation()?.0 >> 96) as u32);
        // No peer may know a start that is not on the disk.
        storage.write(&StorageChanges { starts: Some(starts.clone()), ..Default::default() })?;
        let thread =
            StorageThread::start(storage, self.options(id)).map_err(StartError::Runtime)?;
        Ok(OpenStorage { incarnation, peers, starts, state, thread })
    }

    /// Returns the handshakes of replica `id`.
    fn admission(
        &self,
        id: ReplicaId,
        stored: Option<&OpenStorage>,
        queue: &Queue,
    ) -> PeerAdmission {
        let incarnation = stored.map_or(self.incarnation, |stored| stored.incarnation);
        let endpoint = |id| self.configured.get(id).unwrap_or_else(|| UNKNOWN.to_owned());
        let endpoints = ReplicaId::all(self.options(id).quorums.replicas()).map(endpoint).collect();
        let hello = Hello { replica: id, endpoints, incarnation };
        let past = stored.map(|stored| stored.past(id, queue));
        PeerAdmission::new(hello, self.on_rejection.clone(), past)
    }

    /// Starts replica `id`, which the others reach through `listener`. Without a stored state, one beyond the
    /// configuration waits to join. Call this on a runtime.
    pub(crate) fn start_replica(
        &self,
        id: ReplicaId,
        listener: Port,
    ) -> Result<ReplicaHandle, StartError> {
        let joins = self.joins || id.index() >= self.config.replicas();
        let joins_as = joins.then_some(epoch::Incarnation(self.process));
        let stored = self.data.as_ref().map(|folder| self.open_storage(id, folder, joins_as));
        let joins_as = joins_as.filter(|_| stored.is_none());
        self.start(id, listener, stored.transpose()?, joins_as)
    }

    /// Like [`start_replica`](Self::start_replica). The first step of the replica discards its state, and it
    /// waits to join with this incarnation.
    pub(crate) fn start_joiner(
        &self,
        id: ReplicaId,
        listener: Port,
        incarnation: epoch::Incarnation,
    ) -> Result<ReplicaHandle, StartError> {
        let stored =
            self.data.as_ref().map(|folder| self.open_storage(id, folder, Some(incarnation)));
        let stored = stored.transpose()?.map(|stored| OpenStorage { state: None, ..stored });
        self.start(id, listener, stored, Some(incarnation))
    }

    fn start(
        &self,
        id: ReplicaId,
        listener: Port,
        stored: Option<OpenStorage>,
        joins_as: Option<epoch::Incarnation>,
    ) -> Result<ReplicaHandle, StartError> {
        let Self { config, tasks, .. } = self;
        if let Some(endpoint) = config.endpoints.iter().find(|it| !is_dialable(it)) {
            return Err(StartError::Endpoint { endpoint: endpoint.clone() });
        }
        let (queue, incoming) = mpsc::channel(QUEUE_CAPACITY);
        let admission = self.admission(id, stored.as_ref(), &queue);
        if self.distance == Distance::SameProcess {
            admission.set_embedded();
        }
        let health = self.initial_health(id);
        let mut handle = ReplicaHandle::new(id, queue, self.limits.clone(), admission, health);
        handle.credentials.clone_from(&self.credentials);

        if let Some(subscriber) = &self.subscriber {
            handle.loss_subscribers.add(subscriber.clone());
        }
        let codec = match stored.as_ref().and_then(|stored| stored.state.as_ref()) {
            Some(state) => MessageCodec::for_state(id, &state.durable),
            None if joins_as.is_some() => MessageCodec::any_size(id),
            None => MessageCodec { me: id, replicas: config.replicas() },
        };
        let second = stored.as_ref().and_then(|stored| self.listen_as_stored(id, stored));
        let panic_at = self.panic_at.as_ref().filter(|(at, _)| *at == id);
        let mut driver = Driver::new(DriverConfig {
            options: self.options(id),
            batch: config.batch,
            queue: incoming,
            links: Vec::new(),
            conditions: self.conditions.clone(),
            server_mode: self.distance == Distance::Network,
            clock: self.clock.clone(),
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
        let endpoint = self.configured.get(id).unwrap_or_default();
        let ports: Vec<_> = [(listener, endpoint)].into_iter().chain(second).collect();
        let listening =
            ports.iter().filter(|_| self.listening.is_some()).map(|(_, at)| at.clone()).collect();
        driver.connect(self.linker(&handle, codec, listening), handle.vitals.clone(), joins_as);
        tasks.track(supervise(driver.with_quota(self.max_store_bytes), tasks.cancel.clone()));
        tasks.spawn(handle.clone().track_rejections());
        for (listener, endpoint) in ports {
            info!("{id} listens at {endpoint}");
            let failed = |source| StartError::Listen { replica: id, endpoint, source };
            self.serve(&handle, codec, listener).map_err(failed)?;
        }
        Ok(handle)
    }

    /// Also listens at the endpoint in the stored epoch, if this host has it. The replica cannot tell which is
    /// outdated: its configuration, or, if it was moved while it was down, its epoch.
    fn listen_as_stored(&self, id: ReplicaId, stored: &OpenStorage) -> Option<(Port, String)> {
        let options = self.listening.as_ref()?;
        let endpoints = stored_endpoints(stored.state.as_ref()?.durable.membership(), id)?;
        let endpoint = endpoints.into_iter().nth(id.index());
        let endpoint = endpoint.filter(|it| Some(it) != self.configured.get(id).as_ref())?;
        let listener = Port::at(&endpoint).ok()?;
        Some((options.restrict_access(id, &endpoint, listener).ok()?, endpoint))
    }

    /// Starts the gRPC services of a replica.
    fn serve(
        &self,
        replica: &ReplicaHandle,
        codec: MessageCodec,
        listener: Port,
    ) -> io::Result<()> {
        let listener = listener.open(self.distance)?;
        let ReplicaHandle { queue, rejected, bounds, health, admission, .. } = replica.clone();
        let (health, handshake) = (health.subscribe(), Arc::new(admission));
        let cancel = self.tasks.cancel.clone();
        let sessions = MonitorSessions {
            replica: replica.clone(),
            config: self.config.clone().into(),
            process: self.process,
            timeout: self.monitor_timeout,
        };
        let monitors: Option<Arc<dyn MonitorHost>> = Some(Arc::new(sessions));
        let pulse = replica.vitals.pulse.clone();
        let service =
            Service { codec, queue, handshake, rejected, bounds, monitors, health, pulse, cancel };
        self.tasks.track(serve(listener, service, self.credentials.clone()));
        Ok(())
    }

    /// Returns what a replica needs to open its links.
    fn linker(
        &self,
        replica: &ReplicaHandle,
        codec: MessageCodec,
        listening: Vec<String>,
    ) -> Linker {
        let (unreachable, changes) = watch::channel(ReplicaSet::default());
        self.tasks.spawn(replica.clone().track_unreachable(changes));
        Linker {
            codec,
            distance: self.distance,
            credentials: self.credentials.clone(),
            configured: self.configured.clone(),
            admission: replica.admission.clone(),
            losses: replica.losses(),
            unreachable,
            tracker: self.tasks.tracker.clone(),
            cancel: self.tasks.cancel.clone(),
            open: Default::default(),
            locator: Locator::default(),
            listening,
        }
    }
}

/// Returns the endpoints in the last stored epoch that names the replica `id`, if that has them all.
pub(crate) fn stored_endpoints(own: &Membership, id: ReplicaId) -> Option<Vec<String>> {
    let epoch =
        own.decision().filter(|next| next.names(id, own.incarnation)).or(own.epoch.as_ref())?;
    epoch.members.iter().map(|it| Some(it.endpoint.clone()).filter(|it| !it.is_empty())).collect()
}

/// The open storage of a replica, with its contents.
struct OpenStorage {
    incarnation: LogIncarnation,
    /// The known incarnations of other replicas.
    peers: Vec<(ReplicaId, LogIncarnation)>,
    /// The known starts, with the present one.
    starts: Starts,
    /// `None` if the replica has never stored anything.
    state: Option<StoredState<Store>>,
    thread: StorageThread,
}

impl OpenStorage {
    /// Returns what lets the handshakes of replica `id` compare its data with what its peers know.
    fn past(&self, id: ReplicaId, queue: &Queue) -> StoredPast {
        let mut at_start = vec![Footprint::default(); REPLICAS_MAX];
        if let Some(StoredState { durable, reserved, .. }) = &self.state {
            at_start = Footprint::all_in(durable, id);
            at_start[id.index()].slots = durable.next_slot.max(*reserved);
        }
        // The event loop contains the handshakes, so a strong sender would keep its queue open for ever.
        let queue = queue.downgrade();
        let for_peers = self.thread.peers();
        let for_starts = self.thread.peers();
        StoredPast {
            peers: self.peers.clone(),
            starts: self.starts.clone(),
            at_start,
            footprints: Box::new(move || Box::pin(footprints(queue.upgrade()))),
            record_peers: Box::new(move |peers| {
                for_peers.set(
                    peers.into_iter().map(|(id, LogIncarnation(number))| (id, number)).collect(),
                );
            }),
            record_starts: Box::new(move |starts| for_starts.set_starts(starts)),
        }
    }
}

/// Asks the event loop with this queue for the footprints in its state.
async fn footprints(queue: Option<Queue>) -> Option<Vec<Footprint>> {
    let ((sender, mut footprints), (done, _doing)) =
        (mpsc::unbounded_channel(), oneshot::channel());
    let operation = ControlOperation::Footprints(sender);
    queue?.send(Incoming::Control(ControlRequest { operation, done })).await.ok()?;
    footprints.recv().await
}

/// Returns a random incarnation, which no other process has.
pub(crate) fn random_incarnation() -> Result<LogIncarnation, StartError> {
    world::random().map(LogIncarnation).map_err(|error| StartError::Random(error.to_string()))
}

/// Runs an event loop, and logs its end. The loop catches panics of the replica itself; this covers
/// unexpected ones.
pub(super) async fn supervise(driver: Driver, cancel: CancellationToken) {
    let id = driver.id();
    match AssertUnwindSafe(Box::pin(driver.run(cancel))).catch_unwind().await {
        Ok(()) => info!("{id} has stopped"),
        Err(panic) => {
            error!("{id} has failed and stopped: {}", panic_message(&*panic));
        }
    }
}

/// The capacity of the input queue of a replica. When it is full, peers and clients wait, and then
/// the outgoing queue of each peer fills up.
const QUEUE_CAPACITY: usize = 16 << 10;
