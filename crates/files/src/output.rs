//! Writes the files that a user names.
//!
//! A command first claims all its files ([`Claim`]), and then opens them, so it detects a conflict
//! before it destroys anything. It writes a file [during the run](OutputStream) or [at the
//! end of the run](OutputFile).

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, IsTerminal, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use tempfile::TempDir;

use crate::atomic;
use crate::atomic::{AtomicFile, Readers};
use crate::overwrite_guard::OutputTarget;
use crate::streams::Blocking;

pub use crate::atomic::IfExists;
pub use crate::error::WriteError;
pub use crate::overwrite_guard::Claim;

/// Who may read the outputs of this process, if not the usual readers.
static READERS: OnceLock<Readers> = OnceLock::new();

/// Lets only their owner read the outputs of this process from now on. Call this before it sees the values of a store,
/// which any output could show.
pub fn keep_private() {
    READERS.get_or_init(|| Readers::Owner);
}

/// Like [`keep_private`], if only its owner can read this input.
pub fn keep_as_private_as(input: &Path) {
    if fs::metadata(input)
        .is_ok_and(|found| found.is_file() && found.permissions().mode() & READ_BY_OTHERS == 0)
    {
        keep_private();
    }
}

fn readers() -> Readers {
    READERS.get().copied().unwrap_or(Readers::Usual)
}

/// Empties a file that stays in its place, and closes it to those who must not read its new content.
fn empty(file: &File, readers: Readers) -> io::Result<()> {
    if readers == Readers::Owner {
        file.set_permissions(Permissions::from_mode(readers.mode()))?;
    }
    file.set_len(0)
}

impl Claim {
    /// Opens the file for writing during the run. A start may still fail, so an old file keeps its content until the
    /// first write, and a new one remains only after that.
    pub fn stream(self, if_exists: IfExists) -> Result<OutputStream, WriteError> {
        let (file, stage) = match &self.target {
            OutputTarget::Path(path) if if_exists == IfExists::Keep && path.is_file() => {
                return Err(WriteError::Exists(self.name.clone()));
            }
            OutputTarget::Path(path) => {
                let stage = match fs::metadata(path) {
                    Ok(metadata) if metadata.is_file() => StreamStage::Old,
                    Ok(_) => StreamStage::InUse,
                    Err(_) => StreamStage::New(path.clone()),
                };
                let mode = readers().mode();
                (
                    OpenOptions::new()
                        .write(true)
                        .create(true)
                        .truncate(false)
                        .mode(mode)
                        .open(path),
                    stage,
                )
            }
            OutputTarget::Descriptor(number) => (open_descriptor(*number), StreamStage::InUse),
        };
        match file {
            Ok(file) => Ok(OutputStream { file, stage, claim: self }),
            Err(source) => Err(self.failed(source)),
        }
    }

    /// Checks that the file is writable. The file does not change until [`OutputFile::write`].
    pub fn file(self, if_exists: IfExists) -> Result<OutputFile, WriteError> {
        let method = match &self.target {
            OutputTarget::Descriptor(number) => open_descriptor(*number).map(WriteMethod::Stream),
            OutputTarget::Path(path) => match fs::metadata(path) {
                Ok(metadata) if metadata.is_file() && if_exists == IfExists::Keep => {
                    return Err(WriteError::Exists(self.name.clone()));
                }
                // This fails for a folder and for a write-protected file.
                Ok(metadata) => OpenOptions::new().write(true).open(path).map(|file| {
                    if !metadata.is_file() {
                        return WriteMethod::Stream(file);
                    }
                    match AtomicFile::begin(path, Readers::Usual) {
                        Ok(_) => WriteMethod::Rename(path.clone(), if_exists),
                        Err(_) => WriteMethod::InPlace(path.clone()),
                    }
                }),
                Err(_) => AtomicFile::begin(path, Readers::Usual)
                    .map(|_| WriteMethod::Rename(path.clone(), if_exists)),
            },
        };
        match method {
            Ok(method) => Ok(OutputFile { method, claim: self }),
            Err(source) => Err(self.failed(source)),
        }
    }

    fn failed(&self, source: io::Error) -> WriteError {
        WriteError::of(&self.name, source)
    }
}

/// A file that is written during the run. Its errors contain the name of the file.
#[derive(Debug)]
pub struct OutputStream {
    file: File,
    stage: StreamStage,
    claim: Claim,
}

/// What the file of a stream contains.
#[derive(Debug)]
enum StreamStage {
    /// Nothing: this process has created it at this path.
    New(PathBuf),
    /// The content that the run replaces.
    Old,
    /// The output of the run. A pipe or a device has nothing else.
    InUse,
}

impl Drop for OutputStream {
    fn drop(&mut self) {
        // An empty recording would block the next attempt.
        if let StreamStage::New(path) = &self.stage {
            fs::remove_file(path).ok();
        }
    }
}

impl OutputStream {
    fn begin(&mut self) -> io::Result<()> {
        match std::mem::replace(&mut self.stage, StreamStage::InUse) {
            StreamStage::Old => empty(&self.file, readers()).map_err(|error| self.with_name(error)),
            StreamStage::New(_) | StreamStage::InUse => Ok(()),
        }
    }

