//! The stored state of a replica, and how it is read and written.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tracing::info;

use crate::net::peers::handshake::history::Starts;
use crate::storage::error::{FORMAT_VERSION, StorageCause, StorageError};
use crate::storage::folder::{self, FILES, Media};
use crate::storage::format::{from_replica, to_entries};
use crate::storage::identity::StorageIdentity;
use crate::storage::invalid_part::InvalidPart;
use crate::storage::opening::OpenFiles;
use crate::storage::record_file::RecordFile;
use crate::storage::state_files::{StateBase, StateFiles};
use crate::storage::{checkpoint, installation, v1};
use crate::world::medium::Medium;
use epaxos_protocol::replica::{Options, StoredState};
use epaxos_protocol::state::journal::JournalEntry;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::epoch::{Incarnation, Membership};
use epaxos_protocol::terms::id::ReplicaId;

pub use crate::storage::folder::{has_data, replica_folder, replica_folders};

/// The open files of a replica. No other process can open them.
#[derive(Debug)]
pub struct ReplicaStorage {
    path: PathBuf,
    files: OpenFiles,
    /// The size of the valid checkpoint in bytes.
    checkpoint_bytes: u64,
}

/// Changes of the files that are stored together.
#[derive(Debug, Default)]
pub struct StorageChanges {
    /// The next entries of the journal.
    pub entries: Vec<JournalEntry>,
    /// The known incarnations of other replicas, if they have changed.
    pub peers: Option<Vec<(ReplicaId, u128)>>,
    /// A new checkpoint, which replaces the last one.
    pub checkpoint: Option<NewCheckpoint>,
    /// The known starts of this replica and of the others, if they have changed.
    pub starts: Option<Starts>,
}

impl StorageChanges {
    /// Returns whether there is nothing to store.
    pub(crate) fn is_empty(&self) -> bool {
        let Self { entries, peers, checkpoint, starts } = self;
        entries.is_empty() && peers.is_none() && checkpoint.is_none() && starts.is_none()
    }
}

/// A checkpoint that is on the disk, but not valid yet.
#[derive(Debug)]
pub struct NewCheckpoint(v1::Checkpoint);

/// The state from which a checkpoint is made. It does not change while the replica continues.
#[derive(Debug)]
pub struct CheckpointSource {
    files: StateFiles,
    /// A copy of the state in the files, which saves the time to load them.
    copy: Option<Box<StoredState<Store>>>,
    /// The file for the new checkpoint, and its index.
    target: (RecordFile, u32),
}

impl CheckpointSource {
    /// Uses this copy of the state instead of the files. It must be the state after the last entry
    /// before [`ReplicaStorage::begin_checkpoint`].
    #[must_use]
    pub fn with_copy(self, state: Box<StoredState<Store>>) -> Self {
        Self { copy: Some(state), ..self }
    }

    /// Writes the checkpoint. It becomes valid when [`ReplicaStorage::write`] stores the result.
    /// `options` are the options of the replica. Stops with an error if `is_cancelled` returns
    /// true.
    pub fn write(
        mut self,
        options: &Options,
        is_cancelled: impl Fn() -> bool,
    ) -> Result<NewCheckpoint, StorageCause> {
        let copy = self.copy.take();
        self.write_with(|files, target| match copy {
            Some(copy) => checkpoint::write(target, &copy, is_cancelled),
            None => files.write_checkpoint(target, options, &is_cancelled),
        })
    }

    /// Lets `write` fill the file of the checkpoint, and return the number of its parts.
    pub(super) fn write_with(
        self,
        write: impl FnOnce(StateFiles, &RecordFile) -> Result<u64, StorageCause>,
    ) -> Result<NewCheckpoint, StorageCause> {
        let (target, file) = self.target;
        let end = self.files.journal.end();
        let parts = write(self.files, &target.of_generation(end))?;
        Ok(NewCheckpoint(v1::Checkpoint { file, parts, end }))
    }
}

impl ReplicaStorage {
    /// Opens the files of a replica in `folder`. If there are none, creates them with this
    /// identity; otherwise the incarnation in the files remains. Migrates files of an earlier version.
    pub fn open(folder: &Path, identity: StorageIdentity) -> Result<Self, StorageError> {
        let path = replica_folder(folder, identity.replica);
        let media = folder::create(folder, &path).and_then(|()| folder::open(&path, true));
        let storage = media.and_then(|media| Self::open_as(&path, media, identity));
        storage.inspect(|_| folder::make_private(folder, &path)).map_err(|cause| {
            let is_outer = matches!(cause, StorageCause::NotDataFolder);
            StorageError { path: if is_outer { folder.to_owned() } else { path }, cause }
        })
    }

