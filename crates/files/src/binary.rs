//! Binary files of any size, which the program reads and writes piece by piece.

use std::fs::File;
use std::io::{self, BufReader, IsTerminal};
use std::os::fd::AsFd;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};

use crate::atomic::{AtomicFile, IfExists, Readers};
use crate::error::WriteError;
use crate::output::open_descriptor;
use crate::overwrite_guard::{Claim, OutputTarget};
use crate::streams::Blocking;

/// Opens a file for reading, or standard input if its name is `-`.
pub fn open(path: &Path) -> io::Result<BufReader<Blocking<File>>> {
    let file = if path == Path::new("-") {
        io::stdin().as_fd().try_clone_to_owned()?.into()
    } else {
        File::open(path)?
    };
    if file.is_terminal() {
        return Err(io::Error::other("it is the terminal; name a file, or use a pipe"));
    }
    Ok(BufReader::new(Blocking(file)))
}

/// Opens a pipe, a device or a descriptor for writing. Returns `None` if the name is that of anything else.
pub fn open_stream(role: &str, name: &Path) -> Result<Option<File>, WriteError> {
    let is_stream =
        |it: std::fs::Metadata| it.file_type().is_fifo() || it.file_type().is_char_device();
    let file = match &Claim::new(role, name)?.target {
        OutputTarget::Descriptor(number) => open_descriptor(*number),
        OutputTarget::Path(path) if path.metadata().is_ok_and(is_stream) => {
            File::options().write(true).open(path)
        }
        OutputTarget::Path(_) => return Ok(None),
    };
    match file {
        Ok(file) if file.is_terminal() => Err(WriteError::Terminal(name.to_owned())),
        Ok(file) => Ok(Some(file)),
        Err(source) => Err(WriteError::Failed { name: name.to_owned(), source }),
    }
}

/// A new file that only its owner can read. It gets its name when it is complete and on the disk. Dropping
/// it earlier removes it.
#[derive(Debug)]
pub struct NewFile {
    name: PathBuf,
    atomic: AtomicFile,
}

impl NewFile {
    /// Begins a file, unless anything has its name.
    pub fn begin(name: &Path) -> Result<Self, WriteError> {
        if name.symlink_metadata().is_ok() {
            return Err(WriteError::Exists(name.to_owned()));
        }
        let atomic = AtomicFile::begin(name, Readers::Owner)
            .map_err(|source| WriteError::of(name, source))?;
        Ok(Self { name: name.to_owned(), atomic })
    }

    /// Returns the open file.
    pub fn file(&self) -> &File {
        self.atomic.file()
    }

    /// Gives the file its name, unless another one has taken it meanwhile.
    pub fn finish(self) -> Result<(), WriteError> {
        self.atomic.finish(IfExists::Keep).map_err(|source| WriteError::of(&self.name, source))
    }
}
