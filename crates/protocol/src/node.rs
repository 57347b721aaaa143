//! A node: a replica with everything that its [host](crate::host) must decide, and without I/O.
//!
//! ```text
//!  messages ─► gate ─────┐              ┌─► reports
//!  requests ─► batcher ──┼─► replica ───┼─► journal entries ─► disk ──┐
//!  time ─────────────────┘              └─► outbox ◄──── "stored" ────┘
//!                                              └─► messages, answers
//! ```
//!
//! A program that runs a [`Node`] only waits and forwards. It repeats these steps:
//!
//! 1. Pass all inputs that have arrived: [`Node::receive`], [`Node::request`], [`Node::stored`] and,
//!    at the time of [`Node::next_wake`], [`Node::tick`].
//! 2. Call [`Node::advance`] until it returns `false`.
//! 3. After each of these calls, carry out the actions from [`Node::next_action`].
//!
//! Requests that are passed together share an instance, and steps that are taken together share a
//! write. A busy node thus forms batches without waiting for them. It keeps requests that are likely to
//! conflict out of the instance of the others.

mod action; // What a node asks of the program around it
mod batcher; // Collects waiting requests into batches
mod clients; // The clients that wait for the answers of one replica
mod epochs; // What the messages of a change say about the replica of a node, for the handshakes of its program
mod gate; // The way of messages from the network to the replica
mod options; // The options of a node
mod outbox; // The outputs of a replica that wait until the changes before them are on the disk
mod split; // Splits a batch, so that a conflict delays only the commands that have it
mod stragglers; // Both sides of a takeover from a slow leader, for a replica in server mode
mod sweeps; // Proposes a `Sweep` when most deduplication records belong to deleted keys
mod watch_queue; // Watches: the keys with a prefix, and then the changes that this replica executes
mod watches; // The methods of a node for watches and copies of the store
mod withheld_votes; // Has other replicas recover the instances from whose recovery this one withholds

use std::collections::VecDeque;
use std::sync::Arc;

use crate::host::step::{Effect, StepInput, Stepper};
use crate::host::{HostError, Restartable};
use crate::replica::{Replica, StoredState};
use crate::state::journal::JournalEntry;
use crate::store::kv::Store;
use crate::terms::attributes::Dependencies;
use crate::terms::command::{Command, Key, Payload, Sweep};
use crate::terms::epoch::{ChangeRequest, Incarnation};
use crate::terms::id::ReplicaId;
use crate::terms::message::Envelope;
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;

pub use self::action::{Action, NodeReport};
pub use self::batcher::{BatchLimits, Grouping};
pub use self::clients::{Request, Requester};
pub use self::gate::{MessageGate, OpenGate, Passage};
pub use self::options::NodeOptions;
pub use self::watch_queue::{ResetReason, WATCHES_MAX, WatchId, WatchRefusal, WatchUpdate};

use self::batcher::Batcher;
use self::clients::Clients;
use self::outbox::Outbox;
use self::watch_queue::Watches;

/// A replica with its gate, its batcher, its clients, and the outputs that wait for the disk. `C` is the
/// way back to a client.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub struct Node<C, G = OpenGate> {
    stepper: Stepper,
    gate: G,
    batcher: Batcher<C>,
    clients: Clients<C>,
    watches: Watches,
    held_requests: u64,
    proposes_sweeps: bool,
    paces_sweeps: bool,
    /// The last sweep that this node has proposed.
    last_sweep: Option<Command>,
    /// The withheld instances on which a command of this node depends.
    pointed_out: Dependencies,
    /// Whether a joining replica may follow an epoch that names it.
    may_enter: bool,
    /// See [`NodeOptions::server_mode`].
    allows_server_mode: bool,
    /// `None` if the replica has no journal, or the disk has failed.
    outbox: Option<Outbox>,
    actions: VecDeque<Action<C>>,
    /// The replicas that have connected to this one.
    connected: ReplicaSet,
    /// Why the other replicas reject this one.
    rejection: Option<Arc<str>>,
    /// Why the replica can store nothing more.
    disk_failure: Option<Arc<str>>,
    /// Whether the node finishes its work before its process ends.
    is_leaving: bool,
    /// Whether the durable state may be invalid: it comes from a file, or from a replica that panicked.
    is_unchecked: bool,
    /// The input of the running step, if it is observed. It remains after a panic.
    current: Option<(Time, StepInput)>,
    /// A reusable buffer.
    effects: Vec<Effect>,
    panic_key: Option<Key>,
}

