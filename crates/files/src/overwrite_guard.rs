//! Tracks the files that the program reads and writes. No output may destroy an input or another
//! output, even if their paths differ. Two paths name the same file if the system says so.

use std::ffi::{OsStr, OsString};
use std::fs::{self, File, Metadata};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::error::WriteError;
use crate::kind::FileKind;

/// The exclusive right to write a file. It ends when this value is dropped.
#[derive(Debug)]
pub struct Claim {
    /// The path, as the user wrote it.
    pub(super) name: PathBuf,
    /// The destination: a file without links in its path, or a stream.
    pub(super) target: OutputTarget,
    number: u64,
}

/// The destination of a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum OutputTarget {
    /// A file descriptor of this process, such as `/dev/stdout`.
    Descriptor(u32),
    /// Any other path, which need not exist yet. No component of it is a link.
    Path(PathBuf),
}

impl Claim {
    /// Claims a file. `role` names the option or command that writes it, for error messages.
    /// Returns an error if the program reads this file or already writes it.
    pub fn new(role: &str, path: &Path) -> Result<Self, WriteError> {
        let failed = |source| WriteError::Failed { name: path.to_owned(), source };
        let target = resolve(path).map_err(failed)?;
        let mut registry = registry();
        if let OutputTarget::Path(file) = &target
            && let Some(identity) = FileIdentity::of(file).map_err(failed)?
        {
            if let Some(other) = registry.files.iter().find(|other| other.is_at(&identity)) {
                return Err(other.conflict(role, path));
            }
            let mut redirected = redirected_streams().into_iter();
            if let Some((other, _)) = redirected.find(|(_, own)| *own == identity) {
                return Err(WriteError::Taken { role: role.to_owned(), other: other.to_owned() });
            }
        }
        registry.count += 1;
        let number = registry.count;
        if let OutputTarget::Path(file) = &target {
            let locator = Locator::Path(file.clone());
            registry.files.push(UsedFile { number, role: role.to_owned(), kind: None, locator });
        }
        Ok(Self { name: path.to_owned(), target, number })
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        registry().files.retain(|own| own.number != self.number);
    }
}

/// Records that the program has read a file. No output may use it afterwards.
pub(super) fn note_input(path: &Path, kind: FileKind) {
    let is_stdin = path == Path::new("-");
    let target = if is_stdin { Ok(OutputTarget::Descriptor(0)) } else { resolve(path) };
    let locator = match target {
        Ok(OutputTarget::Descriptor(0)) => FileIdentity::of_stream(io::stdin()).map(Locator::Open),
        // Writing to a pipe or a device destroys nothing.
        Ok(OutputTarget::Path(file)) => file.is_file().then_some(Locator::Path(file)),
        Ok(OutputTarget::Descriptor(_)) | Err(_) => None,
    };
    let Some(locator) = locator else { return };
    let mut registry = registry();
    if registry.files.iter().all(|own| own.kind.is_none() || own.locator != locator) {
        let role = String::new();
        registry.files.push(UsedFile { number: 0, role, kind: Some(kind), locator });
    }
}

/// All files that the program reads and writes.
#[derive(Debug)]
struct FileRegistry {
    files: Vec<UsedFile>,
    /// The number of claims so far.
    count: u64,
}

#[derive(Debug)]
struct UsedFile {
    /// The number of the claim; 0 for an input.
    number: u64,
    role: String,
    /// The purpose of an input; `None` for an output.
    kind: Option<FileKind>,
    locator: Locator,
}

/// How to identify the file. A path may name another file later: a file may be created, or removed
/// and its inode reused.
#[derive(Debug, PartialEq, Eq)]
enum Locator {
    Path(PathBuf),
    Open(FileIdentity),
}

impl UsedFile {
    /// Returns the error for another output to this file.
    fn conflict(&self, role: &str, name: &Path) -> WriteError {
        let role = role.to_owned();
        match self.kind {
            Some(kind) => WriteError::Input { role, name: name.to_owned(), kind },
            None => WriteError::Taken { role, other: self.role.clone() },
        }
    }

    fn is_at(&self, identity: &FileIdentity) -> bool {
        match &self.locator {
            Locator::Open(own) => own == identity,
            Locator::Path(path) => match FileIdentity::of(path) {
                Ok(Some(own)) => own.is_same(identity),
                Ok(None) | Err(_) => false,
            },
        }
    }
}

