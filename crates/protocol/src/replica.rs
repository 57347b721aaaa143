//! The state of one replica, and [`Replica::step`], through which every input enters.
//!
//! # Reading order
//!
//! This file and three more are the whole path from a proposal to its execution:
//!
//! 1. `pre_accept`: the leader proposes attributes, acceptors add to them, the leader counts.
//! 2. `accept`: if the replies differ, a majority votes.
//! 3. `commit`: all replicas record the decision, execute it, and answer the client.
//!
//! A handler checks its conditions in `docs/internals/protocol.md` one by one, and returns the
//! [`Reason`] of the first one that ignores the message. [`Rules`] answers its questions.
//!
//! The other modules handle failures and limits, and can be read in any order:
//!
//! | problem | handlers | their state, in `state` |
//! |---|---|---|
//! | a request is stale or repeated | `ballots` | |
//! | a reply is missing | `timers`, `silent_peers`, `postponed_timers` | `Attempts`, `Peers` |
//! | conflicts never end | `hot_keys` | `Held` |
//! | a few commands of a batch conflict | `contention` | |
//! | a peer is known to be down | `unreachable_peers` | `Peers` |
//! | a leader is slow | `stragglers` | |
//! | a leader has crashed | `recovery`, `validation` | `Recoveries` |
//! | an own instance becomes a no-op | `reproposal` | `Losses` |
//! | a decision is missing | `catch_up`, `missing_commits` | `Fetches`, `Asks` |
//! | the log grows | `truncation`, `lagging`, `limits` | `Truncation` |
//! | a list, or the records of deleted keys grow | `scans` | |
//! | a replica lacks truncated instances | `snapshot`, `incremental_snapshot` | `Snapshots` |
//! | an operator takes a backup | `store_copy`, `incremental_snapshot` | |
//! | the members change | `epoch_end`, `epoch_start` | |
//! | this replica has crashed | `restart`, `unstored_changes`, `stored_state`, `durable_store` | |
//!
//! `image`, `state_size`, `invariants`, `server_mode` and `first_release` serve monitors, recordings and tests.

mod accept; // The Accept phase (slow path): a majority votes on a value
mod ballots; // Ballots: which requests and replies count, and what the sender of a refused request learns
mod catch_up; // Catching up: a replica that has missed decisions fetches them from a replica that has them
mod commit; // Commits, and the execution of committed instances
mod contention; // What a replica knows about the conflicts that a new command would meet
mod durable_store; // The key-value store with the outcomes of client requests, as it survives a crash
mod epoch_end; // The end of an epoch: a sealed replica leads nothing, and decides what remains inside the cut
mod epoch_start; // The beginning of an epoch
mod first_release; // Every difference of the first release that is not a rule of its own
mod hot_keys; // Defers the commands of a hot key, so that a chain of dependencies ends
mod image; // Converts a replica to its image, and back
mod incremental_snapshot; // A snapshot or a backup whose parts are read from the store while that goes on changing
mod invariants; // Invariants of a single replica that hold after every step
mod lagging; // Lagging replicas: those that have not executed instances that others have truncated
mod limits; // Limits on the slots and `seq` values that a message may name
mod missing_commits; // Asking: a replica whose execution stays blocked fetches the decision that it lacks
mod options; // The configuration of a replica
mod paged_list; // The pages of a long list, all as they were at the moment of one command
mod postponed_timers; // Postponed timers under load
mod pre_accept; // The PreAccept phase: the leader proposes attributes
mod recovery; // Recovery: a replica decides an instance that another one left undecided
mod reproposal; // Proposes the commands again that a leader has lost to a no-op
mod requests; // Waiting clients, and the deduplication of repeated requests
mod restart; // Crash and restart: which state survives, and how a replica rebuilds the rest
mod scans; // Scans: their dependencies, and what a host needs to know to propose a sweep
mod server_mode; // The rules that only a replica in server mode follows
mod silent_peers; // Silent replicas: those that did not reply in time
mod snapshot; // Snapshots: a lagging replica fetches the state of another replica, and continues from there
mod state; // The parts of a replica's state
mod state_size; // Whether a copy of the state fits into a budget
mod store_copy; // A copy of the store at the moment of a list, which a host reads part by part for a backup
mod stored_state; // The state of a replica that a host rebuilds from its journal
mod stragglers; // Stragglers: replicas that work, but take seconds to decide an instance
mod timers; // Timers: retransmissions, and the timeouts of the fast path and of recovery
mod truncation; // Truncation: replicas report what they have executed
mod unreachable_peers; // Unreachable replicas: those that the host has found dead, frozen or cut off
mod unstored_changes; // The changes of the durable state that the host has not taken yet
mod validation; // Validation: whether the leader of an instance may have committed its proposal on the fast path

pub(crate) use self::contention::Contention;
pub use self::durable_store::DurableStore;
pub use self::options::{ASK_AFTER, HOLD_AFTER, HOLD_AFTER_MAX, Options, ReplyOn, Timeouts};
pub use self::paged_list::ListOrder;
pub use self::requests::{REMEMBERED_WRITES, record_growth_max};
#[doc(hidden)]
pub use self::server_mode::Deviation;
pub(crate) use self::state_size::Budget;
pub use self::store_copy::{CopyOrder, CopySize};
pub use self::stored_state::{JournalError, StoredState};

