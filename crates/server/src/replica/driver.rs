//! The event loop of one replica. It waits for inputs, passes them to its
//! [node](epaxos_protocol::node), and carries out the node's actions.

mod control; // The control operations of users and scripts on one replica and its gate
mod flow; // Flow control of a replica in its own process
mod hedges; // Hedged requests: a client that gets no answer in time sends the same request to a further replica
mod lag; // Whether a replica is current: it has executed and stored what its peers had a few seconds ago
mod members; // Lets the links and the handshakes follow the members
mod monitors; // Which monitor has disturbed the replica, and the end of the disturbances of one that is gone
mod operation; // The control operations that an event loop executes for users and scripts
mod periodic; // The rounds of a replica in its own process
mod reports; // Passes the reports of a node to its subscribers, and stops it at breakpoints
mod status; // The state of the replica for health checks and metrics
mod stragglers; // Keeps a slow minority from delaying the majority
mod sweeps; // Proposes compactions, and does the work of a large sweep or compaction between other inputs
mod watchers; // Passes the updates of a node's watches to their streams

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::error;

use crate::admission::PeerAdmission;
use crate::net::peers::link::PeerLink;
use crate::net::peers::reachability::Contact;
use crate::net::server::{Incoming, Responder};
use crate::net::service::bounds::budget::Charge;
use crate::net::service::next_number;
use crate::net::service::not_ready::Trouble;
use crate::replica::breakpoints::{Breakpoints, StopSignal};
use crate::replica::clock::Clock;
use crate::replica::driver::flow::FlowControl;
use crate::replica::driver::hedges::Hedges;
use crate::replica::driver::members::{Followed, for_all_ids};
use crate::replica::driver::monitors::Monitors;
use crate::replica::driver::periodic::Rounds;
use crate::replica::driver::watchers::Watchers;
use crate::replica::event_throttle::Subscriber;
use crate::replica::links::{Linker, OpenLink};
use crate::replica::quota::StoreQuota;
use crate::replica::stats::ReplicaStats;
use crate::replica::storage_thread::StorageThread;
use crate::replica::storage_writer::Stored;
use crate::replica::subscribers::Subscribers;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::node_gate::NodeGate;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::host::{Restartable, panic_message};
use epaxos_protocol::node::{Action, BatchLimits, Grouping, Node, NodeOptions, Requester};
use epaxos_protocol::replica::{Options, StoredState};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Key, Outcome};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

pub(crate) use self::operation::ControlRequest;
pub use self::operation::{ControlOperation, MonitorAction, UserOperation};

/// The configuration and connections of a [`Driver`].
#[derive(Debug)]
pub(crate) struct DriverConfig {
    /// The options of the replica. The driver sets `observed` itself, from `subscriber`.
    pub options: Options,
    /// Whether waiting proposals are combined into batches.
    pub batch: bool,
    /// The input queue.
    pub queue: mpsc::Receiver<Incoming<ControlRequest>>,
    /// The link to each replica, by index. The own entry is `None`.
    pub links: Vec<Option<PeerLink>>,
    /// The initial network conditions.
    pub conditions: NetworkConditions,
    /// See [`NodeOptions::server_mode`].
    pub server_mode: bool,
    /// The clock of the replica.
    pub clock: Clock,
    /// The number of the first anonymous request.
    pub first_number: u64,
    /// The receiver of events, or `None`.
    pub subscriber: Option<Subscriber>,
    /// The signal that stops all replicas at a breakpoint.
    pub stop_signal: Arc<StopSignal>,
    /// The key at which the replica panics once, for tests of crash handling.
    pub panic_key: Option<Key>,
    /// The storage of the replica, or `None` if it keeps its state in memory.
    pub storage: Option<DriverStorage>,
}

/// The storage of a replica.
#[derive(Debug)]
pub(crate) struct DriverStorage {
    /// The state that an earlier process has stored. `None` if there was none.
    pub state: Option<StoredState<Store>>,
    /// Stores the changes.
    pub thread: StorageThread,
    /// Excludes the replica from its cluster when the storage fails.
    pub admission: PeerAdmission,
}

