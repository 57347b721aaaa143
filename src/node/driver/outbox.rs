//! The outputs of a replica that wait until the changes before them are on the disk.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tracing::error;

use crate::net::handshake::admission::PeerAdmission;
use crate::node::storage_stats::StorageStats;
use crate::node::storage_thread::StorageThread;
use crate::node::storage_writer::Stored;
use epaxos_core::observe::cluster_event::Effect;
use epaxos_protocol::durable::Durable;
use epaxos_protocol::journal::{EarlyProposals, JournalEntry};
use epaxos_protocol::kv::Store;
use epaxos_protocol::replica::StoredState;

/// The storage of a replica.
#[derive(Debug)]
pub struct DriverStorage {
    /// The state that an earlier process has stored. `None` if there was none.
    pub state: Option<StoredState<Store>>,
    /// Stores the changes.
    pub thread: StorageThread,
    /// Excludes the replica from its cluster when the storage fails.
    pub admission: PeerAdmission,
}

/// The outputs of a replica that stores its state.
///
/// A message is a promise. It may leave only when the state that contains the promise is stored.
/// The replica does not wait for this: it continues, and its outputs wait here. They leave in
/// order, so an output that depends on no change may wait as well.
///
/// No other replica relies on changes without an output, such as a decision that this replica has
/// learned. They wait for the next output, up to [`POSTPONED_MAX`], so that they do not keep the disk
/// busy when a vote arrives. Most proposals need not wait either ([`EarlyProposals`]), so an idle
/// replica writes its proposal and its decision together.
#[derive(Debug)]
pub struct Outbox {
    storage: StorageThread,
    admission: PeerAdmission,
    /// The failure of a write that the event loop has not seen yet.
    new_failure: Option<Arc<str>>,
    /// The reason why the storage has failed.
    failure: Option<Arc<str>>,
    /// The outputs since the last journal entry.
    current: Vec<Effect>,
    /// The outputs that wait for an entry, with its number.
    waiting: VecDeque<(u64, Vec<Effect>)>,
    /// The number of waiting outputs.
    waiting_count: usize,
    /// The number of entries so far.
    entries: u64,
    /// When the replica must store its changes even without an output. `None` if there are none.
    due: Option<Instant>,
    /// The number of entries on the disk.
    stored: u64,
    /// The number of entries from which the event loop may wait for the disk itself.
    blocks_from: u64,
    /// The proposals that need not wait.
    early: Option<EarlyProposals>,
    /// The same after entries that are not on the disk yet, each with the number of the entry.
    next_early: VecDeque<(u64, EarlyProposals)>,
}

impl Outbox {
    /// Returns an empty outbox.
    pub fn new(storage: StorageThread, admission: PeerAdmission) -> Self {
        Self {
            storage,
            admission,
            new_failure: None,
            failure: None,
            current: Vec::new(),
            waiting: VecDeque::new(),
            waiting_count: 0,
            entries: 0,
            due: None,
            stored: 0,
            blocks_from: 0,
            early: None,
            next_early: VecDeque::new(),
        }
    }

    /// Adds an output of a step, after which the durable state is `durable`. Returns the output if it
    /// need not wait.
    pub fn add(&mut self, effect: Effect, durable: &Durable) -> Option<Effect> {
        if let (Effect::Send(envelope), Some(early)) = (&effect, &self.early)
            && early.permit(&envelope.message, durable)
        {
            return Some(effect);
        }
        self.current.push(effect);
        None
    }

    /// Returns whether the replica must store its changes now. Otherwise they wait until
    /// [`Outbox::due`].
    pub fn needs_changes(&mut self) -> bool {
        if self.current.is_empty() && !self.storage.is_checkpoint_due() {
            let now = Instant::now();
            return now >= *self.due.get_or_insert(now + POSTPONED_MAX);
        }
        true
    }

