//! The monitor's end of the session with one replica.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::StreamExt;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until};

use crate::net::monitor::{MonitorHello, MonitorStream, attach};
use crate::replica::driver::UserOperation;
use crate::replica::sessions::messages::{
    HEARTBEAT_INTERVAL, MonitorReport, MonitorRequest, Welcome,
};
use crate::replica::sessions::packing::unpack;
use crate::security::credentials::Credentials;
use epaxos_observe::control::backlog::Backlog;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::events::cluster_event::{ClusterEvent, Step};
use epaxos_observe::events::encoding::encode;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};

/// The result of a request: a preview, if the request asked for one.
pub(super) type RequestResult = Result<Option<Box<Step>>, ControlError>;

/// A request to one replica.
#[derive(Debug)]
pub(super) struct RemoteRequest {
    pub operation: RemoteOperation,
    /// Receives the result after the merge has released all events of the operation.
    pub done: oneshot::Sender<RequestResult>,
}

#[derive(Debug)]
pub(super) enum RemoteOperation {
    Execute(UserOperation),
    Preview(PendingInput),
    Leave,
}

/// What a session passes to the merge.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "most items are events")]
pub(super) enum SessionItem {
    /// The replica has accepted the monitor for the first time.
    Welcome(Box<Welcome>),
    /// This epoch has brought a new process, to which the monitor is about to connect.
    Expected(u64),
    /// The last message from each replica that has arrived before the state that follows.
    Causes(Vec<MessageId>),
    /// The replica has reported its state.
    Begin,
    Event(ClusterEvent),
    Result(oneshot::Sender<RequestResult>, RequestResult),
}

/// Keeps a session with one replica, and begins a new one when it ends.
#[derive(Debug)]
pub(super) struct MonitorConnection {
    pub id: ReplicaId,
    /// The session follows a member that moves.
    pub address: watch::Receiver<String>,
    pub credentials: Option<Credentials>,
    pub hello: MonitorHello,
    pub requests: mpsc::UnboundedReceiver<RemoteRequest>,
    pub items: mpsc::UnboundedSender<(ReplicaId, SessionItem)>,
    /// The events that the monitor has not processed yet, of all replicas.
    pub backlog: Arc<Backlog>,
    /// The network conditions, if this monitor has set them last. All connections share them, and a new process of a
    /// replica receives them. Those of another monitor would then outlast it.
    pub conditions: Arc<Mutex<Option<NetworkConditions>>>,
    /// The process of the last session.
    pub process: Option<u128>,
    /// Whether to discard the events before [`MonitorReport::Begin`].
    pub skips_state: bool,
}

/// When the first session with a replica begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SessionStart {
    /// With the monitor, which takes over the conditions of the replica.
    First,
    /// Later. The replica takes over the conditions that the monitor has set.
    Later,
    /// Later, for an empty replica whose first step in the run will be a wipe.
    BeforeWipe,
}

/// The state of one session.
#[derive(Debug, Default)]
struct SessionState {
    /// The operations without a result.
    pending: BTreeMap<u64, oneshot::Sender<RequestResult>>,
    /// The number of requests so far.
    requests: u64,
    /// The weight of the events that the replica still counts as unprocessed.
    unacknowledged: u64,
}

impl SessionState {
    fn next_number(&mut self) -> u64 {
        self.requests += 1;
        self.requests
    }
}

impl MonitorConnection {
    /// Runs until the monitor drops the channel of requests.
    pub(crate) async fn run(mut self) {
        let mut last = None;
        loop {
            let (hello, address) = (self.hello.clone(), self.address.borrow_and_update().clone());
            let stream = attach(&address, self.id, self.credentials.as_ref(), hello).await;
            let failure = match stream {
                Ok(stream) => match self.serve(stream, &mut last).await {
                    Some(failure) => failure,
                    None => return,
                },
                Err(error) => error.to_string(),
            };
            if last.as_ref() != Some(&failure) {
                let reason = Some(failure.as_str().into());
                self.report(SessionItem::Event(ClusterEvent::Reachability {
                    replica: self.id,
                    failure: reason,
                }));
                last = Some(failure.clone());
            }
            let has_moved = *self.address.borrow() != address;
            if !has_moved && self.refuse_requests(&failure).await.is_none() {
                return;
            }
        }
    }

    fn report(&self, item: SessionItem) {
        // The merge ends together with the monitor.
        self.items.send((self.id, item)).ok();
    }

    /// Passes requests and reports until the session ends. Returns the reason, or `None` if the
    /// monitor has left.
    async fn serve(&mut self, stream: MonitorStream, last: &mut Option<String>) -> Option<String> {
        let MonitorStream { mut incoming, outgoing } = stream;
        let mut state = SessionState::default();
        let mut tick = interval(ACKNOWLEDGE_INTERVAL);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut heartbeat = interval(HEARTBEAT_INTERVAL);
        heartbeat.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let failure = loop {
            let request = tokio::select! {
                request = self.requests.recv() => Some(self.encode_request(request?, &mut state)),
                Ok(()) = self.address.changed() => break format!("{} has moved", self.id),
                message = incoming.next() => {
                    let reports = match message {
                        Some(Ok(message)) => unpack(&message),
                        Some(Err(error)) => break error.to_string(),
                        None => break format!("{} has stopped", self.id),
                    };
                    let Some(reports) = reports else {
                        break format!("{} sent an unreadable report; it may run a later release", self.id);
                    };
                    // Decoding takes long, and the merge needs the other sessions, too.
                    tokio::task::yield_now().await;
                    match self.on_reports(reports, &mut state, last) {
                        Ok(request) => request,
                        Err(failure) => break failure,
                    }
                }
                _ = tick.tick(), if state.unacknowledged > 0 => {
                    let limit = self.backlog.limit();
                    let keeps_up = limit.is_none_or(|limit| self.backlog.len() <= limit / 2);
                    keeps_up.then(|| {
                        let weight = std::mem::take(&mut state.unacknowledged);
                        MonitorRequest::Acknowledge { weight, limit }
                    })
                }
                _ = heartbeat.tick() => {
                    Some(MonitorRequest::Acknowledge { weight: 0, limit: self.backlog.limit() })
                }
            };
            if let Some(request) = request {
                // If the session has ended, the stream of reports says why.
                outgoing.send(encode(&request)).await.ok();
            }
        };
        for done in state.pending.into_values() {
            self.report(SessionItem::Result(done, Err(self.unreachable(&failure))));
        }
        Some(failure)
    }

