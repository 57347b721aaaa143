//! The parts of a replica's error output that say why it has failed: a crash, a compiler's messages, or the end.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::path::Path;
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::{Duration, Instant};

use regex::Regex;

use crate::processes::crash::Crash;
use crate::processes::excerpt::Excerpt;
use crate::processes::log::Log;
use epaxos_protocol::terms::command::shown;

/// The last lines of a stream that a thread reads.
#[derive(Debug)]
pub(crate) struct ErrorOutput {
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
    /// All lines, or those from a compiler's first message on.
    from_start: Excerpt,
    has_diagnostic: bool,
    /// The path of the lab with a slash, which means nothing to the author of an unpacked archive.
    lab: String,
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
        let bytes = std::mem::take(&mut self.open_line);
        let line = printable(&self.with_own_paths(&String::from_utf8_lossy(&bytes)));
        if line.is_empty() {
            return;
        }
        // A build lists its downloads and packages first.
        if !self.has_diagnostic && self.from_start.len() < BUILD_LINES_MAX && is_diagnostic(&line) {
            self.has_diagnostic = true;
            self.from_start = Excerpt::default();
        }
        self.from_start.add(&line);
        // Python reports further exceptions while it ends after the first one.
        let is_ignored =
            self.lines.back().is_some_and(|last| last.starts_with("Exception ignored"));
        match (Crash::beginning_with(&line), &mut self.crash) {
            (_, Some(crash)) if crash.awaits_traceback() => crash.add(&line),
            (Some(new), crash) if !is_ignored => *crash = Some(new),
            (_, Some(crash)) => crash.add(&line),
            (_, None) => {}
        }
        self.lines.push_back(line);
        self.lines.drain(..self.lines.len().saturating_sub(LINES_MAX));
    }

    /// Lets the paths in a line begin in the lab.
    fn with_own_paths(&self, line: &str) -> String {
        // Without modules, the Go starter builds through a link in a temporary GOPATH.
        match line.split_once("/src/epaxos/") {
            Some((gopath, own)) if !gopath.contains(' ') => format!("{}{own}", indentation(gopath)),
            _ => line.replace(&self.lab, ""),
        }
    }
}

fn indentation(line: &str) -> &str {
    &line[..line.len() - line.trim_start().len()]
}

/// Returns whether a line is a message of a compiler, as those of Go, C, Java and Rust write them.
fn is_diagnostic(line: &str) -> bool {
    static DIAGNOSTIC: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"^[^ :][^:]*\.[a-z]+:[0-9]+:([0-9]+: | error)|^error(\[E[0-9]+\])?: ")
            .expect("a valid pattern")
    });
    DIAGNOSTIC.is_match(line)
}

impl ErrorOutput {
    /// Reads a stream to its end, and copies it to `log`. Its writer runs in the folder `lab`.
    pub(crate) fn follow(
        mut stream: impl Read + Send + 'static,
        log: Option<Log>,
        lab: &Path,
    ) -> io::Result<Self> {
        let (reading, ended) = mpsc::channel();
        let lab = lab.canonicalize().ok().filter(|folder| folder.parent().is_some());
        let lab = lab.map(|folder| format!("{}/", folder.display())).unwrap_or_default();
        let mut sink = Sink { tail: Arc::new(Mutex::new(Tail { lab, ..Tail::default() })), log };
        let tail = sink.tail.clone();
        std::thread::Builder::new().spawn(move || {
            io::copy(&mut stream, &mut sink).ok();
            drop(reading);
        })?;
        Ok(Self { tail, ended: Mutex::new(ended) })
    }

    /// Waits for the rest of the output of a process that has ended.
    pub(crate) fn finish(&self) {
        self.ended.lock().unwrap_or_else(PoisonError::into_inner).recv_timeout(END_LIMIT).ok();
    }

    /// Returns why a process has ended, as the end of a sentence of one line. Empty if it has written nothing.
    pub(crate) fn last_words(&self) -> String {
        self.finish();
        let mut tail = self.so_far();
        let last = tail.crash.map(|crash| crash.reason).or_else(|| tail.lines.pop_back());
        last.map(|line| format!("; its error output says: {}", line.trim())).unwrap_or_default()
    }

    /// Like [`Self::last_words`] for a process that has not started, with the output on lines of its own.
    pub(crate) fn of_failed_start(&self) -> String {
        self.finish();
        let tail = self.so_far();
        let is_crash = tail.crash.is_some() && !tail.has_diagnostic;
        let lines = if is_crash { self.lines() } else { tail.from_start.into_lines() };
        if lines.is_empty() {
            return String::new();
        }
        format!("; its error output:\n    {}", lines.join("\n    "))
    }

