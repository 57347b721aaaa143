//! `epaxos-tui run`: runs a script on a new cluster, or on one that runs already.

use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, anyhow, bail};

use crate::cli::arguments::ClusterArguments;
use crate::cli::arguments::tls::TlsArguments;
use crate::cli::attach;
use crate::cli::cluster_options::{read_config, script_options};
use crate::cli::error::{Undecided, UsageError, error_message};
use crate::cli::files::OutputFiles;
use crate::cli::interrupt::Interrupt;
use crate::cli::output::{OutputError, warn_about};
use crate::cli::resources::{self, ClusterRoom};
use crate::tools::run;
use crate::tools::run::{RunError, TracePrinter};
use crate::tui::environment::needs_ascii;
use epaxos_analysis::check::RunChecker;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::file::{Script, ScriptError};
use epaxos_core::script::session::Unanswered;
use epaxos_files::output::keep_private;
use epaxos_files::streams;
use epaxos_files::write_alarm::Alarm;
use epaxos_files::{FileKind, read_text};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::text::count::counted;
use epaxos_protocol::terms::command::Operation;
use epaxos_screens::Row;
use epaxos_server::live::cluster::LiveCluster;
use epaxos_server::live::remote::AttachOptions;

/// Runs a script on a new cluster, or on the one whose addresses are in the file `running`. Prints the
/// trace and the output of its commands. With `check`, fails if the run violates a property.
pub(crate) fn run(
    file: &Path,
    json: bool,
    check: bool,
    running: Option<&Path>,
    tls: &TlsArguments,
    arguments: &ClusterArguments,
) -> anyhow::Result<()> {
    // Parses the whole script before it starts the cluster.
    let script =
        parse(&read_text(file, FileKind::Script)?).with_context(|| file.display().to_string())?;
    let target = ScriptTarget::of(running, tls, arguments)?;
    let replicas = target.replicas();
    let interrupt = Interrupt::listen()?;
    let ended = interrupt.token().child_token();
    let alarm = Alarm::cancelling(ended.clone());
    let mut files = OutputFiles::create(&arguments.outputs, replicas, &alarm)?;

    let mut cluster = target.open()?;
    cluster.cancel_waits_with(ended.clone());
    let checker = check.then(|| Arc::new(Mutex::new(RunChecker::new(&cluster.view().config))));
    subscribe(&mut cluster, &mut files, checker.clone());
    let out = BufWriter::new(streams::stdout());
    let printer = TracePrinter::new(out, json, replicas).with_ascii(needs_ascii());
    let printer = Arc::new(Mutex::new(printer));
    let (shown, mut trace) = (printer.clone(), files.tracer());
    cluster.on_lines(move |lines| {
        if let Ok(mut printer) = shown.lock() {
            printer.trace(lines);
        }
        trace(lines);
    });
    // The states of the replicas, if they ran before, are the first reports.
    cluster.drain_inbox();
    let result = run::run(&mut cluster, &script, &printer, || ended.is_cancelled());
    let is_lasting = cluster.has_lasting_data();
    let result = result.map(|mut session| {
        if is_lasting {
            session.await_answers(&mut cluster, ANSWER_TIMEOUT);
            cluster.await_reports_of_answers();
        }
        session.into_unanswered(&mut cluster)
    });
    let result = match result {
        Err(RunError::Output(error)) => Err(RunError::Output(error)),
        // The error of a command matters more than a reader that has left.
        result => {
            let ended = end(&printer).map_err(RunError::Output);
            result.and_then(|open| ended.map(|()| open))
        }
    };
    let finished = files.finish(cluster.view());
    cluster.shutdown();
    let verdict = checker.map_or(Ok(()), |checker| {
        report(&mut checker.lock().unwrap_or_else(PoisonError::into_inner))
    });
    if let Err(interrupted) = interrupt.check() {
        finished?;
        return Err(interrupted.into());
    }
    if alarm.cause().is_some() {
        // The script has ended early because of this.
        return finished;
    }
    let result = match result {
        Err(RunError::Output(error)) => Err(OutputError(error).into()),
        result => result.with_context(|| file.display().to_string()),
    };
    let result = result.and_then(|unanswered| {
        if is_lasting {
            return check_answered(&unanswered).with_context(|| file.display().to_string());
        }
        // A new cluster ends with the script, whose subject may be a proposal that hangs.
        warn_about(file, open_warning(&script, &unanswered.open).as_slice());
        Ok(())
    });
    let errors = [result, finished, verdict].into_iter().filter_map(Result::err);
    let all =
        errors.reduce(|one, other| anyhow!("{}; {}", error_message(&one), error_message(&other)));
    all.map_or(Ok(()), Err)
}

/// Parses a script. For a command of the monitor, the error says what to use instead.
fn parse(text: &str) -> Result<Script, ScriptError> {
    Script::parse(text).map_err(|mut error| {
        let line = text.lines().nth(error.line - 1).unwrap_or_default().to_lowercase();
        let word = line.split_whitespace().next().unwrap_or_default();
        let instead = match word {
            "metrics" | "counters" => "use --metrics FILE, or ",
            "logs" | "graph" => "use status and order, or ",
            "trace" => "run prints the trace anyway; remove the line, or ",
            _ if Row::all().any(|row| row.name() == word && !row.is_script()) => {
                error.reason = format!("{}; only the monitor has {word}", error.reason);
                return error;
            }
            _ => return error,
        };
        error.reason =
            format!("unknown command '{word}'; {instead}pipe the lines to epaxos-tui without run");
        error
    })
}