/// Inputs and actions.
impl<C: Requester, G: MessageGate> Node<C, G> {
    /// Creates a node. It stores the changes of a replica that is
    /// [journaled](crate::replica::Options::journaled). A replica from [`Restartable::stored`] is down until
    /// [`Node::resume`].
    pub fn new(host: Restartable<Store>, gate: G, options: NodeOptions) -> Self {
        let outbox = host.options().journaled.then(|| Outbox::new(&host.options().rules.node));
        let is_unchecked = !host.is_up();
        let mut stepper = Stepper::new(host);
        stepper.sent = options.first_message;
        Self {
            stepper,
            gate,
            batcher: Batcher::new(options.batch),
            clients: Clients::new(options.first_request),
            watches: Watches::default(),
            held_requests: 0,
            proposes_sweeps: options.proposes_sweeps,
            paces_sweeps: options.paces_sweeps,
            last_sweep: None,
            pointed_out: Dependencies::NONE,
            may_enter: true,
            allows_server_mode: options.server_mode,
            outbox,
            actions: VecDeque::new(),
            connected: ReplicaSet::default(),
            rejection: None,
            disk_failure: None,
            is_leaving: false,
            is_unchecked,
            current: None,
            effects: Vec::new(),
            panic_key: options.panic_key,
        }
    }

    /// Accepts a message of another replica.
    pub fn receive(&mut self, envelope: Envelope) {
        if !self.may_enter && self.is_admitted_by(&envelope) {
            return self.actions.push_back(Action::Report(NodeReport::Lost(envelope)));
        }
        self.gate.arrive(envelope);
    }

    /// Accepts requests of clients.
    pub fn request(&mut self, requests: impl IntoIterator<Item = Request<C>>, grouping: Grouping) {
        let actions = &mut self.actions;
        let requests = requests.into_iter().filter_map(|request| {
            // The peers would read it as a sweep, so only this replica would execute a write.
            if Sweep::of_stored(&request.operation).is_some() {
                actions.push_back(Action::Refuse(request.client, "the key is empty".into()));
                return None;
            }
            Some(request)
        });
        self.batcher.add(requests, grouping, &self.stepper.host.options().rules.node);
    }

    /// Records that the first `count` entries of [`Action::Store`] are on the disk.
    pub fn stored(&mut self, count: u64) {
        self.outbox.iter_mut().for_each(|outbox| outbox.set_stored(count));
        self.release();
    }

    /// Fires the timer of the replica if it is due.
    pub fn tick(&mut self, now: Time) {
        let is_due = self.host().next_timer().is_some_and(|(due, _)| due <= now);
        if is_due && !self.gate.is_paused() {
            self.wake(now);
        }
    }

    /// Records that another replica has opened a connection. If it had one before, messages may be lost.
    pub fn connected(&mut self, now: Time, peer: ReplicaId) {
        // A first connection may also follow the start of an epoch.
        let has_changed = self.host().durable().membership.is_some();
        if (!self.connected.insert(peer) || has_changed) && self.takes_part() {
            self.reconnect(now, ReplicaSet::from_iter([peer]));
        }
    }

    /// Does the next piece of work: one message, else one batch, else the write for all of them.
    /// Returns `false` if there was none.
    pub fn advance(&mut self, now: Time) -> bool {
        if let Some(passage) = self.gate.next_passage(now) {
            self.pass(now, passage);
        } else if self.batcher.len() > 0 && (!self.is_leaving || self.clients.is_empty()) {
            for count in self.batcher.arrange(now, self.stepper.host.replica()) {
                self.propose(now, count);
            }
        } else if self.needs_sweep() {
            self.sweep(now, Sweep::Ordinary);
        } else if self.store_due().is_some_and(|due| due <= now || self.gate.is_paused()) {
            self.store();
        } else if !self.paces_sweeps && self.is_sweeping() {
            self.continue_sweep();
        } else {
            return false;
        }
        true
    }

    /// Takes the next action.
    pub fn next_action(&mut self) -> Option<Action<C>> {
        self.actions.pop_front()
    }

    /// Returns when the node has work without another input.
    pub fn next_wake(&self) -> Option<Time> {
        let timer = self.host().next_timer().map(|(due, _)| due);
        [timer, self.gate.next_due(), self.store_due()].into_iter().flatten().min()
    }