    fn with_name(&self, error: io::Error) -> io::Error {
        io::Error::new(error.kind(), self.claim.failed(error).to_string())
    }
}

impl Write for OutputStream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.begin()?;
        Blocking(&self.file).write(bytes).map_err(|error| match error.kind() {
            // `write_all` retries after this error.
            io::ErrorKind::Interrupted => error,
            _ => self.with_name(error),
        })
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush().map_err(|error| self.with_name(error))
    }
}

/// A file that is written once, at the end of the run. A regular file keeps its old content until the new
/// content is complete, unless its folder accepts no new files.
#[derive(Debug)]
pub struct OutputFile {
    method: WriteMethod,
    claim: Claim,
}

/// The method of writing a file.
#[derive(Debug)]
enum WriteMethod {
    /// Write a temporary file in the same folder, then rename it.
    Rename(PathBuf, IfExists),
    /// Overwrite the file, because its folder accepts no new files.
    InPlace(PathBuf),
    /// Write to a pipe, a device or a descriptor.
    Stream(File),
}

impl OutputFile {
    /// Writes the file.
    pub fn write(self, contents: &[u8]) -> Result<(), WriteError> {
        self.write_for(readers(), contents)
    }

    /// Writes a file that has no keys and no values, and so need not be [private](keep_private).
    pub fn write_figures(self, contents: &[u8]) -> Result<(), WriteError> {
        self.write_for(Readers::Usual, contents)
    }

    fn write_for(self, readers: Readers, contents: &[u8]) -> Result<(), WriteError> {
        let Self { method, claim } = self;
        let written = match method {
            WriteMethod::Rename(path, if_exists) => {
                atomic::write(&path, contents, readers, if_exists)
            }
            WriteMethod::InPlace(path) => {
                OpenOptions::new().write(true).open(path).and_then(|mut file| {
                    empty(&file, readers)?;
                    file.write_all(contents)
                })
            }
            WriteMethod::Stream(file) => Blocking(file).write_all(contents),
        };
        written.map_err(|source| claim.failed(source))
    }

    /// Returns whether the output goes to a terminal.
    pub fn is_for_terminal(&self) -> bool {
        matches!(&self.method, WriteMethod::Stream(file) if file.is_terminal())
    }
}

/// Whether a file that an output would replace begins with this text.
pub fn begins_with(path: &Path, text: &str) -> bool {
    let mut start = vec![0; text.len()];
    // To open a pipe would wait for its writer.
    path.is_file()
        && File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok()
        && start == text.as_bytes()
}

/// Creates a folder with its parents, unless it exists.
pub fn create_folder(path: &Path) -> Result<(), WriteError> {
    fs::create_dir_all(path).map_err(|source| WriteError::Failed { name: path.to_owned(), source })
}

/// Creates a folder among the temporary files of the system, which all users share. Only its owner can open it.
pub fn temporary_folder(prefix: &str) -> io::Result<TempDir> {
    let permissions = Permissions::from_mode(0o700);
    tempfile::Builder::new().prefix(prefix).permissions(permissions).tempdir()
}

/// Writes a new file that only its owner can read. `role` names the file, for error messages.
pub fn write_secret(role: &str, path: &Path, contents: &[u8]) -> Result<(), WriteError> {
    let claim = Claim::new(role, path)?;
    atomic::write(path, contents, Readers::Owner, IfExists::Keep)
        .map_err(|source| claim.failed(source))
}

/// Writes a new file with the first free number in its name. Returns the name. Among the temporary files of the
/// system, only its owner can read it.
pub fn write_numbered(
    folder: &Path,
    stem: &str,
    extension: &str,
    contents: &str,
) -> Result<String, WriteError> {
    let readers = if folder == std::env::temp_dir() { Readers::Owner } else { readers() };
    let mut number = 1;
    loop {
        let path = folder.join(format!("{stem}-{number}.{extension}"));
        let written = Claim::new("a numbered file", &path)
            .and_then(|claim| claim.file(IfExists::Keep))
            .and_then(|file| file.write_for(readers, contents.as_bytes()));
        match written {
            Ok(()) => return Ok(path.strip_prefix(".").unwrap_or(&path).display().to_string()),
            Err(error @ WriteError::Failed { .. }) => return Err(error),
            Err(_) if number < NUMBERS_MAX => number += 1,
            Err(error) => return Err(error),
        }
    }
}

pub(super) fn open_descriptor(number: u32) -> io::Result<File> {
    match number {
        1 => io::stdout().as_fd().try_clone_to_owned().map(File::from),
        2 => io::stderr().as_fd().try_clone_to_owned().map(File::from),
        // Append, because the file may contain earlier output.
        _ => OpenOptions::new().append(true).open(format!("/dev/fd/{number}")),
    }
}

/// The rights of the group and of all users to read a file.
const READ_BY_OTHERS: u32 = 0o044;

/// The maximum number of numbered files.
const NUMBERS_MAX: u32 = 9_999;

#[cfg(test)]
mod tests;
