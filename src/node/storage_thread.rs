//! A thread that stores the journal of one replica, so that its event loop does not wait for the disk.
//!
//! The thread adds all entries that have arrived during a write to the next write. The slower the
//! disk, the more entries share one write (group commit).
//!
//! A replica that has nothing else to do gains nothing from the thread, and would wait until the system
//! has woken it and then the event loop. It writes the entry itself
//! ([`StorageThread::append_idle`]).
//!
//! When the journal has become long, another thread makes a checkpoint. It writes a copy of the
//! replica's state, which the event loop passes between two entries. If the state is large, a copy
//! would hold up the event loop. The checkpoint is then made from the files.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc as sync_mpsc;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use tokio::sync::mpsc;
use tracing::error;

use crate::net::handshake::history::Starts;
use crate::node::storage_stats::{StorageCounters, StorageStats};
use crate::node::storage_writer::{StorageWriter, Stored};
use crate::storage::error::StorageCause;
use crate::storage::replica_storage::{NewCheckpoint, ReplicaStorage, StorageChanges};
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::journal::JournalEntry;
use epaxos_protocol::kv::Store;
use epaxos_protocol::replica::{Options, StoredState};

/// A handle to the thread. Dropping it stores the entries that the thread has received, and closes
/// the file.
#[derive(Debug)]
pub struct StorageThread {
    requests: RequestQueue,
    stored: mpsc::UnboundedReceiver<Stored>,
    counters: StorageCounters,
    /// Whether the thread waits for [`StorageThread::begin_checkpoint`].
    is_checkpoint_due: Arc<AtomicBool>,
    /// The files. The thread locks them while it works.
    writer: Arc<Mutex<StorageWriter>>,
    /// The caller writes an entry itself only if the last write took less time.
    blocking_max: Duration,
    thread: Option<JoinHandle<()>>,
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
struct RequestQueue {
    sender: sync_mpsc::Sender<StorageRequest>,
    /// The number of requests that the thread has not carried out.
    unfinished: Arc<AtomicUsize>,
}

impl RequestQueue {
    fn send(&self, request: StorageRequest) {
        self.unfinished.fetch_add(1, Ordering::AcqRel);
        // After an error the thread has ended, and its last result is the error.
        self.sender.send(request).ok();
    }

    fn is_finished(&self) -> bool {
        self.unfinished.load(Ordering::Acquire) == 0
    }
}

/// Stores the known incarnations of other replicas.
#[derive(Clone, Debug)]
pub struct PeerStorage(RequestQueue);

impl PeerStorage {
    /// Replaces the stored incarnations. Entries of the journal that the replica creates after this
    /// call are not stored before them.
    pub fn set(&self, peers: Vec<(ReplicaId, u128)>) {
        self.0.send(StorageRequest::SetPeers(peers));
    }

    /// Replaces the stored starts.
    pub fn set_starts(&self, starts: Starts) {
        self.0.send(StorageRequest::SetStarts(starts));
    }
}

impl StorageThread {
    /// Starts the thread. `options` are the options of the replica.
    pub fn start(storage: ReplicaStorage, options: Options) -> std::io::Result<Self> {
        let (sender, received) = sync_mpsc::channel();
        let (results, stored) = mpsc::unbounded_channel();
        let name = format!("storage of {}", storage.identity().replica);
        let counters = StorageCounters::new(storage.journal_bytes());
        let is_checkpoint_due = Arc::new(AtomicBool::new(false));
        let writer =
            StorageWriter::new(storage, counters.clone(), options, is_checkpoint_due.clone());
        let writer = Arc::new(Mutex::new(writer));
        let requests = RequestQueue { sender, unfinished: Arc::default() };
        let work = StorageWork { writer: writer.clone(), requests: requests.clone(), received };
        let thread = thread::Builder::new().name(name).spawn(move || work.run(&results))?;
        let thread = Some(thread);
        let blocking_max = BLOCKING_MAX;
        Ok(Self { requests, stored, counters, is_checkpoint_due, writer, blocking_max, thread })
    }

    /// Sets the duration of a write below which [`StorageThread::append_idle`] considers the disk fast.
    pub fn set_blocking_max(&mut self, duration: Duration) {
        self.blocking_max = duration;
    }

    /// Returns a handle that stores incarnations.
    pub fn peers(&self) -> PeerStorage {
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

    /// Stores an entry, after all earlier ones. If the thread has nothing to do, and the disk is fast,
    /// returns after the entry is on the disk. Returns `None` if the thread stores the entry.
    pub fn append_idle(&self, entry: JournalEntry) -> Option<Stored> {
        if self.requests.is_finished() {
            let mut writer = lock(&self.writer);
            if writer.last_duration() < self.blocking_max {
                let entries = vec![entry];
                return Some(
                    writer.write(&StorageChanges { entries, ..StorageChanges::default() }),
                );
            }
        }
        self.append(entry);
        None
    }

    /// Returns whether the journal is so long that the replica should begin a checkpoint.
    pub fn is_checkpoint_due(&self) -> bool {
        self.is_checkpoint_due.load(Ordering::Relaxed)
    }

    /// Begins a checkpoint of the state after the last entry. `copy` is a copy of this state. Without
    /// it, the checkpoint is made from the files, which takes longer.
    pub fn begin_checkpoint(&self, copy: Option<Box<StoredState<Store>>>) {
        self.is_checkpoint_due.store(false, Ordering::Relaxed);
        self.requests.send(StorageRequest::BeginCheckpoint(copy));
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
    writer: Arc<Mutex<StorageWriter>>,
    requests: RequestQueue,
    received: sync_mpsc::Receiver<StorageRequest>,
}

impl StorageWork {
    /// Stores what arrives until the handle is dropped, or until an error.
    fn run(self, results: &mpsc::UnboundedSender<Stored>) {
        let mut ends = false;
        while !ends && let Ok(first) = self.received.recv() {
            let (mut changes, mut failure) = (StorageChanges::default(), None);
            let (mut begun, mut count) = (None, 0);
            for request in std::iter::once(first).chain(self.received.try_iter().take(ENTRIES_MAX))
            {
                count += 1;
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
            let mut writer = lock(&self.writer);
            let mut result = match failure {
                Some(cause) => writer.fail_checkpoint(cause),
                None => writer.write(&changes),
            };
            if let Some(copy) = begun {
                let requests = self.requests.clone();
                let on_end = move |new| requests.send(StorageRequest::EndCheckpoint(new));
                result = writer.begin_checkpoint(copy, on_end);
            }
            drop(writer);
            ends |= result.is_err();
            self.requests.unfinished.fetch_sub(count, Ordering::AcqRel);
            // The replica may have stopped in the meantime.
            results.send(result).ok();
        }
        lock(&self.writer).cancel_checkpoint();
    }
}

/// Locks the files. A panic leaves them like an interrupted write, and the next one replaces it.
fn lock(writer: &Mutex<StorageWriter>) -> MutexGuard<'_, StorageWriter> {
    writer.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The maximum number of further requests in one write.
const ENTRIES_MAX: usize = 1000;

/// By default, the event loop waits for a write itself only if the last write took less time.
const BLOCKING_MAX: Duration = Duration::from_millis(1);
