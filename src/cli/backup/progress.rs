//! The progress bar of a backup or a restore.

use std::io::Write;

use indicatif::ProgressBar;

use crate::cli::interrupt::{Interrupt, Interrupted};
use crate::cli::terminal;
use epaxos_files::streams;

/// Shows the progress of work that a signal may end. Dropping it removes the bar.
pub(crate) struct Progress {
    bar: ProgressBar,
    pub interrupt: Interrupt,
}

impl Progress {
    pub(crate) fn new() -> anyhow::Result<Self> {
        Ok(Self { bar: terminal::progress_bar()?, interrupt: Interrupt::listen()? })
    }

    /// Begins a stage with this number of steps.
    pub(crate) fn begin(&self, stage: String, steps: u64) {
        self.bar.reset();
        self.bar.set_length(steps);
        self.bar.set_message(stage);
    }

    /// Counts steps. Fails if the work must end.
    pub(crate) fn advance(&self, steps: u64) -> Result<(), Interrupted> {
        self.bar.inc(steps);
        self.interrupt.check()
    }

    pub(crate) fn warn(&self, text: &str) {
        self.bar.suspend(|| writeln!(streams::stderr(), "epaxos-tui: warning: {text}").ok());
    }
}