use crate::event::{Cause, Event, Reason, Reply, StatusChange};
use crate::replica::state::{
    Asks, Attempts, Conflicts, Fetches, Held, Losses, Peers, Recoveries, Snapshots, Truncation,
};
use crate::replica::store_copy::OpenOrders;
use crate::replica::unstored_changes::Unstored;
use crate::rules::Rules;
use crate::state::durable::Durable;
use crate::state::validity::ClusterRange;
use crate::store::execution::Execution;
use crate::terms::command::{Command, StateMachine};
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::instance::Instance;
use crate::terms::message::Message;
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;
use crate::util::thresholds::Thresholds;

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
    /// The host cannot reach exactly these replicas. This only shortens waits, so it may be wrong.
    Unreachable(ReplicaSet),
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
        /// The epoch that the message names. A [`Restartable`](crate::host::Restartable) sets it once its cluster
        /// changes the members.
        epoch: Option<u64>,
    },
    /// Answer a client, if it is connected to this host.
    Reply(Reply),
    /// Publish an event to the subscribers.
    Observe(Box<Event>),
    /// Count that a rule of replicas in server mode has made a difference.
    Deviate(Deviation),
}

impl Output {
    /// Returns the output for a message that names no epoch yet.
    pub(crate) fn send(to: ReplicaId, message: Message) -> Self {
        Self::Send { to, message, epoch: None }
    }
}

/// One EPaxos replica as a state machine without clock, randomness or I/O.
///
/// The host calls [`Replica::step`] with one input at a time and carries out the outputs, as the
/// [contract](crate::host) requires.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Replica<M> {
    options: Options,
    /// The rules in `options`.
    rules: &'static Rules,

    // The path from a proposal to its execution.
    /// The log.
    durable: Durable,
    /// The instances of the log by their keys.
    conflicts: Conflicts,
    /// The instances that this replica is trying to decide.
    attempts: Attempts,
    /// The order of the committed instances.
    execution: Execution,
    /// The state machine, and the requests of clients.
    store: DurableStore<M>,

    // Failures and limits.
    held: Held,
    losses: Losses,
    peers: Peers,
    recoveries: Recoveries,
    fetches: Fetches,
    asks: Asks,
    truncation: Truncation,
    snapshots: Snapshots,
    /// The size of the keys and values in all instances that are not executed, in bytes.
    unexecuted_bytes: u64,
    /// The changes that the host has not taken yet. `None` without [`Options::journaled`].
    unstored: Option<Box<Unstored>>,
    orders: OpenOrders,
}

impl<M: StateMachine> Replica<M> {
    /// Creates a replica that applies its commands to `machine`.
    pub fn new(options: Options, machine: M) -> Self {
        let durable = Durable::new(options.quorums.replicas());
        let store = DurableStore::new(options.id, machine);
        Self::with_state(options, durable, store)
    }

    /// Processes one input and appends the resulting actions to `out`.
    ///
    /// The host must carry out the outputs in this order. No input is an error: the replica reports
    /// a message that it does not act on as [`Event::Ignored`]. `now` must not decrease between
    /// calls.
    pub fn step(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        match input {
            Input::Propose(commands) => {
                self.on_propose(now, commands, out);
                self.ask_for_blockers(now, out);
            }
            Input::Receive { from, message } => {
                let (kind, instance, ballot) =
                    (message.kind(), message.instance(), message.ballot());
                self.record_sign_of_life(now, from, kind, out);
                if let Err(reason) = self.on_message(now, from, message, out) {
                    self.emit(out, || Event::Ignored { from, kind, instance, reason });
                    self.answer_refused(from, kind, instance, ballot, reason, out);
                }
                self.ask_for_blockers(now, out);
            }
            Input::Wake => self.on_wake(now, out),
            Input::Reconnect(peers) => self.request_progress(peers, out),
            Input::Unreachable(peers) => self.on_unreachable(now, peers, out),
        }
    }

