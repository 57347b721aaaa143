//! The event loop of one replica. It processes one input at a time, from one queue.

mod clients;
mod control;
mod flushes;
mod operation;
mod outbox;
mod status;
mod storage;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::error;

use crate::net::limits;
use crate::net::link::PeerLink;
use crate::net::server::{Incoming, PendingRequest, Responder};
use crate::node::batcher::Batcher;
use crate::node::breakpoints::{Breakpoints, StopSignal};
use crate::node::clock::Clock;
use crate::node::event_throttle::Subscriber;
use crate::node::panic_injection::accesses;
use crate::node::stats::ReplicaStats;
use crate::node::subscribers::{Behind, Subscribers};
use epaxos_core::control::error::ControlError;
use epaxos_core::control::gate::Gate;
use epaxos_core::observe::cluster_event::{ClusterEvent, Effect, Snapshot, Step, StepInput};
use epaxos_core::observe::network::{Delivery, Held, NetworkConditions};
use epaxos_protocol::command::{Command, Key};
use epaxos_protocol::host::{Host, panic_message};
use epaxos_protocol::id::{MessageId, ReplicaId};
use epaxos_protocol::kv::Store;
use epaxos_protocol::message::Envelope;
use epaxos_protocol::prefetch::PREFETCHED;
use epaxos_protocol::quorum::ReplicaSet;
use epaxos_protocol::replica::{Input, Options, Output, Replica};
use epaxos_protocol::space::Row;
use epaxos_protocol::time::Time;

pub use self::operation::{ControlOperation, ControlRequest, UserOperation};
pub use self::outbox::DriverStorage;

use self::flushes::{Flushes, LeaderState};
use self::outbox::Outbox;

/// The configuration and connections of a [`Driver`].
#[derive(Debug)]
pub struct DriverConfig {
    /// The options of the replica. The driver sets `observed` itself, from `subscriber`.
    pub options: Options,
    /// Whether waiting proposals are combined into one instance.
    pub batch: bool,
    /// The input queue.
    pub queue: mpsc::Receiver<Incoming<ControlRequest>>,
    /// The link to each replica, by index. The own entry is `None`.
    pub links: Vec<Option<PeerLink>>,
    /// The initial network conditions.
    pub conditions: NetworkConditions,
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

/// One replica with its connections, gate and clock.
#[derive(Debug)]
pub struct Driver {
    host: Host<Store>,
    batch: bool,
    queue: mpsc::Receiver<Incoming<ControlRequest>>,
    /// The collected proposals, if batching is on.
    batcher: Batcher<PendingRequest>,
    /// The number of commands in the last batch.
    last_batch: usize,
    flushes: Flushes,
    links: Vec<Option<PeerLink>>,
    gate: Gate,
    clock: Clock,
    breakpoints: Breakpoints,
    /// Whether a breakpoint has paused the gate, and no monitor has set its conditions since.
    is_stopped_at_breakpoint: bool,
    subscribers: Subscribers,
    /// Responders for named requests.
    responders: BTreeMap<Command, Vec<Responder>>,
    /// Responders for anonymous requests, by number.
    anonymous_responders: Row<Responder>,
    /// The number of sent messages, which is also the number of the next message.
    sent: u64,
    stats: ReplicaStats,
    /// The number of the next anonymous request.
    next_anonymous: u64,
    /// The replicas that have opened a stream to this one.
    connected: ReplicaSet,
    /// The reason why the replica takes no part in the protocol, if other replicas reject it.
    rejection: Option<Arc<str>>,
    /// The outputs that wait for the disk. `None` if the replica keeps its state in memory.
    outbox: Option<Outbox>,
    /// The outputs of the current step. The driver reuses the buffer.
    outputs: Vec<Output>,
    /// The input of the current step. After a panic, the driver reports it.
    current_input: Option<(Time, StepInput)>,
    /// Whether the durable state may be invalid: it comes from a file, or from a replica that
    /// panicked. The driver then checks it before the replica starts.
    unchecked: bool,
    panic_key: Option<Key>,
    /// The last copy number of the duplicates that users have made, by message.
    copy_numbers: BTreeMap<(ReplicaId, u64), u32>,
}

impl Driver {
    /// Creates a driver whose replica has received no input.
    pub fn new(config: DriverConfig) -> Self {
        let options = Options {
            observed: config.subscriber.is_some(),
            journaled: config.storage.is_some(),
            ..config.options
        };
        let (state, outbox) = match config.storage {
            Some(DriverStorage { state, thread, admission }) => {
                (state, Some(Outbox::new(thread, admission)))
            }
            None => (None, None),
        };
        let unchecked = state.is_some();
        let host = match state {
            Some(state) => Host::stored(options, state),
            None => Host::new(options),
        };
        Self {
            host,
            outbox,
            batch: config.batch,
            queue: config.queue,
            batcher: Batcher::default(),
            last_batch: 0,
            flushes: Flushes::default(),
            links: config.links,
            gate: Gate::new(config.conditions),
            clock: config.clock,
            breakpoints: Breakpoints::new(config.stop_signal),
            is_stopped_at_breakpoint: false,
            subscribers: Subscribers::new(config.subscriber),
            responders: BTreeMap::new(),
            anonymous_responders: Row::default(),
            sent: 0,
            stats: ReplicaStats::default(),
            next_anonymous: config.first_number,
            connected: ReplicaSet::default(),
            rejection: None,
            outputs: Vec::new(),
            current_input: None,
            unchecked,
            panic_key: config.panic_key,
            copy_numbers: BTreeMap::new(),
        }
    }

