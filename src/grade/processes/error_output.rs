//! The end of a replica's error output, which usually says why the replica has failed.

use std::io::{self, Read, Write};
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::grade::processes::log::Log;
use epaxos_protocol::command::shown;

/// The last bytes of a stream that a thread reads.
#[derive(Debug)]
pub struct ErrorOutput {
    tail: Arc<Mutex<Tail>>,
    /// Disconnects at the end of the stream.
    ended: Mutex<Receiver<()>>,
}

#[derive(Debug, Default)]
struct Tail {
    bytes: Vec<u8>,
    written: Option<Instant>,
}

impl ErrorOutput {
    /// Reads a stream to its end, and copies it to `log`.
    pub fn follow(mut stream: impl Read + Send + 'static, log: Option<Log>) -> io::Result<Self> {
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
        match &self.lines()[..] {
            [] => String::new(),
            last => format!("; its error output ends with: {}", last.join(" | ")),
        }
    }

    /// Returns the last lines so far.
    pub fn lines(&self) -> Vec<String> {
        let tail = self.tail.lock().unwrap_or_else(PoisonError::into_inner);
        let text = String::from_utf8_lossy(&tail.bytes);
        let mut lines: Vec<_> =
            text.lines().map(printable).filter(|line| !line.is_empty()).collect();
        lines.split_off(lines.len().saturating_sub(LINES_MAX))
    }

    /// Returns the time since the last output.
    pub fn silence(&self) -> Duration {
        let tail = self.tail.lock().unwrap_or_else(PoisonError::into_inner);
        tail.written.map_or(Duration::MAX, |written| written.elapsed())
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
    tail: Arc<Mutex<Tail>>,
    log: Option<Log>,
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Some(log) = &mut self.log {
            log.write_all(bytes)?;
        }
        let mut tail = self.tail.lock().unwrap_or_else(PoisonError::into_inner);
        tail.written = Some(Instant::now());
        tail.bytes.extend_from_slice(bytes);
        let surplus = tail.bytes.len().saturating_sub(TAIL_MAX);
        tail.bytes.drain(..surplus);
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