    fn encode_request(&self, request: RemoteRequest, state: &mut SessionState) -> MonitorRequest {
        let RemoteRequest { operation, done } = request;
        let number = state.next_number();
        state.pending.insert(number, done);
        if let RemoteOperation::Execute(UserOperation::SetConditions(new)) = &operation {
            *self.own_conditions() = Some((**new).clone());
        }
        match operation {
            RemoteOperation::Execute(operation) => MonitorRequest::Execute(number, operation),
            RemoteOperation::Preview(input) => MonitorRequest::Preview(number, input),
            RemoteOperation::Leave => MonitorRequest::Leave(number),
        }
    }

    /// Processes reports. Returns a request for the replica, if one is necessary, or the reason why
    /// the session must end.
    fn on_reports(
        &mut self,
        reports: Vec<MonitorReport>,
        state: &mut SessionState,
        last: &mut Option<String>,
    ) -> Result<Option<MonitorRequest>, String> {
        let mut request = None;
        for report in reports {
            match report {
                MonitorReport::Welcome(welcome) if welcome.id != self.id => {
                    return Err(format!("{} answers at {}", welcome.id, *self.address.borrow()));
                }
                MonitorReport::Welcome(mut welcome) => {
                    let causes = std::mem::take(&mut welcome.causes);
                    request = self.begin(welcome, last).map(|conditions| {
                        let operation = UserOperation::SetConditions(conditions.into());
                        MonitorRequest::Execute(state.next_number(), operation)
                    });
                    self.report(SessionItem::Causes(causes));
                }
                MonitorReport::Begin => {
                    self.skips_state = false;
                    self.report(SessionItem::Begin);
                }
                MonitorReport::Event(event) if self.skips_state => {
                    state.unacknowledged += event.weight();
                }
                MonitorReport::Event(event) => {
                    if let ClusterEvent::ChangedBy { by, conditions } = &event {
                        *self.own_conditions() =
                            (**by == self.hello.name).then(|| conditions.clone());
                    }
                    let weight = event.weight();
                    state.unacknowledged += weight;
                    self.backlog.add(weight);
                    self.report(SessionItem::Event(event));
                }
                MonitorReport::Result(number, result) => {
                    // The monitor does not wait for the operations of the session itself.
                    if let Some(done) = state.pending.remove(&number) {
                        let failed = |reason| ControlError::Remote { replica: self.id, reason };
                        self.report(SessionItem::Result(done, result.map_err(failed)));
                    }
                }
            }
        }
        Ok(request)
    }

    /// Processes the first report of a session. Returns the conditions that the replica must get,
    /// because it runs in a new process.
    fn begin(
        &mut self,
        welcome: Box<Welcome>,
        last: &mut Option<String>,
    ) -> Option<NetworkConditions> {
        let (process, replica) = (welcome.process, self.id);
        let resumes = std::mem::replace(&mut self.hello.resumes, true);
        let is_new = self.process.replace(process) != Some(process) && resumes;
        if last.take().is_some() || resumes {
            let event = ClusterEvent::Reachability { replica, failure: None };
            self.report(SessionItem::Event(event));
        }
        if !resumes {
            self.report(SessionItem::Welcome(welcome));
        } else if !is_new {
            // Another monitor may have changed the conditions in the meantime.
            let (by, conditions) = ("another monitor".into(), welcome.conditions);
            self.own_conditions().take_if(|own| *own != conditions);
            self.report(SessionItem::Event(ClusterEvent::ChangedBy { by, conditions }));
        }
        if is_new && !self.hello.read_only { self.own_conditions().clone() } else { None }
    }

    fn own_conditions(&self) -> MutexGuard<'_, Option<NetworkConditions>> {
        self.conditions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn unreachable(&self, failure: &str) -> ControlError {
        let replica = self.id;
        ControlError::Remote { replica, reason: format!("{replica} is unreachable: {failure}") }
    }

    /// Refuses all requests until it is time to connect again. Returns `None` if the monitor has
    /// left.
    async fn refuse_requests(&mut self, failure: &str) -> Option<()> {
        let end = Instant::now() + RETRY_INTERVAL;
        loop {
            tokio::select! {
                () = sleep_until(end) => return Some(()),
                Ok(()) = self.address.changed() => return Some(()),
                request = self.requests.recv() => {
                    let result = Err(self.unreachable(failure));
                    self.report(SessionItem::Result(request?.done, result));
                }
            }
        }
    }
}

/// The time between two attempts to reach a replica.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// How often a monitor tells a replica which events it has processed.
const ACKNOWLEDGE_INTERVAL: Duration = Duration::from_millis(50);