    /// Processes inputs until `cancel` fires. The loop waits only for the next input.
    pub async fn run(mut self, cancel: CancellationToken) {
        let mut cancelled = pin!(cancel.child_token().cancelled_owned());
        let mut alarm = pin!(sleep(Duration::ZERO));
        let mut read = Vec::with_capacity(MAX_READ);
        self.resume_stored();
        loop {
            self.flush_urgent();
            self.store_due_changes();
            self.flush_links().await;
            let due = self.next_due().map(Instant::from_std);
            let postponed = self.outbox.as_ref().and_then(Outbox::due);
            let due = [due, postponed, self.subscribers.next_check(), self.flushes.next_due()];
            let due = due.into_iter().flatten().min();
            // Timers usually move to a later time. An alarm that fires too early is cheaper than
            // resetting it after every input.
            if let Some(due) = due.filter(|due| alarm.is_elapsed() || *due < alarm.deadline()) {
                alarm.as_mut().reset(due);
            }
            let has_room = self.outbox.as_ref().is_none_or(Outbox::has_room);
            tokio::select! {
                biased;
                () = &mut cancelled => return self.store_last_changes(),
                () = &mut alarm, if due.is_some() => drop(self.catch_panic(Self::on_alarm)),
                stored = outbox::next_write(&mut self.outbox) => self.on_stored(stored),
                count = self.queue.recv_many(&mut read, MAX_READ), if has_room => {
                    if count == 0 {
                        return;
                    }
                }
            }
            let is_burst =
                |it: &Incoming<_>| matches!(it, Incoming::Requests(all) if all.len() > 1);
            if !self.batch && read.iter().any(is_burst) {
                // The requests of other clients may be ready, and share the writes to the peers.
                tokio::task::yield_now().await;
                read.extend(std::iter::from_fn(|| self.queue.try_recv().ok()).take(MAX_READ));
            }
            read.drain(..).for_each(|incoming| self.on_incoming(incoming));
            if !self.batcher.is_empty() {
                if self.expects_more_proposals() {
                    self.collect_more_proposals().await;
                }
                self.propose_collected();
            }
        }
    }

    /// Lets other tasks run while they add more proposals. This adds no delay if no other task is
    /// ready.
    async fn collect_more_proposals(&mut self) {
        for _ in 0..MAX_YIELDS {
            let count = self.batcher.len();
            self.flush_urgent();
            tokio::task::yield_now().await;
            for _ in 0..MAX_READ {
                match self.queue.try_recv() {
                    Ok(incoming) => self.on_incoming(incoming),
                    Err(_) => break,
                }
            }
            if self.batcher.len() <= count || count >= limits::BATCH_MAX {
                break;
            }
        }
    }