    /// Returns when the replica must store its changes. `None` if there are none.
    pub fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Stores the changes that belong to the added outputs. Returns the outputs that need not wait.
    /// `is_idle` is whether the replica has nothing else to do, and can wait for the disk itself.
    pub fn store(&mut self, entry: JournalEntry, is_idle: bool) -> Vec<Effect> {
        self.due = None;
        if !entry.is_empty() {
            let is_alone = self.entries == self.stored;
            self.entries += 1;
            let early = EarlyProposals::after(&entry).map(|early| (self.entries, early));
            self.next_early.extend(early);
            let may_block = is_idle && is_alone && self.entries >= self.blocks_from;
            if may_block && !self.current.is_empty() {
                match self.storage.append_idle(entry) {
                    // No earlier output waits.
                    Some(Ok(stored)) => drop(self.release(stored)),
                    Some(Err(reason)) => self.new_failure = Some(reason),
                    None => {}
                }
            } else {
                self.storage.append(entry);
            }
        }
        let outputs = std::mem::take(&mut self.current);
        if self.entries == self.stored {
            return outputs;
        }
        if !outputs.is_empty() {
            self.waiting_count += outputs.len();
            self.waiting.push_back((self.entries, outputs));
        }
        Vec::new()
    }

    /// Leaves the next entries to the thread, because inputs have arrived during a write.
    pub fn avoid_blocking(&mut self) {
        self.blocks_from = self.entries + LEFT_TO_THREAD;
    }

    /// Begins a checkpoint if one is due. `copy` returns a copy of the state after the last entry,
    /// unless the state is large.
    pub fn begin_due_checkpoint(&self, copy: impl FnOnce() -> Option<Box<StoredState<Store>>>) {
        if self.storage.is_checkpoint_due() {
            self.storage.begin_checkpoint(copy());
        }
    }

    /// Returns whether the replica may process more inputs. Otherwise it is so far ahead of the
    /// disk that it must wait.
    pub fn has_room(&self) -> bool {
        self.waiting_count < WAITING_MAX && self.entries - self.stored < ENTRIES_MAX
    }

    /// Returns the statistics of the file.
    pub fn storage_stats(&self) -> StorageStats {
        self.storage.stats()
    }

    /// Waits for the next write. Never completes after a failure.
    pub async fn stored(&mut self) -> Stored {
        if let Some(reason) = self.new_failure.take() {
            return Err(reason);
        }
        match self.failure {
            Some(_) => std::future::pending().await,
            None => self.storage.stored().await,
        }
    }

    /// Records that the storage has failed. The outputs that wait for the disk never leave.
    pub fn fail(&mut self, reason: Arc<str>) {
        self.current.clear();
        self.waiting.clear();
        error!("{reason}");
        self.admission.exclude(reason.clone());
        self.failure = Some(reason);
    }

    /// Returns the reason why the storage has failed.
    pub fn failure(&self) -> Option<&Arc<str>> {
        self.failure.as_ref()
    }

    /// Returns the outputs that may leave after `stored` entries are on the disk.
    pub fn release(&mut self, stored: u64) -> impl Iterator<Item = Effect> + use<> {
        // A result of the thread may arrive after a later write of the event loop.
        self.stored = self.stored.max(stored);
        let stored = self.stored;
        let known = self.next_early.partition_point(|(entry, _)| *entry <= stored);
        self.early =
            self.next_early.drain(..known).map(|(_, early)| early).next_back().or(self.early);
        let ready = self.waiting.partition_point(|(entry, _)| *entry <= stored);
        let ready: Vec<_> = self.waiting.drain(..ready).flat_map(|(_, outputs)| outputs).collect();
        self.waiting_count -= ready.len();
        ready.into_iter()
    }
}

/// Waits for the next write of the storage. Never completes without one.
pub(super) async fn next_write(outbox: &mut Option<Outbox>) -> Stored {
    match outbox {
        Some(outbox) => outbox.stored().await,
        None => std::future::pending().await,
    }
}

/// How long changes wait for an output.
const POSTPONED_MAX: Duration = Duration::from_millis(20);

/// The number of entries that the event loop leaves to the thread after an input had to wait.
const LEFT_TO_THREAD: u64 = 1000;

/// The number of waiting outputs at which a replica stops processing inputs.
const WAITING_MAX: usize = 100_000;

/// The number of unstored entries at which a replica stops processing inputs.
const ENTRIES_MAX: u64 = 1000;
