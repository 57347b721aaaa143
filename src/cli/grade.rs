//! `epaxos-tui grade`: tests another implementation of a replica with scenarios.

mod class;
pub(super) mod failure;
mod guard;
mod scenarios;
mod starter;

use std::path::Path;

use anyhow::{Context, anyhow};

use crate::cli::arguments::GradeArguments;
use crate::cli::cluster_options::read_config;
use crate::cli::error::UsageError;
use crate::cli::interrupt::Interrupt;
use crate::cli::output::{notify, print};
use crate::cli::preferences::Preferences;
use crate::cli::{resources, terminal};
use epaxos_grade::marks::Marks;
use epaxos_grade::scenario::Scenario;
use epaxos_grade::submission::{PROGRAM, folder_names, start_command};
use epaxos_grade::{Setup, StartCommand, kill_all};

/// Runs the scenarios, and prints a report for each or the gradebook of a class.
pub(crate) fn run(arguments: &GradeArguments) -> anyhow::Result<()> {
    match &arguments.starter[..] {
        [language, folder] => starter::write(language, Path::new(folder)),
        _ if arguments.class.is_given() => class::run(arguments),
        _ => run_one(arguments),
    }
}

/// Runs the scenarios on the replicas of one author, and prints a report for each.
fn run_one(arguments: &GradeArguments) -> anyhow::Result<()> {
    // Parses all scenarios before it starts any replica.
    let scenarios = arguments.scenario.iter().map(|word| scenarios::read(word));
    let scenarios: Vec<_> = scenarios.collect::<anyhow::Result<_>>()?;
    let setup = setup(arguments, &scenarios)?;
    for (word, scenario) in arguments.scenario.iter().zip(&scenarios) {
        check_fit(word, scenario, &setup)?;
    }
    let folders = folder_names(arguments.scenario.iter().map(|word| scenarios::stem(word)));
    let replicas = scenarios.iter().map(Scenario::replicas).max().unwrap_or_default();
    resources::require(resources::external_files(replicas), replicas)?;
    if arguments.watch && !Preferences::of(&arguments.screen)?.plain {
        terminal::require_screen(Some(terminal::ScreenOption::AlsoInLines("--watch")))?;
    }
    if setup.start.is_none() {
        guard::check_nothing_stored(&setup)?;
    }
    kill_replicas_on_signal()?;
    let mut failed = 0;
    // A failure to print must not hide the verdict.
    let mut printed = Ok(());
    for ((word, scenario), folder) in arguments.scenario.iter().zip(&scenarios).zip(&folders) {
        let logs = setup.logs.as_ref().map(|logs| logs.join(folder));
        let name = &word.display().to_string();
        let mut report = GrowingReport { arguments, name, entries: None };
        let result = scenario.run(&Setup { logs, ..setup.clone() }, &notify, &mut |marks| {
            if printed.is_ok() {
                printed = print(&report.news(marks));
            }
        });
        let (marks, cluster) = result.map_err(|error| anyhow!("{name}: {error}"))?;
        failed += usize::from(!marks.is_passed());
        printed = printed.and_then(|()| print(&report.rest(&marks)));
        if arguments.watch && !marks.is_passed() {
            cluster.map_or(Ok(()), |cluster| failure::watch(&arguments.screen, &marks, cluster))?;
            return Err(anyhow!("{name} failed"));
        }
    }
    match (failed, scenarios.len()) {
        (0, _) => Ok(printed?),
        (_, 1) => Err(anyhow!("the scenario failed")),
        (failed, all) => Err(anyhow!("{failed} of {all} scenarios failed")),
    }
}

/// Returns the command that starts a replica. `None` if the replicas of `--config` already run.
fn start(
    arguments: &GradeArguments,
    scenarios: &[Scenario],
) -> Result<Option<StartCommand>, UsageError> {
    if let Some(line) = arguments.start.clone() {
        return Ok(Some(StartCommand::new(line, None)));
    }
    let has_suite = scenarios.iter().any(|scenario| matches!(scenario, Scenario::Suite(_)));
    let needs_processes = has_suite || arguments.watch || arguments.logs.is_some();
    if arguments.config.is_some() && !needs_processes {
        return Ok(None);
    }
    if !Path::new(PROGRAM).is_file() {
        return Err(UsageError(format!(
            "this folder has no program \"{PROGRAM}\" that starts the replicas; change to the folder of \
             your lab, or start them with --start. 'grade --starter go lab' writes a new lab"
        )));
    }
    start_command(Path::new(".")).map(Some).map_err(UsageError)
}

