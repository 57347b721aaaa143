//! The options of a cluster, and the reasons why it cannot start.

use std::io;
use std::num::NonZeroU64;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crate::admission::RejectionReporter;
use crate::net::listen::{ListenAddress, Port};
use crate::net::peers::handshake::LogIncarnation;
use crate::net::service::bounds::Limits;
use crate::replica::memory::default_quota;
use crate::security::credentials::{AccessPolicy, Credentials};
use crate::security::identity::PeerIdentity;
use crate::storage::error::StorageError;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::filter::Filter;
use epaxos_observe::network::links::{Delay, PerLink};
use epaxos_observe::network::topology::Topology;
use epaxos_protocol::replica::{
    ASK_AFTER, HOLD_AFTER, Options as ReplicaOptions, ReplyOn, Timeouts,
};
use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::rules::Rules;
use epaxos_protocol::rules::removed::RemovedRule;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::terms::command::Key;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;
use epaxos_protocol::util::thresholds::Thresholds;

/// The options of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the options are independent")]
pub struct ClusterOptions {
    /// The number of replicas, one of [`CLUSTER_SIZES`].
    pub replicas: usize,
    /// The endpoint of each replica, as `host:port`. `None` chooses free ports of the loopback
    /// interface. With the default [`access`](Self::access), those serve only this process.
    pub endpoints: Option<Vec<String>>,
    /// The endpoints that follow those, for replicas that a cluster in one process adds.
    pub spare_endpoints: Vec<String>,
    /// Whether a replica first asks only as many other replicas as a quorum needs.
    pub thrifty: bool,
    /// The peers that a thrifty replica prefers.
    pub quorum_order: QuorumOrder,
    /// See [`ReplicaOptions::adaptive_timeouts`].
    pub adaptive_timeouts: bool,
    /// See [`ReplicaOptions::single_acceptor`].
    pub single_acceptor: bool,
    /// See [`ReplicaOptions::hold_after`].
    pub hold_after: Option<NonZeroU64>,
    /// See [`ReplicaOptions::resumes_snapshots`].
    pub resumes_snapshots: bool,
    /// The sites of the replicas. The gates delay each message by the distance.
    pub topology: Option<Arc<Topology>>,
    /// The time that every message between replicas takes.
    pub delay: Option<Delay>,
    /// The percentage of these messages that is lost.
    pub loss: Option<u32>,
    /// Whether waiting proposals form batches.
    pub batch: bool,
    /// Whether the commands of the monitor or the script get one instance each even so. A burst of more
    /// than a thousand commands is an exception.
    pub separate_commands: bool,
    /// The event after which a replica answers its clients.
    pub reply_on: ReplyOn,
    /// The delay of every Commit message at its receiver. `None` means no delay.
    pub commit_delay: Option<Duration>,
    /// The time after which a replica recovers an undecided instance of another replica. `None`
    /// disables recovery. The actual time is at least twice `commit_delay`, so that delayed Commits
    /// arrive first.
    pub recover_after: Option<Duration>,
    /// See [`ReplicaOptions::ask_after`]. The actual time is at least twice `commit_delay`, too.
    pub ask_after: Option<Duration>,
    /// The random seed for timeouts that must differ between replicas, and for message loss,
    /// duplicates and delays.
    pub seed: u64,
    /// How much of its log each replica retains.
    pub retention: Retention,
    /// See [`ReplicaOptions::thresholds`].
    pub thresholds: Thresholds,
    /// The rules of the protocol.
    pub rules: &'static Rules,
    /// Whether the cluster starts paused.
    pub paused: bool,
    /// The incarnation of the replicas. `None` chooses a random one.
    pub incarnation: Option<LogIncarnation>,
    /// The folder in which each replica stores its state. `None` keeps the state in memory.
    pub data: Option<PathBuf>,
    /// Whether a replica in its own process waits to join a running cluster, unless it has taken part in one.
    pub join: bool,
    /// The address at which a replica in its own process listens. `None` stands for its endpoint.
    pub listen: Option<ListenAddress>,
    /// Who may connect to the replicas.
    pub access: AccessPolicy,
    /// The resource limits for the clients of each replica.
    pub limits: Limits,
    /// The size of the store above which a replica refuses writes that let it grow, in bytes.
    pub max_store_bytes: Option<u64>,
    /// A replica and a key. The replica panics once, when it first receives a command on this key.
    /// For tests of crash handling.
    pub panic_at: Option<(ReplicaId, Key)>,
    /// How long the conditions and the crashes of a vanished monitor last.
    pub monitor_timeout: Duration,
    /// Receives a sentence for each rejection by another replica. `None` logs it as a warning.
    pub on_rejection: Option<RejectionReporter>,
}