    /// Acts on a message, or returns the reason to ignore it.
    fn on_message(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: Message,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        debug_assert!(from != self.options.id, "a replica sends no message to itself");
        self.admit(now, from, &message, out)?;
        match message {
            Message::PreAccept(it) => self.on_pre_accept(now, from, it, out)?,
            Message::PreAcceptReply(it) => self.on_pre_accept_reply(now, from, &it, out)?,
            Message::Accept(it) => self.on_accept(now, from, it, out)?,
            Message::AcceptReply(it) => self.on_accept_reply(now, from, &it, out)?,
            Message::Commit(it) => self.on_commit(now, from, it, out)?,

            Message::Recover(it) => self.on_recover(now, from, &it, out)?,
            Message::RecoverReply(it) => self.on_recover_reply(now, from, *it, out)?,
            Message::Validate(it) => self.on_validate(from, it, out)?,
            Message::ValidateReply(it) => self.on_validate_reply(now, from, &it, out)?,
            Message::Waiting(it) => self.on_waiting(now, &it, out),
            Message::Nack(it) => self.on_nack(now, &it, out)?,

            Message::Executed(it) => self.on_executed(now, from, &it, out),
            Message::Fetch(it) => self.on_fetch(from, &it, out),
            Message::Truncated(it) => self.on_truncated(now, from, &it, out)?,
            Message::FetchSnapshot(it) => self.on_fetch_snapshot(from, &it, out)?,
            Message::SnapshotPart(it) => self.on_snapshot_part(now, from, *it, out)?,
            Message::Change(_) => return Err(Reason::NotWaiting),
        }
        Ok(())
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
        let instance = self.instance_mut(id);
        let (from, before, bytes) = (instance.phase, instance.attributes, instance.bytes());
        let known = instance.payload.clone().map(|payload| (payload, before.seq));
        change(instance);
        let instance = &self.durable.instances[id];
        self.unexecuted_bytes = self.unexecuted_bytes - bytes + instance.bytes();
        self.conflicts.record(id, instance, known);
        self.emit(out, || {
            Event::Status(StatusChange {
                instance: id,
                from,
                to: instance.phase,
                ballot: instance.ballot,
                payload: instance.payload.clone().expect("every change sets the payload"),
                before,
                after: instance.attributes,
                cause,
            })
        });
    }

    /// Returns an instance of the log to change it. Creates it if it is unknown.
    fn instance_mut(&mut self, id: InstanceId) -> &mut Instance {
        self.note_change(id);
        self.durable.instances.get_or_insert_with(id, || Instance::new(id))
    }

    /// Whether this replica knows the decision of an instance in its log.
    fn is_decided(&self, id: InstanceId) -> bool {
        self.durable.instances.get(id).is_some_and(|known| known.phase.is_committed())
    }

    /// Returns all other replicas.
    pub(crate) fn others(&self) -> ReplicaSet {
        self.options.others().collect()
    }

    /// Sends a message to each of `receivers`, in ring order.
    fn send(&self, receivers: ReplicaSet, message: &Message, out: &mut Vec<Output>) {
        let receivers = self.options.others().filter(|peer| receivers.contains(*peer));
        out.extend(receivers.map(|to| Output::send(to, message.clone())));
    }

    /// Sends the first request of a phase.
    fn send_request(&self, asked: ReplicaSet, request: &Message, out: &mut Vec<Output>) {
        let first = out.len();
        self.send(asked, request, out);
        if self.rules.is_first_release {
            self.order_as_first_release(request, &mut out[first..]);
        }
    }

    /// Emits an event if events are on. Nothing else depends on that.
    pub(crate) fn emit(&self, out: &mut Vec<Output>, event: impl FnOnce() -> Event) {
        if self.options.observed {
            out.push(Output::Observe(Box::new(event())));
        }
    }
}

/// What hosts and observers ask of a replica.
impl<M: StateMachine> Replica<M> {
    /// Returns the ID of this replica.
    pub fn id(&self) -> ReplicaId {
        self.options.id
    }

    pub(crate) fn options(&self) -> &Options {
        &self.options
    }

    /// Returns the values that are possible in the cluster of this replica.
    pub(crate) fn range(&self) -> ClusterRange {
        ClusterRange(self.options.quorums.replicas())
    }

    /// Returns the state that must survive a crash.
    pub fn durable(&self) -> &Durable {
        &self.durable
    }

    /// Returns the state machine to which the replica applies commands.
    pub fn machine(&self) -> &M {
        &self.store.machine
    }

    pub(crate) fn machine_mut(&mut self) -> &mut M {
        &mut self.store.machine
    }

    /// Returns the number of instances executed since the store was empty.
    pub fn executed(&self) -> u64 {
        self.store.executed
    }

    /// Returns the number of keys in the conflict index.
    pub fn known_keys(&self) -> usize {
        self.conflicts.key_count()
    }

    /// Returns whether the replica is trying to decide an instance.
    pub(crate) fn is_deciding(&self) -> bool {
        self.attempts.len() > 0
    }

    /// Turns events on or off.
    pub(crate) fn observe(&mut self, observed: bool) {
        self.options.observed = observed;
    }

    pub(crate) fn set_server_mode(&mut self, is_in_server_mode: bool) {
        self.options.is_in_server_mode = is_in_server_mode;
    }

    /// Replaces the rules and the thresholds.
    pub(super) fn follow(&mut self, rules: &'static Rules, thresholds: Thresholds) {
        (self.rules, self.options.rules, self.options.thresholds) = (rules, rules, thresholds);
    }

    /// Stops collecting changes for a journal. The host of this replica no longer takes them.
    pub(super) fn stop_journal(&mut self) {
        (self.options.journaled, self.unstored) = (false, None);
    }
}

/// Ignores the message for `reason` unless `condition` holds.
pub(crate) fn require(condition: bool, reason: Reason) -> Result<(), Reason> {
    if condition { Ok(()) } else { Err(reason) }
}
