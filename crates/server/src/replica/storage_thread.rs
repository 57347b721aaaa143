//! A thread that stores the journal of one replica, so that its event loop does not wait for the disk.
//!
//! The thread adds all entries that have arrived during a write to the next write. The slower the
//! disk, the more entries share one write (group commit).
//!
//! When the journal has become long, another thread makes a checkpoint. It writes a copy of the
//! replica's state, which the event loop passes between two entries. If the state is large, a copy
//! would hold up the event loop. The checkpoint is then made from the files, which executes the journal
//! again. With 5,000 commands in flight, the copy gains a fifth of the throughput.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::mpsc;
use tracing::error;

use crate::net::peers::handshake::history::Starts;
use crate::replica::storage_stats::{StorageCounters, StorageStats};
use crate::replica::storage_writer::{StorageWriter, Stored};
use crate::storage::error::StorageCause;
use crate::storage::replica_storage::{NewCheckpoint, ReplicaStorage, StorageChanges};
use crate::world::{self, Thread};
use epaxos_protocol::replica::{Options, Replica, StoredState};
use epaxos_protocol::state::journal::JournalEntry;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::id::ReplicaId;

/// A handle to the thread. Dropping it stores the entries that the thread has received, and closes
/// the file.
#[derive(Debug)]
pub struct StorageThread {
    requests: RequestQueue,
    stored: mpsc::UnboundedReceiver<Stored>,
    counters: StorageCounters,
    /// Whether the thread waits for [`StorageThread::begin_checkpoint`].
    is_checkpoint_due: Arc<AtomicBool>,
    thread: Option<Thread>,
}

/// A request to the thread.
#[derive(Debug)]
enum StorageRequest {
    Append(Box<JournalEntry>),
    /// Replaces the known incarnations of other replicas.
    SetPeers(Vec<(ReplicaId, u128)>),
    /// Replaces the known starts.
    SetStarts(Starts),
    /// Begins a checkpoint of the state after the earlier entries, and contains a copy of this state
    /// if it is small.
    BeginCheckpoint(Option<Box<StoredState<Store>>>),
    /// The end of the current checkpoint.
    EndCheckpoint(Result<NewCheckpoint, StorageCause>),
    End,
}

/// The requests to the thread.
#[derive(Clone, Debug)]
struct RequestQueue(mpsc::UnboundedSender<StorageRequest>);

impl RequestQueue {
    fn send(&self, request: StorageRequest) {
        // After an error the thread has ended, and its last result is the error.
        self.0.send(request).ok();
    }
}

/// Stores the known incarnations of other replicas.
#[derive(Clone, Debug)]
pub(crate) struct PeerStorage(RequestQueue);

impl PeerStorage {
    /// Replaces the stored incarnations. Entries of the journal that the replica creates after this
    /// call are not stored before them.
    pub(crate) fn set(&self, peers: Vec<(ReplicaId, u128)>) {
        self.0.send(StorageRequest::SetPeers(peers));
    }

    /// Replaces the stored starts.
    pub(crate) fn set_starts(&self, starts: Starts) {
        self.0.send(StorageRequest::SetStarts(starts));
    }
}

impl StorageThread {
    /// Starts the thread. `options` are the options of the replica.
    pub fn start(storage: ReplicaStorage, options: Options) -> std::io::Result<Self> {
        let (sender, received) = mpsc::unbounded_channel();
        let (results, stored) = mpsc::unbounded_channel();
        let name = format!("storage of {}", storage.identity().replica);
        let counters = StorageCounters::new(storage.journal_bytes());
        let is_checkpoint_due = Arc::new(AtomicBool::new(false));
        let writer =
            StorageWriter::new(storage, counters.clone(), options, is_checkpoint_due.clone());
        let requests = RequestQueue(sender);
        let work = StorageWork { writer, requests: requests.clone(), received };
        let thread = world::spawn_thread(name, work.run(results))?;
        Ok(Self { requests, stored, counters, is_checkpoint_due, thread: Some(thread) })
    }

    /// Returns a handle that stores incarnations.
    pub(crate) fn peers(&self) -> PeerStorage {
        PeerStorage(self.requests.clone())
    }

