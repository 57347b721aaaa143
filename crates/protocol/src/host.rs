//! The duties of a replica's host, and [`Restartable`]: a replica that is up, or has crashed with its durable state.
//!
//! # Contract
//!
//! A replica decides, and the program around it acts. A [node](crate::node) follows the rules below for
//! its program. A program that runs a [`Replica`] itself must follow them, too. Rules 2, 4, 7 and 8 keep the
//! protocol safe. The others keep it live, and its reports in order.
//!
//! 1. **Input.** Call [`Replica::step`] with one input at a time, and with a time that never
//!    decreases. The clocks of different replicas need not agree.
//! 2. **Store.** Store the changes of the durable state before an output that depends on them leaves
//!    the process. A message is a promise: a replica that forgets a vote may contradict it. With
//!    [`Options::journaled`], `Replica::take_journal_entry` returns the changes of one step or of
//!    several. The next steps need not wait for the disk, only their outputs. The proposals that
//!    [`EarlyProposals`](crate::state::journal::EarlyProposals) permits need not wait either.
//! 3. **Observe.** Pass the events of a step to the subscribers before its messages leave. Otherwise
//!    a subscriber may receive an effect before its cause.
//! 4. **Send.** Pass each message to its receiver, with this replica as the sender. The network may
//!    lose, delay, duplicate or reorder messages, but must not change them.
//! 5. **Reply.** Answer the client if it still waits at this host. Otherwise discard the reply: the
//!    client repeats its request with the same number, at any replica.
//! 6. **Wake.** Send [`Input::Wake`] at the time of [`Replica::next_wake`], which every step may
//!    change. A wake before that time does nothing. Send [`Input::Reconnect`] when links work again
//!    after a failure, because messages may be lost. [`Input::Unreachable`] is optional, and shortens
//!    the wait for a dead replica.
//! 7. **Crash.** Take the last journal entry first. Keep only the stored state, and discard all
//!    outputs that have not left the process.
//!    Tell the waiting clients that the replica is down. Their requests may still take effect. A
//!    panic during a step is a crash, too. If it may have left the state incomplete, check the
//!    invariants ([`Replica::check_invariants`]) before the replica takes part again.
//! 8. **Restart.** Pass the stored state to [`Replica::restart`], and carry out its outputs like
//!    those of a step. A replica that has lost its stored state may return only as a new
//!    member: see [`Restartable::wipe`] and `Restartable::change`.
//!
//! [`Restartable`] keeps the stored state in memory, [`Durable`] and, if [`Durable::keeps_store`] holds, the
//! [`DurableStore`]. The state therefore survives the crashes that users and tests cause. To survive
//! the end of the process, rebuild it from the journal with [`StoredState::apply`], and continue
//! with [`Restartable::stored`].

pub(crate) mod excerpt;
pub mod step;

use std::any::Any;
use std::hash::{BuildHasher, BuildHasherDefault, Hash};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use rustc_hash::FxHasher;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::event::Timer;
use crate::feasibility::{MemberReport, Refusal};
use crate::image::ReplicaImage;
use crate::membership::Participant;
use crate::replica::{
    CopyOrder, DurableStore, Input, ListOrder, Options, Output, Replica, StoredState,
};
use crate::state::durable::Durable;
use crate::state::journal::{JournalEntry, LogProgress};
use crate::state::validity::InvalidState;
use crate::terms::command::{Page, RequestId, StateMachine};
use crate::terms::epoch::{ChangeRequest, Epoch, Incarnation, Membership, Standing};
use crate::terms::id::ReplicaId;
use crate::terms::message::{Envelope, SnapshotContent};
use crate::terms::quorum::{Quorums, ReplicaSet};
use crate::terms::time::Time;

/// A replica that is up, or the state that remains after its crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Restartable<M> {
    options: Options,
    state: State<M>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum State<M> {
    Up(Box<Participant<M>>),
    Down(Box<(Durable, Option<DurableStore<M>>)>),
}