    /// Returns whether the program should pass more messages and requests. Otherwise the replica is so
    /// far ahead of the disk that they must wait.
    pub fn has_room(&self) -> bool {
        self.outbox.as_ref().is_none_or(Outbox::has_room)
    }

    /// Refuses further requests, but only after the earlier ones are answered: a refusal may end a stream.
    /// Returns whether they are, and no other replica would have to recover an instance of this one.
    pub fn leave(&mut self) -> bool {
        self.is_leaving = true;
        self.end_watches(&self.leaving_reason());
        self.clients.is_empty()
            && !self.host().replica().is_some_and(Replica::is_deciding)
            && self.outbox.as_ref().is_none_or(Outbox::is_empty)
    }

    /// Ends the node in order. Returns the last entry to store, if it has a journal.
    pub fn finish(mut self) -> Option<JournalEntry> {
        self.outbox?;
        Some(self.stepper.host.take_last_journal_entry())
    }

    fn pass(&mut self, now: Time, passage: Passage) {
        match passage {
            Passage::Deliver(envelope) if self.takes_part() => {
                if self.allows_server_mode {
                    self.shed_lost_commands(now, &envelope);
                }
                self.step(now, StepInput::Deliver(envelope));
            }
            // A rejected replica receives nothing, because it might vote.
            Passage::Deliver(envelope) | Passage::Drop(envelope) => {
                self.report(now, StepInput::Drop(envelope));
            }
            Passage::Duplicate(envelope, copy) => {
                self.report(now, StepInput::Duplicate(envelope, copy));
            }
            Passage::Hold(envelope, why) => {
                self.actions.push_back(Action::Report(NodeReport::Held(envelope, why)));
            }
        }
    }

    /// Proposes the first `count` waiting requests as one instance.
    fn propose(&mut self, now: Time, count: usize) {
        let (id, refusal) = (self.id(), self.check_leads().err());
        let requests = self.batcher.take(count);
        if let Some(why) = refusal {
            return self.actions.extend(requests.map(|it| Action::Refuse(it.client, why.clone())));
        }
        let commands = requests.map(|request| self.clients.add(id, request)).collect();
        let before = self.host().held_bytes();
        self.step(now, StepInput::Propose(commands));
        if self.host().held_bytes() > before {
            self.held_requests += count as u64;
        }
    }

    /// Passes an input to the replica.
    fn step(&mut self, now: Time, input: StepInput) {
        if self.allows_server_mode {
            self.stepper.host.set_server_mode(self.is_in_server_mode());
        }
        self.current = self.is_observed().then(|| (now, input.clone()));
        if let Some(key) = self.panic_key.take_if(|key| accesses(&input, key)) {
            self.stepper.step_without_effects(now, input);
            panic!("injected panic at key {key}");
        }
        self.stepper.apply(now, input, &mut self.effects);
        let observed = self.current.take().map(|(_, input)| input);
        self.end_step(now, observed);
    }

    /// Reports a step, and lets its outputs leave or wait. `observed` is its input, if it is observed.
    fn end_step(&mut self, now: Time, observed: Option<StepInput>) {
        let report = observed.map_or(NodeReport::Skipped, |input| {
            let outputs = self.effects.iter().filter(|it| it.event().is_none()).cloned().collect();
            let effects = std::mem::replace(&mut self.effects, outputs);
            NodeReport::Step(self.stepper.describe(now, input, effects))
        });
        self.actions.push_back(Action::Report(report));
        for deviation in self.stepper.deviations.drain(..) {
            self.actions.push_back(Action::Report(NodeReport::Deviated(deviation)));
        }
        if let Some(outbox) = &mut self.outbox {
            outbox.hold(now, &mut self.effects, self.stepper.host.durable());
        }
        self.update_watches(now);
        self.emit();
        match self.host().check_serves() {
            Err(why @ HostError::Lagging(_)) if !self.clients.is_empty() => {
                self.refuse_waiting(&why.to_string().into());
            }
            Err(why @ (HostError::Joining(_) | HostError::Removed(_))) => {
                self.dismiss_clients(&why.to_string().into());
            }
            _ => {}
        }
    }

    /// Reports an input that has no effects.
    fn report(&mut self, now: Time, input: StepInput) {
        let step = self.stepper.describe(now, input, Vec::new());
        self.actions.push_back(Action::Report(NodeReport::Step(step)));
    }

