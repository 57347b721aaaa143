//! A cluster whose replicas run in other processes.
//!
//! A monitor has one session with each replica. Every session has the events of its replica and the
//! results of the monitor's operations, in order. This module merges the sessions, so that a monitor
//! sees the events of all replicas in an order that agrees with cause and effect, as in the process
//! of an embedded cluster.

mod connection;
mod discovery;
mod lost_messages;
mod members;
mod merge;
mod options;
mod sessions;

use std::fmt;
use std::time::Duration;

use futures::future::{OptionFuture, join_all};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until, timeout};

use crate::live::remote::connection::{
    RemoteOperation, RemoteRequest, RequestResult, SessionItem, SessionStart,
};
use crate::live::remote::discovery::FoundMembers;
use crate::live::remote::lost_messages::Overdue;
use crate::live::remote::merge::{Merge, MergeItem};
use crate::live::remote::sessions::Sessions;
use crate::net::client::Connection;
use crate::net::peers::liveness::sleep_after_lookup;
use crate::replica::driver::UserOperation;
use crate::replica::event_throttle::Subscriber;
use crate::replica::sessions::messages::Welcome;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Step};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::{CLUSTER_SIZES, Quorums, ReplicaSet};

pub(crate) use self::options::AttachError;
pub use self::options::AttachOptions;

/// A cluster to which this process is attached. The replicas continue after the end of this value.
pub struct RemoteCluster {
    config: ClusterConfig,
    conditions: NetworkConditions,
    sessions: Sessions,
    /// The last epoch that the sessions have followed.
    epoch: u64,
    /// The endpoints of its members, as these know them.
    listed: Vec<String>,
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
        let found = FoundMembers::find(options).await?;
        let mut sessions = Sessions::new(options.clone(), items, subscriber.backlog.clone());
        for (id, address) in ReplicaId::all(REPLICAS_MAX).zip(&found.addresses) {
            sessions.open(id, address.clone(), SessionStart::First);
        }
        let mut merge = Merge::new(found.addresses.len());
        let Welcome { mut config, conditions, .. } =
            first_answers(&found, &mut received, &mut merge).await?;
        // The first events are the states of the replicas. The caller finds them in the channel.
        let mut forwarder = Forwarder { received, merge, overdue: Overdue::default(), subscriber };
        forwarder.release();
        while forwarder.merge.holds_a_state() && forwarder.pass_on().await {}
        // The addresses in the configuration of the replicas may have no meaning here.
        let listed = std::mem::replace(&mut config.endpoints, found.addresses);
        config.options.quorums = Quorums::new(config.endpoints.len());
        let (epoch, listed) = found.latest.map_or((0, listed), |it| (it.epoch(), it.endpoints));
        sessions.tasks.spawn(async move { while forwarder.pass_on().await {} });
        Ok(Self { config, conditions, sessions, epoch, listed })
    }

    /// Returns the replicas that have a session, reachable or not.
    pub(in crate::live) fn ids(&self) -> ReplicaSet {
        self.sessions.open.keys().copied().collect()
    }

    /// Returns a client of a replica. `None` without a valid address.
    pub(in crate::live) fn connect(&self, id: ReplicaId) -> Option<Connection> {
        Connection::new(&self.sessions.address(id)?, self.sessions.options.credentials.as_ref())
    }

    /// Returns the configuration of the cluster.
    pub fn config(&self) -> &ClusterConfig {
        &self.config
    }

    /// Returns the network conditions at the time of the call to [`RemoteCluster::attach`].
    pub(crate) fn initial_conditions(&self) -> &NetworkConditions {
        &self.conditions
    }

    /// Returns whether the monitor cannot change anything.
    pub(crate) fn is_read_only(&self) -> bool {
        self.sessions.options.read_only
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
    pub(crate) async fn preview(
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
        let session = self.sessions.open.get(&replica).ok_or(stopped.clone())?;
        let sent = session.requests.send(RemoteRequest { operation, done });
        sent.map_err(|_| stopped.clone())?;
        doing.await.map_err(|_| stopped)?
    }

    /// Sends an operation to all replicas, before any later operation. Does not wait for them. Does
    /// nothing if the monitor cannot change anything.
    pub(crate) fn send_to_all(&self, operation: &UserOperation) {
        for replica in self.sessions.open.values().filter(|_| !self.is_read_only()) {
            let (done, _) = oneshot::channel();
            let operation = RemoteOperation::Execute(operation.clone());
            // An unreachable replica has no breakpoints.
            replica.requests.send(RemoteRequest { operation, done }).ok();
        }
    }

    /// Ends all sessions on purpose. The replicas end the conditions of this monitor at once.
    pub async fn leave(&self) {
        let replicas = self.ids().iter().filter(|_| !self.is_read_only());
        let told = join_all(replicas.map(|id| self.request(id, RemoteOperation::Leave)));
        // A replica that does not receive this ends them later.
        timeout(LEAVE_TIMEOUT, told).await.ok();
        self.vanish().await;
    }

    /// Ends all sessions without a word. The replicas end the conditions of this monitor later.
    pub async fn vanish(&self) {
        self.sessions.tasks.shutdown().await;
    }
}

