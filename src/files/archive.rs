//! Unpacks a tar or zip archive from someone else.
//!
//! Symbolic links are created last, so no entry is written through one. Each is then followed to its end.

use std::fs::{self, File, Permissions};
use std::io::{self, BufRead, BufReader, Read, Seek};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};

use flate2::bufread::MultiGzDecoder;
use tar::EntryType;
use zip::ZipArchive;
use zip::result::ZipError;

use epaxos_protocol::command::shown;

/// Why an archive was not unpacked. The message continues a sentence that begins with its name.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    #[error("is not in the format tar, tar with gzip, or zip; unpack it into a folder of its own")]
    Format,
    #[error("unpacks to more than {} MiB, which is the limit", BYTES_MAX >> 20)]
    TooLarge,
    #[error("has more than {ENTRIES_MAX} files, which is the limit")]
    TooMany,
    #[error("contains {}, which leads outside its folder", shown::quoted(&*.0.to_string_lossy()))]
    Outside(PathBuf),
    #[error("cannot be unpacked: {}", .0.to_string().replace(shown::is_control, " "))]
    Io(#[from] io::Error),
    #[error("cannot be unpacked: {0}")]
    Zip(#[from] ZipError),
}

/// Unpacks an archive into an empty folder. Leaves out the files and folders whose names are skipped.
pub fn unpack(
    archive: &Path,
    folder: &Path,
    is_skipped: fn(&str) -> bool,
) -> Result<(), ArchiveError> {
    // Opening a pipe would wait for its writer.
    if !fs::metadata(archive)?.is_file() {
        return Err(ArchiveError::Format);
    }
    let folder = folder.canonicalize()?;
    let mut target = Target { folder, is_skipped, bytes: 0, entries: 0, links: Vec::new() };
    let mut file = BufReader::new(File::open(archive)?);
    // The name says little: a browser may have removed the compression.
    match file.fill_buf()? {
        [b'P', b'K', 3 | 5, ..] => target.read_zip(file)?,
        [0x1f, 0x8b, ..] => target.read_tar(MultiGzDecoder::new(file))?,
        start if start.get(257..262) == Some(b"ustar") => target.read_tar(file)?,
        _ => return Err(ArchiveError::Format),
    }
    target.create_links()
}

/// The folder that receives the entries.
struct Target {
    folder: PathBuf,
    is_skipped: fn(&str) -> bool,
    /// The size and the number of the entries so far, with the skipped ones.
    bytes: u64,
    entries: usize,
    /// The name and the content of each symbolic link.
    links: Vec<(PathBuf, PathBuf)>,
}

impl Target {
    fn read_tar(&mut self, stream: impl Read) -> Result<(), ArchiveError> {
        // This also limits the headers, which may have any size.
        let mut stream = stream.take(BYTES_MAX + 1);
        let result = self.read_tar_entries(&mut stream).and_then(|()| {
            // The checksum of gzip comes last.
            Ok(io::copy(&mut stream, &mut io::sink()).map(drop)?)
        });
        if stream.limit() == 0 { Err(ArchiveError::TooLarge) } else { result }
    }

    fn read_tar_entries(&mut self, stream: impl Read) -> Result<(), ArchiveError> {
        for entry in tar::Archive::new(stream).entries()? {
            let mut entry = entry?;
            let name = entry.path()?.into_owned();
            let size = entry.size();
            let Some(path) = self.admit(&name, size)? else { continue };
            let link = entry.link_name()?.unwrap_or_default().into_owned();
            match entry.header().entry_type() {
                EntryType::Directory => fs::create_dir_all(path)?,
                EntryType::Symlink => self.links.push((name, link)),
                EntryType::Link if !is_inside(&link) => return Err(ArchiveError::Outside(name)),
                // tar writes a file that was named twice as a link to itself.
                EntryType::Link if !path.exists() => fs::hard_link(self.folder.join(link), path)?,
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
            // Some programs for Windows write its separator.
            let name = PathBuf::from(entry.name()?.replace('\\', "/"));
            let size = entry.size();
            let Some(path) = self.admit(&name, size)? else { continue };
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

    /// Counts an entry, and creates the folders above it. Returns its path, unless it is skipped.
    fn admit(&mut self, name: &Path, size: u64) -> Result<Option<PathBuf>, ArchiveError> {
        if !is_inside(name) {
            return Err(ArchiveError::Outside(name.to_owned()));
        }
        let is_skipped = name.iter().any(|part| (self.is_skipped)(&part.to_string_lossy()));
        let path = self.folder.join(name);
        let new_folders =
            path.ancestors().skip(1).take_while(|above| !is_skipped && !above.exists());
        self.entries += 1 + new_folders.take(ENTRIES_MAX).count();
        self.bytes = self.bytes.saturating_add(size);
        if self.entries > ENTRIES_MAX {
            return Err(ArchiveError::TooMany);
        }
        if self.bytes > BYTES_MAX {
            return Err(ArchiveError::TooLarge);
        }
        if is_skipped {
            return Ok(None);
        }
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        Ok(Some(path))
    }

    fn create_links(self) -> Result<(), ArchiveError> {
        for (name, link) in &self.links {
            if link.is_absolute() {
                return Err(ArchiveError::Outside(name.clone()));
            }
            symlink(link, self.folder.join(name))?;
        }
        for (name, _) in self.links {
            let path = self.folder.join(&name);
            match path.canonicalize() {
                Ok(end) if end.starts_with(&self.folder) => {}
                Ok(_) => return Err(ArchiveError::Outside(name)),
                // It leads nowhere, like the lock file of an editor.
                Err(_) => fs::remove_file(path)?,
            }
        }
        Ok(())
    }
}

fn is_inside(name: &Path) -> bool {
    name.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
}

/// Writes a file. Of its mode, only the permission to execute counts.
fn write(path: &Path, mode: u32, size: u64, content: impl Read) -> io::Result<()> {
    let mut file = File::create(path)?;
    if io::copy(&mut content.take(size + 1), &mut file)? != size {
        return Err(io::Error::other("a file has another size than its header says"));
    }
    file.set_permissions(Permissions::from_mode(0o644 | mode & 0o111))
}

const BYTES_MAX: u64 = 256 << 20;

const ENTRIES_MAX: usize = 20_000;

#[cfg(test)]
mod tests;
