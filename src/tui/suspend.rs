//! Job control: suspends the monitor on Ctrl-Z, and resumes it on `fg`.
//!
//! In raw mode, Ctrl-Z is an ordinary key. The monitor restores the terminal, and then stops the whole
//! job with one signal. The order matters if a script has started the monitor: the shell takes the
//! terminal back as soon as the script stops, and may continue the job at any time from then on.
//!
//! On `SIGTSTP` from another process, the monitor restores the terminal and stops only itself.

use std::io;
use std::time::Duration;

use rustix::process::Signal as ProcessSignal;
use rustix::process::{getpgrp, getpid, getsid, kill_current_process_group, kill_process};
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::tui::terminal;

/// A signal of job control.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JobSignal {
    /// `SIGTSTP`: the process must restore the terminal and stop.
    Stop,
    /// `SIGCONT` after a stop without `SIGTSTP`.
    Continue,
}

/// Receives the signals of job control.
#[derive(Debug)]
pub(crate) struct Signals {
    stop: Signal,
    resume: Signal,
}

impl Signals {
    /// Installs the signal handlers.
    pub(crate) fn new() -> io::Result<Self> {
        Ok(Self {
            stop: signal(SignalKind::from_raw(ProcessSignal::TSTP.as_raw()))?,
            resume: signal(SignalKind::from_raw(ProcessSignal::CONT.as_raw()))?,
        })
    }

    /// Waits for the next signal.
    pub(crate) async fn next(&mut self) -> JobSignal {
        // The streams end only when the runtime shuts down.
        tokio::select! {
            biased;
            Some(()) = self.stop.recv() => JobSignal::Stop,
            Some(()) = self.resume.recv() => JobSignal::Continue,
            else => std::future::pending().await,
        }
    }

    /// Stops the process, and returns after `SIGCONT`.
    pub(crate) async fn stop(&mut self) {
        // If the shell took the terminal before the monitor had restored it, the system has stopped
        // the monitor there, and `fg` is already over. Nothing would end a second stop.
        if tokio::time::timeout(SIGNAL_DELAY, self.resume.recv()).await.is_ok() {
            return;
        }
        if kill_process(getpid(), ProcessSignal::STOP).is_ok() {
            // `kill` can return before all threads have stopped. Only `SIGCONT` proves that the
            // stop is over.
            let _timeout = tokio::time::timeout(RESUME_TIMEOUT, self.resume.recv()).await;
        }
    }
}

/// Restores the terminal, and stops every process of the job. [`JobSignal::Continue`] follows when the
/// job continues. The error is a sentence for the user.
pub(crate) fn stop_job() -> Result<(), String> {
    // A shell with job control gives each job a group of its own, apart from that of the session.
    if getsid(None).is_ok_and(|session| session == getpgrp()) {
        return Err("cannot suspend: no shell could continue the monitor".to_owned());
    }
    terminal::restore();
    kill_current_process_group(ProcessSignal::STOP).map_err(|error| {
        kill_process(getpid(), ProcessSignal::CONT).ok();
        format!("cannot suspend: {error}")
    })
}

/// The time that a signal may take from its handler to its stream.
const SIGNAL_DELAY: Duration = Duration::from_millis(50);

/// The time limit for the arrival of `SIGCONT`. The time while the process is stopped does not
/// count.
const RESUME_TIMEOUT: Duration = Duration::from_secs(2);
