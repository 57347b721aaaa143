//! Writes the files of a replica, for the thread of its storage.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::time::Instant;
use tracing::info;

use crate::replica::storage_stats::StorageCounters;
use crate::storage::error::{StorageCause, StorageError};
use crate::storage::replica_storage::{NewCheckpoint, ReplicaStorage, StorageChanges};
use crate::world::{self, Thread};
use epaxos_protocol::replica::{Options, StoredState};
use epaxos_protocol::store::kv::Store;

/// The result of a write: the number of entries on the disk since the start, or the reason why the
/// replica can store nothing more.
pub(crate) type Stored = Result<u64, Arc<str>>;

/// The open files of a replica, and the thread that makes a checkpoint of them.
#[derive(Debug)]
pub(crate) struct StorageWriter {
    storage: ReplicaStorage,
    counters: StorageCounters,
    options: Options,
    /// The number of entries on the disk since the start.
    stored: u64,
    /// The reason why the replica can store nothing more.
    failure: Option<Arc<str>>,
    /// Whether the event loop should begin a checkpoint.
    is_checkpoint_due: Arc<AtomicBool>,
    checkpoint: CheckpointStage,
}

/// The stage of the next checkpoint.
#[derive(Debug)]
enum CheckpointStage {
    /// The journal is short.
    None,
    /// The event loop has not begun it yet.
    Due,
    /// A thread makes it.
    Running { is_cancelled: Arc<AtomicBool>, thread: Thread },
}

impl StorageWriter {
    /// Returns a writer for these files. It sets `is_checkpoint_due` when the journal has become long.
    pub(crate) fn new(
        storage: ReplicaStorage,
        counters: StorageCounters,
        options: Options,
        is_checkpoint_due: Arc<AtomicBool>,
    ) -> Self {
        Self {
            storage,
            counters,
            options,
            stored: 0,
            failure: None,
            is_checkpoint_due,
            checkpoint: CheckpointStage::None,
        }
    }

    /// Writes changes. Returns after they are on the disk. After an error, all further calls return
    /// this error.
    pub(crate) fn write(&mut self, changes: &StorageChanges) -> Stored {
        if self.failure.is_none()
            && let Err(error) = self.try_write(changes)
        {
            return self.fail(&error);
        }
        self.result()
    }

    /// Records an error of a checkpoint.
    pub(crate) fn fail_checkpoint(&mut self, cause: StorageCause) -> Stored {
        let error = self.storage.error(cause);
        self.fail(&error)
    }

    fn fail(&mut self, error: &StorageError) -> Stored {
        let replica = self.storage.identity().replica;
        self.failure = Some(format!("{replica} cannot store its state: {error}").into());
        self.result()
    }

    fn result(&self) -> Stored {
        self.failure.clone().map_or(Ok(self.stored), Err)
    }

    /// Asks for a checkpoint if the journal is long after the write.
    fn try_write(&mut self, changes: &StorageChanges) -> Result<(), StorageError> {
        if changes.is_empty() {
            return Ok(());
        }
        let begin = Instant::now();
        self.storage.write(changes)?;
        self.stored += changes.entries.len() as u64;
        self.counters.add(begin.elapsed(), self.storage.journal_bytes());
        if changes.checkpoint.is_some() {
            self.checkpoint = CheckpointStage::None;
        }
        // A checkpoint keeps the values of the journal in memory.
        let longest = (self.storage.checkpoint_bytes() / 2).max(JOURNAL_BYTES_MIN);
        let is_long = self.storage.journal_bytes() >= longest;
        if is_long && matches!(self.checkpoint, CheckpointStage::None) {
            self.checkpoint = CheckpointStage::Due;
            // The result of this write wakes the event loop.
            self.is_checkpoint_due.store(true, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Begins a checkpoint of the stored state. `copy` is a copy of this state, if there is one. Calls
    /// `on_end` with the result.
    pub(crate) fn begin_checkpoint(
        &mut self,
        copy: Option<Box<StoredState<Store>>>,
        on_end: impl FnOnce(Result<NewCheckpoint, StorageCause>) + Send + 'static,
    ) -> Stored {
        if self.failure.is_none()
            && let Err(error) = self.try_begin_checkpoint(copy, on_end)
        {
            return self.fail(&error);
        }
        self.result()
    }

    fn try_begin_checkpoint(
        &mut self,
        copy: Option<Box<StoredState<Store>>>,
        on_end: impl FnOnce(Result<NewCheckpoint, StorageCause>) + Send + 'static,
    ) -> Result<(), StorageError> {
        let (mut source, options) = (self.storage.begin_checkpoint()?, self.options.clone());
        if let Some(copy) = copy {
            source = source.with_copy(copy);
        }
        let is_cancelled = Arc::new(AtomicBool::new(false));
        let cancelled = is_cancelled.clone();
        let make =
            async move { on_end(source.write(&options, || cancelled.load(Ordering::Relaxed))) };
        info!("{} makes a checkpoint", self.storage.identity().replica);
        let name = format!("checkpoint of {}", self.storage.identity().replica);
        let thread = world::spawn_thread(name, make);
        let thread = thread.map_err(|error| self.storage.error(error.into()))?;
        self.checkpoint = CheckpointStage::Running { is_cancelled, thread };
        Ok(())
    }

    /// Cancels a checkpoint, and waits for the end of its thread. The files can be closed only then.
    pub(crate) fn cancel_checkpoint(&mut self) {
        let stage = std::mem::replace(&mut self.checkpoint, CheckpointStage::None);
        if let CheckpointStage::Running { is_cancelled, thread } = stage {
            is_cancelled.store(true, Ordering::Relaxed);
            thread.join().ok();
        }
    }
}

/// The minimum size of a journal for a checkpoint, in bytes. A larger state needs a longer journal,
/// so that the replica writes each byte of its state only a few times.
const JOURNAL_BYTES_MIN: u64 = 64 << 20;
