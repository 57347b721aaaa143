//! The medium under a file of the storage. Tests replace the disk by one that fails.

use std::fmt::Debug;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

/// A file, or what a test puts in its place.
pub trait Medium: Debug + Send + Sync + 'static {
    /// Returns the length in bytes.
    fn length(&self) -> io::Result<u64>;

    /// Cuts the file off after `length` bytes.
    fn truncate(&self, length: u64) -> io::Result<()>;

    /// Reads as many bytes as `buffer` has, from `offset` on. Returns an error if the file ends
    /// earlier.
    fn read(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()>;

    /// Writes bytes at `offset`, and extends the file if necessary. A power failure may lose them,
    /// or any part of them, until [`Medium::sync`] has returned.
    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;

    /// Returns after all written bytes are on the disk.
    fn sync(&self) -> io::Result<()>;
}

impl Medium for File {
    fn length(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    fn truncate(&self, length: u64) -> io::Result<()> {
        self.set_len(length)
    }

    fn read(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.read_exact_at(buffer, offset)
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.write_all_at(bytes, offset)
    }

    fn sync(&self) -> io::Result<()> {
        self.sync_data()
    }
}