    fn on_incoming(&mut self, incoming: Incoming<ControlRequest>) {
        // `catch_panic` reports a panic, so its result can be ignored here.
        match incoming {
            // The charge for the memory of the messages ends after all are processed.
            Incoming::Peer(envelopes, _charge) => self.on_envelopes(envelopes),
            Incoming::Connected(from) => {
                // Before the first stream of a peer, no messages have been lost.
                if !self.connected.insert(from) && self.takes_part() {
                    self.catch_panic(|it| it.reconnect(ReplicaSet::from_iter([from]))).ok();
                }
            }
            Incoming::RequestBatch(proposals) if self.batch => {
                self.batcher.add_indivisible(proposals);
            }
            Incoming::Requests(proposals) if self.batch => self.batcher.add_independent(proposals),
            Incoming::RequestBatch(proposals) | Incoming::OwnInstance(proposals) => {
                // Requests keep their order.
                self.propose_collected();
                self.propose(self.clock.now(), proposals.len(), proposals.into_iter());
            }
            Incoming::Requests(proposals) => self.propose_separately(proposals),
            Incoming::Control(ControlRequest { operation, done }) => {
                self.propose_collected();
                let result = self.catch_panic(|it| it.on_control(operation));
                let replica = self.id();
                let failed = |panic| Err(ControlError::Panic { replica, panic });
                let result = result.unwrap_or_else(failed);
                // The requester may have stopped waiting.
                done.send(result).ok();
            }
        }
    }

    /// Calls `action`. If the replica panics, treats this as a crash of this replica alone, and
    /// returns the panic message as an error.
    fn catch_panic<T>(&mut self, action: impl FnOnce(&mut Self) -> T) -> Result<T, String> {
        catch_unwind(AssertUnwindSafe(|| action(self))).map_err(|panic| {
            let message = panic_message(&*panic);
            error!("{} has failed: {message}", self.id());
            if let Some((now, input)) = self.current_input.take() {
                self.report_step(now, input, Vec::new());
            }
            self.store_changes();
            self.host.crash();
            self.unchecked = true;
            self.drop_responders();
            self.report_input(StepInput::Panic(message.clone()));
            message
        })
    }

    /// Returns the time of the next timer or the end of the next delay, whichever comes first.
    fn next_due(&self) -> Option<std::time::Instant> {
        let timer = self.host.next_timer().map(|(time, _)| time);
        self.clock.instant_of(timer.into_iter().chain(self.gate.next_due()).min()?)
    }

    fn on_alarm(&mut self) {
        let now = self.clock.now();
        while !self.pause_at_breakpoint()
            && let Some(envelope) = self.gate.take_due(now)
        {
            self.release(envelope);
        }
        let is_due = self.host.next_timer().is_some_and(|(due, _)| due <= now);
        if !self.pause_at_breakpoint() && is_due {
            self.wake();
        }
        self.resume_reports();
    }

    /// Pauses the gate if a breakpoint has stopped the cluster, here or at another replica. Returns
    /// whether it has.
    fn pause_at_breakpoint(&mut self) -> bool {
        let is_stopped = self.breakpoints.is_stopped();
        if is_stopped && !self.gate.conditions().paused {
            let conditions = NetworkConditions { paused: true, ..self.gate.conditions().clone() };
            self.apply_conditions(conditions);
            self.is_stopped_at_breakpoint = true;
        }
        is_stopped
    }

    /// Processes messages that have arrived together.
    fn on_envelopes(&mut self, envelopes: Vec<Envelope>) {
        for envelope in &envelopes {
            self.flushes.record_received(envelope);
        }
        let mut envelopes = envelopes.into_iter();
        while let count @ 1.. = envelopes.len().min(PREFETCHED) {
            // After a panic, the remaining messages find a replica that is down.
            self.catch_panic(|it| {
                if let Some(replica) = it.host.replica().filter(|_| count > 1) {
                    replica.prefetch(envelopes.as_slice()[..count].iter().map(|it| &it.message));
                }
                let next = envelopes.by_ref().take(count);
                if it.delivers_directly() {
                    let now = it.clock.now();
                    for Envelope { id, message, .. } in next {
                        it.execute_step(now, Input::Receive { from: id.sender, message });
                    }
                } else {
                    next.for_each(|envelope| it.on_envelope(envelope));
                }
            })
            .ok();
        }
    }

    /// Returns whether nothing can hold, drop or report a message. No step changes this.
    fn delivers_directly(&self) -> bool {
        self.gate.is_open()
            && self.gate.conditions().breakpoints.is_empty()
            && self.takes_part()
            && !self.subscribers.is_reporting()
    }

    /// Returns whether the replica is up, and neither rejected nor without its storage.
    fn takes_part(&self) -> bool {
        self.host.is_up() && self.exclusion().is_none()
    }

