//! A cluster whose replicas run in other processes.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until, timeout};

use crate::net::liveness::sleep_after_lookup;
use crate::net::monitor::MonitorHello;
use crate::node::driver::UserOperation;
use crate::node::event_throttle::Subscriber;
use crate::node::monitor::connection::{
    MonitorConnection, RemoteOperation, RemoteRequest, RequestResult, SessionItem,
};
use crate::node::monitor::merge::{Merge, MergeItem};
use crate::node::monitor::messages;
use crate::node::monitor::messages::Welcome;
use crate::node::tasks::Tasks;
use crate::security::credentials::Credentials;
use epaxos_core::control::error::ControlError;
use epaxos_core::control::pending_input::PendingInput;
use epaxos_core::control::request::Report;
use epaxos_core::observe::cluster_event::{ClusterConfig, ClusterEvent, Step};
use epaxos_core::observe::network::NetworkConditions;
use epaxos_protocol::id::ReplicaId;

/// How to attach to a cluster.
#[derive(Clone, Debug)]
pub struct AttachOptions {
    /// The address of each replica, as `host:port`.
    pub endpoints: Vec<String>,
    /// The credentials of an operator, if the replicas use TLS.
    pub credentials: Option<Credentials>,
    /// Whether the monitor cannot change anything.
    pub read_only: bool,
    /// The name under which other monitors see the changes of this one.
    pub name: String,
}

/// Why a monitor could not attach.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AttachError {
    /// No replica answers.
    #[error("no replica answers: {}", reasons(.0))]
    Unreachable(Vec<(ReplicaId, String)>),
    /// Two replicas belong to different clusters.
    #[error("{other} and {id} belong to different clusters")]
    Cluster {
        /// One replica.
        id: ReplicaId,
        /// The other one.
        other: ReplicaId,
    },
    /// An address is invalid.
    #[error("{0:?} is not an address")]
    Endpoint(String),
    /// The process cannot start threads.
    #[error("cannot start the runtime: {0}")]
    Runtime(String),
    /// The replicas belong to a cluster of another size.
    #[error("{id} belongs to a cluster of {found} replicas, but the configuration has {expected}")]
    Size {
        /// The replica.
        id: ReplicaId,
        /// The size of its cluster.
        found: usize,
        /// The size in the configuration.
        expected: usize,
    },
}

/// Returns each reason once, with its replicas.
fn reasons(failures: &[(ReplicaId, String)]) -> String {
    let mut parts: Vec<(String, &str)> = Vec::new();
    for (id, reason) in failures {
        match parts.iter_mut().find(|(_, known)| known == reason) {
            Some((ids, _)) => *ids = format!("{ids}, {id}"),
            None => parts.push((id.to_string(), reason)),
        }
    }
    let parts: Vec<_> = parts.iter().map(|(ids, reason)| format!("{ids}: {reason}")).collect();
    parts.join("; ")
}

/// A cluster to which this process is attached. The replicas continue after the end of this value.
pub struct RemoteCluster {
    config: ClusterConfig,
    conditions: NetworkConditions,
    read_only: bool,
    requests: Vec<mpsc::UnboundedSender<RemoteRequest>>,
    tasks: Tasks,
}

impl fmt::Debug for RemoteCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RemoteCluster").field("config", &self.config).finish_non_exhaustive()
    }
}

impl RemoteCluster {
    /// Attaches to a cluster. Its events go to `subscriber`. Returns after each replica has answered
    /// or was unreachable.
    pub async fn attach(
        options: &AttachOptions,
        subscriber: Subscriber,
    ) -> Result<RemoteCluster, AttachError> {
        let (items, mut received) = mpsc::unbounded_channel();
        let tasks = Tasks::default();
        let replicas = options.endpoints.len();
        let conditions = Arc::default();
        let connect = |(index, address): (usize, &String)| {
            let (sender, requests) = mpsc::unbounded_channel();
            let hello = MonitorHello {
                format: messages::format(),
                name: options.name.clone(),
                read_only: options.read_only,
                resumes: false,
            };
            let connection = MonitorConnection {
                id: ReplicaId::from_index(index),
                address: address.clone(),
                credentials: options.credentials.clone(),
                hello,
                requests,
                items: items.clone(),
                backlog: subscriber.backlog.clone(),
                conditions: Arc::clone(&conditions),
                process: None,
            };
            tasks.spawn(connection.run());
            sender
        };
        let requests = options.endpoints.iter().enumerate().map(connect).collect();
        let mut merge = Merge::new(replicas);
        let Welcome { config, conditions, .. } =
            first_answers(&options.endpoints, &mut received, &mut merge).await?;
        // The first events are the states of the replicas. The caller finds them in the channel.
        release(&mut merge, &subscriber);
        // The addresses in the configuration of the replicas may have no meaning here.
        let config = ClusterConfig { endpoints: options.endpoints.clone(), ..config };
        tasks.spawn(forward(merge, received, subscriber));
        let read_only = options.read_only;
        Ok(Self { config, conditions, read_only, requests, tasks })
    }

    /// Returns the configuration of the cluster.
    pub fn config(&self) -> &ClusterConfig {
        &self.config
    }

    /// Returns the network conditions at the time of the call to [`RemoteCluster::attach`].
    pub fn initial_conditions(&self) -> &NetworkConditions {
        &self.conditions
    }

    /// Returns whether the monitor cannot change anything.
    pub fn is_read_only(&self) -> bool {
        self.read_only
    }