    /// Returns the statistics of the file.
    pub fn stats(&self) -> StorageStats {
        self.counters.read()
    }

    /// Stores an entry, after all earlier ones.
    pub fn append(&self, entry: JournalEntry) {
        self.requests.send(StorageRequest::Append(Box::new(entry)));
    }

    /// Returns whether the journal is so long that the replica should begin a checkpoint.
    fn is_checkpoint_due(&self) -> bool {
        self.is_checkpoint_due.load(Ordering::Relaxed)
    }

    /// Begins a checkpoint of the state after the last entry. `copy` is a copy of this state. Without
    /// it, the checkpoint is made from the files, which takes longer.
    pub fn begin_checkpoint(&self, copy: Option<Box<StoredState<Store>>>) {
        self.is_checkpoint_due.store(false, Ordering::Relaxed);
        self.requests.send(StorageRequest::BeginCheckpoint(copy));
    }

    /// Begins a checkpoint if one is due. All changes of the replica must have been appended.
    pub(super) fn begin_due_checkpoint(&self, replica: Option<&Replica<Store>>) {
        if self.is_checkpoint_due() {
            let small =
                replica.filter(|it| it.journaled_items() + it.machine().len() <= COPIED_MAX);
            self.begin_checkpoint(small.and_then(Replica::copy_journaled).map(Box::new));
        }
    }

    /// Returns the result of the next write of the thread.
    pub async fn stored(&mut self) -> Stored {
        match self.stored.recv().await {
            Some(stored) => stored,
            // The thread has panicked, or has already reported its error.
            None => Err("the thread that stores the journal has ended".into()),
        }
    }
}

impl Drop for StorageThread {
    fn drop(&mut self) {
        // After an error the thread has already ended.
        self.requests.send(StorageRequest::End);
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            error!("the thread that stores a journal has panicked");
        }
    }
}

/// What the thread needs.
struct StorageWork {
    writer: StorageWriter,
    requests: RequestQueue,
    received: mpsc::UnboundedReceiver<StorageRequest>,
}

impl StorageWork {
    /// Stores what arrives until the handle is dropped, or until an error.
    async fn run(mut self, results: mpsc::UnboundedSender<Stored>) {
        let mut ends = false;
        while !ends && let Some(first) = self.received.recv().await {
            let (mut changes, mut failure) = (StorageChanges::default(), None);
            let mut begun = None;
            let further = std::iter::from_fn(|| self.received.try_recv().ok()).take(ENTRIES_MAX);
            for request in std::iter::once(first).chain(further) {
                match request {
                    StorageRequest::Append(entry) => changes.entries.push(*entry),
                    StorageRequest::SetPeers(known) => changes.peers = Some(known),
                    StorageRequest::SetStarts(known) => changes.starts = Some(known),
                    StorageRequest::BeginCheckpoint(copy) => {
                        begun = Some(copy);
                        // The state does not contain the next entries.
                        break;
                    }
                    StorageRequest::EndCheckpoint(Ok(new)) => changes.checkpoint = Some(new),
                    StorageRequest::EndCheckpoint(Err(cause)) => failure = Some(cause),
                    StorageRequest::End => ends = true,
                }
            }
            let writer = &mut self.writer;
            let mut result = match failure {
                Some(cause) => writer.fail_checkpoint(cause),
                None => writer.write(&changes),
            };
            if let Some(copy) = begun {
                let requests = self.requests.clone();
                let on_end = move |new| requests.send(StorageRequest::EndCheckpoint(new));
                result = writer.begin_checkpoint(copy, on_end);
            }
            if let Some(world) = world::current() {
                world.finish_write().await;
            }
            ends |= result.is_err();
            // The replica may have stopped in the meantime.
            results.send(result).ok();
        }
        self.writer.cancel_checkpoint();
    }
}

/// The maximum number of further requests in one write.
const ENTRIES_MAX: usize = 1000;

/// The number of keys, instances and remembered writes up to which the event loop copies its state for a
/// checkpoint. The copy takes a few milliseconds.
const COPIED_MAX: usize = 100_000;