/// Why a replica cannot do what a caller requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HostError {
    /// The replica is down.
    #[error("{0} is down")]
    Down(ReplicaId),
    /// The replica is up.
    #[error("{0} is already up")]
    Up(ReplicaId),
    /// The replica lags: it lacks commands that the others have truncated. It serves clients again
    /// once it has installed a snapshot.
    #[error(
        "{0} lacks commands that the other replicas have truncated, and fetches a snapshot; try \
         again soon, or ask another replica"
    )]
    Lagging(ReplicaId),
    /// The unexecuted commands of the replica have reached the memory limit.
    #[error(
        "{0} has reached its memory limit for commands that are not executed; check that a \
         majority of the replicas is up and connected, then try again"
    )]
    Full(ReplicaId),
    /// The replica has no timer.
    #[error("{0} has no timer set")]
    NoTimer(ReplicaId),
    /// The replica has an empty disk, and no epoch names it yet.
    #[error("{0} is empty, and waits to become a member; ask another replica")]
    Joining(ReplicaId),
    /// A later epoch does not name the replica.
    #[error("{0} is removed from the cluster; ask another replica")]
    Removed(ReplicaId),
    /// The replica does not begin a change of the members.
    #[error(transparent)]
    Refused(#[from] Refusal),
}

/// For callers that report errors as text.
impl From<HostError> for String {
    fn from(error: HostError) -> Self {
        error.to_string()
    }
}

impl<M: StateMachine + Default + Clone> Restartable<M> {
    /// Creates a replica that is up.
    pub fn new(options: Options) -> Self {
        let replica = Replica::new(options.clone(), M::default());
        Self { options, state: State::Up(Box::new(Participant::new(replica))) }
    }

    /// Returns a hash of the complete state. Equal states have equal fingerprints within one
    /// program.
    #[doc(hidden)]
    pub fn fingerprint(&self) -> u64
    where
        M: Hash,
    {
        BuildHasherDefault::<FxHasher>::default().hash_one(self)
    }

    /// Returns the options of the replica.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// Returns the image of the replica.
    #[doc(hidden)]
    pub fn image(&self) -> ReplicaImage {
        match &self.state {
            State::Up(replica) => replica.image(),
            State::Down(left) => {
                ReplicaImage::of(&left.0, left.1.as_ref().map(DurableStore::image))
            }
        }
    }

    /// Returns the replica with this image. It collects no changes for a journal.
    #[doc(hidden)]
    pub fn from_image(mut options: Options, image: ReplicaImage) -> Result<Self, InvalidState> {
        options.journaled = false;
        let state = if image.running.is_some() {
            State::Up(Box::new(Participant::from_image(options.clone(), image)?))
        } else {
            options.check(&image)?;
            State::Down(Box::new(image.into_survivors(options.id)?))
        };
        Ok(Self { options, state })
    }

    /// Returns the id of the replica.
    pub fn id(&self) -> ReplicaId {
        self.options.id
    }

    /// Returns the replica, or `None` while it is down.
    pub fn replica(&self) -> Option<&Replica<M>> {
        self.participant().map(|it| &it.replica)
    }

    pub(crate) fn participant(&self) -> Option<&Participant<M>> {
        match &self.state {
            State::Up(replica) => Some(replica),
            State::Down(_) => None,
        }
    }

    /// Returns the state machine of a replica that is up. The caller must not change its contents.
    pub(crate) fn machine_mut(&mut self) -> Option<&mut M> {
        match &mut self.state {
            State::Up(up) => Some(up.replica.machine_mut()),
            State::Down(_) => None,
        }
    }

    /// See `Replica::order_copy`. Has no effect while the replica is down.
    #[doc(hidden)]
    pub fn order_copy(&mut self, order: CopyOrder) {
        if let State::Up(up) = &mut self.state {
            up.replica.order_copy(order);
        }
    }

    /// See `Replica::read_copy`.
    #[doc(hidden)]
    pub fn read_copy(&mut self) -> Option<SnapshotContent> {
        self.replica_mut()?.read_copy()
    }

    /// See `Replica::pin_list`. Has no effect while the replica is down.
    pub(crate) fn pin_list(&mut self, order: ListOrder) {
        if let State::Up(up) = &mut self.state {
            up.replica.pin_list(order);
        }
    }

    /// See `Replica::read_pinned_page`.
    pub(crate) fn read_pinned_page(&mut self, moment: &RequestId) -> Option<Page> {
        self.replica_mut()?.read_pinned_page(moment)
    }

