//! The state of one replica, and [`Replica::step`], through which every input enters.

mod accept;
mod catch_up;
mod commit;
mod durable_store;
mod first_release;
mod image;
mod invariants;
mod lagging;
mod limits;
mod load;
mod options;
mod pre_accept;
mod recovery;
mod requests;
mod restart;
mod silent;
mod snapshot;
mod stored_state;
mod timer_set;
mod timers;
mod truncation;
mod unstored;
mod validation;

pub use self::durable_store::DurableStore;
pub use self::limits::{AHEAD_MAX, BACKLOG_BYTES_MAX, LAGGING_BYTES_MAX};
pub use self::options::{Options, ReplyOn, Timeouts};
pub use self::requests::REMEMBERED_WRITES;
pub use self::stored_state::{JournalError, StoredState};

use std::collections::{BTreeMap, BTreeSet};

use smallvec::SmallVec;

use crate::attributes::{Attributes, Dependencies};
use crate::command::{Command, Payload, StateMachine};
use crate::durable::Durable;
use crate::event::{Cause, Event, Reason, Reply, StatusChange, Timer};
use crate::execution::Execution;
use crate::id::{Ballot, InstanceId, REPLICAS_MAX, ReplicaId};
use crate::index::ConflictIndex;
use crate::instance::Instance;
use crate::keys::{KeyAccesses, Keys};
use crate::log_size::LogSize;
use crate::message::{Message, MessageKind, RecoverReply};
use crate::quorum::{PreAcceptTally, ReplicaSet};
use crate::replica::catch_up::Fetching;
use crate::replica::lagging::PendingTruncation;
use crate::replica::recovery::RecoveryTimer;
use crate::replica::requests::Requests;
use crate::replica::silent::Silence;
use crate::replica::snapshot::{IncomingSnapshot, OutgoingSnapshot};
use crate::replica::timer_set::TimerSet;
use crate::replica::unstored::Unstored;
use crate::round_trips::{QuorumOrder, RoundTrips};
use crate::rules::recovery::Validation;
use crate::rules::{KnownInstances, Rules};
use crate::space::Rows;
use crate::thresholds::Thresholds;
use crate::time::Time;

/// An input of a replica.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Input {
    /// Clients send these commands. The replica puts all new ones into one instance.
    Propose(Vec<Command>),
    /// A message from another replica arrives.
    Receive {
        /// The sender.
        from: ReplicaId,
        /// The message.
        message: Message,
    },
    /// Time has passed. The replica runs all due timers. Without a due timer this does nothing.
    Wake,
    /// The links from these replicas work again. Messages that they sent in the meantime may be
    /// lost.
    Reconnect(ReplicaSet),
}

/// An action that the host must carry out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Send a message to another replica. The network may lose, delay, duplicate or reorder it.
    Send {
        /// The receiver.
        to: ReplicaId,
        /// The message.
        message: Message,
    },
    /// Answer a client, if it is connected to this host.
    Reply(Reply),
    /// Publish an event to the subscribers.
    Observe(Box<Event>),
}

