//! Picks the reason of a crash from a replica's error output. A stack trace may be long, and have the reason
//! and the student's line at either end.

use crate::processes::excerpt::Excerpt;

/// The telling lines of a stack trace.
#[derive(Clone, Debug)]
pub(crate) struct Crash {
    order: Order,
    /// The line that names the error.
    pub reason: String,
    /// A whole traceback, or else the reason and the frames next to it.
    pub lines: Excerpt,
    /// Whether the frames of the crashed thread have begun.
    has_thread: bool,
    is_complete: bool,
    /// The number of lines after a complete traceback. Python may log one and go on.
    pub later_lines: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Order {
    /// As in Go, Rust and Java.
    ReasonFirst,
    /// As in Python.
    ReasonLast,
}

impl Crash {
    /// Returns the crash that begins with a line.
    pub(crate) fn beginning_with(line: &str) -> Option<Self> {
        let is_of_rust = line.starts_with("thread '") && line.contains(" panicked at ");
        let order = if line == TRACEBACK {
            Order::ReasonLast
        } else if is_of_rust || REASONS.iter().any(|start| line.starts_with(start)) {
            Order::ReasonFirst
        } else {
            return None;
        };
        let mut lines = Excerpt::default();
        lines.add(line);
        Some(Self {
            order,
            reason: line.to_owned(),
            lines,
            has_thread: false,
            is_complete: false,
            later_lines: 0,
        })
    }

    /// Returns whether a traceback that begins now belongs to this crash.
    pub(crate) fn awaits_traceback(&self) -> bool {
        self.order == Order::ReasonLast && !self.is_complete
    }

    /// Takes the next line of the output, with its indentation.
    pub(crate) fn add(&mut self, line: &str) {
        match self.order {
            Order::ReasonFirst if self.is_complete => {}
            Order::ReasonLast
                if line == TRACEBACK && !self.is_complete || CHAINS.contains(&line) =>
            {
                self.lines.add(line);
                self.is_complete = false;
                self.later_lines = 0;
            }
            Order::ReasonLast if self.is_complete => self.later_lines += 1,
            Order::ReasonFirst => self.add_caller(line.trim()),
            Order::ReasonLast => self.add_callee(line),
        }
    }

    fn add_caller(&mut self, line: &str) {
        if line.starts_with("goroutine ") {
            self.is_complete = std::mem::replace(&mut self.has_thread, true);
        } else if !LIBRARIES.iter().any(|name| line.contains(name)) {
            // Go adds addresses to each function and each place.
            let end = [" +0x", " fp=0x", "(0x", "({0x"]
                .iter()
                .filter_map(|address| line.find(address))
                .min();
            self.lines.add(&line[..end.unwrap_or(line.len())]);
            self.is_complete = self.lines.len() == LINES_MAX;
        }
    }

    fn add_callee(&mut self, line: &str) {
        self.is_complete = !line.starts_with(' ');
        self.lines.add(line);
        line.clone_into(&mut self.reason);
    }
}

const TRACEBACK: &str = "Traceback (most recent call last):";

/// The lines between the traceback of a cause and that of its effect.
const CHAINS: [&str; 2] = [
    "During handling of the above exception, another exception occurred:",
    "The above exception was the direct cause of the following exception:",
];

const REASONS: [&str; 3] = ["panic: ", "fatal error: ", "Exception in thread "];

/// Parts of the frames that are not the student's.
const LIBRARIES: [&str; 8] = [
    "golang.org/",
    "runtime.",
    "runtime/",
    "runtime stack:",
    "/rustc/",
    "[signal ",
    "log.Panic",
    "log/log.go",
];

/// A reason and three frames.
const LINES_MAX: usize = 7;
