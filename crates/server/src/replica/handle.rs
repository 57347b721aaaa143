//! Access to a running replica from outside its event loop.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::sync::oneshot;
use tokio::sync::watch;

use crate::admission::PeerAdmission;
use crate::net::peers::link::LossReporter;
use crate::net::server::Incoming;
use crate::net::service::bounds::{Bounds, Limits};
use crate::net::service::diagnostics::{Diagnosis, Figures};
use crate::net::service::health::Health;
use crate::replica::driver::{ControlOperation, ControlRequest};
use crate::replica::event_throttle::Subscriber;
use crate::replica::metrics::ReplicaMetrics;
use crate::replica::status::{ReplicaStatus, Vitals};
use crate::replica::subscribers::LossSubscribers;
use crate::replica::transfer_log::TransferLog;
use crate::security::credentials::Credentials;
use crate::security::expiry::Expiry;
use crate::version;
use epaxos_observe::control::error::ControlError;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Access to a running replica from outside its event loop.
#[derive(Clone, Debug)]
pub(crate) struct ReplicaHandle {
    pub id: ReplicaId,
    pub queue: mpsc::Sender<Incoming<ControlRequest>>,
    pub rejected: Arc<AtomicU64>,
    pub bounds: Arc<Bounds>,
    pub lost: Arc<AtomicU64>,
    /// The receivers of the losses that the links report.
    pub loss_subscribers: LossSubscribers,
    pub admission: PeerAdmission,
    /// The credentials with which it asks other replicas.
    pub credentials: Option<Credentials>,
    /// When the credentials expire, for the metrics.
    pub expiry: Option<Expiry>,
    /// The health that the replica reports. It stays the same unless [`ReplicaHandle::track_health`]
    /// runs.
    pub health: watch::Sender<Health>,
    pub vitals: Vitals,
}

impl ReplicaHandle {
    /// Creates the handle of a new replica, whose event loop reads `queue`.
    pub(crate) fn new(
        id: ReplicaId,
        queue: mpsc::Sender<Incoming<ControlRequest>>,
        limits: Limits,
        admission: PeerAdmission,
        health: Health,
    ) -> Self {
        Self {
            id,
            queue,
            rejected: Arc::default(),
            bounds: Bounds::new(limits),
            lost: Arc::default(),
            loss_subscribers: LossSubscribers::default(),
            admission,
            credentials: None,
            expiry: None,
            health: watch::Sender::new(health),
            vitals: Vitals::default(),
        }
    }

    /// Returns the receiver of the losses of a link.
    pub(crate) fn losses(&self) -> LossReporter {
        let (lost, subscribers) = (self.lost.clone(), self.loss_subscribers.clone());
        LossReporter::new(move |id: MessageId| {
            lost.fetch_add(1, Ordering::Relaxed);
            subscribers.report(id);
        })
    }

    /// Tells the event loop whenever another replica starts or stops rejecting this one.
    pub(crate) async fn track_rejections(self) {
        let mut status = self.admission.membership();
        while status.changed().await.is_ok() {
            // This fails only if the event loop has ended.
            self.control(ControlOperation::SetRejection(self.admission.trouble())).await.ok();
        }
    }

    /// Tells the event loop which peers the links cannot reach, whenever that changes.
    pub(crate) async fn track_unreachable(self, mut unreachable: watch::Receiver<ReplicaSet>) {
        let mut waiting = self.admission.waiting();
        // A link may be faster than the start of this task.
        if !waiting.borrow().is_empty() {
            waiting.mark_changed();
        }
        while tokio::select! {
            biased;
            it = unreachable.changed() => it.is_ok(),
            it = waiting.changed() => it.is_ok(),
        } {
            let peers = *unreachable.borrow_and_update() | *waiting.borrow_and_update();
            self.control(ControlOperation::SetUnreachable(peers)).await.ok();
        }
    }

