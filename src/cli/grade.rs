//! `epaxos-tui grade`: tests another implementation of a replica with scenarios.

mod class;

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
use crate::cli::{learn, resources, terminal};
use crate::config::Config;
use crate::grade::external_cluster::{ExternalCluster, ExternalClusterOptions};
use crate::grade::submission::folder_names;
use crate::grade::{GradeReport, StartCommand, grade, grade_to_first_failure, kill_all};
use epaxos_core::control::cluster::Cluster;
use epaxos_core::lesson::Lesson;
use epaxos_core::observe::cluster_event::ClusterConfig;
use epaxos_core::observe::network::NetworkConditions;

/// Runs the scenarios, and prints a report for each or the gradebook of a class.
pub fn run(arguments: &GradeArguments) -> anyhow::Result<()> {
    if arguments.class.is_given() { class::run(arguments) } else { run_one(arguments) }
}

/// Runs the scenarios on the replicas of a configuration, and prints a report for each.
fn run_one(arguments: &GradeArguments) -> anyhow::Result<()> {
    if arguments.tls.ca.is_some() && arguments.start.is_some() {
        // The replicas exchange their messages through proxies, which have no certificates.
        return Err(UsageError("--tls-ca does not work with --start".to_owned()).into());
    }
    let path = arguments.config.as_ref().context("--config is missing")?;
    let config = read_config(path, arguments.first.replicas)?;
    // Parses all scenarios before it starts any replica.
    let scenarios = arguments.scenario.iter().map(|word| read(word, &config));
    let scenarios: Vec<_> = scenarios.collect::<anyhow::Result<_>>()?;
    let folders = folder_names(arguments.scenario.iter().map(|word| class::stem(word)));
    let options = ExternalClusterOptions {
        endpoints: config.endpoints.clone(),
        start: arguments.start.clone().map(|line| StartCommand { line, folder: None }),
        credentials: arguments.tls.credentials()?,
        logs: arguments.logs.clone(),
        quiet: arguments.idle_timeout,
    };
    let replicas = config.endpoints.len();
    resources::require(resources::cluster_files(replicas), replicas)?;
    if arguments.watch && !Preferences::of(&arguments.screen)?.plain {
        terminal::require_screen()?;
    }
    kill_replicas_on_signal()?;
    let mut failed = 0;
    // A failure to print must not hide the verdict.
    let mut printed = Ok(());
    let mut print = |text: String| {
        if printed.is_ok() {
            printed = crate::cli::output::print(&text);
        }
    };
    for ((word, scenario), folder) in arguments.scenario.iter().zip(&scenarios).zip(&folders) {
        let endpoints = config.addresses();
        let config = ClusterConfig { endpoints, ..scenario.config.clone() };
        let logs = options.logs.as_ref().map(|logs| logs.join(folder));
        let options = ExternalClusterOptions { logs, ..options.clone() };
        let name = &word.display().to_string();
        let mut cluster =
            ExternalCluster::start(&options, config).map_err(|error| anyhow!("{name}: {error}"))?;
        let grade = if arguments.watch { grade_to_first_failure } else { grade };
        let report = grade(scenario, &mut cluster);
        failed += usize::from(!report.is_passed());
        if arguments.trace {
            for (heading, lines) in &report.trace {
                print(format!("  {heading}\n"));
                for line in lines {
                    print(format!("    {line}\n"));
                }
            }
        }
        if arguments.json {
            print(format!("{}\n", report.to_json(name)));
        } else {
            print(format!("{name}: {}\n{report}\n", report.title));
        }
        if arguments.watch && !report.is_passed() {
            watch(&arguments.screen, &report, cluster)?;
            return Err(anyhow!("{name} failed"));
        }
    }
    match (failed, scenarios.len()) {
        (0, _) => Ok(printed?),
        (_, 1) => Err(anyhow!("the scenario failed")),
        (failed, all) => Err(anyhow!("{failed} of {all} scenarios failed")),
    }
}

/// Pauses the replicas that have failed a scenario, and shows them with the reason.
fn watch(
    screen: &ScreenArguments,
    report: &GradeReport,
    mut cluster: ExternalCluster,
) -> anyhow::Result<()> {
    let conditions = NetworkConditions { paused: true, ..cluster.view().conditions.clone() };
    cluster.set_conditions(conditions)?;
    let replicas = cluster.view().config.replicas();
    let monitor = MonitorSetup::prepare(screen, &OutputArguments::default(), replicas)?;
    let Some(mut monitor) = monitor else { return Ok(()) };
    let step = report.trace.last().map_or("", |(heading, _)| heading);
    monitor.screen.window = Some((format!("failed: {step}"), Vec::from_iter(report.reason())));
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

/// Reads a scenario, and checks that it fits the number of replicas in the configuration.
fn read(word: &Path, config: &Config) -> anyhow::Result<Lesson> {
    let scenario = learn::read(word)?;
    let (needed, listed) = (scenario.config.replicas(), config.endpoints.len());
    if needed != listed {
        let word = word.display();
        let message =
            format!("{word} needs {needed} replicas, but the configuration lists {listed}");
        return Err(UsageError(message).into());
    }
    Ok(scenario)
}