impl ClusterOptions {
    /// Returns the defaults of `epaxos-tui replica`, for a cluster of `replicas`. The data folder is `data`.
    pub fn new(replicas: usize) -> Self {
        Self {
            batch: true,
            hold_after: Some(HOLD_AFTER),
            resumes_snapshots: true,
            max_store_bytes: default_quota(),
            data: Some("data".into()),
            ..Self::embedded(replicas)
        }
    }

    /// Returns the defaults of a cluster in one process, whose steps a user follows. Its replicas form no
    /// batches, hold no commands back, have no quota, and keep their state in memory.
    pub fn embedded(replicas: usize) -> Self {
        Self {
            replicas,
            endpoints: None,
            spare_endpoints: Vec::new(),
            thrifty: true,
            quorum_order: QuorumOrder::Ring,
            adaptive_timeouts: false,
            single_acceptor: false,
            hold_after: None,
            resumes_snapshots: false,
            topology: None,
            delay: None,
            loss: None,
            batch: false,
            separate_commands: false,
            reply_on: ReplyOn::default(),
            commit_delay: None,
            recover_after: Timeouts::default().recover,
            ask_after: Some(ASK_AFTER),
            seed: 0,
            retention: Retention::default(),
            thresholds: Thresholds::default(),
            rules: &Rules::STANDARD,
            paused: false,
            incarnation: None,
            data: None,
            join: false,
            listen: None,
            access: AccessPolicy::default(),
            limits: Limits::default(),
            max_store_bytes: None,
            panic_at: None,
            monitor_timeout: Duration::from_secs(30),
            on_rejection: None,
        }
    }

    /// Returns the initial network conditions.
    pub fn network_conditions(&self) -> NetworkConditions {
        let commits = Filter { kind: Some(MessageKind::Commit), ..Filter::default() };
        let delay = self.commit_delay.map(|delay| (commits, Delay::fixed(delay)));
        let delays = delay.into_iter().collect();
        let mut link_delays = PerLink::default();
        link_delays.set(None, self.delay.unwrap_or_default());
        let mut loss = PerLink::default();
        loss.set(None, self.loss.unwrap_or(0));
        NetworkConditions {
            paused: self.paused,
            delays,
            link_delays,
            loss,
            topology: self.topology.clone(),
            seed: self.seed,
            ..NetworkConditions::default()
        }
    }

    /// Checks that a replica may accept connections at `listener`, and that the certificate is its
    /// own. Returns the listener, which then admits only whom the policy permits.
    pub(crate) fn restrict_access(
        &self,
        replica: ReplicaId,
        endpoint: &str,
        listener: Port,
    ) -> Result<Port, StartError> {
        match &self.access {
            AccessPolicy::Certificates(Credentials { identity, .. })
                if *identity != PeerIdentity::Replica(replica) =>
            {
                Err(StartError::Certificate { replica, found: identity.clone() })
            }
            AccessPolicy::Certificates(_) | AccessPolicy::Everyone => Ok(listener),
            AccessPolicy::Local => {
                if !listener.address().is_ok_and(|at| at.ip().to_canonical().is_loopback()) {
                    return Err(StartError::Insecure { replica, endpoint: endpoint.to_owned() });
                }
                listener
                    .without_other_users()
                    .map_err(|cause| StartError::UnknownCallers { replica, cause })
            }
        }
    }

    /// Returns the configuration of a cluster whose replicas listen at `endpoints`.
    pub fn config(&self, endpoints: Vec<String>) -> Result<ClusterConfig, StartError> {
        if !CLUSTER_SIZES.contains(&self.replicas) {
            return Err(StartError::Size(self.replicas));
        }
        let (expected, found) = (self.replicas, endpoints.len());
        if expected != found {
            return Err(StartError::EndpointCount { expected, found });
        }
        if let Some(removed) = RemovedRule::of(self.rules) {
            return Err(StartError::Listen {
                replica: ReplicaId(0),
                endpoint: endpoints[0].clone(),
                source: io::Error::new(io::ErrorKind::Unsupported, removed.refusal()),
            });
        }
        let delayed = self.commit_delay.unwrap_or_default().saturating_mul(2);
        let recover = self.recover_after.map(|after| after.max(delayed));
        let options = ReplicaOptions {
            timeouts: Timeouts { recover, ..Timeouts::default() }.patient(),
            thrifty: self.thrifty,
            quorum_order: self.quorum_order,
            adaptive_timeouts: self.adaptive_timeouts,
            single_acceptor: self.single_acceptor,
            hold_after: self.hold_after,
            resumes_snapshots: self.resumes_snapshots,
            ask_after: self.ask_after.map(|after| after.max(delayed).max(ASK_AFTER)),
            reply_on: self.reply_on,
            seed: self.seed,
            retention: self.retention,
            thresholds: self.thresholds,
            rules: self.rules,
            ..ReplicaOptions::new(ReplicaId(0), self.replicas)
        };
        Ok(ClusterConfig { options, batch: self.batch, endpoints, external: false })
    }
}