/// A node with its connections, its disk, its clock and its observers.
#[derive(Debug)]
pub(crate) struct Driver {
    node: Node<Responder, NodeGate>,
    queue: mpsc::Receiver<Incoming<ControlRequest>>,
    links: Vec<Option<PeerLink>>,
    /// The links to the members that the present drain replaces. They get each message for their IDs, too.
    second_links: BTreeMap<ReplicaId, (PeerLink, OpenLink)>,
    /// `None` if the links are fixed.
    linker: Option<Linker>,
    followed: Followed,
    storage: Option<DriverStorage>,
    /// Whether the storage has failed, and has no further results.
    has_failed: bool,
    /// Why the other replicas reject this one. The node has only the sentence.
    rejection: Option<Trouble>,
    clock: Clock,
    subscribers: Subscribers,
    /// The last message on the present stream from each peer.
    last_arrived: BTreeMap<ReplicaId, MessageId>,
    breakpoints: Breakpoints,
    /// Whether a breakpoint has paused the gate, and no monitor has set its conditions since.
    is_stopped_at_breakpoint: bool,
    /// The peers that the links cannot reach. Within one process, there are none.
    unreachable: ReplicaSet,
    /// The peers whose instances the replica should take over.
    failed: ReplicaSet,
    /// Whether a user has told the replica otherwise. That lasts until they leave, or the links have news.
    is_overruled: bool,
    callers: members::Callers,
    rounds: Rounds,
    flow: FlowControl,
    hedges: Hedges,
    monitors: Monitors,
    watchers: Watchers,
    quota: StoreQuota,
    /// When the last slice of a sweep permits the next one.
    next_slice: Instant,
    stats: ReplicaStats,
}

impl Requester for Responder {
    fn has_left(&self) -> bool {
        self.is_closed()
    }
}

impl Driver {
    /// Creates a driver whose replica has received no input.
    pub(crate) fn new(mut config: DriverConfig) -> Self {
        let (observed, journaled) = (config.subscriber.is_some(), config.storage.is_some());
        let options = Options { observed, journaled, ..config.options };
        config.clock.set_slow(config.conditions.slow);
        let monitors = Monitors::new(&config.conditions);
        let gate = NodeGate::new(config.conditions, options.rules);
        let host = match config.storage.as_mut().and_then(|storage| storage.state.take()) {
            Some(state) => Restartable::stored(options, state),
            None => Restartable::new(options),
        };
        let options = NodeOptions {
            batch: if config.batch { BatchLimits::SERVER } else { BatchLimits::NONE },
            first_request: config.first_number,
            panic_key: config.panic_key,
            server_mode: config.server_mode,
            paces_sweeps: true,
            ..NodeOptions::default()
        };
        Self {
            node: Node::new(host, gate, options),
            queue: config.queue,
            links: for_all_ids(config.links),
            second_links: BTreeMap::new(),
            linker: None,
            followed: Followed::default(),
            storage: config.storage,
            has_failed: false,
            rejection: None,
            clock: config.clock,
            subscribers: Subscribers::new(config.subscriber),
            last_arrived: BTreeMap::new(),
            breakpoints: Breakpoints::new(config.stop_signal),
            is_stopped_at_breakpoint: false,
            unreachable: ReplicaSet::default(),
            failed: ReplicaSet::default(),
            is_overruled: false,
            callers: members::Callers::default(),
            rounds: Rounds::default(),
            flow: FlowControl::default(),
            hedges: Hedges::default(),
            monitors,
            watchers: Watchers::default(),
            quota: StoreQuota::default(),
            next_slice: Instant::now(),
            stats: ReplicaStats::default(),
        }
    }

    /// Refuses writes that would let the store grow beyond `max_bytes`.
    #[must_use]
    pub(crate) fn with_quota(self, max_bytes: Option<u64>) -> Self {
        Self { quota: StoreQuota::new(max_bytes), ..self }
    }

    /// Returns the id of the replica.
    pub(crate) fn id(&self) -> ReplicaId {
        self.node.id()
    }