    /// Returns whether the last line announces work that may be silent for long.
    pub(crate) fn is_building(&self) -> bool {
        let last = self.so_far().lines.pop_back().unwrap_or_default().to_lowercase();
        last.split_whitespace().take(2).any(|word| BUILD_WORDS.contains(&word))
    }

    fn so_far(&self) -> Tail {
        let mut tail = self.tail.lock().unwrap_or_else(PoisonError::into_inner).clone();
        tail.end_line();
        tail
    }

    /// Returns the last crash, if any, and the last lines so far.
    pub(crate) fn lines(&self) -> Vec<String> {
        let mut tail = self.so_far();
        let Some(Crash { lines, later_lines, .. }) = tail.crash else {
            return tail.lines.into();
        };
        let mut lines = lines.into_lines();
        lines.extend((later_lines > LINES_AFTER_CRASH).then(|| "…".to_owned()));
        lines.extend(tail.lines.split_off(tail.lines.len() - later_lines.min(LINES_AFTER_CRASH)));
        lines
    }

    /// Returns the time since the last output.
    pub(crate) fn silence(&self) -> Duration {
        let tail = self.tail.lock().unwrap_or_else(PoisonError::into_inner);
        tail.written.map_or(Duration::MAX, |written| written.elapsed())
    }
}

/// Shortens a line, and removes its colours and control characters.
fn printable(line: &str) -> String {
    let line = line.trim_end().replace('\t', "    ");
    let plain = shown::on_one_line(&strip_ansi_escapes::strip_str(line));
    let mut plain = plain.chars();
    let start: String = plain.by_ref().take(LINE_MAX).collect();
    format!("{}{}", start.trim_end(), if plain.next().is_some() { "…" } else { "" })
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

/// How Go, pip, Cargo and the starters announce a step of a build.
const BUILD_WORDS: [&str; 5] = ["building", "compiling", "collecting", "downloading", "installing"];

/// Later lines come from the running replica.
const BUILD_LINES_MAX: usize = 2_000;

/// The number of bytes that are read of a line, with its colours.
const LINE_BYTES_MAX: usize = 4 << 10;

/// The number of lines that a message shows.
const LINES_MAX: usize = 8;

const LINES_AFTER_CRASH: usize = 3;

/// The number of characters that a message shows of a line.
const LINE_MAX: usize = 500;

/// The longest wait for the end of the stream, which a detached child process can keep open.
const END_LIMIT: Duration = Duration::from_millis(500);

#[cfg(test)]
mod tests {
    use super::*;

    fn written(output: &str) -> ErrorOutput {
        let tail = Tail { lab: "/room/lab/".to_owned(), ..Tail::default() };
        let mut sink = Sink { tail: Arc::new(Mutex::new(tail)), log: None };
        for chunk in output.as_bytes().chunks(7) {
            sink.write_all(chunk).unwrap();
        }
        ErrorOutput { tail: sink.tail, ended: Mutex::new(mpsc::channel().1) }
    }

    fn shown(output: &str) -> Vec<String> {
        written(output).lines()
    }

    #[test]
    fn the_first_message_of_a_compiler_comes_first() {
        let packages = "google.golang.org/grpc\n".repeat(200);
        let error =
            |line| format!("../tmp.1/src/epaxos/replica/a.go:{line}:2: wrong\n\twant (int)\n");
        let errors: String = (1..=30).map(error).collect();
        let report = written(&format!("{packages}# epaxos/replica\n{errors}")).of_failed_start();
        let lines: Vec<_> = report.lines().collect();
        assert_eq!(lines[1..3], ["    replica/a.go:1:2: wrong", "        want (int)"]);
        assert_eq!(lines[31..33], ["    [18 lines omitted]", "    replica/a.go:25:2: wrong"]);
    }

    #[test]
    fn a_traceback_keeps_its_cause_and_its_layout() {
        let frame = "Traceback (most recent call last):\n  File \"/room/lab/a.py\", line 9\n    f()\n    ^^^\n";
        let chain = "During handling of the above exception, another exception occurred:";
        let traceback = format!("{frame}KeyError: 3\n{chain}\n{frame}TypeError: no");
        let output = written(&format!("listening\n{traceback}\n"));
        assert_eq!(output.lines().join("\n"), traceback.replace("/room/lab/", ""));
        assert_eq!(output.last_words(), "; its error output says: TypeError: no");
    }

    #[test]
    fn a_build_may_be_silent_until_it_says_something_else() {
        for line in ["building the replica", "go: downloading grpc v1", "  Downloading grpcio.whl"]
        {
            assert!(written(line).is_building(), "{line}");
            assert!(!written(&format!("{line}\nstarting the replica\n")).is_building());
        }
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
        assert_eq!(lines[..29].join("\n"), format!("{start}{frames}KeyError: 3"));
        assert_eq!(lines.last().unwrap(), "RuntimeError: closed");
    }
}