/// One EPaxos replica as a state machine without clock, randomness or I/O.
///
/// The host calls [`Replica::step`] with one input at a time and carries out the outputs, as the
/// [contract](crate::host) requires.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Replica<M> {
    options: Options,
    durable: Durable,
    /// Assigns a number to each key. The conflict index and the execution graph use these numbers.
    /// This field and the next three are derived from the log.
    keys: Keys,
    index: ConflictIndex,
    /// The keys that each undecided instance accesses, if its commands are known.
    accesses: Rows<KeyAccesses>,
    execution: Execution,
    machine: M,
    requests: Requests,
    /// The instances that this replica is trying to decide.
    attempts: Rows<Attempt>,
    /// The undecided instances that this replica recovers unless another one decides them in time.
    recovery_timers: Rows<RecoveryTimer>,
    /// Until when recoveries begin sooner, because this replica has restarted. See
    /// [`Replica::schedule_recovery`].
    hurries_until: Time,
    /// The attempts in the stages [`Stage::Validating`] and [`Stage::Waiting`].
    validating: BTreeSet<InstanceId>,
    /// For each instance whose recovery waits at another replica, the highest reported number of
    /// holders.
    waiting_recoveries: BTreeMap<InstanceId, usize>,
    /// Undecided instances in which this replica has voted for a no-op. Each one counts as
    /// interfering with every command, since the cluster may still decide its commands.
    undecided_noops: BTreeSet<InstanceId>,
    timers: TimerSet,
    /// For each replica, when its last message arrived. Updated only while this replica is loaded,
    /// and empty until it first is.
    last_received: Vec<Time>,
    /// The replicas that did not reply in time.
    silent: BTreeMap<ReplicaId, Silence>,
    /// The distances of the peers. Empty without [`Options::measures_round_trips`].
    round_trips: RoundTrips,
    /// The replicas that have not executed all instances that this one has truncated. Derived from
    /// the durable state.
    lagging: ReplicaSet,
    /// A truncation that does not wait for lagging replicas. `None` if there is none.
    pending_truncation: Option<PendingTruncation>,
    /// The requests for missed decisions, by row.
    fetching: BTreeMap<ReplicaId, Fetching>,
    /// The replicas that have not yet answered a progress request of this replica.
    progress_requested: ReplicaSet,
    /// The snapshot that this replica fetches. `None` unless it is lagging.
    incoming: Option<Box<IncomingSnapshot>>,
    /// The snapshot that other replicas fetch from this one.
    outgoing: Option<Box<OutgoingSnapshot>>,
    /// The number of snapshots that this replica has installed since it started.
    installed_snapshots: u64,
    /// For each replica, the prefixes that it has reported as truncated.
    truncated_by: Vec<Dependencies>,
    /// The number of executed instances, including truncated ones.
    executed: u64,
    /// The amount executed since the last progress report.
    unreported: LogSize,
    /// The size of the keys and values in all instances that are not executed, in bytes.
    unexecuted_bytes: u64,
    /// For each row, the amount that is executed and still in the log.
    retained: Vec<LogSize>,
    /// The changes that the host has not taken yet. `None` without [`Options::journaled`].
    unstored: Option<Box<Unstored>>,
}

/// This replica's attempt to decide an instance. A crash loses it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Attempt {
    ballot: Ballot,
    stage: Stage,
    /// How often this replica has repeated or postponed the request of the current stage.
    resends: u32,
    /// The only timer of this attempt.
    timer: (Time, Timer),
}

/// The stage of an attempt, with the replies so far.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Stage {
    /// Waits for replies to PreAccept.
    PreAccepting(PreAcceptTally),
    /// Waits for votes on the value in Accept.
    Accepting {
        /// The replicas that were asked to vote.
        asked: ReplicaSet,
        /// The replicas that have voted, including this one.
        voters: ReplicaSet,
    },
    /// Waits for replicas to join the ballot. Maps each one that has joined, including this one, to
    /// its reply.
    Recovering(BTreeMap<ReplicaId, RecoverReply>),
    /// Waits for the conflicts that the recovery quorum knows.
    Validating(Validation),
    /// Waits for the decisions of these conflicts.
    Waiting(Validation),
}

impl Stage {
    /// Whether the attempt depends on the decisions of other instances.
    fn is_validation(&self) -> bool {
        matches!(self, Self::Validating(_) | Self::Waiting(_))
    }
}