    /// Opens the existing folder of any replica for reading. Changes no file.
    pub fn inspect(path: &Path) -> Result<Self, StorageError> {
        let opened = folder::open(path, false).and_then(|media| Self::read(path, media));
        opened.map_err(|cause| StorageError { path: path.to_owned(), cause })
    }

    /// Like [`ReplicaStorage::open`], on other media than files.
    pub fn on_media(
        media: [Arc<dyn Medium>; 4],
        identity: StorageIdentity,
    ) -> Result<Self, StorageError> {
        let path = replica_folder(Path::new(""), identity.replica);
        Self::open_as(&path, media, identity).map_err(|cause| StorageError { path, cause })
    }

    fn open_as(path: &Path, media: Media, identity: StorageIdentity) -> Result<Self, StorageCause> {
        OpenFiles::create(&media, identity)?;
        let storage = Self::read(path, media)?;
        let found = storage.identity();
        // After a change of the members, the state determines the size of the cluster.
        let has_size =
            found.replicas == identity.replicas || storage.state_files()?.membership()?.is_some();
        if found.replica != identity.replica || !has_size {
            let name = |it: StorageIdentity| format!("{} of {} replicas", it.replica, it.replicas);
            return Err(StorageCause::Identity { found: name(found), expected: name(identity) });
        }
        storage.writable()
    }

    fn read(path: &Path, media: Media) -> Result<Self, StorageCause> {
        let files = OpenFiles::read(media)?;
        let mut storage = Self { path: path.to_owned(), files, checkpoint_bytes: 0 };
        storage.measure_checkpoint()?;
        Ok(storage)
    }

    fn writable(mut self) -> Result<Self, StorageCause> {
        if self.files.is_former() {
            let StorageIdentity { replica, replicas, .. } = self.identity();
            info!("{replica} migrates {} to version {FORMAT_VERSION}", self.path.display());
            let state = self.state_files()?.load(&Options::new(replica, replicas))?;
            self.files.begin_migration(|file| checkpoint::write(file, &state, || false))?;
        }
        self.files.prepare_writing()?;
        self.measure_checkpoint()?;
        Ok(self)
    }

    /// Returns the version of the format of the files.
    pub(crate) fn version(&self) -> u64 {
        self.files.version()
    }

    /// Returns the owner of the files.
    pub fn identity(&self) -> StorageIdentity {
        self.files.identity
    }

    /// Returns whether the replica has stored any state.
    pub fn has_state(&self) -> bool {
        self.files.journal.end() > 0 || self.files.journal.settings().checkpoint.is_some()
    }

    /// Returns the size of all files in bytes.
    pub(crate) fn bytes(&self) -> io::Result<u64> {
        let sizes = FILES.map(|name| self.path.join(name).metadata());
        sizes.into_iter().map(|metadata| Ok(metadata?.len())).sum()
    }

    /// Writes changes. Returns after they are on the disk. If the process or the system stops
    /// before that, the files contain either all of them or none.
    pub fn write(&mut self, changes: &StorageChanges) -> Result<(), StorageError> {
        self.append(changes).map_err(|cause| self.error(cause))
    }

    fn append(&mut self, changes: &StorageChanges) -> Result<(), StorageCause> {
        let StorageChanges { entries, peers, checkpoint, starts } = changes;
        // An installation replaces the effects of all earlier entries.
        let last = entries.iter().rposition(|entry| entry.installed.is_some());
        let installation =
            last.map(|at| installation::write(&mut self.files.journal, &entries[at]));
        let entries = &entries[last.map_or(0, |at| at + 1)..];
        let record = v1::JournalRecord {
            installation: installation.transpose()?,
            part: None,
            entries: entries.iter().flat_map(to_entries).collect(),
            peers: peers.as_deref().map(to_peers),
            checkpoint: checkpoint.as_ref().map(|NewCheckpoint(checkpoint)| *checkpoint),
            starts: starts.clone().map(to_starts),
        };
        self.files.journal.append(record)?;
        if checkpoint.is_some() {
            self.measure_checkpoint()?;
        }
        Ok(())
    }

    /// Returns the size of the journal since the last checkpoint, in bytes.
    pub(crate) fn journal_bytes(&self) -> u64 {
        self.files.journal.bytes()
    }

