//! The end of a replica's error output, which usually says why the replica has failed.

use epaxos_protocol::command::shown;
use std::fs::File;
use std::io::{self, Read, Write};
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The last bytes of a stream that a thread reads.
#[derive(Debug)]
pub struct ErrorOutput {
    tail: Arc<Mutex<Vec<u8>>>,
    /// Disconnects at the end of the stream.
    ended: Mutex<Receiver<()>>,
}

impl ErrorOutput {
    /// Reads a stream to its end, and copies it to `log`.
    pub fn follow(mut stream: impl Read + Send + 'static, log: Option<File>) -> io::Result<Self> {
        let (reading, ended) = mpsc::channel();
        let mut sink = Sink { tail: Arc::default(), log };
        let tail = sink.tail.clone();
        std::thread::Builder::new().spawn(move || {
            io::copy(&mut stream, &mut sink).ok();
            drop(reading);
        })?;
        Ok(Self { tail, ended: Mutex::new(ended) })
    }

    /// Waits for the rest of the output of a process that has ended.
    pub fn finish(&self) {
        self.ended.lock().unwrap_or_else(PoisonError::into_inner).recv_timeout(END_LIMIT).ok();
    }

    /// Returns the last lines of a process that has ended, as the end of a sentence of one line.
    /// Empty if the process has written nothing.
    pub fn last_lines(&self) -> String {
        self.finish();
        let tail = self.tail.lock().unwrap_or_else(PoisonError::into_inner);
        let text = String::from_utf8_lossy(&tail);
        let lines: Vec<_> = text.lines().map(printable).filter(|line| !line.is_empty()).collect();
        match &lines[lines.len().saturating_sub(LINES_MAX)..] {
            [] => String::new(),
            last => format!("; its error output ends with: {}", last.join(" | ")),
        }
    }
}

/// Shortens a line, and removes its colours and control characters.
fn printable(line: &str) -> String {
    let mut parts = line.split("\x1b[");
    let first = parts.next().unwrap_or_default();
    let rest = parts.map(|part| part.split_once(char::is_alphabetic).map_or("", |(_, rest)| rest));
    let plain = std::iter::once(first).chain(rest).flat_map(str::chars);
    let plain = plain.map(|c| if shown::is_control(c) { ' ' } else { c }).take(LINE_MAX);
    plain.collect::<String>().trim().to_owned()
}

struct Sink {
    tail: Arc<Mutex<Vec<u8>>>,
    log: Option<File>,
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // A full disk must not close the pipe of the replica.
        self.log.take_if(|log| log.write_all(bytes).is_err());
        let mut tail = self.tail.lock().unwrap_or_else(PoisonError::into_inner);
        tail.extend_from_slice(bytes);
        let surplus = tail.len().saturating_sub(TAIL_MAX);
        tail.drain(..surplus);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The number of bytes that are kept.
const TAIL_MAX: usize = 8 << 10;

/// The number of lines that a message shows. A short panic of Go needs about this many.
const LINES_MAX: usize = 8;

/// The number of characters that a message shows of a line.
const LINE_MAX: usize = 200;

/// The longest wait for the end of the stream, which a detached child process can keep open.
const END_LIMIT: Duration = Duration::from_millis(500);