    /// Processes inputs until `cancel` fires.
    pub(crate) async fn run(mut self, cancel: CancellationToken) {
        let mut cancelled = pin!(cancel.child_token().cancelled_owned());
        let mut alarm = pin!(sleep(Duration::ZERO));
        let (mut read, mut charges) = (Vec::with_capacity(READ_MAX), Vec::new());
        if !self.node.host().is_up()
            && let Err(reason) = self.resume()
        {
            self.fail_storage(&self.invalid_state(reason).to_string().into());
        }
        loop {
            self.advance().ok();
            charges.clear();
            if !self.watchers.is_empty() {
                self.serve_watchers();
                // A page may need a write.
                self.advance().ok();
            }
            self.links.iter_mut().flatten().for_each(PeerLink::flush);
            if let Some(storage) = self.storage.as_ref().filter(|_| self.node.store_due().is_none())
            {
                storage.thread.begin_due_checkpoint(self.node.host().replica());
            }
            let due = self.node.next_wake().and_then(|time| self.clock.instant_of(time));
            let due = due.map(Instant::from_std).into_iter().chain(self.subscribers.next_check());
            let due = due.chain(self.rounds.due).chain(self.sweep_due()).min();
            // Timers usually move to a later time. An alarm that fires too early is cheaper than
            // resetting it after every input.
            if let Some(due) = due.filter(|due| alarm.is_elapsed() || *due < alarm.deadline()) {
                alarm.as_mut().reset(due);
            }
            tokio::select! {
                biased;
                () = &mut cancelled => break,
                () = &mut alarm, if due.is_some() => self.on_alarm(),
                Some(stored) = next_write(&mut self.storage), if !self.has_failed => match stored {
                    Ok(count) => self.on_stored(count),
                    Err(reason) => self.fail_storage(&reason),
                },
                count = self.queue.recv_many(&mut read, READ_MAX), if self.node.has_room() => {
                    if count == 0 {
                        return;
                    }
                    if read.iter().any(may_share_an_instance) {
                        self.gather(&mut read).await;
                    }
                    charges.extend(read.drain(..).filter_map(|incoming| self.on_incoming(incoming)));
                }
                // Other tasks run between two pages.
                () = self.watchers.woken(), if !self.watchers.is_empty() => {
                    tokio::task::yield_now().await;
                }
            }
        }
        if let (Some(entry), Some(storage)) = (self.node.finish(), self.storage) {
            storage.thread.append(entry);
        }
    }

    /// Lets other calls add their requests to `read`. A runtime may run this loop as soon as one call
    /// has woken it, and each instance would then contain one call. Only the size of the batches depends
    /// on what runs meanwhile. With 100 commands in flight, this gains 13 % in throughput.
    async fn gather(&mut self, read: &mut Vec<Incoming<ControlRequest>>) {
        tokio::task::yield_now().await;
        read.extend(std::iter::from_fn(|| self.queue.try_recv().ok()).take(READ_MAX - read.len()));
    }

    /// Passes an input to the node. Returns the charge for its memory, to keep until it is processed.
    fn on_incoming(&mut self, incoming: Incoming<ControlRequest>) -> Option<Charge> {
        match incoming {
            Incoming::Peer(envelopes, charge) => {
                if let Some(contact) = envelopes.first().and_then(|it| self.contact(it.id.sender)) {
                    contact.record_message();
                }
                self.last_arrived.extend(envelopes.last().map(|it| (it.id.sender, it.id)));
                self.follow_rejection();
                for envelope in envelopes {
                    let received = &mut self.flow.received[envelope.id.sender.index()];
                    *received = envelope.id.number.saturating_add(1).max(*received);
                    if envelope.message.change().is_some() {
                        self.inspect_change(&envelope);
                    }
                    self.node.receive(envelope);
                }
                return charge;
            }
            Incoming::Connected(peer) => {
                // A new process numbers its messages from 0.
                self.last_arrived.remove(&peer);
                self.flow.received[peer.index()] = 0;
                self.act(|it, now| it.on_connected(now, peer)).ok();
            }
            Incoming::Requests(requests) => self.request(requests, Grouping::Independent),
            Incoming::RequestBatch(requests) => self.request(requests, Grouping::Together),
            Incoming::OwnInstance(requests) => self.request(requests, Grouping::Alone),
            Incoming::Watch(pending) => self.add_watcher(pending),
            Incoming::Control(ControlRequest { operation, done }) => {
                let result = self.act(|it, now| it.control(now, operation)).flatten();
                // The requester may have stopped waiting.
                done.send(result).ok();
            }
        }
        None
    }