    /// Returns the size of the last checkpoint in bytes, or 0 if there is none.
    pub fn checkpoint_bytes(&self) -> u64 {
        self.checkpoint_bytes
    }

    fn measure_checkpoint(&mut self) -> Result<(), StorageCause> {
        let (file, _) = self.checkpoint()?.unzip();
        self.checkpoint_bytes = file.map_or(Ok(0), |file| file.length())?;
        Ok(())
    }

    /// Returns the file of the valid checkpoint, and the number of its parts.
    fn checkpoint(&self) -> Result<Option<(RecordFile, u64)>, StorageCause> {
        let Some(checkpoint) = &self.files.journal.settings().checkpoint else { return Ok(None) };
        let file = self.files.checkpoint_file(checkpoint.file)?;
        Ok(Some((file.of_generation(checkpoint.end), checkpoint.parts)))
    }

    fn state_files(&self) -> Result<StateFiles, StorageCause> {
        let StorageIdentity { replica, replicas, .. } = self.identity();
        let base = match (self.files.journal.installation(), self.checkpoint()?) {
            (Some(records), _) => StateBase::Installation(records),
            (None, Some((file, parts))) => StateBase::Checkpoint(file, parts),
            (None, None) => StateBase::Empty,
        };
        Ok(StateFiles { replica, replicas, base, journal: self.files.journal.records() })
    }

    /// Begins a checkpoint of the stored state. The caller writes it in another thread, and passes
    /// the result to [`ReplicaStorage::write`]. Only one checkpoint may be in progress.
    pub fn begin_checkpoint(&mut self) -> Result<CheckpointSource, StorageError> {
        let mut begin = || {
            let file = self.files.spare_checkpoint();
            let target = (self.files.checkpoint_file(file)?.clone(), file);
            let files = StateFiles { journal: self.files.journal.split()?, ..self.state_files()? };
            Ok(CheckpointSource { files, copy: None, target })
        };
        begin().map_err(|cause| self.error(cause))
    }

    /// Loads the state of the replica. `options` are its options.
    pub fn load(&self, options: &Options) -> Result<StoredState<Store>, StorageError> {
        let loaded = self.state_files().and_then(|files| files.load(options));
        loaded.map_err(|cause| self.error(cause))
    }

    /// Returns what the replica has stored about the members. `None` if no change has reached it.
    pub fn membership(&self) -> Result<Option<Arc<Membership>>, StorageError> {
        self.state_files().and_then(|files| files.membership()).map_err(|cause| self.error(cause))
    }

    /// Returns the known incarnations of other replicas.
    pub fn peers(&self) -> Result<Vec<(ReplicaId, u128)>, StorageError> {
        let peers = self.files.journal.settings().peers.iter().flat_map(|stored| &stored.peers);
        let peers = peers.map(|peer| {
            let invalid = InvalidPart("the list of incarnations");
            let incarnation = peer.incarnation.as_slice().try_into().map_err(|_| invalid)?;
            Ok((from_replica(peer.replica)?, u128::from_le_bytes(incarnation)))
        });
        peers.collect::<Result<_, InvalidPart>>().map_err(|part| self.error(part.into()))
    }

    /// Returns the known starts of this replica and of the others.
    pub fn starts(&self) -> Starts {
        let stored = self.files.journal.settings().starts.clone().unwrap_or_default();
        let holders = stored.holders.iter().map(|bytes| from_holder(bytes)).collect();
        Starts { holders, own: stored.own, peers: stored.peers, origin: stored.origin }
    }

    /// Returns an error that names this folder.
    pub fn error(&self, cause: StorageCause) -> StorageError {
        StorageError { path: self.path.clone(), cause }
    }
}

fn from_holder(bytes: &[u8]) -> Incarnation {
    Incarnation(bytes.try_into().map_or(0, u128::from_le_bytes))
}

fn to_starts(Starts { own, peers, holders, origin }: Starts) -> v1::KnownStarts {
    let holders = holders.iter().map(|it| it.0.to_le_bytes().to_vec()).collect();
    v1::KnownStarts { own, peers, holders, origin }
}

fn to_peers(peers: &[(ReplicaId, u128)]) -> v1::Peers {
    let peers = peers.iter().map(|(id, incarnation)| v1::Peer {
        replica: u32::from(id.0),
        incarnation: incarnation.to_le_bytes().to_vec(),
    });
    v1::Peers { peers: peers.collect() }
}
