//! Creates the folder of a replica that begins with the store of a backup, and an empty log.
//!
//! The folder may be a mount point. The files therefore grow in a folder inside it, and move up when all
//! are on the disk. No replica starts while that inner folder exists and a file is missing.

use std::fs;
use std::path::Path;

use crate::net::handshake::history::Starts;
use crate::storage::error::{StorageCause, StorageError};
use crate::storage::folder::{
    FILES, RESTORING, check_level, check_unused, lock_unused, replica_folder,
};
use crate::storage::identity::StorageIdentity;
use crate::storage::invalid_part::InvalidPart;
use crate::storage::replica_storage::{ReplicaStorage, StorageChanges};
use epaxos_protocol::journal::StoredContents;
use epaxos_protocol::kv::Store;
use epaxos_protocol::replica::{DurableStore, Options, StoredState};

/// Creates the files of a replica in the data folder `folder`, unless one of them exists. `origin` is the ID
/// of the backup. Calls `is_cancelled` for about each MiB, and stops with an error if it returns true.
pub fn restore(
    folder: &Path,
    identity: StorageIdentity,
    origin: u64,
    contents: StoredContents,
    is_cancelled: impl Fn() -> bool,
) -> Result<(), StorageError> {
    let path = replica_folder(folder, identity.replica);
    let inner = path.join(RESTORING);
    let attempt = || {
        let state = first_state(identity, contents)?;
        check_level(folder, &path)?;
        let locked = lock_unused(&path)?;
        if inner.try_exists()? {
            fs::remove_dir_all(&inner)?;
        }
        let written = write(&inner, identity, origin, state, is_cancelled).map_err(|it| it.cause);
        // A replica may have started just before the inner folder existed.
        if let Err(cause) = written.and_then(|()| check_unused(&path)) {
            fs::remove_dir_all(&inner).ok();
            return Err(cause);
        }
        for name in FILES {
            fs::rename(replica_folder(&inner, identity.replica).join(name), path.join(name))?;
        }
        locked.sync_all()?;
        Ok(fs::remove_dir_all(&inner)?)
    };
    attempt().map_err(|cause| {
        let is_outer = matches!(cause, StorageCause::NotDataFolder);
        StorageError { path: if is_outer { folder.to_owned() } else { path }, cause }
    })
}

fn first_state(
    identity: StorageIdentity,
    contents: StoredContents,
) -> Result<StoredState<Store>, InvalidPart> {
    let mut state = StoredState::new(identity.replica, identity.replicas);
    let contents = StoredContents { executed: 0, ..contents };
    let store = DurableStore::from_contents(identity.replica, contents);
    state.store = store.ok_or(InvalidPart("a record of writes in the backup"))?;
    // The log cannot rebuild this store, so it must survive every crash: see `Durable::keeps_store`.
    state.durable.has_reported = true;
    Ok(state)
}

fn write(
    folder: &Path,
    identity: StorageIdentity,
    origin: u64,
    state: StoredState<Store>,
    is_cancelled: impl Fn() -> bool,
) -> Result<(), StorageError> {
    let mut storage = ReplicaStorage::open(folder, identity)?;
    let starts = Some(Starts { origin: Some(origin), ..Starts::default() });
    storage.write(&StorageChanges { starts, ..StorageChanges::default() })?;
    let options = Options::new(identity.replica, identity.replicas);
    let source = storage.begin_checkpoint()?.with_copy(Box::new(state));
    let checkpoint = source.write(&options, is_cancelled).map_err(|cause| storage.error(cause))?;
    storage.write(&StorageChanges { checkpoint: Some(checkpoint), ..StorageChanges::default() })
}
