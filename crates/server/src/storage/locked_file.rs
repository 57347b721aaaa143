//! A file that is locked for as long as its value exists.

use std::fs::{File, TryLockError};
use std::io;

use crate::storage::error::StorageCause;
use crate::world::medium::Medium;

/// A file with a lock, which ends when this value is dropped.
///
/// Closing the file would not be enough. If another thread starts a program, the new process has a copy
/// of every open file until that program runs, and the lock would last as long as the copy.
#[derive(Debug)]
pub(super) struct LockedFile(File);

impl LockedFile {
    /// Locks a file against all other locks.
    pub(super) fn exclusive(file: File) -> Result<Self, StorageCause> {
        file.try_lock().map_err(cause).map(|()| Self(file))
    }

    /// Locks a file against exclusive locks.
    pub(super) fn shared(file: File) -> Result<Self, StorageCause> {
        file.try_lock_shared().map_err(cause).map(|()| Self(file))
    }

    pub(super) fn file(&self) -> &File {
        &self.0
    }
}

fn cause(error: TryLockError) -> StorageCause {
    match error {
        TryLockError::WouldBlock => StorageCause::InUse,
        TryLockError::Error(error) => error.into(),
    }
}

impl Drop for LockedFile {
    fn drop(&mut self) {
        // After an error, the lock still ends with the last copy.
        self.0.unlock().ok();
    }
}

impl Medium for LockedFile {
    fn length(&self) -> io::Result<u64> {
        self.0.length()
    }

    fn truncate(&self, length: u64) -> io::Result<()> {
        self.0.truncate(length)
    }

    fn read(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.0.read(offset, buffer)
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.write(offset, bytes)
    }

    fn sync(&self) -> io::Result<()> {
        self.0.sync()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_ends_with_its_value_although_a_copy_of_the_file_is_open() {
        let path = tempfile::NamedTempFile::new().unwrap();
        let open = || path.reopen().unwrap();
        for lock in [LockedFile::exclusive, LockedFile::shared] {
            let locked = lock(open()).unwrap();
            let _copy = locked.file().try_clone().unwrap();
            assert!(matches!(LockedFile::exclusive(open()), Err(StorageCause::InUse)));
            drop(locked);
            LockedFile::exclusive(open()).unwrap();
        }
    }
}
