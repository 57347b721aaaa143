//! `epaxos-tui check`: checks a recorded trace, or a history of clients.

use std::io::Read;
use std::path::Path;

use anyhow::{Context, anyhow};

use crate::cli::arguments::CheckArguments;
use crate::cli::files::open_output;
use crate::cli::monitor;
use crate::cli::output::print;
use crate::files::{FileKind, open_lines};
use crate::tools::check::{self, CheckReport};
use crate::tools::jepsen;
use epaxos_core::export::history;
use epaxos_screens::screens::layout::Screen;

/// Checks a file, and prints the result. Fails if the file shows a violation.
pub fn run(arguments: &CheckArguments) -> anyhow::Result<()> {
    let report = report(&arguments.trace)?;
    let text = if arguments.json { format!("{}\n", report.to_json()) } else { report.to_text() };
    let printed = print(&text);
    if let Some(file) = &arguments.plot {
        anyhow::ensure!(
            !report.history.calls.is_empty(),
            "the trace has no complete history to draw"
        );
        open_output("--plot", file)?
            .write(history::picture(&report.history, &report.verdicts).as_bytes())?;
    }
    if arguments.open && !report.violations.is_empty() {
        let run = report.run_of_clients();
        monitor::look_at(&arguments.screen, run.config().clone(), |app| {
            let mut app = app.with_recording(run);
            app.screens.shown = Screen::SpaceTime;
            app.context.feedback.output = Some(("violation".to_owned(), report.findings()));
            app
        })?;
    }
    match report.violations.len() {
        0 => Ok(printed?),
        1 => Err(anyhow!("the trace has a violation")),
        count => Err(anyhow!("the trace has {count} violations")),
    }
}

fn report(file: &Path) -> anyhow::Result<CheckReport> {
    let mut input = open_lines(file, FileKind::Trace)?;
    let read = || {
        let mut start = Vec::new();
        input.by_ref().take(4096).read_to_end(&mut start).map_err(check::CheckError::from)?;
        let whole = start.as_slice().chain(input);
        if !jepsen::is_history(&start) {
            return anyhow::Ok(check::check(whole)?);
        }
        let history = jepsen::read(&std::io::read_to_string(whole)?);
        history.map(CheckReport::of_history).map_err(anyhow::Error::msg)
    };
    read().with_context(|| format!("cannot check {}", file.display()))
}