type Received = mpsc::UnboundedReceiver<(ReplicaId, SessionItem)>;

/// Waits until each replica has answered or was unreachable. Returns the first welcome.
async fn first_answers(
    FoundMembers { addresses: endpoints, changed, .. }: &FoundMembers,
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
                let may_differ = changed.contains(id) && CLUSTER_SIZES.contains(&replicas);
                if found != replicas && !may_differ {
                    return Err(AttachError::Size { id, found, expected: replicas });
                }
                let Some(first) = &mut first else {
                    first = Some(*welcome);
                    continue;
                };
                if first.config.endpoints != welcome.config.endpoints
                    && !may_differ
                    && !changed.contains(first.id)
                {
                    return Err(AttachError::Cluster { id, other: first.id });
                }
                // A breakpoint may have stopped only some of the replicas.
                if welcome.conditions.paused {
                    first.conditions = welcome.conditions;
                }
            }
            SessionItem::Causes(causes) => merge.push(id, MergeItem::Causes(causes)),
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
            SessionItem::Result(..) | SessionItem::Expected(_) => {}
        }
    }
    failures.sort();
    first.ok_or(AttachError::Unreachable(failures))
}

/// Passes the items of all sessions to the subscriber, in an order that agrees with cause and effect.
struct Forwarder {
    received: Received,
    merge: Merge<SessionItem>,
    overdue: Overdue,
    subscriber: Subscriber,
}

impl Forwarder {
    /// Waits for the next item or deadline, and passes on what follows. Returns false after the end of all sessions.
    async fn pass_on(&mut self) -> bool {
        let Self { received, merge, overdue, .. } = self;
        let deadline = merge.deadline().into_iter().chain(overdue.deadline()).min();
        tokio::select! {
            item = received.recv() => match item {
                Some((id, SessionItem::Event(event))) => merge.push(id, MergeItem::Event(event)),
                Some((id, SessionItem::Causes(causes))) => merge.push(id, MergeItem::Causes(causes)),
                Some((id, SessionItem::Begin)) => merge.push(id, MergeItem::Begin),
                Some((id, SessionItem::Expected(epoch))) => merge.expect(id, epoch),
                Some((id, other)) => merge.push(id, MergeItem::Other(other)),
                None => return false,
            },
            Some(()) = OptionFuture::from(deadline.map(sleep_until)) => {}
        }
        self.release();
        true
    }

    /// Passes on all events and results that need not wait, and the losses that no replica reports.
    fn release(&mut self) {
        let now = Instant::now();
        while let Some(item) = self.merge.next(now) {
            match item {
                MergeItem::Event(event) => self.report(event, now),
                // The requester may have stopped waiting.
                MergeItem::Other(SessionItem::Result(done, result)) => drop(done.send(result)),
                // The cluster was complete before.
                MergeItem::Causes(_) | MergeItem::Begin | MergeItem::Other(_) => {}
            }
        }
        for event in
            self.overdue.check(self.merge.current(), now).into_iter().map(ClusterEvent::Lost)
        {
            self.subscriber.backlog.add(event.weight());
            self.report(event, now);
        }
    }

    fn report(&mut self, event: ClusterEvent, now: Instant) {
        self.overdue.record(&event, now);
        // If the receiver is closed, the sessions end soon.
        self.subscriber.reports.send(Report::Event(event)).ok();
    }
}

/// How long the replicas may take to answer at first, after the name lookup.
const ATTACH_TIMEOUT: Duration = Duration::from_secs(5);

/// How long they may take to confirm that the monitor leaves.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(2);
