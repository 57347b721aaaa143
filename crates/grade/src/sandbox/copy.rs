//! Copies a folder into a cell.

use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::Path;

use walkdir::{DirEntry, WalkDir};

/// Copies a folder without the entries that `is_left_out` names. A link stays a link, since its target may be private.
pub(super) fn copy_folder(from: &Path, to: &Path, is_left_out: fn(&str) -> bool) -> io::Result<()> {
    let is_copied =
        |entry: &DirEntry| entry.depth() == 0 || !is_left_out(&entry.file_name().to_string_lossy());
    for entry in WalkDir::new(from).into_iter().filter_entry(is_copied) {
        let entry = entry?;
        let copy = to.join(entry.path().strip_prefix(from).map_err(io::Error::other)?);
        match entry.file_type() {
            kind if kind.is_dir() => fs::create_dir_all(copy)?,
            kind if kind.is_symlink() => symlink(entry.path().read_link()?, copy)?,
            kind if kind.is_file() => _ = fs::copy(entry.path(), copy)?,
            // A pipe or a device has no content.
            _ => {}
        }
    }
    Ok(())
}
