//! The command line: parses the arguments, runs the command, and reports errors.

mod arguments; // The command line of `epaxos-tui`
mod attach; // `epaxos-tui attach`: the monitor of a cluster in other processes
mod background_writer; // Output that never blocks the program
mod backup; // `epaxos-tui backup` and `epaxos-tui restore`
mod bench; // `epaxos-tui bench`: measures a cluster under load
mod certs; // `epaxos-tui certs`: creates a certificate authority, and issues certificates
mod challenges; // Checks challenges, and the runs in which learners have solved them
mod check; // `epaxos-tui check`: checks a recorded trace, or a history of clients
mod cluster_options; // Converts arguments and the configuration file to the options of a cluster
mod command_groups; // The list of commands in the help, by audience
mod completions; // `epaxos-tui completions`: prints completion scripts for shells
mod data; // `epaxos-tui data`: verifies the stored state of replicas, and prints a summary
mod error; // The errors of the command line
mod files; // The output files of a cluster: the trace, the recording, the counters and the exports
mod film; // `epaxos-tui film`: plays a script on the monitor of a live cluster
mod grade; // `epaxos-tui grade`: tests another implementation of a replica with scenarios
mod help_request; // Tells a request for help from a word that only looks like one
mod homework; // `learn --check FOLDER`: marks the challenges that a class has handed in
mod host; // The clusters of a monitor: the live one with its output files, its successors, and those of demos
mod install; // `epaxos-tui install-assets`: writes the manual pages and the shell completions
mod interrupt; // Signals that ask the process to end
mod learn; // `epaxos-tui learn`: opens, lists or checks lessons and challenges
mod logging; // The log of `epaxos-tui replica`, on standard error
mod members; // `epaxos-tui members`: lists the members of a running cluster, and changes them
mod monitor; // Runs the monitor: a cluster in this process, and the screen that shows it
mod monitored_cluster; // A cluster with a monitor that draws to an invisible screen, to measure the cost of monitoring
mod order; // `epaxos-tui order`: prints the execution order of a committed log
mod output; // Standard output, and warnings
mod plain; // The monitor as lines of text: for a pipe, and with `--plain` for screen readers
mod preferences; // The settings of the monitor: those in the user's file, unless an argument overrides them
mod propose; // `epaxos-tui propose`: sends an operation to a running cluster
mod replay; // `epaxos-tui replay`: opens or verifies a recording
mod replica; // `epaxos-tui replica`: runs one replica as a process
mod rerun; // Replays a run on a new live cluster
mod resources; // Checks the limits of the process before a command starts
mod resume; // `epaxos-tui resume`: lists the saved runs, and opens one
mod run; // `epaxos-tui run`: runs a script on a new cluster, or on one that runs already
mod short_help; // What `-h` shows: the main options of a command, on one screen
pub mod simulate; // `epaxos-tui sim`: searches random simulated runs for violations
mod status; // `epaxos-tui status`: prints the health of each replica of a running cluster
mod terminal; // Checks what the terminal supports before the program draws on it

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
    let topology = arguments
        .topology
        .as_deref()
        .map(|word| read_topology(word, &arguments.sites))
        .transpose()?;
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