    /// Stores the changes since the last entry.
    fn store(&mut self) {
        let Some(outbox) = &mut self.outbox else { return };
        let entry = outbox.add_entry(self.stepper.host.take_journal_entry());
        self.watches.note_entry(outbox.entries());
        self.actions.extend(entry.map(|entry| Action::Store(Box::new(entry))));
        self.release();
    }

    /// Lets the outputs leave whose changes are stored.
    fn release(&mut self) {
        self.outbox.iter_mut().for_each(|outbox| outbox.release(&mut self.effects));
        self.emit();
    }

    /// Lets the outputs in `effects` leave.
    fn emit(&mut self) {
        let Self { effects, actions, clients, rejection, .. } = self;
        for effect in effects.drain(..) {
            match effect {
                Effect::Send(envelope) if rejection.is_some() => {
                    actions.push_back(Action::Report(NodeReport::Lost(envelope)));
                }
                Effect::Send(envelope) => actions.push_back(Action::Send(envelope)),
                Effect::Reply(reply) => clients.answer(reply, |client, reply| {
                    actions.push_back(Action::Answer(client, reply));
                }),
                Effect::Event(_) => {}
            }
        }
    }

    fn dismiss_clients(&mut self, why: &Arc<str>) {
        self.refuse_waiting(why);
        self.end_watches(why);
    }

    fn refuse_waiting(&mut self, why: &Arc<str>) {
        let clients = self.clients.take_all().into_iter();
        self.actions.extend(clients.map(|client| Action::Refuse(client, why.clone())));
    }
}

/// Failures, and the control of a monitor.
impl<C: Requester, G: MessageGate> Node<C, G> {
    /// Fires the timer of the replica, which must be up.
    #[doc(hidden)]
    pub fn wake(&mut self, now: Time) {
        if self.is_in_server_mode() {
            self.shed_due_retries(now);
        }
        self.step(now, StepInput::Wake);
    }

    /// Tells the replica, which must be up, that the links from these peers work again.
    pub fn reconnect(&mut self, now: Time, peers: ReplicaSet) {
        self.step(now, StepInput::Reconnect(peers));
    }

    /// Tells the replica, which must be up, that exactly these peers are unreachable.
    pub fn set_unreachable(&mut self, now: Time, peers: ReplicaSet) {
        self.step(now, StepInput::Unreachable(peers));
    }

    /// Turns [`NodeOptions::server_mode`] on in the middle of a run, as only a simulation can.
    #[doc(hidden)]
    pub fn enter_server_mode(&mut self) {
        self.allows_server_mode = true;
    }

    /// Returns whether the replica is in server mode now.
    #[doc(hidden)]
    pub fn is_in_server_mode(&self) -> bool {
        let rules = &self.host().options().rules.node;
        self.allows_server_mode && (rules.is_in_server_mode)(self.gate.is_paused())
    }

    /// Tells a replica in server mode which peers work, but have large messages in transit. It then starts
    /// fewer recoveries and fetches, so a wrong report costs only time.
    #[doc(hidden)]
    pub fn set_congested(&mut self, peers: ReplicaSet) {
        self.stepper.host.set_congested(peers);
    }

    /// Begins a change of the members that [`ChangeRequest::admit`] has accepted.
    pub fn change(&mut self, now: Time, request: Arc<ChangeRequest>) -> Result<(), HostError> {
        self.host().check_change(&request)?;
        self.step(now, StepInput::Change(request));
        Ok(())
    }

    /// Discards the whole state, also on the disk; see [`Restartable::wipe`].
    pub fn wipe(&mut self, now: Time, incarnation: Incarnation) {
        self.store();
        self.is_unchecked = false;
        self.step(now, StepInput::Wipe(incarnation));
        self.store();
    }

    /// Crashes the replica, which must be up. The process and the disk continue.
    pub fn crash(&mut self, now: Time) {
        self.stop(now, StepInput::Crash);
    }

    /// Treats a panic in another method as a crash of the replica. The effects of its step are lost.
    #[doc(hidden)]
    pub fn panicked(&mut self, now: Time, message: String) {
        self.effects.clear();
        if let Some((then, input)) = self.current.take() {
            self.report(then, input);
        }
        self.is_unchecked = true;
        self.stop(now, StepInput::Panic(message));
    }

    fn stop(&mut self, now: Time, cause: StepInput) {
        self.store();
        self.dismiss_clients(&HostError::Down(self.id()).to_string().into());
        self.stepper.step_without_effects(now, cause.clone());
        self.report(now, cause);
    }

