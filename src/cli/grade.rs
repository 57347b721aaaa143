//! `epaxos-tui grade`: tests another implementation of a replica with scenarios.

mod class;
mod scenarios;
mod starter;

use std::path::Path;

use anyhow::{Context, anyhow};

use crate::cli::arguments::GradeArguments;
use crate::cli::arguments::outputs::OutputArguments;
use crate::cli::arguments::screen::ScreenArguments;
use crate::cli::cluster_options::read_config;
use crate::cli::error::UsageError;
use crate::cli::interrupt::Interrupt;
use crate::cli::monitor::MonitorSetup;
use crate::cli::preferences::Preferences;
use crate::cli::{resources, terminal};
use crate::grade::external_cluster::ExternalCluster;
use crate::grade::marks::Marks;
use crate::grade::scenario::Scenario;
use crate::grade::submission::folder_names;
use crate::grade::{Setup, StartCommand, kill_all};
use epaxos_core::control::cluster::Cluster;
use epaxos_core::observe::network::NetworkConditions;

/// Runs the scenarios, and prints a report for each or the gradebook of a class.
pub fn run(arguments: &GradeArguments) -> anyhow::Result<()> {
    match &arguments.starter[..] {
        [language, folder] => starter::write(language, Path::new(folder)),
        _ if arguments.class.is_given() => class::run(arguments),
        _ => run_one(arguments),
    }
}

/// Runs the scenarios on the replicas of one author, and prints a report for each.
fn run_one(arguments: &GradeArguments) -> anyhow::Result<()> {
    let setup = setup(arguments)?;
    // Parses all scenarios before it starts any replica.
    let scenarios = arguments.scenario.iter().map(|word| read(word, &setup));
    let scenarios: Vec<_> = scenarios.collect::<anyhow::Result<_>>()?;
    let folders = folder_names(arguments.scenario.iter().map(|word| scenarios::stem(word)));
    let replicas = scenarios.iter().map(Scenario::replicas).max().unwrap_or_default();
    resources::require(resources::external_files(replicas), replicas)?;
    if arguments.watch && !Preferences::of(&arguments.screen)?.plain {
        terminal::require_screen()?;
    }
    kill_replicas_on_signal()?;
    let mut failed = 0;
    // A failure to print must not hide the verdict.
    let mut printed = Ok(());
    for ((word, scenario), folder) in arguments.scenario.iter().zip(&scenarios).zip(&folders) {
        let logs = setup.logs.as_ref().map(|logs| logs.join(folder));
        let name = &word.display().to_string();
        let result = scenario.run(&Setup { logs, ..setup.clone() });
        let (marks, cluster) = result.map_err(|error| anyhow!("{name}: {error}"))?;
        failed += usize::from(!marks.report.is_passed());
        printed = printed.and_then(|()| crate::cli::output::print(&text(arguments, name, &marks)));
        if arguments.watch && !marks.report.is_passed() {
            cluster.map_or(Ok(()), |cluster| watch(&arguments.screen, &marks, cluster))?;
            return Err(anyhow!("{name} failed"));
        }
    }
    match (failed, scenarios.len()) {
        (0, _) => Ok(printed?),
        (_, 1) => Err(anyhow!("the scenario failed")),
        (failed, all) => Err(anyhow!("{failed} of {all} scenarios failed")),
    }
}

fn setup(arguments: &GradeArguments) -> anyhow::Result<Setup> {
    if arguments.tls.ca.is_some() && arguments.start.is_some() {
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
        start: arguments.start.clone().map(|line| StartCommand { line, folder: None }),
        credentials: arguments.tls.credentials()?,
        logs: arguments.logs.clone(),
        quiet: arguments.idle_timeout,
        seed: arguments.seed,
        stops_at_failure: arguments.watch,
    })
}

/// Returns what `grade` prints about a scenario.
fn text(arguments: &GradeArguments, name: &str, marks: &Marks) -> String {
    if arguments.json {
        return format!("{}\n", marks.to_json(name));
    }
    let steps = if arguments.trace { &marks.report.trace[..] } else { &[] };
    let trace = steps.iter().flat_map(|(heading, lines)| {
        let lines = lines.iter().map(|line| format!("    {line}\n"));
        std::iter::once(format!("  {heading}\n")).chain(lines)
    });
    trace.chain([format!("{name}: {}\n{marks}\n", marks.report.title)]).collect()
}

/// Pauses the replicas that have failed a scenario, and shows them with the reason.
fn watch(
    screen: &ScreenArguments,
    marks: &Marks,
    mut cluster: ExternalCluster,
) -> anyhow::Result<()> {
    let mut conditions = NetworkConditions { paused: true, ..cluster.view().conditions.clone() };
    if marks.is_suite {
        // A suite holds every message by a rule. From now on the pause does.
        conditions.holds.clear();
    }
    cluster.set_conditions(conditions)?;
    let step = marks.report.trace.last().map_or("", |(heading, _)| heading);
    show_failure(screen, step, marks.reason(), cluster)
}

/// Opens the monitor on a cluster, with the reason why it has failed a step or a test.
pub(super) fn show_failure(
    screen: &ScreenArguments,
    title: &str,
    reason: Option<String>,
    cluster: ExternalCluster,
) -> anyhow::Result<()> {
    let replicas = cluster.view().config.replicas();
    let monitor = MonitorSetup::prepare(screen, &OutputArguments::default(), replicas)?;
    let Some(mut monitor) = monitor else { return Ok(()) };
    monitor.screen.window = Some((format!("failed: {title}"), Vec::from_iter(reason)));
    monitor.show_external(cluster)
}

/// Kills all started replicas when a signal ends the process.
fn kill_replicas_on_signal() -> anyhow::Result<()> {
    let interrupt = Interrupt::listen()?;
    let thread = std::thread::Builder::new().spawn(move || {
        let interrupted = futures::executor::block_on(interrupt.wait());
        kill_all();
        // With --watch, the monitor may be open.
        crate::tui::terminal::restore();
        std::process::exit(interrupted.status().into());
    });
    thread.map(drop).context("cannot start a thread")
}

/// Reads a scenario, and checks that it fits the replicas.
fn read(word: &Path, setup: &Setup) -> anyhow::Result<Scenario> {
    let scenario = scenarios::read(word)?;
    let needed = scenario.replicas();
    let listed = setup.endpoints.len();
    let word = word.display();
    let message = match scenario {
        Scenario::Suite(_) if setup.start.is_none() => {
            format!("{word} must see the messages between the replicas; start them with --start")
        }
        Scenario::Lesson(..) if ![0, needed].contains(&listed) => {
            format!("{word} needs {needed} replicas, but the configuration lists {listed}")
        }
        _ => return Ok(scenario),
    };
    Err(UsageError(message).into())
}
