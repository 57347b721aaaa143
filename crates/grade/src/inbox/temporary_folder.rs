//! The temporary folder into which the files of a class are unpacked.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use crate::inbox::archive::{ArchiveError, Usage};
use crate::inbox::item::resolved;
use epaxos_files::output::temporary_folder;

/// Only the content of an archive tells whose it is. The room keeps that content until its owner opens the archive.
#[derive(Debug, Default)]
pub struct Room {
    /// Created on demand, since a check of lessons needs none.
    folder: RefCell<Option<TempDir>>,
    /// By the canonical path of the packed file.
    waiting: RefCell<BTreeMap<PathBuf, Unpacked>>,
}

/// The result of unpacking one file.
#[derive(Debug)]
pub(super) struct Unpacked {
    pub folder: Result<TempDir, ArchiveError>,
    /// Its part of the limits.
    pub usage: Usage,
    /// A sentence about each entry that was left out.
    pub left_out: Vec<String>,
}

impl Room {
    pub(super) fn new_folder(&self) -> io::Result<TempDir> {
        let mut folder = self.folder.borrow_mut();
        let folder = match &mut *folder {
            Some(existing) => existing,
            absent => absent.insert(temporary_folder("epaxos-class-")?),
        };
        TempDir::with_prefix_in("", folder)
    }

    pub(super) fn keep(&self, file: &Path, unpacked: Unpacked) {
        self.waiting.borrow_mut().insert(resolved(file), unpacked);
    }

    pub(super) fn take(&self, file: &Path) -> Option<Unpacked> {
        self.waiting.borrow_mut().remove(&resolved(file))
    }
}