    fn on_envelope(&mut self, envelope: Envelope) {
        self.pause_at_breakpoint();
        match self.gate.admit(envelope, self.clock.now()) {
            Ok(envelope) => self.release(envelope),
            Err(held) if self.gate.is_full() => {
                let envelope = self.gate.take(held.id).expect("the gate has just accepted it");
                self.report_input(StepInput::Drop(envelope));
            }
            Err(held) => self.report_held(held),
        }
    }

    /// Delivers a released message, or applies the loss or duplication of its link.
    fn release(&mut self, envelope: Envelope) {
        match self.gate.delivery_of(&envelope) {
            Delivery::Lost => self.report_input(StepInput::Drop(envelope)),
            Delivery::Once => self.deliver(envelope),
            Delivery::Twice => {
                let copy = MessageId { copy: self.last_copy_of(envelope.id) + 1, ..envelope.id };
                let duplicate = Envelope { id: copy, ..envelope.clone() };
                self.report_input(StepInput::Duplicate(envelope.clone(), copy));
                self.deliver(envelope);
                // The duplicate has its own delay and may be lost.
                self.on_envelope(duplicate);
            }
        }
    }

    /// Returns the highest copy number of the duplicates that users have made of a message. A link
    /// duplicates a message at most once, when the message leaves the gate.
    fn last_copy_of(&self, id: MessageId) -> u32 {
        self.copy_numbers.get(&(id.sender, id.number)).copied().unwrap_or(0)
    }

    fn deliver(&mut self, envelope: Envelope) {
        if !self.takes_part() {
            // A rejected replica receives nothing, because it might vote.
            return self.report_input(StepInput::Drop(envelope));
        }
        let input = self.subscribers.is_reporting().then(|| StepInput::Deliver(envelope.clone()));
        let Envelope { id, message, .. } = envelope;
        self.step(self.clock.now(), input, Input::Receive { from: id.sender, message });
    }

    fn wake(&mut self) {
        let input = self.subscribers.is_reporting().then_some(StepInput::Wake);
        self.step(self.clock.now(), input, Input::Wake);
    }

    fn reconnect(&mut self, peers: ReplicaSet) {
        let input = self.subscribers.is_reporting().then_some(StepInput::Reconnect(peers));
        self.step(self.clock.now(), input, Input::Reconnect(peers));
    }

    /// Passes an input to the replica. `reported` is the input as subscribers see it, or `None` if no
    /// subscriber needs the step. The step is reported before any message is sent, so that no
    /// subscriber receives an effect before its cause.
    fn step(&mut self, now: Time, reported: Option<StepInput>, input: Input) {
        self.current_input = reported.map(|reported| (now, reported));
        self.execute_step(now, input);
    }

    /// Executes a step, and reports it if there is a `current_input`. Every step goes through this
    /// method.
    fn execute_step(&mut self, now: Time, input: Input) {
        let mut out = std::mem::take(&mut self.outputs);
        let panic_key = self.panic_key.take_if(|key| accesses(&input, key));
        self.host.step(now, input, &mut out);
        if let Some(key) = panic_key {
            panic!("injected panic at key {key}");
        }
        match self.current_input.take() {
            Some((_, reported)) => self.apply_outputs(now, reported, &mut out),
            None => self.apply_unreported(&mut out),
        }
        self.outputs = out;
        self.reject_waiting_clients();
    }

    /// Sends the messages and answers of a step that no subscriber needs.
    fn apply_unreported(&mut self, outputs: &mut Vec<Output>) {
        self.subscribers.skip();
        for output in outputs.drain(..) {
            match Effect::of(output, self.host.id(), &mut self.sent) {
                // The usual case, without further moves of the message.
                Effect::Send(envelope) if self.outbox.is_none() => self.send(envelope),
                effect => self.apply_effect(effect),
            }
        }
    }

    /// Sends the messages and answers of a step. Reports the step first.
    fn apply_outputs(&mut self, now: Time, input: StepInput, outputs: &mut Vec<Output>) {
        let id = self.host.id();
        let effects = outputs.drain(..).map(|output| Effect::of(output, id, &mut self.sent));
        let effects = effects.collect();
        let step = self.report_step(now, input, effects);
        // Most effects are events, which are only reported.
        let is_external = |effect: &&Effect| !matches!(effect, Effect::Event(_));
        for effect in step.effects.iter().filter(is_external) {
            self.apply_effect(effect.clone());
        }
    }

    /// Sends a message or an answer, or lets it wait until the changes before it are stored.
    #[inline]
    fn apply_effect(&mut self, effect: Effect) {
        let Some(outbox) = &mut self.outbox else { return self.emit(effect) };
        if let Some(effect) = outbox.add(effect, self.host.durable()) {
            self.emit(effect);
        }
    }