impl<M: StateMachine> Replica<M> {
    /// Creates a replica that applies its commands to `machine`.
    pub fn new(options: Options, machine: M) -> Self {
        let replicas = options.quorums.replicas();
        assert!(options.id.index() < replicas, "{} is not in a cluster of {replicas}", options.id);
        assert!(!options.single_acceptor || replicas == 3, "a single acceptor needs 3 replicas");
        let durable = Durable::new(replicas);
        let unstored =
            options.journaled.then(|| Box::new(Unstored::since(&durable, &options.thresholds)));
        Self {
            durable,
            unstored,
            keys: Keys::default(),
            index: ConflictIndex::new(replicas),
            accesses: Rows::new(replicas),
            execution: Execution::new(replicas),
            machine,
            requests: Requests::new(options.id),
            attempts: Rows::new(replicas),
            recovery_timers: Rows::new(replicas),
            hurries_until: Time::default(),
            last_received: Vec::new(),
            silent: BTreeMap::new(),
            round_trips: RoundTrips::default(),
            validating: BTreeSet::new(),
            waiting_recoveries: BTreeMap::new(),
            undecided_noops: BTreeSet::new(),
            timers: TimerSet::default(),
            lagging: ReplicaSet::default(),
            pending_truncation: None,
            fetching: BTreeMap::new(),
            progress_requested: ReplicaSet::default(),
            incoming: None,
            outgoing: None,
            installed_snapshots: 0,
            truncated_by: vec![Dependencies::NONE; replicas],
            executed: 0,
            unreported: LogSize::NONE,
            unexecuted_bytes: 0,
            retained: vec![LogSize::NONE; replicas],
            options,
        }
    }

    /// Processes one input and appends the resulting actions to `out`.
    ///
    /// The host must carry out the outputs in this order. No input is an error: the replica reports
    /// a message that it does not act on as [`Event::Ignored`]. `now` must not decrease between
    /// calls.
    pub fn step(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        match input {
            Input::Propose(commands) => self.on_propose(now, commands, out),
            Input::Receive { from, message } => {
                self.record_received(now, from);
                if !self.silent.is_empty() {
                    self.end_silence(now, from, message.kind(), out);
                }
                self.on_message(now, from, message, out);
            }
            Input::Wake => self.on_wake(now, out),
            Input::Reconnect(peers) => self.request_progress(peers, out),
        }
    }

    /// Returns the time at which the replica needs an [`Input::Wake`], or `None` if no timer is
    /// set. Early, late and repeated wakes are harmless.
    pub fn next_wake(&self) -> Option<Time> {
        self.next_timer().map(|(time, _)| time)
    }

    /// Returns the next timer and its time.
    pub fn next_timer(&self) -> Option<(Time, Timer)> {
        self.timers.first().copied()
    }

    /// Returns the ID of this replica.
    pub fn id(&self) -> ReplicaId {
        self.options.id
    }

    /// Returns the state that must survive a crash.
    pub fn durable(&self) -> &Durable {
        &self.durable
    }

    /// Returns the state machine to which the replica applies commands.
    pub fn machine(&self) -> &M {
        &self.machine
    }

    /// Returns the number of instances executed since the store was empty.
    pub fn executed(&self) -> u64 {
        self.executed
    }

    /// Returns the amount of the log that is executed and not truncated.
    pub fn retained(&self) -> LogSize {
        self.retained.iter().copied().sum()
    }

    /// Returns the number of keys in the conflict index.
    pub fn known_keys(&self) -> usize {
        self.keys.len()
    }

    /// Returns whether a committed instance waits for the decision of another one.
    pub fn is_blocked(&self) -> bool {
        self.execution.pending() > 0
    }

    /// Turns events on or off.
    pub fn observe(&mut self, observed: bool) {
        self.options.observed = observed;
    }

    /// Replaces the rules and the thresholds.
    pub(super) fn follow(&mut self, rules: &'static Rules, thresholds: Thresholds) {
        (self.options.rules, self.options.thresholds) = (rules, thresholds);
    }

    /// Stops collecting changes for a journal. The host of this replica no longer takes them.
    pub(super) fn stop_journal(&mut self) {
        (self.options.journaled, self.unstored) = (false, None);
    }

    /// Returns the prefixes that other replicas have truncated and this replica has not executed.
    /// `None` unless this replica is lagging. A lagging replica leads no instances and answers no
    /// clients.
    pub fn missing(&self) -> Option<&Dependencies> {
        self.incoming.as_ref().map(|incoming| &incoming.missing)
    }

