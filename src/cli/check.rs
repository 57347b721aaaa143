//! `epaxos-tui check`: checks a recorded trace, or a history of clients.

use std::io::Read;
use std::path::Path;

use anyhow::{Context, anyhow};

use crate::cli::arguments::CheckArguments;
use crate::cli::error::{Undecided, UsageError};
use crate::cli::files::open_output;
use crate::cli::monitor;
use crate::cli::output::print;
use crate::tools::check::{self, CheckReport};
use crate::tools::jepsen;
use epaxos_analysis::export::history;
use epaxos_files::output::keep_as_private_as;
use epaxos_files::{FileKind, diagnosis, open_lines};
use epaxos_protocol::terms::command::{Operation, Outcome, Value};
use epaxos_screens::command::ids::Screen;

/// Checks a file, and prints the result. Fails if the file shows a violation, or if that stays
/// undecided.
pub(crate) fn run(arguments: &CheckArguments) -> anyhow::Result<()> {
    let initial = arguments.initial.as_deref().map(jepsen::value).transpose();
    let initial = initial.map_err(|reason| UsageError(format!("--initial: {reason}")))?.flatten();
    keep_as_private_as(&arguments.trace);
    let (report, hint) = report(&arguments.trace, initial.as_ref())?;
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
        monitor::look_at(&arguments.screen, run.config().clone(), |monitor| {
            let mut monitor = monitor.with_recording(run);
            monitor.show_screen(Screen::SpaceTime);
            monitor.show_window("violation".to_owned(), report.findings());
            monitor
        })?;
    }
    match report.violations.len() {
        0 if !report.undecided.is_empty() => Err(Undecided.into()),
        0 => Ok(printed?),
        1 => Err(anyhow!("the trace has a violation{hint}")),
        count => Err(anyhow!("the trace has {count} violations{hint}")),
    }
}

/// Returns the report, and advice to append to the message about a violation.
fn report(file: &Path, initial: Option<&Value>) -> anyhow::Result<(CheckReport, &'static str)> {
    let mut input = open_lines(file, FileKind::Trace)?;
    let read = || {
        let mut start = Vec::new();
        input.by_ref().take(1 << 16).read_to_end(&mut start).map_err(check::CheckError::from)?;
        // An empty history may still have its brackets.
        let is_empty =
            start.iter().all(|byte| byte.is_ascii_whitespace() || b"[]()".contains(byte));
        anyhow::ensure!(!is_empty, "it is empty, so there is nothing to check");
        if let Some(reason) = diagnosis::compression(&start) {
            anyhow::bail!(reason);
        }
        let whole = start.as_slice().chain(input);
        if !jepsen::is_history(&start) {
            anyhow::ensure!(
                !jepsen::is_titled_text(&start),
                "it is neither a trace, which 'run --json' writes, nor a history of Jepsen"
            );
            let reason = "--initial is for histories of Jepsen; the keys of a trace begin empty";
            anyhow::ensure!(initial.is_none(), UsageError(reason.to_owned()));
            return anyhow::Ok((check::check(whole)?, ""));
        }
        let history = jepsen::read_from(&std::io::read_to_string(whole)?, initial);
        let report = CheckReport::of_history(history.map_err(anyhow::Error::msg)?, initial);
        let may_lack_initial = initial.is_none() && begins_with_a_value(&report);
        let hint = "; if the registers do not begin empty, add --initial VALUE";
        Ok((report, if may_lack_initial { hint } else { "" }))
    };
    read().with_context(|| format!("cannot check {}", file.display()))
}

/// Returns whether an offending call has found a value before the first write of its key.
fn begins_with_a_value(CheckReport { history, verdicts, .. }: &CheckReport) -> bool {
    verdicts.iter().any(|verdict| {
        let Some(offender) = verdict.offender.map(|index| &history.calls[index]) else {
            return false;
        };
        let found = offender.condition.as_ref().or(offender.call.answer.as_ref().map(|it| &it.1));
        let mut earlier = verdict.order.iter().map(|index| &history.calls[*index].call.operation);
        matches!(found, Some(Outcome::Found(_))) && !earlier.any(Operation::is_write)
    })
}