    #[inline]
    fn emit(&mut self, effect: Effect) {
        match effect {
            Effect::Send(envelope) => self.send(envelope),
            Effect::Reply(reply) => self.answer(reply),
            Effect::Event(_) => {}
        }
    }

    /// Passes a message to its link. It leaves with the next flush.
    #[inline]
    fn send(&mut self, envelope: Envelope) {
        if self.rejection.is_some() {
            return self.link(envelope.to).lose(&envelope);
        }
        self.flushes.record_buffered(&envelope);
        self.link(envelope.to).buffer(envelope);
    }

    fn link(&mut self, to: ReplicaId) -> &mut PeerLink {
        self.links[to.index()].as_mut().expect("a replica sends no messages to itself")
    }

    /// Flushes the links with messages that must not wait.
    fn flush_urgent(&mut self) {
        self.flushes.take_urgent().iter().for_each(|peer| self.link(peer).flush());
    }

    /// Flushes all links whose messages are due; see [`flushes`].
    async fn flush_links(&mut self) {
        self.flush_urgent();
        // The Commits of a blocked replica tell its peers which of theirs it needs.
        let is_blocked = self.host.replica().is_some_and(Replica::is_blocked);
        let state = match self.open_requests() {
            _ if is_blocked || !self.delivers_directly() => LeaderState::Urgent,
            0 => LeaderState::Idle,
            _ => LeaderState::Busy,
        };
        let due = self.flushes.take_due(Instant::now(), state);
        if !due.is_empty() && state == LeaderState::Idle && self.last_batch <= 1 {
            // The answer to a single client leaves first. The Commits then travel while the client
            // prepares its next request. Tokio polls the sockets, and resumes this task before those
            // that it finds ready. The second yield lets these go first.
            tokio::task::yield_now().await;
            futures_lite::future::yield_now().await;
        }
        due.iter().for_each(|peer| self.link(peer).flush());
    }

    /// Reports that the gate holds a message.
    fn report_held(&self, Held { id, why }: Held) {
        if self.subscribers.is_reporting()
            && let Some(envelope) = self.gate.get(id)
        {
            self.subscribers.report(&ClusterEvent::Held(envelope.clone(), why));
        }
    }

    /// Reports an input that the replica itself does not receive, such as a dropped message.
    fn report_input(&mut self, input: StepInput) {
        self.report_step(self.clock.now(), input, Vec::new());
    }

    /// Reports a step, and returns it.
    fn report_step(&mut self, now: Time, input: StepInput, effects: Vec<Effect>) -> Arc<Step> {
        self.report_step_to(None, now, input, effects)
    }

    /// Reports a step to one subscriber, or to all if `to` is `None`. Returns the step.
    fn report_step_to(
        &mut self,
        to: Option<Behind>,
        now: Time,
        input: StepInput,
        effects: Vec<Effect>,
    ) -> Arc<Step> {
        let (replica, timer) = (self.host.id(), self.host.next_timer());
        let Self { host, breakpoints, subscribers, .. } = self;
        let step = Arc::new(Step { replica, now, input, effects, timer });
        let test = |step: &Arc<Step>| breakpoints.test(step, host);
        match to {
            Some(to) => subscribers.show(to, &step, test),
            None => subscribers.step(&step, test),
        }
        host.observe(subscribers.is_reporting());
        step
    }

    /// Reports events again to the subscribers that have caught up.
    fn resume_reports(&mut self) {
        for behind in self.subscribers.resume(self.id(), Instant::now()) {
            self.show(behind);
        }
    }

    /// Reports a snapshot of the replica to one subscriber. It replaces the skipped steps.
    fn show(&mut self, to: Behind) {
        self.host.observe(true);
        let (host, held) = (self.host.clone(), self.gate.held());
        let input = StepInput::Show(Arc::new(Snapshot {
            skipped: to.skipped,
            host,
            sent: self.sent,
            held,
        }));
        self.report_step_to(Some(to), self.clock.now(), input, Vec::new());
    }

    /// Returns the id of the replica.
    pub fn id(&self) -> ReplicaId {
        self.host.id()
    }
}

/// How often the loop yields to other tasks before it proposes the collected requests.
const MAX_YIELDS: usize = 8;

/// The maximum number of inputs that the loop reads from the queue at once.
const MAX_READ: usize = 256;