    /// Lets the replica finish its open instances, and propose no others. Returns when the process may end.
    pub(crate) async fn leave(&self) {
        let (sender, mut may_end) = mpsc::unbounded_channel();
        let finished = async {
            while self.control(ControlOperation::Leave(sender.clone())).await.is_ok()
                && may_end.try_recv() == Ok(false)
            {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(LEAVE_TIMEOUT, finished).await.ok();
        tokio::time::sleep(FLUSH_TIME).await;
    }

    /// Updates the health of the replica from time to time. Never completes.
    pub(crate) async fn track_health(self) {
        let mut transfers = TransferLog::default();
        loop {
            let health = match self.status_in_time().await {
                Ok(status) => {
                    transfers.update(self.id, &status);
                    status.health
                }
                Err(health) => health,
            };
            self.health.send_if_modified(|before| {
                let changes = *before != health;
                *before = health;
                changes
            });
            tokio::time::sleep(STATUS_INTERVAL).await;
        }
    }

    /// Returns what the replica says about itself to `epaxos-tui status`.
    pub(crate) async fn diagnose(&self) -> Diagnosis {
        let (health, figures) = match self.status_in_time().await {
            Ok(ReplicaStatus { health, lag, keys, quota, .. }) => {
                (health, Some(Figures { lag, keys: keys as u64, bytes: quota.bytes }))
            }
            Err(health) => (health, None),
        };
        let durable = Some(self.admission.has_folder());
        Diagnosis { health, version: version::get().to_owned(), figures, durable }
    }

    /// Returns the state of the replica, or only its health if the event loop does not answer.
    async fn status_in_time(&self) -> Result<ReplicaStatus, Health> {
        match tokio::time::timeout(STATUS_TIMEOUT, self.status()).await {
            Ok(Some(status)) => Ok(status),
            Ok(None) => Err(Health::Failed(format!("{} has stopped", self.id).into())),
            // The event loop does not read its queue while the disk is too slow.
            Err(_) => match &*self.vitals.while_busy.borrow() {
                Some((status, _)) if status.health != Health::Ready => Ok(status.clone()),
                _ => Err(Health::Unready(format!("{} is busy", self.id).into())),
            },
        }
    }

    /// Returns the state of the replica, or `None` if it has stopped.
    async fn status(&self) -> Option<ReplicaStatus> {
        let (sender, mut status) = mpsc::unbounded_channel();
        self.control(ControlOperation::Status(sender)).await.ok()?;
        status.recv().await
    }

    /// Returns the metrics of the replica, or `None` if it has stopped or does not answer in time.
    pub(crate) async fn metrics(&self) -> Option<ReplicaMetrics> {
        let (sender, mut received) = mpsc::unbounded_channel();
        let read = async {
            self.control(ControlOperation::Stats(sender)).await.ok()?;
            Some((self.status().await?, received.recv().await?))
        };
        let read = tokio::time::timeout(STATUS_TIMEOUT, read).await;
        let (status, counters) =
            read.unwrap_or_else(|_| self.vitals.while_busy.borrow().clone())?;
        Some(ReplicaMetrics {
            id: self.id,
            status,
            stats: counters,
            usage: self.bounds.usage(),
            expiry: self.expiry,
            rejected: self.rejected.load(Ordering::Relaxed),
            lost: self.lost.load(Ordering::Relaxed),
        })
    }

    /// Reports all events from now on to another subscriber too, after a snapshot of the replica.
    /// A replica that has taken no steps sends a snapshot only if the subscriber `resumes`. Returns the
    /// last message from each replica that has arrived before the snapshot.
    pub(crate) async fn subscribe(
        &self,
        subscriber: Subscriber,
        resumes: bool,
    ) -> Result<Vec<MessageId>, ControlError> {
        self.loss_subscribers.add(subscriber.clone());
        let (sender, mut causes) = mpsc::unbounded_channel();
        self.control(ControlOperation::Subscribe(subscriber, resumes, sender)).await?;
        Ok(causes.try_recv().unwrap_or_default())
    }

    /// Executes a control operation on the replica or its gate.
    pub(crate) async fn control(
        &self,
        operation: impl Into<ControlOperation>,
    ) -> Result<(), ControlError> {
        let operation = operation.into();
        let (done, doing) = oneshot::channel();
        let stopped = ControlError::Stopped(self.id);
        let control = Incoming::Control(ControlRequest { operation, done });
        self.queue.send(control).await.map_err(|_| stopped.clone())?;
        doing.await.map_err(|_| stopped)?
    }
}

/// How long a replica that ends may take to finish its instances. The others then recover them.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(2);

/// The time for the last answers to leave the process.
const FLUSH_TIME: Duration = Duration::from_millis(10);

/// The time between two updates of the health.
const STATUS_INTERVAL: Duration = Duration::from_millis(500);

/// How long the event loop may take to return the state of the replica.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

#[cfg(test)]
mod tests {
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::admission::RejectionReporter;
    use crate::net::formats::convert::MessageCodec;
    use crate::net::peers::handshake::{Hello, LogIncarnation};
    use crate::net::peers::link::PeerLink;
    use crate::net::peers::liveness::Distance;
    use crate::replica::clock;
    use crate::replica::clock::Clock;
    use crate::replica::driver::UserOperation;
    use crate::replica::driver::{Driver, DriverConfig};
    use crate::replica::launch::supervise;
    use epaxos_observe::network::conditions::NetworkConditions;
    use epaxos_protocol::host::HostError;
    use epaxos_protocol::replica::Options;
    use epaxos_protocol::terms::attributes::Attributes;
    use epaxos_protocol::terms::command::{Command, Operation, Payload, RequestId};
    use epaxos_protocol::terms::id::{Ballot, InstanceId};
    use epaxos_protocol::terms::message::{Envelope, Message, PreAccept};

    /// Returns replica R0 of three, whose links lead nowhere. It panics when it receives the key
    /// `trap`.
    fn panicking_replica() -> (ReplicaHandle, Driver) {
        let id = ReplicaId(0);
        let (queue, incoming) = mpsc::channel(1);
        let endpoints = ["a:1", "b:2", "c:3"].map(str::to_owned).into();
        let hello = Hello { replica: id, endpoints, incarnation: LogIncarnation(1) };
        let admission = PeerAdmission::new(hello, RejectionReporter::default(), None);
        let link = |to| {
            let (at, losses) = (("127.0.0.1:1", Distance::Network), LossReporter::new(|_| {}));
            let codec = MessageCodec { me: id, replicas: 3 };
            let link = PeerLink::new(codec, ReplicaId(to), at, Arc::new(admission.clone()), losses);
            link.map(|(link, _)| link)
        };
        let driver = Driver::new(DriverConfig {
            server_mode: false,
            options: Options::new(id, 3),
            batch: false,
            queue: incoming,
            links: vec![None, link(1), link(2)],
            conditions: NetworkConditions::default(),
            clock: Clock::new(clock::present(), false),
            first_number: 0,
            subscriber: None,
            stop_signal: Arc::default(),
            panic_key: Some("trap".into()),
            storage: None,
        });
        (ReplicaHandle::new(id, queue, Limits::default(), admission, Health::Ready), driver)
    }

    /// Returns a PreAccept from R1, which R0 answers.
    fn pre_accept(attributes: Attributes) -> Incoming<ControlRequest> {
        let leader = ReplicaId(1);
        let request = RequestId::named("ann", 1);
        let command = Command { request, operation: Operation::put("trap", "1") };
        let message = Message::PreAccept(PreAccept {
            instance: InstanceId::new(leader, 0),
            ballot: Ballot::initial(leader),
            payload: Payload::one(command),
            attributes,
        });
        let id = MessageId { sender: leader, number: 0, copy: 0 };
        Incoming::Peer(vec![Envelope { id, to: ReplicaId(0), message, epoch: 0 }], None)
    }

    #[tokio::test]
    async fn a_panic_crashes_only_its_replica() {
        let (handle, driver) = panicking_replica();
        let cancel = CancellationToken::new();
        let task = tokio::spawn(supervise(driver, cancel.clone()));
        handle.queue.send(pre_accept(Attributes::FIRST)).await.unwrap();
        let down = Err(HostError::Down(handle.id).into());
        assert_eq!(handle.control(UserOperation::Wake).await, down);
        assert_eq!(handle.control(UserOperation::Restart).await, Ok(()));
        cancel.cancel();
        task.await.expect("the supervisor does not panic");
        assert_eq!(
            handle.control(UserOperation::Wake).await,
            Err(ControlError::Stopped(handle.id))
        );
    }

    #[tokio::test]
    async fn a_replica_with_invalid_stored_state_does_not_restart() {
        let (handle, driver) = panicking_replica();
        tokio::spawn(supervise(driver, CancellationToken::new()));
        let mut invalid = Attributes::FIRST;
        invalid.deps.add(InstanceId::new(ReplicaId(1), 0));
        handle.queue.send(pre_accept(invalid)).await.unwrap();
        let error = "R0 cannot restart from its stored state: R1.0 depends on itself";
        for _ in 0..2 {
            let restarted = handle.control(UserOperation::Restart).await;
            assert_eq!(restarted.unwrap_err().to_string(), error);
        }
        let down = Err(HostError::Down(handle.id).into());
        assert_eq!(handle.control(UserOperation::Wake).await, down);
    }
}