    /// Sets whether the replica emits events from now on.
    #[doc(hidden)]
    pub fn observe(&mut self, observed: bool) {
        self.options.observed = observed;
        for replica in self.replicas_mut() {
            replica.observe(observed);
        }
    }

    pub(crate) fn set_server_mode(&mut self, is_in_server_mode: bool) {
        if std::mem::replace(&mut self.options.is_in_server_mode, is_in_server_mode)
            != is_in_server_mode
        {
            for replica in self.replicas_mut() {
                replica.set_server_mode(is_in_server_mode);
            }
        }
    }

    /// Returns the size of the commands that the replica holds back. A proposal that raises it was held.
    #[doc(hidden)]
    pub fn held_bytes(&self) -> u64 {
        self.replica().map_or(0, Replica::held_bytes)
    }

    pub(crate) fn set_congested(&mut self, peers: ReplicaSet) {
        self.replicas_mut().for_each(|replica| replica.set_congested(peers));
    }

    /// Returns the replica in a simulation: with events, and without a journal.
    #[must_use]
    pub(crate) fn simulated(mut self) -> Self {
        self.options.journaled = false;
        for replica in self.replicas_mut() {
            replica.stop_journal();
        }
        self.observe(true);
        self
    }

    /// Returns the replica with the rules and the thresholds of `other`. The encoding of a replica
    /// contains neither.
    #[must_use]
    pub(crate) fn with_rules_of(mut self, other: &Self) -> Self {
        let Options { rules, thresholds, .. } = other.options;
        (self.options.rules, self.options.thresholds) = (rules, thresholds);
        for replica in self.replicas_mut() {
            replica.follow(rules, thresholds);
        }
        self
    }

    /// Like [`Restartable::replica`].
    pub(crate) fn replica_mut(&mut self) -> Option<&mut Replica<M>> {
        self.replicas_mut().next()
    }

    fn replicas_mut(&mut self) -> impl Iterator<Item = &mut Replica<M>> {
        let up = if let State::Up(up) = &mut self.state { Some(up) } else { None };
        up.into_iter().flat_map(|up| up.replicas_mut())
    }

    /// Returns whether the replica is up.
    pub fn is_up(&self) -> bool {
        self.replica().is_some()
    }

    /// Returns an error if the replica is down.
    #[doc(hidden)]
    pub fn check_up(&self) -> Result<(), HostError> {
        if self.is_up() { Ok(()) } else { Err(HostError::Down(self.id())) }
    }

    /// Returns an error if the replica does not answer clients: it is down, lags, or is no member.
    #[doc(hidden)]
    pub fn check_serves(&self) -> Result<(), HostError> {
        self.check_up()?;
        match self.membership().standing {
            Standing::Removed(_) => Err(HostError::Removed(self.id())),
            _ if self.lagging().is_some() => Err(HostError::Lagging(self.id())),
            Standing::Joining => Err(HostError::Joining(self.id())),
            Standing::Member => Ok(()),
        }
    }

    /// Returns an error if the replica cannot lead a new command: it is down, lags, or has reached
    /// its memory limit.
    #[doc(hidden)]
    pub fn check_leads(&self) -> Result<(), HostError> {
        self.check_serves()?;
        let own = self.membership();
        if own.decision().is_some_and(|next| !next.names(self.id(), own.incarnation)) {
            return Err(HostError::Removed(self.id()));
        }
        let full = self.replica().is_some_and(|replica| !replica.has_room());
        if full { Err(HostError::Full(self.id())) } else { Ok(()) }
    }

    /// Returns an error if the replica is up.
    #[doc(hidden)]
    pub fn check_down(&self) -> Result<(), HostError> {
        if self.is_up() { Err(HostError::Up(self.id())) } else { Ok(()) }
    }

    /// Returns when the next timer is due, for callers that fire it themselves. Returns an error if
    /// the replica is down or has no timer.
    #[doc(hidden)]
    pub fn due(&self) -> Result<Time, HostError> {
        self.check_up()?;
        self.next_timer().map(|(due, _)| due).ok_or(HostError::NoTimer(self.id()))
    }