/// The reason why a cluster or a replica could not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The cluster size is invalid.
    #[error("a cluster has 3, 5, 7 or 9 replicas, not {0}")]
    Size(usize),
    /// The number of endpoints differs from the number of replicas.
    #[error("{expected} replicas need {expected} endpoints, not {found}")]
    EndpointCount {
        /// The number of replicas.
        expected: usize,
        /// The number of endpoints.
        found: usize,
    },
    /// The cluster does not contain the replica.
    #[error("the cluster has {1} replicas and no {0}")]
    Replica(ReplicaId, usize),
    /// An endpoint is not `host:port`.
    #[error("\"{endpoint}\" is not an address such as localhost:7000")]
    Endpoint {
        /// The invalid endpoint.
        endpoint: String,
    },
    /// Another process listens at the endpoint.
    #[error(
        "{replica} cannot listen at {endpoint}: the port is in use, perhaps by another cluster"
    )]
    PortInUse {
        /// The replica.
        replica: ReplicaId,
        /// Its endpoint.
        endpoint: String,
    },
    /// The endpoint has an address of another host.
    #[error(
        "{replica} cannot listen at {endpoint}: this host does not have the address; check --id, or \
         choose another address with --listen"
    )]
    OtherHost {
        /// The replica.
        replica: ReplicaId,
        /// Its endpoint.
        endpoint: String,
    },
    /// The system refuses to listen at the endpoint for another reason.
    #[error("{replica} cannot listen at {endpoint}: {source}")]
    Listen {
        /// The replica.
        replica: ReplicaId,
        /// Its endpoint.
        endpoint: String,
        /// The cause.
        source: io::Error,
    },
    /// The replica would be open to every process that reaches its address.
    #[error(
        "{replica} would listen at {endpoint} without TLS, so every process that reaches this \
         address could read and change the data; use --tls-ca, --tls-cert and --tls-key, or \
         --insecure on a network that you trust"
    )]
    Insecure {
        /// The replica.
        replica: ReplicaId,
        /// Its endpoint.
        endpoint: String,
    },
    /// The system does not tell which user has opened a connection.
    #[error(
        "this system does not tell {replica} which user calls it ({cause}), so every user could read and change \
         the data; use --tls-ca, --tls-cert and --tls-key, or --insecure on a machine that you trust"
    )]
    UnknownCallers {
        /// The replica.
        replica: ReplicaId,
        /// Why it could not ask.
        cause: io::Error,
    },
    /// The certificate belongs to another process.
    #[error("the certificate of --tls-cert belongs to {found}, not to epaxos://replica/{}", replica.index())]
    Certificate {
        /// The replica.
        replica: ReplicaId,
        /// The owner of the certificate.
        found: PeerIdentity,
    },
    /// The certificate lacks the host of the replica in the configuration.
    #[error(
        "the certificate of --tls-cert is not valid for the host {0}, so no process could connect; \
         issue it for this configuration with 'epaxos-tui certs DIR --config FILE --renew'"
    )]
    CertificateHost(String),
    /// The system did not provide the random number for an incarnation.
    #[error("cannot get a random number from the system: {0}")]
    Random(String),
    /// The stored state cannot be read.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The data folder has the state of some replicas only.
    #[error(
        "{} does not contain the state of {replica}, but that of other replicas; restore it, or \
         use an empty directory",
        folder.display()
    )]
    MissingData {
        /// The replica without a file.
        replica: ReplicaId,
        /// The folder.
        folder: PathBuf,
    },
    /// The tokio runtime could not start.
    #[error("cannot start a runtime: {0}")]
    Runtime(io::Error),
}

pub(crate) fn check_address(endpoint: &str) -> Result<(), StartError> {
    match endpoint.rsplit_once(':') {
        Some((host, port)) if !host.is_empty() && port.parse::<u16>().is_ok() => Ok(()),
        _ => Err(StartError::Endpoint { endpoint: endpoint.to_owned() }),
    }
}

/// Binds the port of a replica.
pub(crate) fn listen(replica: ReplicaId, endpoint: &str) -> Result<Port, StartError> {
    let endpoint_name = || endpoint.to_owned();
    check_address(endpoint)?;
    Port::at(endpoint).map_err(|error| listen_error(replica, endpoint_name(), error))
}

/// Explains why a replica cannot listen at `endpoint`.
pub(crate) fn listen_error(replica: ReplicaId, endpoint: String, source: io::Error) -> StartError {
    match source.kind() {
        io::ErrorKind::AddrInUse => StartError::PortInUse { replica, endpoint },
        io::ErrorKind::AddrNotAvailable => StartError::OtherHost { replica, endpoint },
        _ => StartError::Listen { replica, endpoint, source },
    }
}