    fn on_stored(&mut self, count: u64) {
        (self.rounds.entries.1, self.rounds.is_writing) = (count, false);
        self.node.stored(count);
    }

    fn on_alarm(&mut self) {
        self.act(Self::make_round).ok();
        self.act(|it, now| it.node.tick(now)).ok();
        self.act(|it, _| it.resume_reports()).ok();
        if self.sweep_due().is_some_and(|due| due <= Instant::now()) {
            self.act(|it, _| it.continue_sweep()).ok();
        }
    }

    /// Calls `action` after all earlier inputs, and lets the node do the work that follows from it.
    fn act<T>(&mut self, action: impl FnOnce(&mut Self, Time) -> T) -> Result<T, ControlError> {
        self.advance().ok();
        let now = self.clock.now();
        let result = self.catch_panic(|it| action(it, now));
        self.advance().and(result)
    }

    /// Lets the node do all its work. Returns an error if the replica has panicked.
    fn advance(&mut self) -> Result<(), ControlError> {
        let mut result = Ok(());
        // After a panic, the remaining inputs find a replica that is down.
        while let Err(panic) = self.catch_panic(|it| {
            it.carry_out();
            it.report_unreachable();
            while it.do_next_work() {
                it.carry_out();
                it.report_unreachable();
            }
        }) {
            result = Err(panic);
        }
        result
    }

    /// Returns `false` if there was nothing to do.
    fn do_next_work(&mut self) -> bool {
        let now = self.clock.now();
        self.node.advance(now) || self.release_waiting(now)
    }

    /// Carries out the actions of the node.
    fn carry_out(&mut self) {
        self.follow_members();
        let mut last_answered = None;
        while let Some(action) = self.node.next_action() {
            match action {
                Action::Send(envelope) => self.send(envelope),
                Action::Answer(responder, reply) => {
                    // Several clients may wait for one command.
                    if last_answered.as_ref() != Some(&reply.command) {
                        self.stats.answer(&reply);
                    }
                    let replica = self.node.host().replica();
                    let next = replica.filter(|_| matches!(reply.outcome, Outcome::Unknown));
                    let next =
                        next.and_then(|it| it.next_number(&reply.command, next_number::limit()));
                    last_answered = Some(reply.command);
                    if !self.flow.waiting.is_empty() && responder.is_closed() {
                        self.flow.waiting.note_abandoned();
                    }
                    responder.answer(reply.outcome, next);
                }
                Action::Refuse(responder, why) => self.refuse(responder, &why),
                Action::Store(entry) => {
                    self.storage.as_ref().expect("it has a journal").thread.append(*entry);
                    self.rounds.entries.0 += 1;
                }
                Action::Report(report) => self.report(report),
            }
        }
        self.pause_at_breakpoint();
    }

    /// Calls `action`. Treats a panic as a crash of this replica alone.
    fn catch_panic<T>(&mut self, action: impl FnOnce(&mut Self) -> T) -> Result<T, ControlError> {
        catch_unwind(AssertUnwindSafe(|| action(self))).map_err(|panic| {
            let (replica, panic) = (self.id(), panic_message(&*panic));
            error!("{replica} has failed: {panic}");
            self.node.panicked(self.clock.now(), panic.clone());
            ControlError::Panic { replica, panic }
        })
    }

    fn fail_storage(&mut self, reason: &Arc<str>) {
        error!("{reason}");
        self.has_failed = true;
        self.storage.iter().for_each(|storage| storage.admission.exclude(reason.clone()));
        self.node.disk_failed(self.clock.now(), reason.clone());
    }

    fn invalid_state(&self, violation: String) -> ControlError {
        ControlError::InvalidState { replica: self.id(), violation }
    }

    fn contact(&self, peer: ReplicaId) -> Option<&Contact> {
        self.links.get(peer.index())?.as_ref()?.contact()
    }
}

fn may_share_an_instance(incoming: &Incoming<ControlRequest>) -> bool {
    matches!(incoming, Incoming::Requests(_) | Incoming::RequestBatch(_))
}

/// Waits for the next write. Returns `None` without a storage.
async fn next_write(storage: &mut Option<DriverStorage>) -> Option<Stored> {
    Some(storage.as_mut()?.thread.stored().await)
}

/// The maximum number of inputs that the loop reads from the queue at once.
const READ_MAX: usize = 256;