fn setup(arguments: &GradeArguments, scenarios: &[Scenario]) -> anyhow::Result<Setup> {
    let start = start(arguments, scenarios)?;
    if arguments.tls.ca.is_some() && start.is_some() {
        // The replicas exchange their messages through proxies, which have no certificates.
        return Err(UsageError("--tls-ca does not work with --start".to_owned()).into());
    }
    if arguments.config.is_none() && arguments.first.replicas.is_some() {
        let message = "--replicas selects endpoints of --config; each scenario has its own size";
        return Err(UsageError(message.to_owned()).into());
    }
    let config = arguments.config.as_ref().map(|path| read_config(path, arguments.first.replicas));
    Ok(Setup {
        endpoints: config.transpose()?.map(|config| config.endpoints).unwrap_or_default(),
        start,
        credentials: arguments.tls.credentials()?,
        logs: arguments.logs.clone(),
        quiet: arguments.idle_timeout,
        seed: arguments.seed,
        test: arguments.test,
        repeat: arguments.repeat,
        rerun_options: arguments.rerun_options(),
        stops_at_failure: arguments.watch,
    })
}

/// What `grade` prints about a scenario, in parts.
struct GrowingReport<'a> {
    arguments: &'a GradeArguments,
    name: &'a str,
    /// The number of entries that are printed. `None` before the title.
    entries: Option<usize>,
}

impl GrowingReport<'_> {
    /// Returns the new results, unless the format needs the whole scenario first.
    fn news(&mut self, marks: &Marks) -> String {
        if self.arguments.json || self.arguments.trace {
            String::new()
        } else {
            self.new_entries(marks)
        }
    }

    /// Returns what remains at the end of the scenario.
    fn rest(&mut self, marks: &Marks) -> String {
        if self.arguments.json {
            return format!("{}\n", marks.to_json(self.name));
        }
        let steps = if self.arguments.trace { &marks.trace[..] } else { &[] };
        let trace = steps.iter().flat_map(|(heading, lines)| {
            let lines = lines.iter().map(|line| format!("    {line}\n"));
            std::iter::once(format!("  {heading}\n")).chain(lines)
        });
        trace.chain([self.new_entries(marks), marks.ending() + "\n"]).collect()
    }

    fn new_entries(&mut self, marks: &Marks) -> String {
        let printed = self.entries.replace(marks.judged.len());
        let title = printed.is_none().then(|| format!("{}: {}\n", self.name, marks.title));
        let new = &marks.judged[printed.unwrap_or_default()..];
        title.into_iter().chain(new.iter().map(|judged| marks.entry(judged))).collect()
    }
}

/// Kills all started replicas when a signal ends the process.
fn kill_replicas_on_signal() -> anyhow::Result<()> {
    let interrupt = Interrupt::listen()?;
    let thread = std::thread::Builder::new().spawn(move || {
        let interrupted = futures::executor::block_on(interrupt.wait());
        kill_all();
        // With --watch, the monitor may be open.
        crate::tui::terminal::restore();
        interrupted.die();
    });
    thread.map(drop).context("cannot start a thread")
}

/// Checks that a scenario fits the options.
fn check_fit(word: &Path, scenario: &Scenario, setup: &Setup) -> Result<(), UsageError> {
    let needed = scenario.replicas();
    let listed = setup.endpoints.len();
    let word = word.display();
    let message = match (scenario, setup.test) {
        (Scenario::Suite(suite), Some(test)) if test.get() > suite.points() as usize => {
            format!("{word} has no test {test}; its tests are 1 to {}", suite.points())
        }
        (Scenario::Lesson(..), Some(_)) => {
            format!("--test selects a test of a suite, but {word} is a lesson")
        }
        (Scenario::Lesson(..), None) if ![0, needed].contains(&listed) => {
            format!("{word} needs {needed} replicas, but the configuration lists {listed}")
        }
        _ => return Ok(()),
    };
    Err(UsageError(message))
}
