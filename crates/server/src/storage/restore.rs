//! Creates the folder of a replica that begins with the store of a backup, and an empty log.
//!
//! The folder may be a mount point. The files therefore grow in a folder inside it, and move up when all
//! are on the disk. No replica starts while that inner folder exists and a file is missing.

use std::path::Path;
use std::{fs, io};

use crate::net::formats::backup_file::BackupItem;
use crate::net::peers::handshake::history::Starts;
use crate::storage::checkpoint::{self, CheckpointWriter};
use crate::storage::error::{StorageCause, StorageError};
use crate::storage::folder::{
    FILES, RESTORING, check_level, check_unused, lock_unused, make_private, replica_folder,
};
use crate::storage::identity::StorageIdentity;
use crate::storage::invalid_part::InvalidPart;
use crate::storage::replica_storage::{ReplicaStorage, StorageChanges};
use epaxos_protocol::replica::StoredState;

/// Creates the files of a replica in the data folder `folder`, unless one of them exists. `origin` is the ID
/// of the backup. Calls `is_cancelled` for about each MiB, and stops with an error if it returns true.
pub fn restore(
    folder: &Path,
    identity: StorageIdentity,
    origin: u64,
    items: impl Iterator<Item = io::Result<BackupItem>>,
    is_cancelled: impl Fn() -> bool,
) -> Result<(), StorageError> {
    let path = replica_folder(folder, identity.replica);
    let inner = path.join(RESTORING);
    let attempt = || {
        check_level(folder, &path)?;
        let locked = lock_unused(&path)?;
        if inner.try_exists()? {
            fs::remove_dir_all(&inner)?;
        }
        let written = write(&inner, identity, origin, items, is_cancelled).map_err(|it| it.cause);
        // A replica may have started just before the inner folder existed.
        if let Err(cause) = written.and_then(|()| check_unused(&path)) {
            fs::remove_dir_all(&inner).ok();
            return Err(cause);
        }
        for name in FILES {
            fs::rename(replica_folder(&inner, identity.replica).join(name), path.join(name))?;
        }
        make_private(folder, &path);
        locked.file().sync_all()?;
        Ok(fs::remove_dir_all(&inner)?)
    };
    attempt().map_err(|cause| {
        let is_outer = matches!(cause, StorageCause::NotDataFolder);
        StorageError { path: if is_outer { folder.to_owned() } else { path }, cause }
    })
}

fn write(
    folder: &Path,
    identity: StorageIdentity,
    origin: u64,
    items: impl Iterator<Item = io::Result<BackupItem>>,
    is_cancelled: impl Fn() -> bool,
) -> Result<(), StorageError> {
    let mut storage = ReplicaStorage::open(folder, identity)?;
    let starts = Some(Starts { origin: Some(origin), ..Starts::default() });
    storage.write(&StorageChanges { starts, ..StorageChanges::default() })?;
    let mut empty = StoredState::new(identity.replica, identity.replicas);
    // The log cannot rebuild this store, so it must survive every crash: see `Durable::keeps_store`.
    empty.durable.has_reported = true;
    let written = storage.begin_checkpoint()?.write_with(|_, file| {
        checkpoint::write_with(file, &empty, &is_cancelled, |writer| add_items(writer, items))
    });
    let checkpoint = written.map_err(|cause| storage.error(cause))?;
    storage.write(&StorageChanges { checkpoint: Some(checkpoint), ..StorageChanges::default() })
}

fn add_items(
    writer: &mut CheckpointWriter,
    items: impl Iterator<Item = io::Result<BackupItem>>,
) -> Result<(), StorageCause> {
    let mut last = None;
    for item in items {
        match item? {
            // The next checkpoint relies on the order.
            BackupItem::Value(key, value) if last.as_ref() < Some(&key) => {
                writer.add_value(last.insert(key), &value)?;
            }
            BackupItem::Writes(record) if record.is_valid() => writer.add_writes(record)?,
            _ => return Err(InvalidPart("an item of the backup").into()),
        }
    }
    Ok(())
}