/// Fails if a proposal has no outcome.
fn check_answered(Unanswered { open, failed }: &Unanswered) -> anyhow::Result<()> {
    let Some(first) = open.first().or(failed.first()) else { return Ok(()) };
    let count = open.len() + failed.len();
    let others = if count > 1 { ", ..." } else { "" };
    bail!(
        "{} got no answer ({first}{others}); a write may still take effect, so read its key",
        counted(count, "proposal")
    )
}

/// How long a script waits at its end for answers from a store that outlasts it.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the warning about the proposals that are open at the end of a script.
fn open_warning(script: &Script, open: &[Operation]) -> Option<String> {
    let first = open.first()?;
    let others = if open.len() > 1 { ", ..." } else { "" };
    let advice = match script.commands.last() {
        Some((_, ScriptCommand::Settle)) => "settle waits for no timer and no held message",
        _ => "add settle to wait for the answers",
    };
    Some(format!(
        "the script ends with {} ({first}{others}); {advice}",
        counted(open.len(), "open proposal")
    ))
}

/// Passes the events of the cluster to the recording and to the checker, if the run has them.
fn subscribe(
    cluster: &mut LiveCluster,
    files: &mut OutputFiles,
    checker: Option<Arc<Mutex<RunChecker>>>,
) {
    let Some(checker) = checker else { return files.record(cluster) };
    let mut recorder = files.recorder(&cluster.view().config);
    cluster.on_events(move |event, view| {
        if let Some(record) = &mut recorder {
            record(event, view);
        }
        if let Ok(mut checker) = checker.lock() {
            checker.event(event);
        }
    });
}

/// Prints the result of the checks to standard error, so that standard output stays a trace. Fails if
/// the run has a violation, or if that stays undecided.
fn report(checker: &mut RunChecker) -> anyhow::Result<()> {
    checker.finish();
    let (complete, violations) = (checker.complete(), checker.violations());
    let mut lines: Vec<_> = violations.iter().map(|it| format!("step {}: {it}", it.at)).collect();
    let mut unchecked = complete.undecided().to_vec();
    if complete.skipped_from().is_some() {
        let reason = "the replicas have taken steps that this run has not seen";
        unchecked.push(format!("executions and answers, because {reason}"));
    } else if complete.has_long_history() {
        unchecked.push("linearizability, because the run has too many requests".to_owned());
    }
    lines.extend(unchecked.iter().map(|part| format!("not checked: {part}")));
    let (last, result) = verdict(complete.steps(), violations.len(), !unchecked.is_empty());
    lines.extend(last);
    writeln!(streams::stderr(), "{}", lines.join("\n")).ok();
    result
}

/// Returns the last line of a report, if it has one, and the result of the check.
fn verdict(
    steps: u64,
    violations: usize,
    is_undecided: bool,
) -> (Option<String>, anyhow::Result<()>) {
    let steps = counted(steps, "step");
    match violations {
        0 if is_undecided => (Some(format!("{steps}, undecided")), Err(Undecided.into())),
        0 => (Some(format!("{steps}, no violation")), Ok(())),
        count => (None, Err(anyhow!("the run has {}", counted(count, "violation")))),
    }
}

/// The cluster that executes a script.
enum ScriptTarget {
    /// A new cluster in this process.
    New(Box<ClusterRoom>),
    /// A cluster in other processes, and the spare addresses of its configuration.
    Running(AttachOptions, Vec<String>),
}

impl ScriptTarget {
    fn of(
        running: Option<&Path>,
        tls: &TlsArguments,
        arguments: &ClusterArguments,
    ) -> anyhow::Result<Self> {
        if let Some(config) = running {
            keep_private();
            let config = read_config(config, arguments.replicas)?;
            let options = attach::options(&config, tls, false)?;
            let files = resources::client_files(2 * options.endpoints.len());
            resources::require(files, resources::processors())?;
            return Ok(Self::Running(options, config.spare));
        }
        if tls.ca.is_some() {
            let message = "--tls-ca works only with --attach; a new cluster uses no TLS";
            return Err(UsageError(message.to_owned()).into());
        }
        let room = ClusterRoom::require(&script_options(arguments)?, resources::processors())?;
        Ok(Self::New(room.into()))
    }

    fn replicas(&self) -> usize {
        match self {
            Self::New(room) => room.options.replicas,
            Self::Running(options, _) => options.endpoints.len(),
        }
    }

    fn open(&self) -> anyhow::Result<LiveCluster> {
        Ok(match self {
            Self::New(room) => room.start()?,
            Self::Running(options, spare) => {
                LiveCluster::attach(options, false)?.with_spare_endpoints(spare)
            }
        })
    }
}

/// Writes the end of the trace to standard output.
fn end<W: Write>(printer: &Mutex<TracePrinter<W>>) -> io::Result<()> {
    let Ok(mut printer) = printer.lock() else { return Ok(()) };
    printer.end();
    printer.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::exit_status;

    #[test]
    fn an_undecided_search_is_no_success() {
        for (violations, is_undecided, line, status) in [
            (0, false, Some("5 steps, no violation"), 0),
            (0, true, Some("5 steps, undecided"), 3),
            (1, true, None, 1),
        ] {
            let (last, result) = verdict(5, violations, is_undecided);
            assert_eq!((last.as_deref(), exit_status(result)), (line, status));
        }
    }
}
