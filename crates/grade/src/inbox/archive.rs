//! Unpacks a tar, gzip or zip archive from someone else.
//!
//! All formats have one rule for paths, that of GNU tar: a leading `/` or `../` is dropped, and a later `..` is refused.
//!
//! Symbolic links are created last, so no entry is written through one. Each is then followed to its end, and
//! removed unless that lies inside.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, BufRead, BufReader, Read, Seek};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};

use flate2::bufread::GzDecoder;
use tar::{EntryType, Header};
use zip::ZipArchive;
use zip::result::ZipError;

use crate::inbox::names::quoted;
use epaxos_observe::text::count::size;
use epaxos_protocol::terms::command::shown;

/// Why an archive was not unpacked. The message continues a sentence that begins with its name.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    #[error("is not in the format tar, tar with gzip, or zip; unpack it into a folder of its own")]
    Format,
    #[error("unpacks to more than {}, {LIMIT_ADVICE}", size(BYTES_MAX))]
    TooLarge,
    #[error("has more than {ENTRIES_MAX} files, {LIMIT_ADVICE}")]
    TooMany,
    #[error("contains {}, which leads outside its folder", quoted(&.0.to_string_lossy()))]
    Outside(PathBuf),
    #[error("contains two files that would both be unpacked as {}", quoted(&.0.to_string_lossy()))]
    Ambiguous(PathBuf),
    #[error("cannot be unpacked: {}", .0.to_string().replace(shown::is_control, " "))]
    Io(#[from] io::Error),
    #[error("cannot be unpacked: {0}")]
    Zip(#[from] ZipError),
}

/// The size and the number of the entries of several archives, with the skipped ones.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Usage {
    bytes: u64,
    entries: usize,
}

impl Usage {
    /// Counts entries, unless they would exceed a limit.
    pub(crate) fn add(&mut self, entries: usize, bytes: u64) -> Result<(), ArchiveError> {
        if self.entries + entries > ENTRIES_MAX {
            return Err(ArchiveError::TooMany);
        }
        if bytes > self.bytes_left() {
            return Err(ArchiveError::TooLarge);
        }
        self.entries += entries;
        self.bytes += bytes;
        Ok(())
    }

    /// Like [`add`](Self::add).
    pub(crate) fn include(&mut self, other: Self) -> Result<(), ArchiveError> {
        self.add(other.entries, other.bytes)
    }

    /// Returns what was added to an earlier value.
    pub(crate) fn since(self, earlier: Self) -> Self {
        Self { bytes: self.bytes - earlier.bytes, entries: self.entries - earlier.entries }
    }