    /// Returns the durable state, which survives a crash.
    #[doc(hidden)]
    pub fn durable(&self) -> &Durable {
        match &self.state {
            State::Up(up) => up.replica.durable(),
            State::Down(left) => &left.0,
        }
    }

    /// Returns the store of a replica that is up, as a crash would leave it, or the store that a crash
    /// has left, if it has left one.
    #[doc(hidden)]
    pub fn durable_store(&self) -> Option<DurableStore<M>> {
        match &self.state {
            State::Up(up) => Some(up.replica.clone().into_store()),
            State::Down(left) => left.1.clone(),
        }
    }

    /// Returns the store, unless a crash has lost it.
    pub(crate) fn store(&self) -> Option<&DurableStore<M>> {
        match &self.state {
            State::Up(up) => Some(up.replica.store()),
            State::Down(left) => left.1.as_ref(),
        }
    }

    /// Creates a replica that is down. `stored` is the state in which an earlier process has left
    /// it.
    pub fn stored(mut options: Options, mut stored: StoredState<M>) -> Self {
        options.quorums = Quorums::new(stored.durable.instances.rows());
        stored.use_reserved_slots(options.id);
        let StoredState { durable, store, .. } = stored;
        Self { options, state: State::Down(Box::new((durable, Some(store)))) }
    }

    /// Replaces the replica by one that is down and has this state.
    #[doc(hidden)]
    pub fn load(&mut self, stored: StoredState<M>) {
        *self = Self::stored(self.options.clone(), stored);
    }

    /// Returns the changes of the durable state since the last call; see
    /// [`journal`](crate::state::journal). Call this before a crash, which loses the list.
    pub fn take_journal_entry(&mut self) -> JournalEntry {
        match &mut self.state {
            State::Up(up) => up.replica.take_journal_entry(),
            State::Down(_) => JournalEntry::default(),
        }
    }

    /// Returns the last entry of the journal. Call this when the process ends in order, after the last
    /// output has left. The replica then need not recover reserved slots when it restarts.
    pub(crate) fn take_last_journal_entry(&mut self) -> JournalEntry {
        let entry = self.take_journal_entry();
        JournalEntry { progress: Some(LogProgress::at_end(self.durable())), ..entry }
    }

    /// Passes an input to the replica. A message belongs to epoch 0. Panics if the replica is down.
    pub fn step(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        self.drive(|up| up.step(now, 0, input, out));
    }

    /// Passes a message of any epoch to the replica. Panics if the replica is down.
    pub(crate) fn receive(&mut self, now: Time, envelope: Envelope, out: &mut Vec<Output>) {
        let Envelope { id, message, epoch, .. } = envelope;
        self.drive(|up| up.step(now, epoch, Input::Receive { from: id.sender, message }, out));
    }

    /// Takes a step, which may start an epoch of another size.
    fn drive(&mut self, step: impl FnOnce(&mut Participant<M>)) {
        let State::Up(up) = &mut self.state else {
            panic!("{} is down and takes no input", self.options.id)
        };
        step(up);
        self.options.quorums = up.replica.options().quorums;
    }

    /// Returns the next timer; `None` if there is none, or while the replica is down.
    #[doc(hidden)]
    pub fn next_timer(&self) -> Option<(Time, Timer)> {
        self.participant().and_then(Participant::next_timer)
    }

    /// Crashes the replica. Only its durable state remains and, if [`Durable::keeps_store`] returns
    /// `true`, its store. Returns `false` if the replica was already down.
    pub fn crash(&mut self) -> bool {
        let placeholder = State::Down(Box::new((Durable::new(0), None)));
        match std::mem::replace(&mut self.state, placeholder) {
            State::Up(up) => {
                self.options.quorums = up.replica.options().quorums;
                self.state = State::Down(Box::new(up.replica.crash()));
                true
            }
            down @ State::Down(_) => {
                self.state = down;
                false
            }
        }
    }