    /// Restarts the replica, which must be down. Returns the reason if it stays down: its disk has
    /// failed, or its state violates an invariant.
    pub fn restart(&mut self, now: Time) -> Result<(), String> {
        if let Some(failure) = &self.disk_failure {
            return Err(failure.to_string());
        }
        if self.is_unchecked {
            self.stepper.restart_checked(now, &mut self.effects)?;
            self.is_unchecked = false;
            self.end_step(now, self.is_observed().then_some(StepInput::Restart));
        } else {
            self.step(now, StepInput::Restart);
        }
        Ok(())
    }

    /// Starts a replica that an earlier process has stored. Observers first receive its state.
    pub fn resume(&mut self, now: Time) -> Result<(), String> {
        if self.is_observed()
            && let Some(store) = self.host().durable_store()
        {
            let durable = self.host().durable().clone();
            let stored = StoredState { reserved: durable.next_slot, durable, store };
            self.report(now, StepInput::Load(Arc::new(stored)));
        }
        self.restart(now)?;
        self.clients.skip_numbers_of(self.host().durable().next_slot);
        Ok(())
    }

    /// Stops the replica for good, because it could forget its promises. The outputs that wait for the
    /// disk never leave.
    pub fn disk_failed(&mut self, now: Time, why: Arc<str>) {
        self.outbox = None;
        self.dismiss_clients(&why);
        self.disk_failure = Some(why);
        if self.host().is_up() {
            self.crash(now);
        }
    }

    /// Sets why the other replicas reject this one. It then sends, receives and answers nothing.
    #[doc(hidden)]
    pub fn set_rejection(&mut self, why: Option<Arc<str>>) {
        if let Some(why) = &why {
            self.dismiss_clients(why);
        }
        self.rejection = why;
    }

    /// Sets whether the reports contain the steps of the replica.
    #[doc(hidden)]
    pub fn observe(&mut self, observed: bool) {
        self.stepper.host.observe(observed);
    }

    /// Returns the gate, to control it. [`Node::advance`] carries out the result.
    #[doc(hidden)]
    pub fn gate_mut(&mut self) -> &mut G {
        &mut self.gate
    }
}

/// The state.
impl<C, G> Node<C, G> {
    /// Returns the id of the replica.
    pub fn id(&self) -> ReplicaId {
        self.host().id()
    }

    /// Returns the replica.
    pub fn host(&self) -> &Restartable<Store> {
        &self.stepper.host
    }

    /// Returns the replica with the number of its next message. A copy can try a step.
    #[doc(hidden)]
    pub fn stepper(&self) -> &Stepper {
        &self.stepper
    }

    /// Returns how many requests the replica has held back so far.
    #[doc(hidden)]
    pub fn held_requests(&self) -> u64 {
        self.held_requests
    }

    /// Returns the gate.
    #[doc(hidden)]
    pub fn gate(&self) -> &G {
        &self.gate
    }

    /// Returns when the node stores the changes of its last steps. `None` if it has passed all on.
    pub fn store_due(&self) -> Option<Time> {
        self.outbox.as_ref()?.due()
    }

    /// Returns why the replica takes no part in the protocol: its disk has failed, or the other replicas
    /// reject it.
    #[doc(hidden)]
    pub fn exclusion(&self) -> Option<&Arc<str>> {
        self.disk_failure.as_ref().or(self.rejection.as_ref())
    }

    /// Returns the reason if the node refuses new requests.
    #[doc(hidden)]
    pub fn check_leads(&self) -> Result<(), Arc<str>> {
        match self.exclusion() {
            Some(why) => Err(why.clone()),
            None if self.is_leaving => Err(self.leaving_reason()),
            None => self.host().check_leads().map_err(|error| error.to_string().into()),
        }
    }

    fn leaving_reason(&self) -> Arc<str> {
        format!("{} is shutting down; ask another replica", self.id()).into()
    }

    fn takes_part(&self) -> bool {
        self.host().is_up() && self.exclusion().is_none()
    }

    fn is_observed(&self) -> bool {
        self.host().options().observed
    }
}

/// Returns whether an input contains a command that accesses `key`.
fn accesses(input: &StepInput, key: &Key) -> bool {
    let commands = match input {
        StepInput::Propose(commands) => commands,
        _ => input.message().and_then(|it| it.message.payload()).map_or(&[][..], Payload::commands),
    };
    commands.iter().flat_map(|command| command.operation.accesses()).any(|(other, _)| other == key)
}
