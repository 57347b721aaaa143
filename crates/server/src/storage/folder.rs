//! The folder of a replica in the file system.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::storage::error::StorageCause;
use crate::storage::locked_file::LockedFile;
use crate::storage::private;
use crate::storage::record_file::HEAD_BYTES;
use crate::world;
use crate::world::medium::Medium;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};

/// The names of the files: first those of the journal, then those of the checkpoints.
pub(super) const FILES: [&str; 4] = ["journal-0", "journal-1", "checkpoint-0", "checkpoint-1"];

/// The folder within that of a replica in which a restore writes its files.
pub(super) const RESTORING: &str = ".epaxos-restoring";

/// The files of a replica, in the order of [`FILES`].
pub(super) type Media = [Arc<dyn Medium>; 4];

/// Returns the folder of a replica in a data folder.
pub fn replica_folder(folder: &Path, replica: ReplicaId) -> PathBuf {
    folder.join(format!("replica-{}", replica.0))
}

/// Returns the folders of all replicas in a data folder that contain data, in order.
pub fn replica_folders(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut folders = Vec::new();
    for id in ReplicaId::all(REPLICAS_MAX) {
        let path = replica_folder(folder, id);
        if has_data(&path)? {
            folders.push(path);
        }
    }
    Ok(folders)
}

/// Returns whether a replica has completed the creation of its files in this folder.
pub fn has_data(path: &Path) -> io::Result<bool> {
    let [a, b, c, d] = FILES.map(|name| match path.join(name).metadata() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
        metadata => metadata.map(|metadata| metadata.len()),
    });
    Ok(!is_unused([a?, b?, c?, d?]))
}

/// Returns whether files of these lengths contain at most the first write of their creation.
pub(super) fn is_unused(lengths: [u64; 4]) -> bool {
    matches!(lengths, [0, 0, ..=HEAD_BYTES, 0])
}

/// Creates the folder `path` of a replica in the data folder `folder`, with empty files, unless it has
/// data. The folder itself may exist: it may be a mount point.
pub(super) fn create(folder: &Path, path: &Path) -> Result<(), StorageCause> {
    // Another world creates its files on first use.
    if world::current().is_some() {
        return Ok(());
    }
    // A replica that overlooks its old data would forget its promises.
    if path.with_extension("redb").try_exists()? {
        return Err(StorageCause::Version(1));
    }
    if has_data(path)? {
        return Ok(());
    }
    if path.join(RESTORING).try_exists()? {
        return Err(StorageCause::Restoring);
    }
    check_level(folder, path)?;
    private::create_folder(path)?;
    for name in FILES {
        OpenOptions::new()
            .append(true)
            .create(true)
            .mode(private::FILE_MODE)
            .open(path.join(name))?;
    }
    // Each of these folders may be new, and must not vanish after a power failure.
    for (depth, ancestor) in path.canonicalize()?.ancestors().enumerate() {
        match File::open(ancestor).and_then(|ancestor| ancestor.sync_all()) {
            // The process cannot have created an entry in such a folder.
            Err(error) if depth > 0 && is_not_writable(&error) => {}
            result => result?,
        }
    }
    Ok(())
}

/// Closes the folder `path` of a replica to other users. A mount point, a copy or an earlier release leaves it open.
pub(super) fn make_private(folder: &Path, path: &Path) {
    if world::current().is_none() {
        private::tighten_if_ours(folder, |name| name.starts_with("replica-"));
        private::tighten(path);
        for name in FILES {
            private::tighten(&path.join(name));
        }
    }
}

/// Checks that the data folder is neither one level too deep nor too high for a new folder `path`.
pub(super) fn check_level(folder: &Path, path: &Path) -> Result<(), StorageCause> {
    if has_data(folder)? {
        return Err(StorageCause::NotDataFolder);
    }
    if let Some(inner) = replica_folders(path)?.first().and_then(|inner| inner.file_name()) {
        return Err(StorageCause::Nested(inner.to_string_lossy().into_owned()));
    }
    Ok(())
}

/// Creates the folder of a replica, and locks it against another restore.
pub(super) fn lock_unused(path: &Path) -> Result<LockedFile, StorageCause> {
    private::create_folder(path)?;
    let folder = LockedFile::exclusive(File::open(path)?)?;
    check_unused(path).map(|()| folder)
}

/// Checks that a folder has none of the files of a replica.
pub(super) fn check_unused(path: &Path) -> Result<(), StorageCause> {
    let is_used = FILES.iter().any(|name| path.join(name).symlink_metadata().is_ok());
    if is_used { Err(StorageCause::Occupied) } else { Ok(()) }
}

fn is_not_writable(error: &io::Error) -> bool {
    use io::ErrorKind::{InvalidInput, PermissionDenied, ReadOnlyFilesystem};
    matches!(error.kind(), PermissionDenied | ReadOnlyFilesystem | InvalidInput)
}

/// Opens and locks the files of a replica.
pub(super) fn open(path: &Path, write: bool) -> Result<Media, StorageCause> {
    if let Some(world) = world::current() {
        return Ok(world.files(path));
    }
    let open = |name| -> Result<Arc<dyn Medium>, StorageCause> {
        let file = OpenOptions::new().read(true).write(write).open(path.join(name));
        let file = file.map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => StorageCause::Missing(name),
            _ => error.into(),
        })?;
        let locked = if write { LockedFile::exclusive(file) } else { LockedFile::shared(file) };
        Ok(Arc::new(locked?))
    };
    let [a, b, c, d] = FILES;
    Ok([open(a)?, open(b)?, open(c)?, open(d)?])
}
