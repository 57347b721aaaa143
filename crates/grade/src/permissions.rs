//! What the processes of one confined submission may use.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The files and the variables of a submission.
#[derive(Debug)]
pub struct Rights {
    /// Folders in which it sees the names, even of files that it cannot read.
    pub listable: Vec<PathBuf>,
    pub readable: Vec<PathBuf>,
    pub writable: Vec<PathBuf>,
    /// The whole environment.
    pub variables: Vec<(OsString, OsString)>,
}

impl Rights {
    /// Returns the words with which `program`, this one, runs a command with these files and the folder of its cluster.
    pub(super) fn command_prefix(&self, program: &Path, cluster: &Path) -> Vec<OsString> {
        let list = self.listable.iter().map(|path| ["--list".into(), path.into()]);
        let read = self.readable.iter().map(|path| ["--read".into(), path.into()]);
        let writable = self.writable.iter().map(PathBuf::as_path).chain([cluster]);
        let write = writable.map(|path| ["--write".into(), path.into()]);
        let options = list.chain(read).chain(write).flatten();
        [program.into(), "confine".into()].into_iter().chain(options).chain(["--".into()]).collect()
    }
}
