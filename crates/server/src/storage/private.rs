//! Folders and files that only their owner can open.

use std::fs::{self, DirBuilder, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::Path;

/// The mode of a new folder.
const FOLDER_MODE: u32 = 0o700;

/// The mode of a new file.
pub(super) const FILE_MODE: u32 = 0o600;

/// Creates a folder and its missing parents, unless it exists.
pub fn create_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(FOLDER_MODE).create(path)
}

/// Takes all rights to a file or a folder from other users. A mount point may belong to another user, and some file
/// systems have no modes, so a failure is no error.
pub fn tighten(path: &Path) {
    if let Some(mode) = mode_of(path).filter(|mode| mode & OTHERS != 0) {
        fs::set_permissions(path, Permissions::from_mode(mode & !OTHERS)).ok();
    }
}

/// Like [`tighten`], for a folder that a user has named. That may be a home folder, or one that several users share.
/// It counts as ours if only its owner can write to it, and all its entries have our names.
pub fn tighten_if_ours(folder: &Path, is_our_name: impl Fn(&str) -> bool) {
    let Ok(mut entries) = fs::read_dir(folder) else { return };
    let is_ours = |entry: io::Result<fs::DirEntry>| {
        entry.is_ok_and(|entry| is_our_name(&entry.file_name().to_string_lossy()))
    };
    if mode_of(folder).is_some_and(|mode| mode & OTHER_WRITERS == 0) && entries.all(is_ours) {
        tighten(folder);
    }
}

fn mode_of(path: &Path) -> Option<u32> {
    Some(fs::metadata(path).ok()?.permissions().mode())
}

/// The rights of the group and of all users.
const OTHERS: u32 = 0o077;

const OTHER_WRITERS: u32 = 0o022;
