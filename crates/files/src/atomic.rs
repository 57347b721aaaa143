//! Writes a file so that it appears whole or not at all, also after a crash of the machine. Only the file of
//! another user is overwritten in place, to keep its owner.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

/// What to do if the file already exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IfExists {
    /// Replace it.
    Replace,
    /// Keep it, and return an error.
    Keep,
}

/// Who may read a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readers {
    /// Those whom the replaced file permits, or else the umask.
    Usual,
    Owner,
}

impl Readers {
    /// Returns the mode of a new file, before the umask.
    pub(crate) fn mode(self) -> u32 {
        if self == Self::Owner { 0o600 } else { 0o666 }
    }
}

/// A temporary file beside its path. Dropping it before [`finish`](Self::finish) removes it.
#[derive(Debug)]
pub(crate) struct AtomicFile {
    path: PathBuf,
    readers: Readers,
    temporary: NamedTempFile,
}

impl AtomicFile {
    pub(crate) fn begin(path: &Path, readers: Readers) -> io::Result<Self> {
        let mut builder = tempfile::Builder::new();
        builder
            .prefix(".epaxos-")
            .suffix(".tmp")
            .permissions(Permissions::from_mode(readers.mode()));
        let temporary = builder.tempfile_in(folder_of(path)).map_err(|error| {
            // Return the inner error, because the outer one contains the name of the temporary file.
            let inner = error.get_ref().and_then(|error| error.source());
            let code = inner.and_then(|inner| inner.downcast_ref::<io::Error>()?.raw_os_error());
            code.map_or(error, io::Error::from_raw_os_error)
        })?;
        Ok(Self { path: path.to_owned(), readers, temporary })
    }

    pub(crate) fn file(&self) -> &File {
        self.temporary.as_file()
    }

    /// Gives the file its name. Returns when both are on the disk.
    pub(crate) fn finish(self, if_exists: IfExists) -> io::Result<()> {
        let Self { path, readers, temporary } = self;
        if let (Readers::Usual, Ok(before)) = (readers, fs::metadata(&path)) {
            // Change the owner before the permissions, because a new owner can reset some of them.
            let owned = fchown(temporary.as_file(), Some(before.uid()), Some(before.gid()));
            let now = temporary.as_file().metadata()?;
            // Only root can give a file away, and a new file would lock the owner out of a shared one.
            if owned.is_err()
                && (now.uid(), now.gid()) != (before.uid(), before.gid())
                && if_exists == IfExists::Replace
            {
                return overwrite(&path, &temporary);
            }
            temporary.as_file().set_permissions(before.permissions())?;
        }
        temporary.as_file().sync_all()?;
        match if_exists {
            IfExists::Replace => drop(temporary.persist(&path)?),
            IfExists::Keep => persist_as_new(temporary, &path)?,
        }
        match File::open(folder_of(&path)).and_then(|folder| folder.sync_all()) {
            // A drop box cannot be opened, and some file systems sync no folders.
            Err(error)
                if matches!(
                    error.kind(),
                    ErrorKind::PermissionDenied | ErrorKind::InvalidInput
                ) =>
            {
                Ok(())
            }
            synced => synced,
        }
    }
}

/// Writes a whole file.
pub fn write(
    path: &Path,
    contents: &[u8],
    readers: Readers,
    if_exists: IfExists,
) -> io::Result<()> {
    let file = AtomicFile::begin(path, readers)?;
    file.file().write_all(contents)?;
    file.finish(if_exists)
}

/// Copies a whole file over another one. The old blocks are used again, so a full disk can only cut off a longer end.
fn overwrite(path: &Path, source: &NamedTempFile) -> io::Result<()> {
    let mut file = File::options().write(true).open(path)?;
    let len = io::copy(&mut source.reopen()?, &mut file)?;
    file.set_len(len)?;
    file.sync_all()
}

fn persist_as_new(temporary: NamedTempFile, path: &Path) -> io::Result<()> {
    if let Err(refused) = temporary.persist_noclobber(path) {
        // Some file systems only rename by replacing, so take the name first. This fails if it exists.
        File::create_new(path)?;
        refused.file.persist(path).inspect_err(|_| _ = fs::remove_file(path))?;
    }
    Ok(())
}

fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_changes_only_when_it_is_finished() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        write(&path, b"first", Readers::Usual, IfExists::Keep).unwrap();
        let abandoned = AtomicFile::begin(&path, Readers::Usual).unwrap();
        abandoned.file().write_all(b"part").unwrap();
        drop(abandoned);
        let error = write(&path, b"other", Readers::Usual, IfExists::Keep).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::AlreadyExists);
        assert_eq!(fs::read(&path).unwrap(), b"first");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[test]
    fn only_a_usual_file_inherits_its_permissions() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        fs::write(&path, "first").unwrap();
        fs::set_permissions(&path, Permissions::from_mode(0o664)).unwrap();
        for (readers, mode) in [(Readers::Usual, 0o664), (Readers::Owner, 0o600)] {
            write(&path, b"later", readers, IfExists::Replace).unwrap();
            assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, mode);
            assert_eq!(fs::read(&path).unwrap(), b"later");
        }
    }
}