    /// Returns the number of snapshots that this replica has installed since it last started.
    pub fn installed_snapshots(&self) -> u64 {
        self.installed_snapshots
    }

    fn on_message(&mut self, now: Time, from: ReplicaId, message: Message, out: &mut Vec<Output>) {
        debug_assert!(from != self.options.id, "a replica sends no message to itself");
        debug_assert_eq!(self.lagging, self.find_lagging(), "`lagging` is out of date");
        let about = message.instance();
        if about.replica == self.options.id && about.slot >= self.durable.next_slot {
            // Recording it would take the slot of a command that this replica has yet to lead.
            return self.ignore(from, &message, Reason::NeverLed, out);
        }
        let is_progress = matches!(
            message,
            Message::Executed(_)
                | Message::Truncated(_)
                | Message::FetchSnapshot(_)
                | Message::SnapshotPart(_)
        );
        if self.is_lagging(from) && !is_progress && message.kind() != MessageKind::Commit {
            self.send_truncated(from, out);
            return self.ignore(from, &message, Reason::SenderLagging, out);
        }
        if self.is_truncated(about) && !is_progress {
            return self.ignore(from, &message, Reason::Truncated, out);
        }
        if let Some(reason) = self.reason_to_ignore(&message) {
            self.fetch_gap(now, from, &message, out);
            return self.ignore(from, &message, reason, out);
        }
        match message {
            Message::PreAccept(message) => self.on_pre_accept(now, from, message, out),
            Message::PreAcceptReply(message) => self.on_pre_accept_reply(now, from, &message, out),
            Message::Accept(message) => self.on_accept(now, from, message, out),
            Message::AcceptReply(message) => self.on_accept_reply(now, from, &message, out),
            Message::Commit(message) => self.on_commit(now, from, message, out),
            Message::Recover(message) => self.on_recover(now, from, &message, out),
            Message::RecoverReply(message) => self.on_recover_reply(now, from, *message, out),
            Message::Validate(message) => self.on_validate(from, message, out),
            Message::ValidateReply(message) => self.on_validate_reply(now, from, &message, out),
            Message::Waiting(message) => self.on_waiting(now, &message, out),
            Message::Nack(message) => self.on_nack(now, from, &message, out),
            Message::Executed(message) => self.on_executed(now, from, &message, out),
            Message::Fetch(message) => self.on_fetch(from, &message, out),
            Message::Truncated(message) => self.on_truncated(now, from, message, out),
            Message::FetchSnapshot(message) => self.on_fetch_snapshot(from, &message, out),
            Message::SnapshotPart(message) => self.on_snapshot_part(now, from, *message, out),
        }
    }

    /// Returns the replicas to ask first, so that `quorum` replicas take part, including this one.
    /// A replica that is not thrifty asks all others.
    ///
    /// The order of preference is: responsive replicas in [`QuorumOrder`], silent replicas that are
    /// due for a retry (see `silent.rs`), lagging replicas, whose replies this replica ignores.
    /// Replicas in `answered` have replied to an earlier request about the instance and count as
    /// responsive.
    fn peers_for(&mut self, now: Time, quorum: usize, answered: ReplicaSet) -> ReplicaSet {
        let others = self.options.quorums.replicas() - 1;
        let needed = if self.options.thrifty { quorum - 1 } else { others };
        let lagging = self.lagging;
        let is_ring = self.options.quorum_order == QuorumOrder::Ring;
        if is_ring && self.silent.is_empty() && lagging.is_empty() {
            return self.peers().take(needed).collect();
        }
        let mut preferred: SmallVec<[ReplicaId; REPLICAS_MAX]> = self.peers().collect();
        if !is_ring {
            preferred.sort_by_key(|peer| self.round_trips.rank(now, *peer));
        }
        let silent = self.silent().without(lagging).without(answered);
        let answering = others - lagging.len() - silent.len();
        let retried = self.retry(now, silent, answering < needed);
        let lacking = needed.saturating_sub(answering + retried.len());
        let answers = |peer: &ReplicaId| !lagging.contains(*peer) && !silent.contains(*peer);
        let first = preferred.into_iter().filter(answers).take(needed);
        let retried = self.peers().filter(|peer| retried.contains(*peer));
        let last = self.peers().filter(|peer| lagging.contains(*peer)).take(lacking);
        first.chain(retried).chain(last).collect()
    }

