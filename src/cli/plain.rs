//! The monitor as lines of text: for a pipe, and with `--plain` for screen readers. It moves no cursor, and
//! uses no colour and no diagram.

use std::io::{self, BufRead, IsTerminal};
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::time::Duration;

use anyhow::{Context, bail};
use futures::FutureExt;
use tokio::sync::mpsc;
use tokio::task::yield_now;
use tokio::time::{MissedTickBehavior, interval};

use crate::cli::challenges::rule_off;
use crate::cli::output::{OutputError, is_closed_pipe, notify, print};
use crate::tui::clusters::ClusterLink;
use crate::tui::start_and_end::{Visit, write_hand_in};
use crate::tui::{Ending, MonitorOptions, write_export};
use epaxos_files::open_dialogue;
use epaxos_files::write_alarm::Alarm;
use epaxos_observe::control::request::Report;
use epaxos_observe::text::count::counted;
use epaxos_protocol::terms::command::shown;
use epaxos_screens::FrontEnd;
use epaxos_screens::Monitor;
use epaxos_screens::PlainMonitor;
use epaxos_screens::Prompt;
use epaxos_screens::RunKind;
use epaxos_screens::UiEffect;
use epaxos_screens::Wins;
use epaxos_screens::cells::glyphs::{line_to_ascii, line_to_speech};

/// Who reads the lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reader {
    /// `--plain`. Errors are part of the dialogue.
    Person,
    /// Errors go to standard error, and set the exit status.
    Pipe,
}

/// Executes the lines of standard input, and prints what happens, until `quit` or the end of the input.
pub(super) async fn show(
    reader: Reader,
    mut options: MonitorOptions,
    link: ClusterLink,
    setup: impl FnOnce(Monitor) -> Monitor,
) -> anyhow::Result<Ending> {
    let front_end = if reader == Reader::Pipe { FrontEnd::Pipe } else { FrontEnd::Plain };
    let (visit, mut monitor) = Visit::begin(&mut options, link.config.clone(), front_end);
    monitor.settings_mut().reduces_motion = true;
    let monitor = setup(monitor);
    let is_live = monitor.context().timeline.is_live();
    let is_recording = monitor.context().kind == RunKind::Recording;
    let printer = Printer { reader, ascii: options.ascii };
    if is_live && reader == Reader::Person {
        let replicas = link.config.replicas();
        printer
            .say([format!("{replicas} replicas. Type a command such as put x 1, help or quit.")])?;
    }
    printer.say(rule_off(&monitor.context().view().config))?;
    let monitor = PlainMonitor::new(monitor);
    let mut prompt = Prompt::default();
    visit.history().iter().for_each(|line| prompt.remember(line));
    let alarm = Some(options.alarm.clone());
    let mut dialogue =
        Dialogue { printer, monitor, link, visit, alarm, prompt, failures: Vec::new() };
    dialogue.flush()?;
    if is_recording && io::stdin().is_terminal() {
        print("Type a command such as back, logs, help or quit.\n")?;
    }
    // A panic continues after the run and the history are saved.
    let work = AssertUnwindSafe(options.ended.run_until_cancelled(dialogue.run(is_live)));
    let ended = work.catch_unwind().await;
    dialogue.link.close();
    let (mut monitor, errors) = dialogue.monitor.finish();
    let mut failures = dialogue.failures;
    if errors > 0 && reader == Reader::Pipe {
        failures.push(format!("the input caused {}", counted(errors, "error")));
    }
    // Standard output ends with the answer to the last line.
    match dialogue.visit.end(&mut monitor, &dialogue.prompt, None) {
        Ok(Some(saved)) if reader == Reader::Person || io::stderr().is_terminal() => notify(&saved),
        Ok(_) => {}
        // A script may run as a user without a home, who has never had a state folder.
        Err(error) if reader == Reader::Pipe && is_forbidden(&error) => {
            notify(&format!("epaxos-tui: warning: {error:#}"));
        }
        Err(error) => failures.push(format!("{error:#}")),
    }
    match ended.unwrap_or_else(|panic| resume_unwind(panic)).transpose() {
        // A reader that leaves early is no failure, and must not hide the errors before that.
        Err(error) if failures.is_empty() || !is_closed_pipe(&error) => Err(error),
        _ => Ok(Ending { monitor, failures }),
    }
}

/// Returns whether this user may not write there at all.
fn is_forbidden(error: &anyhow::Error) -> bool {
    use io::ErrorKind::{NotADirectory, PermissionDenied, ReadOnlyFilesystem};
    let kind = error.downcast_ref().map(io::Error::kind);
    matches!(kind, Some(NotADirectory | PermissionDenied | ReadOnlyFilesystem))
}

