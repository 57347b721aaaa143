//! The file with the output of a replica. It keeps the beginning and the end of a long one.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, PipeWriter, Write};
use std::sync::{Arc, Mutex, PoisonError};

/// A log file that several streams share.
#[derive(Clone, Debug)]
pub(crate) struct Log(Arc<Mutex<Contents>>);

#[derive(Debug)]
struct Contents {
    file: File,
    /// The number of bytes so far.
    total: usize,
    /// The last bytes that did not fit the beginning.
    end: VecDeque<u8>,
}

impl Log {
    /// Returns a log that appends to a file.
    pub(crate) fn new(file: File) -> Self {
        Self(Arc::new(Mutex::new(Contents { file, total: 0, end: VecDeque::new() })))
    }

    /// Returns a pipe that leads to the log.
    pub(crate) fn pipe(&self) -> io::Result<PipeWriter> {
        let (mut reader, writer) = io::pipe()?;
        let mut log = self.clone();
        std::thread::Builder::new().spawn(move || io::copy(&mut reader, &mut log))?;
        Ok(writer)
    }

    /// Writes the end of the output.
    pub(crate) fn finish(&self) {
        let Contents { file, total, end } =
            &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let omitted = total.saturating_sub(BEGINNING_MAX + END_MAX);
        if omitted > 0 {
            writeln!(file, "\n[{omitted} bytes omitted]").ok();
        }
        io::copy(end, file).ok();
    }
}

/// Never fails: a full disk must not close the pipe of a replica.
impl Write for Log {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Contents { file, total, end } =
            &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let room = BEGINNING_MAX.saturating_sub(*total);
        let (beginning, rest) = bytes.split_at(room.min(bytes.len()));
        file.write_all(beginning).ok();
        end.extend(rest);
        end.drain(..end.len().saturating_sub(END_MAX));
        *total = total.saturating_add(bytes.len());
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

const BEGINNING_MAX: usize = 768 << 10;

const END_MAX: usize = 256 << 10;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_output_keeps_its_beginning_and_its_end() {
        for (dots, omitted) in [(0, 0), ((1 << 20) - 9, 0), (3 << 20, (2 << 20) + 9)] {
            let file = tempfile::NamedTempFile::new().unwrap();
            let mut log = Log::new(file.reopen().unwrap());
            let output = format!("first{}last", ".".repeat(dots));
            output.as_bytes().chunks(5_000).for_each(|chunk| log.write_all(chunk).unwrap());
            log.finish();
            let kept = std::fs::read_to_string(file.path()).unwrap();
            let without_note = kept.replace(&format!("\n[{omitted} bytes omitted]\n"), "");
            assert_eq!(without_note.len(), output.len() - omitted);
            assert_eq!(kept == output, omitted == 0);
            assert!(kept.starts_with("first") && kept.ends_with("last"));
        }
    }
}