    /// Returns all other replicas in ring order.
    fn peers(&self) -> impl Iterator<Item = ReplicaId> + use<M> {
        self.options.id.successors(self.options.quorums.replicas())
    }

    /// Emits an event if events are on.
    fn emit(&self, out: &mut Vec<Output>, event: impl FnOnce() -> Event) {
        if self.options.observed {
            observe(out, event);
        }
    }

    /// Reports that the replica does not act on a message.
    fn ignore(&self, from: ReplicaId, message: &Message, reason: Reason, out: &mut Vec<Output>) {
        self.emit(out, || Event::Ignored {
            from,
            kind: message.kind(),
            instance: message.instance(),
            reason,
        });
    }

    /// Changes an instance, or creates it, and emits the change. Updates the conflict index in the
    /// same step, so that the next proposal and the next PreAccept find the instance.
    fn update(
        &mut self,
        id: InstanceId,
        cause: Cause,
        change: impl FnOnce(&mut Instance),
        out: &mut Vec<Output>,
    ) {
        self.note_change(id);
        let instance = self.durable.instances.get_or_insert_with(id, || Instance::new(id));
        let (from, before) = (instance.phase, instance.attributes);
        // An equal payload at another address only repeats work, with the same result.
        let address = |payload: &Payload| payload.commands().as_ptr();
        let (known, bytes) = (instance.payload.as_ref().map(address), instance.bytes());
        change(instance);
        self.unexecuted_bytes = self.unexecuted_bytes - bytes + instance.bytes();
        let payload = instance.payload.as_ref().expect("every change sets the payload");
        let accesses = self.accesses.get_or_insert_with(id, || self.keys.accesses(payload));
        let same = known == Some(address(payload));
        if known.is_some() && !same {
            *accesses = self.keys.accesses(payload);
        }
        // The index already holds an instance that is decided exactly as it was pre-accepted.
        if !same || before.seq != instance.attributes.seq {
            self.index.record(id, accesses.as_slice(), instance.attributes.seq);
        }
        if *payload == Payload::Noop && !instance.phase.is_committed() {
            self.undecided_noops.insert(id);
        } else if !self.undecided_noops.is_empty() {
            self.undecided_noops.remove(&id);
        }
        if self.options.observed {
            observe(out, || {
                Event::Status(StatusChange {
                    instance: id,
                    from,
                    to: instance.phase,
                    ballot: instance.ballot,
                    payload: payload.clone(),
                    before,
                    after: instance.attributes,
                    cause,
                })
            });
        }
    }

    /// Merges the known instances that interfere with these key accesses into the attributes of a
    /// command of `leader`.
    fn add_interfering(
        &self,
        accesses: &KeyAccesses,
        leader: ReplicaId,
        attributes: &mut Attributes,
    ) {
        let Self { options: Options { id: replica, rules, .. }, durable, index, .. } = self;
        let undecided_noops = &self.undecided_noops;
        let known = KnownInstances { replica: *replica, index, undecided_noops };
        attributes.merge(&(rules.attributes)(&known, accesses.as_slice(), leader));
        attributes.deps.merge((rules.fence)(durable));
    }
}

/// Appends an event. It is created in its place, because most events use few of its bytes.
#[inline]
fn observe(out: &mut Vec<Output>, event: impl FnOnce() -> Event) {
    out.extend(std::iter::once_with(|| Output::Observe(Box::write(Box::new_uninit(), event()))));
}

/// Sends one message to each of `replicas`.
fn send(replicas: impl Iterator<Item = ReplicaId>, message: &Message, out: &mut Vec<Output>) {
    out.extend(replicas.map(|to| Output::Send { to, message: message.clone() }));
}
