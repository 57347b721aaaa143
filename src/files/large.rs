//! Binary files of any size, which the program reads and writes piece by piece.

use std::fs::File;
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

use crate::files::error::WriteError;

/// Opens a file for reading.
pub fn open(path: &Path) -> io::Result<BufReader<File>> {
    File::open(path).map(BufReader::new)
}

/// A new file that only its owner can read. It gets its name when it is complete and on the disk. Dropping
/// it earlier removes it.
#[derive(Debug)]
pub struct NewFile {
    name: PathBuf,
    folder: File,
    temporary: NamedTempFile,
}

impl NewFile {
    /// Begins a file, unless anything has its name.
    pub fn begin(name: &Path) -> Result<Self, WriteError> {
        if name.symlink_metadata().is_ok() {
            return Err(WriteError::Exists(name.to_owned()));
        }
        let failed = |source| WriteError::Failed { name: name.to_owned(), source };
        let path = name.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let folder = File::open(path).map_err(failed)?;
        let file = tempfile::Builder::new().prefix(".epaxos-").suffix(".tmp").tempfile_in(path);
        Ok(Self { name: name.to_owned(), folder, temporary: file.map_err(failed)? })
    }

    /// Returns the open file.
    pub fn file(&self) -> &File {
        self.temporary.as_file()
    }

    /// Gives the file its name, unless another one has taken it meanwhile.
    pub fn finish(self) -> Result<(), WriteError> {
        let Self { name, folder, temporary } = self;
        let stored = temporary.as_file().sync_all();
        let named = stored.and_then(|()| Ok(temporary.persist_noclobber(&name)?));
        named.and_then(|_| folder.sync_all()).map_err(|source| match source.kind() {
            io::ErrorKind::AlreadyExists => WriteError::Exists(name),
            _ => WriteError::Failed { name, source },
        })
    }
}