    pub(crate) fn bytes_left(&self) -> u64 {
        BYTES_MAX - self.bytes
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    Zip,
    Gzip,
    Tar,
    /// xz, Zstandard, 7z, RAR or bzip2.
    Unsupported,
}

impl Format {
    /// Recognizes an archive by its first bytes. The name says little: a browser may have changed it, or removed
    /// the compression.
    pub(crate) fn of(start: &[u8]) -> Option<Self> {
        match start {
            [b'P', b'K', 3 | 5, ..] => Some(Self::Zip),
            [0x1f, 0x8b, ..] => Some(Self::Gzip),
            _ if is_tar(start) => Some(Self::Tar),
            [0xfd, b'7', b'z', b'X', b'Z', ..]
            | [0x28, 0xb5, 0x2f, 0xfd, ..]
            | [b'7', b'z', 0xbc, 0xaf, ..]
            | [b'R', b'a', b'r', b'!', 0x1a, ..]
            | [b'B', b'Z', b'h', _, b'1', b'A', b'Y', ..] => Some(Self::Unsupported),
            _ => None,
        }
    }
}

/// The oldest form of tar has no signature, but every header has a checksum.
fn is_tar(start: &[u8]) -> bool {
    let Some(header) = start.get(..size_of::<Header>()).map(Header::from_byte_slice) else {
        return false;
    };
    let mut valid = header.clone();
    valid.set_cksum();
    header.cksum().ok() == valid.cksum().ok()
}

/// Returns the paths in a zip file, and none for any other file.
pub(crate) fn paths_in_zip(archive: &Path) -> Vec<PathBuf> {
    let paths = || -> Result<_, ZipError> {
        let archive = ZipArchive::new(BufReader::new(File::open(archive)?))?;
        let names =
            archive.file_names().flatten().flat_map(|name| EntryName::parse(name.as_bytes()));
        Ok(names.map(|name| name.inside).collect())
    };
    paths().unwrap_or_default()
}

/// Returns the paths in a tar file up to its first error or a limit, and none for any other file.
pub(crate) fn first_paths_in_tar(archive: &Path) -> Vec<PathBuf> {
    let paths = || -> io::Result<_> {
        let mut file = BufReader::new(File::open(archive)?);
        let stream: Box<dyn Read> = match Format::of(file.fill_buf()?) {
            Some(Format::Gzip) => Box::new(Gunzip(Some(GzDecoder::new(file)))),
            _ => Box::new(file),
        };
        let mut archive = tar::Archive::new(stream.take(BYTES_MAX));
        let entries = archive.entries()?.map_while(Result::ok).take(ENTRIES_MAX);
        let names = entries.flat_map(|entry| EntryName::parse(&entry.path_bytes()));
        Ok(names.map(|name| name.inside).collect())
    };
    paths().unwrap_or_default()
}

/// Unpacks an archive into an empty folder. Leaves out the files and folders whose names are skipped, and the links
/// that lead to nothing inside the folder. Returns these links.
pub(crate) fn unpack(
    archive: &Path,
    folder: &Path,
    is_skipped: fn(&str) -> bool,
    usage: &mut Usage,
) -> Result<Vec<PathBuf>, ArchiveError> {
    // Opening a pipe would wait for its writer.
    if !fs::metadata(archive)?.is_file() {
        return Err(ArchiveError::Format);
    }
    let folder = folder.canonicalize()?;
    let mut target = Target {
        folder,
        is_skipped,
        usage,
        origins: BTreeMap::new(),
        links: Vec::new(),
        left_out: Vec::new(),
    };
    let mut file = BufReader::new(File::open(archive)?);
    match Format::of(file.fill_buf()?) {
        Some(Format::Zip) => target.read_zip(file)?,
        Some(Format::Gzip) => target.read_stream(Gunzip(Some(GzDecoder::new(file))))?,
        Some(Format::Tar) => target.read_stream(file)?,
        Some(Format::Unsupported) | None => return Err(ArchiveError::Format),
    }
    target.create_links()
}

/// Reads all members of a gzip file. `MultiGzDecoder` would refuse the zeros with which some programs pad it.
struct Gunzip<R>(Option<GzDecoder<R>>);

impl<R: BufRead> Read for Gunzip<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(mut member) = self.0.take() {
            let count = member.read(buffer);
            if !matches!(count, Ok(0)) || buffer.is_empty() {
                self.0 = Some(member);
                return count;
            }
            let mut rest = member.into_inner();
            if matches!(rest.fill_buf()?, [1..=255, ..]) {
                self.0 = Some(GzDecoder::new(rest));
            }
        }
        Ok(0)
    }
}

/// The folder that receives the entries.
struct Target<'a> {
    folder: PathBuf,
    is_skipped: fn(&str) -> bool,
    usage: &'a mut Usage,
    /// For each file, the folder that was dropped from its name.
    origins: BTreeMap<PathBuf, PathBuf>,
    /// The name and the content of each symbolic link.
    links: Vec<(PathBuf, PathBuf)>,
    left_out: Vec<PathBuf>,
}

