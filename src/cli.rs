//! The command line: parses the arguments, runs the command, and reports errors.

mod arguments;
mod help_request;
// Opens the monitor of a cluster in other processes.
mod attach;
mod background_writer;
mod backup;
mod bench;
mod command_groups;
// Creates a certificate authority, and issues certificates.
mod certs;
mod challenges;
mod check;
mod cluster_options;
mod completions;
// Verifies and prints the stored state of replicas.
mod data;
mod error;
mod files;
mod film;
// Tests another implementation of a replica with scenarios.
mod grade;
mod homework;
mod host;
mod install;
mod interrupt;
mod learn;
mod logging;
mod members;
mod monitor;
mod monitored_cluster;
// Prints the execution order of a committed log.
mod order;
mod output;
mod plain;
mod preferences;
mod propose;
mod replay;
mod replica;
mod rerun;
mod resources;
mod resume;
mod run;
mod short_help;
pub mod simulate;
mod status;
mod terminal;

use std::io::Write;
use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches};

use crate::cli::arguments::{Arguments, CliCommand, SimArguments};
use crate::cli::cluster_options::{cluster_size, read_topology};
use crate::cli::command_groups::with_audiences;
use crate::cli::error::{UsageError, error_message};
use crate::cli::interrupt::Interrupted;
use crate::cli::output::{is_closed_pipe, print};
use crate::cli::short_help::with_short_help;
use crate::tools::simulate::SimulationSearch;
use epaxos_core::sim::plan::DiskModel;
use epaxos_files::streams;
use epaxos_grade::{sandbox, supervisor};
use epaxos_protocol::rules::Rules;

/// Runs the program with the arguments of the process, and returns its exit status.
pub fn main() -> ExitCode {
    epaxos_server::version::set(env!("PROGRAM_VERSION"));
    let words: Vec<_> = std::env::args_os().collect();
    let command = || with_audiences(with_short_help(Arguments::command()));
    let matches = command().try_get_matches_from(&words);
    let matches =
        matches.unwrap_or_else(|error| help_request::checked(error, &command(), &words).exit());
    let arguments = Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    let result = dispatch(arguments);
    let signal = result.as_ref().err().and_then(|error| error.downcast_ref().copied());
    let status = exit_status(result);
    // Ctrl-C counts even if it is the usual end of the command, or if an error has followed it.
    if let Some(signal) = signal.or_else(Interrupted::by_keyboard) {
        signal.die();
    }
    ExitCode::from(status)
}

/// Reports the error of a command, if any, and returns the exit status of the program.
pub fn exit_status(result: anyhow::Result<()>) -> u8 {
    match result {
        Ok(()) => 0,
        Err(error) if is_closed_pipe(&error) => 0,
        Err(error) => {
            if let Some(interrupted) = error.downcast_ref::<Interrupted>() {
                return interrupted.status();
            }
            // If standard error is closed, the exit status still reports the failure.
            writeln!(streams::stderr(), "epaxos-tui: {}", error_message(&error)).ok();
            if error.is::<error::Undecided>()
                || error.is::<error::ComparisonFailed>()
                || error.is::<error::Degraded>()
                || error.is::<error::MarksInDoubt>()
            {
                return 3;
            }
            if error.is::<UsageError>() { 2 } else { 1 }
        }
    }
}

fn dispatch(arguments: Arguments) -> anyhow::Result<()> {
    match arguments.command {
        Some(CliCommand::Run { file, json, check, attach, tls, cluster }) => {
            run::run(&file, json, check, attach.as_deref(), &tls, &cluster)
        }
        Some(CliCommand::Attach(arguments)) => attach::run(&arguments),
        Some(CliCommand::Replica(arguments)) => replica::run(&arguments),
        Some(CliCommand::Certs(arguments)) => certs::run(&arguments),
        Some(CliCommand::Data { folder, json }) => data::run(&folder, json),
        Some(CliCommand::Propose(arguments)) => propose::run(&arguments),
        Some(CliCommand::Status(arguments)) => status::run(&arguments),
        Some(CliCommand::Members(arguments)) => members::run(&arguments),
        Some(CliCommand::Backup(arguments)) => backup::backup(&arguments),
        Some(CliCommand::Restore(arguments)) => backup::restore(&arguments),
        Some(CliCommand::Order { file, json }) => order::run(&file, json),
        Some(CliCommand::Replay { recording, check, live, screen }) => {
            let file = resume::file_or_kept_run(&recording);
            match () {
                () if check => replay::check(&file),
                () if live => replay::rerun(&file),
                () => replay::open(&file, &recording, &screen),
            }
        }
        Some(CliCommand::Learn(arguments)) => learn::run(&arguments),
        Some(CliCommand::Grade(arguments)) => grade::run(&arguments),
        Some(CliCommand::Check(arguments)) => check::run(&arguments),
        Some(CliCommand::Resume { list: true, .. }) => resume::list(),
        Some(CliCommand::Resume { names: true, .. }) => resume::print_names(),
        Some(CliCommand::Resume { run: Some(run), screen, .. }) => resume::open(&run, &screen),
        Some(CliCommand::Resume { typed, screen, .. }) => resume::open_last(typed, &screen),
        Some(CliCommand::Film(arguments)) => film::run(&arguments),
        Some(CliCommand::InstallAssets { prefix }) => install::run(&prefix),
        Some(CliCommand::Sim(arguments)) => match (&arguments.record, arguments.seed) {
            _ if !arguments.merge.is_empty() => simulate::merge(&arguments.merge),
            (Some(file), Some(seed)) => simulate::record(&search(&arguments)?, seed, file),
            _ => simulate::run(&search(&arguments)?, arguments.json),
        },
        Some(CliCommand::Bench(arguments)) => bench::run(&arguments),
        Some(CliCommand::Supervise { command }) => supervisor::run(&command),
        Some(CliCommand::Confine { list, read, write, command }) => {
            sandbox::run(&list, &read, &write, &command)
        }
        Some(CliCommand::Completions { shell }) => Ok(print(&completions::script(shell))?),
        None if arguments.demo => monitor::demo(&arguments.cluster, &arguments.screen),
        None => monitor::run(&arguments.cluster, &arguments.screen),
    }
}

/// Returns the search that `sim` runs: a range of seeds, each for one random run.
fn search(arguments: &SimArguments) -> anyhow::Result<SimulationSearch> {
    let seeds = match (arguments.seed, &arguments.seeds) {
        (Some(seed), _) => seed..seed.saturating_add(1),
        (None, seeds) => seeds.0.clone(),
    };
    let topology = arguments.topology.as_deref().map(read_topology).transpose()?;
    let single_acceptor = arguments.single_acceptor;
    let replicas = cluster_size(arguments.replicas, topology.as_deref(), single_acceptor)?;
    let search = SimulationSearch::new(seeds, replicas);
    let disks = if arguments.disks { DiskModel::Late } else { DiskModel::Immediate };
    let (rules, keeps_going) =
        (Rules::with_unsafe_forgetting(arguments.unsafe_forgetting), arguments.keep_going);
    Ok(SimulationSearch {
        disks,
        changes: arguments.changes,
        topology,
        single_acceptor,
        rules,
        keeps_going,
        ..search
    })
}
