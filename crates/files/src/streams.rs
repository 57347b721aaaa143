//! The standard streams. They wait for a slow reader or writer, even in non-blocking mode.
//!
//! A parent such as Node.js or an editor may hand over a stream in that mode. The mode belongs to all
//! processes that share the stream, so this program must not change it.

use std::io::{self, Read, Stderr, Stdin, Stdout, Write};
use std::os::fd::AsFd;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::retry_on_intr;

/// A stream whose reads and writes block, whatever its mode.
#[derive(Debug)]
pub struct Blocking<S>(pub S);

pub fn stdin() -> Blocking<Stdin> {
    Blocking(io::stdin())
}

pub fn stdout() -> Blocking<Stdout> {
    Blocking(io::stdout())
}

pub fn stderr() -> Blocking<Stderr> {
    Blocking(io::stderr())
}

impl<S: AsFd> Blocking<S> {
    /// Repeats an operation until it does not fail with `WouldBlock`, and waits for `ready` in between.
    pub(super) fn retry<T>(
        &mut self,
        ready: PollFlags,
        mut operation: impl FnMut(&mut S) -> io::Result<T>,
    ) -> io::Result<T> {
        loop {
            match operation(&mut self.0) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    retry_on_intr(|| poll(&mut [PollFd::new(&self.0, ready)], None))?;
                }
                result => return result,
            }
        }
    }
}

impl<S: AsFd + Read> Read for Blocking<S> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.retry(PollFlags::IN, |stream| stream.read(buffer))
    }
}

impl<S: AsFd + Write> Write for Blocking<S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.retry(PollFlags::OUT, |stream| stream.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.retry(PollFlags::OUT, Write::flush)
    }

    /// Writes the text at once, so that the lines of two threads do not mix.
    fn write_fmt(&mut self, text: std::fmt::Arguments<'_>) -> io::Result<()> {
        self.write_all(text.to_string().as_bytes())
    }
}