impl Target<'_> {
    /// Limits and counts all bytes of a stream, since headers and padding may have any size too.
    fn read_stream(&mut self, stream: impl Read) -> Result<(), ArchiveError> {
        let mut stream = stream.take(self.usage.bytes_left());
        let result = self.read_tar_or_file(&mut stream);
        self.usage.bytes = self.usage.bytes.max(BYTES_MAX - stream.limit());
        if stream.limit() == 0 { Err(ArchiveError::TooLarge) } else { result }
    }

    fn read_tar_or_file(&mut self, mut stream: impl Read) -> Result<(), ArchiveError> {
        let mut start = Vec::new();
        stream.by_ref().take(size_of::<Header>() as u64).read_to_end(&mut start)?;
        let mut whole = start.as_slice().chain(stream);
        if is_tar(&start) {
            self.read_tar(&mut whole)?;
            // The checksum of gzip comes last.
            io::copy(&mut whole, &mut io::sink())?;
        } else {
            self.usage.add(1, 0)?;
            io::copy(&mut whole, &mut File::create(self.folder.join("content"))?)?;
        }
        Ok(())
    }

    fn read_tar(&mut self, stream: impl Read) -> Result<(), ArchiveError> {
        for entry in tar::Archive::new(stream).entries()? {
            let mut entry = entry?;
            let kind = entry.header().entry_type();
            let size = entry.size();
            let Some(name) = self.admit(&entry.path_bytes(), size, kind.is_dir())? else {
                continue;
            };
            let path = self.folder.join(&name);
            let link = entry.link_name_bytes().unwrap_or_default();
            match kind {
                EntryType::Directory => fs::create_dir_all(path)?,
                EntryType::Symlink => self.links.push((name, OsStr::from_bytes(&link).into())),
                // tar writes a file that was named twice as a link to itself.
                EntryType::Link if !path.exists() => self.create_hard_link(name, &link)?,
                EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                    write(&path, entry.header().mode()?, size, &mut entry)?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn read_zip(&mut self, file: impl Read + Seek) -> Result<(), ArchiveError> {
        let mut archive = ZipArchive::new(file)?;
        for index in 0..archive.len() {
            let mut entry = archive.by_index(index)?;
            let size = entry.size();
            let Some(name) = self.admit(entry.name()?.as_bytes(), size, entry.is_dir())? else {
                continue;
            };
            let path = self.folder.join(&name);
            if entry.is_dir() {
                fs::create_dir_all(path)?;
            } else if entry.is_symlink() {
                self.links.push((name, io::read_to_string(entry.take(size))?.into()));
            } else {
                write(&path, entry.unix_mode().unwrap_or_default(), size, &mut entry)?;
            }
        }
        Ok(())
    }

    /// Counts an entry, and creates the folders above it. Returns its path inside the folder, unless it is skipped.
    fn admit(
        &mut self,
        written: &[u8],
        size: u64,
        is_folder: bool,
    ) -> Result<Option<PathBuf>, ArchiveError> {
        let EntryName { origin, inside } = EntryName::parse(written)?;
        // An entry such as `/` is the folder itself.
        let is_skipped = inside.as_os_str().is_empty()
            || inside.iter().any(|part| (self.is_skipped)(&part.to_string_lossy()));
        let path = self.folder.join(&inside);
        let new_folders =
            path.ancestors().skip(1).take_while(|above| !is_skipped && !above.exists());
        self.usage.add(1 + new_folders.take(ENTRIES_MAX).count(), size)?;
        if is_skipped {
            return Ok(None);
        }
        // `run` and `../run` are two files, and one would replace the other unnoticed.
        if !is_folder
            && self.origins.insert(inside.clone(), origin.clone()).is_some_and(|old| old != origin)
        {
            return Err(ArchiveError::Ambiguous(inside));
        }
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        Ok(Some(inside))
    }

    /// Links a name to an earlier entry. Leaves it out if there is no such file.
    fn create_hard_link(&mut self, name: PathBuf, original: &[u8]) -> Result<(), ArchiveError> {
        let original = EntryName::parse(original).map(|own| self.folder.join(own.inside));
        let Some(original) = original.ok().filter(|path| path.is_file()) else {
            self.left_out.push(name);
            return Ok(());
        };
        // Its reader has the work of a copy.
        self.usage.add(0, original.metadata()?.len())?;
        Ok(fs::hard_link(original, self.folder.join(name))?)
    }

    fn create_links(mut self) -> Result<Vec<PathBuf>, ArchiveError> {
        for (name, link) in &self.links {
            symlink(link, self.folder.join(name))?;
        }
        for (name, _) in self.links {
            let path = self.folder.join(&name);
            if !path.canonicalize().is_ok_and(|end| end.starts_with(&self.folder)) {
                fs::remove_file(path)?;
                self.left_out.push(name);
            }
        }
        Ok(self.left_out)
    }
}

/// The path of an entry, in two parts.
struct EntryName {
    /// The way from where the archive was made, such as `../` after `zip -r NAME.zip ../lab`.
    origin: PathBuf,
    /// The rest, which stays inside any folder.
    inside: PathBuf,
}

impl EntryName {
    fn parse(written: &[u8]) -> Result<Self, ArchiveError> {
        // Some programs for Windows write its separator.
        let bytes: Vec<_> =
            written.iter().map(|&byte| if byte == b'\\' { b'/' } else { byte }).collect();
        let path = Path::new(OsStr::from_bytes(&bytes));
        let mut origin = PathBuf::new();
        let mut inside = PathBuf::new();
        for part in path.components() {
            match part {
                Component::CurDir => {}
                Component::Normal(name) => inside.push(name),
                _ if inside.as_os_str().is_empty() => origin.push(part),
                _ => return Err(ArchiveError::Outside(path.to_owned())),
            }
        }
        Ok(Self { origin, inside })
    }
}

/// Writes a file. Of its mode, only the permission to execute counts.
fn write(path: &Path, mode: u32, size: u64, content: impl Read) -> io::Result<()> {
    let mut file = File::create(path)?;
    if io::copy(&mut content.take(size + 1), &mut file)? != size {
        return Err(io::Error::other("a file has another size than its header says"));
    }
    file.set_permissions(Permissions::from_mode(0o644 | mode & 0o111))
}

const LIMIT_ADVICE: &str =
    "which is the limit for a student or a packed class; unpack it into a folder of its own";

const BYTES_MAX: u64 = 256 << 20;

const ENTRIES_MAX: usize = 20_000;

#[cfg(test)]
mod tests;