    /// Executes an operation on a replica. Returns after all events of the operation are reported.
    pub async fn control(
        &self,
        replica: ReplicaId,
        operation: UserOperation,
    ) -> Result<(), ControlError> {
        self.request(replica, RemoteOperation::Execute(operation)).await.map(drop)
    }

    /// Returns the step that an input would cause now.
    pub async fn preview(
        &self,
        replica: ReplicaId,
        next: PendingInput,
    ) -> Result<Step, ControlError> {
        let step = self.request(replica, RemoteOperation::Preview(next)).await?;
        step.map(|step| *step).ok_or(ControlError::NoData { replica, action: "return a preview" })
    }

    async fn request(&self, replica: ReplicaId, operation: RemoteOperation) -> RequestResult {
        let (done, doing) = oneshot::channel();
        let stopped = ControlError::Stopped(replica);
        let sent = self.requests[replica.index()].send(RemoteRequest { operation, done });
        sent.map_err(|_| stopped.clone())?;
        doing.await.map_err(|_| stopped)?
    }

    /// Sends an operation to all replicas, before any later operation. Does not wait for them. Does
    /// nothing if the monitor cannot change anything.
    pub fn send_to_all(&self, operation: &UserOperation) {
        for replica in self.requests.iter().filter(|_| !self.read_only) {
            let (done, _) = oneshot::channel();
            let operation = RemoteOperation::Execute(operation.clone());
            // An unreachable replica has no breakpoints.
            replica.send(RemoteRequest { operation, done }).ok();
        }
    }

    /// Ends all sessions on purpose. The replicas continue under the present conditions.
    pub async fn leave(&self) {
        let replicas = ReplicaId::all(self.requests.len()).filter(|_| !self.read_only);
        let told = join_all(replicas.map(|id| self.request(id, RemoteOperation::Leave)));
        // A replica that does not receive this ends the conditions of the monitor.
        timeout(LEAVE_TIMEOUT, told).await.ok();
        self.vanish().await;
    }

    /// Ends all sessions without a word. The replicas end the conditions of this monitor later.
    pub async fn vanish(&self) {
        self.tasks.shutdown().await;
    }
}

type Received = mpsc::UnboundedReceiver<(ReplicaId, SessionItem)>;

/// Waits until each replica has answered or was unreachable. Returns the first welcome.
async fn first_answers(
    endpoints: &[String],
    received: &mut Received,
    merge: &mut Merge<SessionItem>,
) -> Result<Welcome, AttachError> {
    let replicas = endpoints.len();
    let mut limit = std::pin::pin!(sleep_after_lookup(endpoints, ATTACH_TIMEOUT));
    let (mut first, mut answers, mut failures): (Option<Welcome>, _, _) = (None, 0, Vec::new());
    while answers + failures.len() < replicas {
        let next = tokio::select! {
            biased;
            next = received.recv() => next,
            () = &mut limit => None,
        };
        let Some((id, item)) = next else { break };
        match item {
            SessionItem::Welcome(welcome) => {
                let found = welcome.config.replicas();
                if found != replicas {
                    return Err(AttachError::Size { id, found, expected: replicas });
                }
                let Some(first) = &mut first else {
                    first = Some(*welcome);
                    continue;
                };
                if first.config.endpoints != welcome.config.endpoints {
                    return Err(AttachError::Cluster { id, other: first.id });
                }
                // A breakpoint may have stopped only some of the replicas.
                if welcome.conditions.paused {
                    first.conditions = welcome.conditions;
                }
            }
            SessionItem::Begin => {
                answers += 1;
                merge.push(id, MergeItem::Begin);
            }
            SessionItem::Event(event) => {
                if let ClusterEvent::Reachability { failure: Some(failure), .. } = &event
                    && failures.iter().all(|(known, _)| *known != id)
                {
                    failures.push((id, failure.to_string()));
                }
                merge.push(id, MergeItem::Event(event));
            }
            SessionItem::Result(..) => {}
        }
    }
    failures.sort();
    first.ok_or(AttachError::Unreachable(failures))
}

/// Passes the events of all sessions to the subscriber, in an order that agrees with cause and
/// effect.
async fn forward(mut merge: Merge<SessionItem>, mut received: Received, subscriber: Subscriber) {
    loop {
        release(&mut merge, &subscriber);
        let deadline = merge.deadline();
        let blocked = async {
            match deadline {
                Some(deadline) => sleep_until(deadline).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            item = received.recv() => match item {
                Some((id, SessionItem::Event(event))) => merge.push(id, MergeItem::Event(event)),
                Some((id, SessionItem::Begin)) => merge.push(id, MergeItem::Begin),
                Some((id, other)) => merge.push(id, MergeItem::Other(other)),
                None => return,
            },
            () = blocked => {}
        }
    }
}

/// Passes on all events and results that need not wait.
fn release(merge: &mut Merge<SessionItem>, subscriber: &Subscriber) {
    while let Some(item) = merge.next(Instant::now()) {
        match item {
            // If the receiver is closed, the sessions end soon.
            MergeItem::Event(event) => drop(subscriber.reports.send(Report::Event(event))),
            // The requester may have stopped waiting.
            MergeItem::Other(SessionItem::Result(done, result)) => drop(done.send(result)),
            // The cluster was complete before.
            MergeItem::Begin | MergeItem::Other(_) => {}
        }
    }
}

/// How long the replicas may take to answer at first, after the name lookup.
const ATTACH_TIMEOUT: Duration = Duration::from_secs(5);

/// How long they may take to confirm that the monitor leaves.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(2);