    /// Restarts the replica from a state that may be invalid: it comes from a file, or from a
    /// replica that panicked. If the state violates an invariant, returns the violation, and the
    /// replica stays down.
    pub fn restart_checked(&mut self, now: Time, out: &mut Vec<Output>) -> Result<(), String> {
        let restarted = catch_unwind(AssertUnwindSafe(|| {
            self.restart(now, out);
            self.replica().into_iter().for_each(Replica::check_invariants);
        }));
        restarted.map_err(|panic| {
            self.crash();
            panic_message(&*panic)
        })
    }

    /// Restarts the replica from the state that remained after the crash. Returns `false` if it was
    /// up.
    pub fn restart(&mut self, now: Time, out: &mut Vec<Output>) -> bool {
        match &self.state {
            State::Up(_) => false,
            State::Down(left) => {
                let options = self.options.clone();
                let up = Participant::restart(now, out, |out| {
                    Replica::restart(options, (**left).clone(), M::default(), now, out)
                });
                self.options.quorums = up.replica.options().quorums;
                self.state = State::Up(Box::new(up));
                true
            }
        }
    }
}

/// [Changes of the members](crate::membership).
impl<M: StateMachine + Default + Clone> Restartable<M> {
    /// Returns what the replica has stored about the members.
    pub fn membership(&self) -> &Membership {
        self.durable().membership()
    }

    /// Returns the latest decided epoch that the replica knows, started or not. `None` is epoch 0.
    #[doc(hidden)]
    pub fn latest_epoch(&self) -> Option<&Arc<Epoch>> {
        let own = self.membership();
        if let Standing::Removed(by) = &own.standing {
            return Some(by);
        }
        self.participant().and_then(Participant::later).or(own.decision()).or(own.epoch.as_ref())
    }

    /// Returns the replica that waits for a snapshot, of the present epoch or of a later one.
    #[doc(hidden)]
    pub fn lagging(&self) -> Option<&Replica<M>> {
        let up = self.participant()?;
        up.learner().or(up.replica.missing().map(|_| &up.replica))
    }

    /// Returns what [`ChangeRequest::admit`] needs to know. `None` while the replica is down.
    #[doc(hidden)]
    pub fn report(&self) -> Option<MemberReport> {
        Some(MemberReport {
            withholds: self.replica()?.withholds(),
            is_lagging: self.lagging().is_some(),
            membership: Arc::new(self.membership().clone()),
        })
    }

    /// Returns an error if the replica would not begin this change.
    pub fn check_change(&self, request: &ChangeRequest) -> Result<(), HostError> {
        self.check_up()?;
        request.check(&self.options, self.membership())?;
        Ok(())
    }

    /// Begins a change that [`ChangeRequest::admit`] has accepted. Panics if the replica is down.
    pub(crate) fn change(&mut self, now: Time, request: &ChangeRequest, out: &mut Vec<Output>) {
        self.drive(|up| up.request(now, request, out));
    }

    /// Replaces the replica, up or down, by an empty one that is up. It takes no part until an epoch
    /// names its incarnation, which no replica with this ID may have had before.
    pub fn wipe(&mut self, incarnation: Incarnation) {
        assert_ne!(incarnation, Incarnation::FOUNDER, "a founder would vote again");
        let replica = Replica::joining(self.options.clone(), M::default(), incarnation);
        self.state = State::Up(Box::new(Participant::new(replica)));
    }
}

/// Writes the options and the image.
impl<M: StateMachine + Default + Clone> Serialize for Restartable<M> {
    // Without inlining, other packages reuse the code that `epaxos-encoding` has generated.
    #[inline(never)]
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (&self.options, self.image()).serialize(serializer)
    }
}

impl<'de, M: StateMachine + Default + Clone> Deserialize<'de> for Restartable<M> {
    #[inline(never)]
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (options, image) = Deserialize::deserialize(deserializer)?;
        Self::from_image(options, image).map_err(D::Error::custom)
    }
}

/// Returns the message of a panic as one line.
#[doc(hidden)]
pub fn panic_message(panic: &(dyn Any + Send)) -> String {
    let words = panic_text(panic).unwrap_or("the panic has no message").split_whitespace();
    words.collect::<Vec<_>>().join(" ")
}

/// Returns the message of a panic, or `None` if it has none.
#[doc(hidden)]
pub fn panic_text(panic: &(dyn Any + Send)) -> Option<&str> {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied())
}