/// The identity of a file in the file system.
#[derive(Clone, Debug, PartialEq, Eq)]
enum FileIdentity {
    Existing {
        device: u64,
        inode: u64,
    },
    /// A file that does not exist yet, in an existing folder.
    Missing {
        folder: PathBuf,
        device: u64,
        inode: u64,
        name: OsString,
    },
}

impl FileIdentity {
    /// Returns the identity of a path without links, or `None` for a device, which several outputs
    /// may share.
    fn of(path: &Path) -> io::Result<Option<Self>> {
        match fs::metadata(path) {
            Ok(metadata) => Ok(Self::existing(&metadata)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let folder = path.parent().unwrap_or(Path::new("/")).to_owned();
                let name = path.file_name().unwrap_or_default().to_owned();
                let metadata = fs::metadata(&folder)?;
                let (device, inode) = (metadata.dev(), metadata.ino());
                Ok(Some(Self::Missing { folder, device, inode, name }))
            }
            Err(error) => Err(error),
        }
    }

    fn existing(metadata: &Metadata) -> Option<Self> {
        let is_device = metadata.file_type().is_char_device();
        (!is_device).then(|| Self::Existing { device: metadata.dev(), inode: metadata.ino() })
    }

    /// Returns the identity of the file to which the shell has redirected a standard stream.
    fn of_stream(stream: impl AsFd) -> Option<Self> {
        let file = File::from(stream.as_fd().try_clone_to_owned().ok()?);
        let metadata = file.metadata().ok().filter(Metadata::is_file)?;
        Self::existing(&metadata)
    }

    fn is_same(&self, other: &Self) -> bool {
        match (self, other) {
            (
                Self::Missing { folder, device, inode, name },
                Self::Missing { device: other_device, inode: other_inode, name: other, .. },
            ) => {
                (device, inode) == (other_device, other_inode)
                    && (name == other || is_one_name(folder, name, other))
            }
            _ => self == other,
        }
    }
}

/// Returns whether the file system treats two names in a folder as equal, for example because it
/// ignores case. The rules differ between systems and between folders, so this tests it with a
/// temporary folder.
fn is_one_name(folder: &Path, name: &OsStr, other: &OsStr) -> bool {
    let is_plain = name.is_ascii() && other.is_ascii();
    if is_plain && !name.eq_ignore_ascii_case(other) {
        return false;
    }
    // If this fails, the output will fail too.
    let Ok(test_folder) = tempfile::Builder::new().prefix(".epaxos-").tempdir_in(folder) else {
        return false;
    };
    File::create(test_folder.path().join(name)).is_ok() && test_folder.path().join(other).exists()
}

/// Returns the files to which the shell redirects standard output and standard error.
fn redirected_streams() -> Vec<(&'static str, FileIdentity)> {
    let out = FileIdentity::of_stream(io::stdout()).map(|identity| ("standard output", identity));
    let error = FileIdentity::of_stream(io::stderr()).map(|identity| ("standard error", identity));
    out.into_iter().chain(error).collect()
}

/// Follows the links of a path, including links to a file that does not exist yet.
fn resolve(path: &Path) -> io::Result<OutputTarget> {
    let mut path = path.to_owned();
    for _ in 0..LINKS_MAX {
        if let Some(descriptor) = descriptor(&path) {
            return Ok(OutputTarget::Descriptor(descriptor));
        }
        let Some(name) = path.file_name() else {
            return Ok(OutputTarget::Path(fs::canonicalize(&path)?));
        };
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
        let folder = fs::canonicalize(folder.unwrap_or(Path::new(".")))?;
        let file = folder.join(name);
        match fs::read_link(&file) {
            Ok(link) => path = folder.join(link),
            Err(_) => return Ok(OutputTarget::Path(file)),
        }
    }
    Err(io::Error::other("too many links"))
}

/// Returns the file descriptor that a path names. The caller must use this descriptor: opening the
/// path again could overwrite earlier output.
fn descriptor(path: &Path) -> Option<u32> {
    match path.to_str()? {
        "-" | "/dev/stdout" => Some(1),
        "/dev/stderr" => Some(2),
        path => {
            let number = path.strip_prefix("/dev/fd/").or(path.strip_prefix("/proc/self/fd/"));
            number?.parse().ok()
        }
    }
}

fn registry() -> MutexGuard<'static, FileRegistry> {
    REGISTRY.lock().unwrap_or_else(PoisonError::into_inner)
}

static REGISTRY: Mutex<FileRegistry> = Mutex::new(FileRegistry { files: Vec::new(), count: 0 });

/// The maximum number of links in a chain.
const LINKS_MAX: usize = 40;