struct Dialogue {
    printer: Printer,
    monitor: PlainMonitor,
    link: ClusterLink,
    visit: Visit,
    /// `None` once the reader knows of it.
    alarm: Option<Alarm>,
    /// It has the history of the lines that a person has typed.
    prompt: Prompt,
    failures: Vec<String>,
}

impl Dialogue {
    async fn run(&mut self, is_live: bool) -> anyhow::Result<()> {
        let mut lines = read_lines()?;
        let mut ticks = interval(TICK);
        // The time in which a slow reader blocks the output does not count as waiting.
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        self.link.backlog.set_limit(BACKLOG_MAX);
        // The first line may ask for what the cluster has reported at its start, such as a stored log.
        for _ in 0..self.link.reports.len() {
            if let Ok(report) = self.link.reports.try_recv() {
                self.report(report);
            }
        }
        while !(self.monitor.has_ended() && self.monitor.is_ready()) {
            self.flush()?;
            tokio::select! {
                line = lines.recv(), if self.monitor.is_ready() => {
                    match line.transpose()?.map(String::from_utf8).transpose() {
                        Ok(text) => self.enter(text.as_deref()),
                        Err(_) => self.monitor.refuse("the line is not UTF-8"),
                    }
                }
                report = self.link.reports.recv(), if is_live => {
                    let Some(report) = report else { bail!("the cluster has ended") };
                    self.report(report);
                }
                () = yield_now(), if self.monitor.has_job() => self.monitor.continue_job(),
                _ = ticks.tick() => self.monitor.pass_time(TICK),
            }
        }
        Ok(self.flush()?)
    }

    fn enter(&mut self, text: Option<&str>) {
        if self.printer.reader == Reader::Person {
            self.prompt.remember(text.unwrap_or_default());
        }
        self.monitor.enter(text);
    }

    fn report(&mut self, report: Report) {
        if let Report::Event(event) = &report {
            self.link.backlog.acknowledge(event.weight());
        }
        self.monitor.report(report);
    }

    /// Stores, sends and prints what the monitor has produced.
    fn flush(&mut self) -> Result<(), OutputError> {
        for effect in self.monitor.take_effects() {
            match effect {
                // If the cluster has ended, so do its reports.
                UiEffect::Request(request) => _ = self.link.requests.send(request),
                UiEffect::StoreWins(new) => self.save_wins(new)?,
                UiEffect::HandIn => self.monitor.hand_in(self.visit.stored_wins(), write_hand_in),
                // The name `-` stands for standard output.
                UiEffect::Write(file) if file.target.file.as_deref() == Some("-") => {
                    print(&file.text)?;
                }
                UiEffect::Write(file) => {
                    let result = write_export(&file, self.visit.folder());
                    self.monitor.finish_export(&file.target, result);
                }
                // All others concern the screen.
                _ => {}
            }
        }
        if self.printer.reader == Reader::Person
            && let Some(alarm) = self.alarm.take_if(|alarm| alarm.cause().is_some())
        {
            print(&format!("Error: {}\n", alarm.cause().unwrap_or_default()))?;
        }
        let printed = self.printer.say(self.monitor.take_lines());
        for complaint in self.monitor.take_complaints() {
            notify(&shown::lines(&self.printer.encoded(complaint)));
        }
        printed
    }

    fn save_wins(&mut self, new: Wins) -> Result<(), OutputError> {
        if let Err(error) = self.visit.save_wins(new) {
            match self.printer.reader {
                Reader::Person => print(&format!("Error: {error:#}\n"))?,
                Reader::Pipe => self.failures.push(format!("{error:#}")),
            }
        }
        Ok(())
    }
}

/// Reads standard input on a thread, since no read of it can be cancelled.
fn read_lines() -> io::Result<mpsc::Receiver<anyhow::Result<Vec<u8>>>> {
    let (sender, lines) = mpsc::channel(1);
    std::thread::Builder::new().spawn(move || match open_dialogue() {
        Ok(input) => input
            .split(b'\n')
            .try_for_each(|line| sender.blocking_send(line.context("cannot read standard input"))),
        Err(error) => sender.blocking_send(Err(error).context("cannot read standard input")),
    })?;
    Ok(lines)
}

/// Prints lines in the form that their reader needs.
#[derive(Clone, Copy)]
struct Printer {
    reader: Reader,
    ascii: bool,
}

impl Printer {
    fn say(self, lines: impl IntoIterator<Item = String>) -> Result<(), OutputError> {
        lines.into_iter().try_for_each(|line| {
            let line = if self.reader == Reader::Person { line_to_speech(&line) } else { line };
            print(&(self.encoded(line) + "\n"))
        })
    }

    fn encoded(self, line: String) -> String {
        if self.ascii { line_to_ascii(&line) } else { line }
    }
}

/// The weight of the events that may wait for a slow reader.
const BACKLOG_MAX: u64 = 100_000;

/// How often the monitor learns the time.
const TICK: Duration = Duration::from_millis(100);
