//! The end of a replica's error output, which usually says why the replica has failed.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::grade::processes::crash::Crash;
use crate::grade::processes::log::Log;
use epaxos_protocol::command::shown;

/// The last lines of a stream that a thread reads.
#[derive(Debug)]
pub struct ErrorOutput {
    tail: Arc<Mutex<Tail>>,
    /// Disconnects at the end of the stream.
    ended: Mutex<Receiver<()>>,
}

#[derive(Clone, Debug, Default)]
struct Tail {
    lines: VecDeque<String>,
    /// The beginning of a line without its end.
    open_line: Vec<u8>,
    /// The last crash.
    crash: Option<Crash>,
    written: Option<Instant>,
}

impl Tail {
    fn add(&mut self, bytes: &[u8]) {
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.open_line.extend_from_slice(part);
            self.open_line.truncate(LINE_BYTES_MAX);
            if part.ends_with(b"\n") {
                self.end_line();
            }
        }
    }

    fn end_line(&mut self) {
        let line = printable(&String::from_utf8_lossy(&std::mem::take(&mut self.open_line)));
        if line.is_empty() {
            return;
        }
        // Python reports further exceptions while it ends after the first one.
        let is_ignored =
            self.lines.back().is_some_and(|last| last.starts_with("Exception ignored"));
        match (Crash::beginning_with(&line), &mut self.crash) {
            (Some(new), crash) if !is_ignored => *crash = Some(new),
            (_, Some(crash)) => crash.add(&line),
            (_, None) => {}
        }
        self.lines.push_back(line.trim_start().to_owned());
        self.lines.drain(..self.lines.len().saturating_sub(LINES_MAX));
    }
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

    /// Returns the reason of the last crash, if any, and the last lines so far.
    pub fn lines(&self) -> Vec<String> {
        let mut tail = self.tail.lock().unwrap_or_else(PoisonError::into_inner).clone();
        tail.end_line();
        let Some(Crash { mut lines, later_lines, .. }) = tail.crash else {
            return tail.lines.into();
        };
        lines.extend((later_lines > LINES_AFTER_CRASH).then(|| "…".to_owned()));
        lines.extend(tail.lines.split_off(tail.lines.len() - later_lines.min(LINES_AFTER_CRASH)));
        lines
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
    plain.collect::<String>().trim_end().to_owned()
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
        tail.add(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The number of bytes that are read of a line, with its colours.
const LINE_BYTES_MAX: usize = 1 << 10;

/// The number of lines that a message shows.
const LINES_MAX: usize = 8;

const LINES_AFTER_CRASH: usize = 3;

/// The number of characters that a message shows of a line.
const LINE_MAX: usize = 200;

/// The longest wait for the end of the stream, which a detached child process can keep open.
const END_LIMIT: Duration = Duration::from_millis(500);

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(output: &str) -> Vec<String> {
        let mut sink = Sink { tail: Arc::default(), log: None };
        for chunk in output.as_bytes().chunks(7) {
            sink.write_all(chunk).unwrap();
        }
        ErrorOutput { tail: sink.tail, ended: Mutex::new(mpsc::channel().1) }.lines()
    }

    #[test]
    fn a_crash_of_go_shows_its_reason_and_the_students_line() {
        let own = "main.(*Replica).Propose(0xc0001, {0x9f, 0xc0})\n\tepaxos/replica/replica.go:41 +0x2d\n";
        let library = "google.golang.org/grpc.(*Server).handleStream(0xc0)\n\tgoogle.golang.org/grpc/server.go:9 +0x1\n";
        let frames = library.repeat(5);
        let others = format!("\ngoroutine 1 [select]:\n{own}").repeat(200);
        for reason in
            ["panic: assignment to entry in nil map", "fatal error: concurrent map writes"]
        {
            let output = format!(
                "R0 got it\n{reason}\n\ngoroutine 7 [running]:\n{frames}{own}{frames}{others}"
            );
            assert_eq!(
                shown(&output),
                [reason, "main.(*Replica).Propose", "epaxos/replica/replica.go:41"]
            );
        }
    }

    #[test]
    fn a_crash_of_python_outlasts_the_noise_of_its_end() {
        let start = "Traceback (most recent call last):\n";
        let frames =
            "  File \"replica.py\", line 9, in run\n    self.log[id]\n    ~~~~~~~~^^^^\n".repeat(9);
        let noise =
            format!("Exception ignored in: 'Server'\n{start}{frames}RuntimeError: closed\n");
        let lines = shown(&format!("{start}{frames}KeyError: 3\n{noise}"));
        assert_eq!(
            lines[4..7],
            ["File \"replica.py\", line 9, in run", "self.log[id]", "KeyError: 3"]
        );
        assert_eq!(lines.last().unwrap(), "RuntimeError: closed");
    }
}
