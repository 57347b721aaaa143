//! Runs a script without a screen, for `epaxos-tui run`.

use std::io::{self, Write};
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::json;

use epaxos_core::script::file::Script;
use epaxos_core::script::session::Session;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::trace::TraceLine;
use epaxos_protocol::terms::command::shown;
use epaxos_screens::cells::glyphs::line_to_ascii;

/// Prints the trace during the run, one event per line, as text or JSON.
#[derive(Debug)]
pub struct TracePrinter<W> {
    out: W,
    json: bool,
    ascii: bool,
    /// The number of replicas, which is the length of dependency vectors.
    replicas: usize,
    /// The number of printed events.
    events: u64,
    /// The first write error. The printer writes nothing after it.
    failed: Option<io::Error>,
}

impl<W: Write> TracePrinter<W> {
    /// Creates a printer that writes to `out`, as text or as JSON. `replicas` is the size of the cluster.
    pub fn new(out: W, json: bool, replicas: usize) -> Self {
        Self { out, json, ascii: false, replicas, events: 0, failed: None }
    }

    /// Sets whether text has only ASCII characters. JSON stays as it is.
    pub(crate) fn with_ascii(self, ascii: bool) -> Self {
        Self { ascii: ascii && !self.json, ..self }
    }

    /// Prints lines of the trace.
    pub fn trace(&mut self, lines: &[TraceLine]) {
        self.events += lines.len() as u64;
        for line in lines {
            if self.json {
                self.print(&line.to_json(self.replicas).to_string());
            } else {
                self.print(&line.to_string());
            }
        }
    }

    /// Prints the output of the command in line `line` of the script.
    fn output(&mut self, line: usize, output: &[String]) {
        for text in output {
            if self.json {
                self.print(&json!({"event": "output", "line": line, "text": text}).to_string());
            } else {
                self.print(text);
            }
        }
    }

    /// Prints an end marker in JSON, so that a reader can detect a truncated trace. Text has no
    /// marker.
    pub fn end(&mut self) {
        if self.json {
            self.print(&json!({"event": "end", "events": self.events}).to_string());
        }
    }

    fn print(&mut self, text: &str) {
        if self.failed.is_none() {
            let text = shown::lines(text);
            let text = if self.ascii { line_to_ascii(&text).into() } else { text };
            self.failed = writeln!(self.out, "{text}").err();
        }
    }

    /// Flushes the buffer.
    pub(crate) fn flush(&mut self) {
        if self.failed.is_none() {
            self.failed = self.out.flush().err();
        }
    }

    /// Flushes the buffer. Returns the first write error since the last call.
    pub(crate) fn finish(&mut self) -> io::Result<()> {
        match self.failed.take() {
            Some(error) => Err(error),
            None => self.out.flush(),
        }
    }
}

/// The reason why a script ended early.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// A command failed.
    #[error("line {line}: {reason}")]
    Command {
        /// The line of the script, from 1.
        line: usize,
        /// The reason.
        reason: String,
    },
    /// The trace could not be written.
    #[error("cannot write the trace: {0}")]
    Output(#[from] io::Error),
}

/// Runs a script until its end, until a command fails, or until `is_interrupted` returns true.
/// Prints the output of commands to `printer`. The caller prints the trace of the cluster to the
/// same printer. Returns the session, which knows the open proposals.
pub fn run<W: Write>(
    cluster: &mut impl Cluster,
    script: &Script,
    printer: &Mutex<TracePrinter<W>>,
    is_interrupted: impl Fn() -> bool,
) -> Result<Session, RunError> {
    let mut session = Session::default();
    for (line, command) in &script.commands {
        if is_interrupted() {
            break;
        }
        let output = session.perform(cluster, command);
        // The signal is the cause, and has its own exit status.
        if output.is_err() && is_interrupted() {
            break;
        }
        let output = output.map_err(|reason| RunError::Command { line: *line, reason })?;
        let mut printer = lock(printer);
        printer.output(*line, &output);
        // Makes the output visible before the next command starts.
        printer.finish()?;
    }
    Ok(session)
}

/// Locks the printer, even after a panic with the lock: an incomplete line is better than no
/// output.
fn lock<W>(printer: &Mutex<TracePrinter<W>>) -> MutexGuard<'_, TracePrinter<W>> {
    printer.lock().unwrap_or_else(PoisonError::into_inner)
}
