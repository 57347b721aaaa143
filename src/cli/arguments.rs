//! The command line of `epaxos-tui`.
//!
//! The doc comments of commands, options and values are their help texts.

pub(crate) mod attach; // The arguments of `epaxos-tui attach`
pub(crate) mod backup; // The arguments of `backup` and `restore`
pub(crate) mod bench; // The arguments of `epaxos-tui bench`
pub(crate) mod certs; // The arguments of `epaxos-tui certs`
pub(crate) mod class; // The arguments of `grade` for several submissions
mod first_replicas; // The option that selects the first endpoints of a configuration
pub(crate) mod host; // The options of `epaxos-tui replica` that concern the host on which it runs
pub(crate) mod known_values; // Known values of arguments, for shell completion
pub(crate) mod members; // The arguments of `members`
pub(crate) mod outputs; // The options for the output files of a run
pub(crate) mod propose; // The arguments of `propose`
pub(crate) mod replica; // The arguments of `epaxos-tui replica`
pub(crate) mod replica_options; // The options of a replica, which all commands with a cluster share
pub(crate) mod screen; // The options of the monitor's screen
pub(crate) mod size; // A size in bytes on the command line
pub(crate) mod status; // The arguments of `status`
pub(crate) mod tls; // The options for TLS, which all commands with connections to replicas share

use std::ffi::OsString;
use std::num::NonZero;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{OsStringValueParser, PathBufValueParser, TypedValueParser};
use clap::{ArgAction, Args, Parser, Subcommand, ValueHint};
use clap_complete::Shell;

use crate::cli::arguments::attach::AttachArguments;
use crate::cli::arguments::backup::{BackupArguments, RestoreArguments};
use crate::cli::arguments::bench::BenchArguments;
use crate::cli::arguments::certs::CertsArguments;
use crate::cli::arguments::class::ClassArguments;
use crate::cli::arguments::first_replicas::FirstReplicas;
use crate::cli::arguments::known_values::{
    KnownValues, SIZES, lessons_and_challenges, parse_cluster_size, scenarios,
};
use crate::cli::arguments::members::MembersArguments;
use crate::cli::arguments::outputs::OutputArguments;
use crate::cli::arguments::outputs::file_of;
use crate::cli::arguments::propose::ProposeArguments;
use crate::cli::arguments::replica::ReplicaArguments;
use crate::cli::arguments::replica_options::Behaviour;
use crate::cli::arguments::screen::ScreenArguments;
use crate::cli::arguments::status::StatusArguments;
use crate::cli::arguments::tls::TlsArguments;
use epaxos_core::script::topology;

/// Run an Egalitarian Paxos cluster, and watch, pause and step it
///
/// Without a command, epaxos-tui starts a cluster in this process and opens the monitor. The
/// replicas communicate over gRPC on the loopback interface.
#[derive(Debug, Parser)]
#[command(name = "epaxos-tui", version = env!("PROGRAM_VERSION"), after_help = EXAMPLES, args_conflicts_with_subcommands = true)]
pub(crate) struct Arguments {
    /// The command; `None` opens the monitor.
    #[command(subcommand)]
    pub command: Option<CliCommand>,
    /// Show a slow load, a conflict and a crash, with explanations; Space pauses, and typing takes over
    #[arg(long, conflicts_with_all = ["paused", "plain", "data"], help_heading = "Screen")]
    pub demo: bool,
    /// The monitor's cluster.
    #[command(flatten)]
    pub cluster: ClusterArguments,
    /// The monitor's screen.
    #[command(flatten)]
    pub screen: ScreenArguments,
}

/// A command of the program.
#[derive(Debug, Subcommand)]
pub(crate) enum CliCommand {
    /// Run a script on a new cluster, and print the trace
    #[command(after_help = RUN_EXAMPLES)]
    Run {
        /// Script file; - for standard input
        file: PathBuf,
        /// Print the trace as JSON, one object per line
        #[arg(long)]
        json: bool,
        /// Check the run for violations of the protocol, and print them to standard error
        #[arg(long)]
        check: bool,
        /// Run the script on the running cluster whose addresses are in CONFIG, not on a new one
        #[arg(long, value_name = "CONFIG", conflicts_with_all = ["paused", "data", "Behaviour", "config", "insecure"])]
        attach: Option<PathBuf>,
        /// The credentials for `attach`.
        #[command(flatten)]
        tls: TlsArguments,
        /// The new cluster.
        #[command(flatten)]
        cluster: ClusterArguments,
    },
    /// Watch and control a cluster whose replicas run in other processes
    ///
    /// The monitor shows everything that it shows of its own cluster. The replicas continue when it
    /// closes. Several monitors can watch the same cluster.
    #[command(after_help = attach::EXAMPLES)]
    Attach(AttachArguments),
    /// Run one replica of a cluster as a separate process
    ///
    /// The replica stores its state before it acts on it, and continues from it after a restart. A new
    /// cluster serves once all its members have met. A replica that has lost its data is rejected by the
    /// others; bring it back with --join and 'members replace'.
    Replica(ReplicaArguments),
    /// Send an operation to a running cluster
    #[command(after_help = propose::EXAMPLES)]
    Propose(ProposeArguments),
    /// Print the health, version, lag and size of each replica of a running cluster
    #[command(after_help = status::EXAMPLES)]
    Status(StatusArguments),
    /// List the members of a running cluster, or replace, move, add and remove them
    #[command(after_help = members::EXAMPLES)]
    Members(MembersArguments),
    /// Create the certificates of a cluster for TLS, or issue further ones
    #[command(after_help = certs::EXAMPLES)]
    Certs(CertsArguments),
    /// Verify the stored state of replicas, and print a summary
    ///
    /// The replicas must not run. The command changes no file.
    Data {
        /// Directory that a replica received with --data, or the directory of one replica in it
        #[arg(value_name = "DIR", value_hint = ValueHint::DirPath)]
        folder: PathBuf,
        /// Print one JSON object per replica
        #[arg(long)]
        json: bool,
    },
    /// Copy the store of a running cluster, or of one stopped replica, to a new file
    ///
    /// The copy of a running cluster shows one moment, and contains every write that was answered
    /// before the command began. With TLS, it needs the certificate of an operator.
    #[command(after_help = backup::BACKUP_EXAMPLES)]
    Backup(BackupArguments),
    /// Prepare a replica of a new cluster from a backup
    ///
    /// Restore every replica of the new cluster from the same file, and then start them. The
    /// command overwrites nothing.
    #[command(after_help = backup::RESTORE_EXAMPLES)]
    Restore(RestoreArguments),
    /// Print the execution order of a committed log
    Order {
        /// Committed log, a JSON array; - for standard input
        file: PathBuf,
        /// Print the components as a JSON array of arrays of instance names
        #[arg(long)]
        json: bool,
    },
    /// Check a trace for violations of the protocol, or a Jepsen history for linearizability
    #[command(after_help = CHECK_EXAMPLES)]
    Check(CheckArguments),
    /// Open a saved run again, with its branches and bookmarks
    Resume {
        /// Name from 'save NAME', number from --list, or file [default: the last run]
        run: Option<PathBuf>,
        /// List the saved runs
        #[arg(long, conflicts_with_all = ["run", "typed"])]
        list: bool,
        /// Print only the names, for the completion scripts
        #[arg(long, hide = true, conflicts_with_all = ["run", "typed", "list"])]
        names: bool,
        /// Skip the runs whose commands came from a pipe or a file
        #[arg(long, conflicts_with = "run")]
        typed: bool,
        #[command(flatten)]
        screen: ScreenArguments,
    },
    /// Play a script on the monitor, and write the screens as an animated SVG
    #[command(after_help = FILM_EXAMPLES)]
    Film(FilmArguments),
    /// Open a recording in the monitor, go to any step, and try alternatives
    #[command(after_help = REPLAY_EXAMPLES)]
    Replay {
        /// Recording made with --record, a saved run or its name, a failed run of grade, a token, or a link from share; - for standard input
        recording: PathBuf,
        /// Replay the recording in the simulator and compare every step, without the monitor
        #[arg(long)]
        check: bool,
        /// Replay the recording on a new gRPC cluster and compare every step, and the states
        #[arg(long, conflicts_with = "check")]
        live: bool,
        /// The monitor's screen.
        #[command(flatten)]
        screen: ScreenArguments,
    },
    /// Take an interactive lesson on the protocol, or play a challenge
    ///
    /// Without a lesson, the monitor lists all lessons and challenges.
    #[command(after_help = LEARN_EXAMPLES)]
    Learn(LearnArguments),
    /// Test another implementation of a replica with scenarios
    ///
    /// The built-in suites grade a course, and --starter writes its assignment.
    ///
    /// The replicas must implement the gRPC API epaxos.v1. grade starts new replicas for each test, and
    /// relays their messages. A lesson with --config and without --start uses replicas that already
    /// run, and judges only the answers to clients.
    ///
    /// With --submission or --submissions, grade compares the replicas of several authors, and prints
    /// a table of their points.
    #[command(after_help = GRADE_EXAMPLES)]
    Grade(GradeArguments),
    /// Search random simulated runs with faults for violations of the protocol
    #[command(after_help = SIM_EXAMPLES)]
    Sim(SimArguments),
    /// Measure the throughput, latency and CPU time of a cluster under load
    #[command(after_help = bench::EXAMPLES)]
    Bench(Box<BenchArguments>),
    /// Run a command, and kill it with all its children when standard input ends
    ///
    /// The parent process keeps the other end of the pipe. The system closes that end when the
    /// parent exits or crashes.
    #[command(hide = true)]
    Supervise {
        /// Command and its arguments
        #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
        command: Vec<OsString>,
    },
    /// Run a command that can use only some files
    #[command(hide = true)]
    Confine {
        /// Folder that the command may list
        #[arg(long)]
        list: Vec<PathBuf>,
        /// File or folder that the command may read
        #[arg(long)]
        read: Vec<PathBuf>,
        /// Folder that the command may change
        #[arg(long)]
        write: Vec<PathBuf>,
        /// Command and its arguments
        #[arg(required = true, last = true)]
        command: Vec<OsString>,
    },
    /// Install the manual pages and the shell completions
    InstallAssets {
        /// Prefix of the installation, such as ~/.local; the files go to its folder share
        #[arg(value_hint = ValueHint::DirPath)]
        prefix: PathBuf,
    },
    /// Print a completion script for a shell
    Completions {
        /// Name of the shell
        shell: Shell,
    },
}

/// The arguments of `check`.
#[derive(Clone, Debug, Args)]
pub(crate) struct CheckArguments {
    /// Trace with one JSON object per line, or history of Jepsen; - for standard input
    pub trace: PathBuf,
    /// Begin each register of a history with VALUE, in EDN or JSON [default: nil]
    #[arg(long, value_name = "VALUE", allow_negative_numbers = true)]
    pub initial: Option<String>,
    /// Print the result as one JSON object
    #[arg(long)]
    pub json: bool,
    /// Draw the calls of the clients and their order in FILE, as SVG
    #[arg(long, value_name = "FILE", value_parser = file_of("svg"))]
    pub plot: Option<PathBuf>,
    /// Open the calls that lead to a violation in the monitor
    #[arg(long)]
    pub open: bool,
    /// The screen for `open`.
    #[command(flatten)]
    pub screen: ScreenArguments,
}

/// The arguments of `film`.
#[derive(Clone, Debug, Args)]
pub(crate) struct FilmArguments {
    /// Script file; - for standard input
    pub script: PathBuf,
    /// Write the animation to FILE
    #[arg(long, value_name = "FILE", value_parser = file_of("svg"))]
    pub output: PathBuf,
    /// Give the screen N columns
    #[arg(long, value_name = "N", default_value_t = 120, value_parser = clap::value_parser!(u16).range(60..=400))]
    pub columns: u16,
    /// Give the screen N rows
    #[arg(long, value_name = "N", default_value_t = 36, value_parser = clap::value_parser!(u16).range(16..=200))]
    pub rows: u16,
    /// Use the light theme
    #[arg(long)]
    pub light: bool,
    /// Run the demo until the script types a command or takes over with a key
    #[arg(long, conflicts_with_all = ["paused", "data"])]
    pub demo: bool,
    /// The new cluster.
    #[command(flatten)]
    pub cluster: ClusterArguments,
}

/// The arguments of `learn`.
#[derive(Clone, Debug, Args)]
pub(crate) struct LearnArguments {
    /// Number, name or file of the lesson or challenge; several with --export
    #[arg(value_parser = KnownValues::new(PathBufValueParser::new(), lessons_and_challenges()), hide_possible_values = true, value_hint = ValueHint::AnyPath)]
    pub lesson: Vec<PathBuf>,
    /// Write the lessons as web pages with an index [default: all lessons]
    #[arg(long, value_name = "html=FOLDER", value_parser = OsStringValueParser::new().try_map(outputs::parse_export), value_hint = ValueHint::Other, conflicts_with_all = ["list", "check"])]
    pub export: Option<outputs::ExportArgument>,
    /// List the lessons and challenges, and exit
    #[arg(long, conflicts_with_all = ["lesson", "check"])]
    pub list: bool,
    /// Verify lessons, challenges, links or tokens without a screen, or mark a folder of homework
    #[arg(long, value_name = "LESSON", num_args = 1.., conflicts_with = "lesson", value_parser = KnownValues::new(PathBufValueParser::new(), lessons_and_challenges()), hide_possible_values = true)]
    pub check: Vec<PathBuf>,
    /// Write the marks for the folder of --check to FILE, as CSV
    #[arg(long, value_name = "FILE", requires = "check", conflicts_with_all = ["lesson", "list", "export"], value_parser = file_of("csv"))]
    pub csv: Option<PathBuf>,
    /// The monitor's screen.
    #[command(flatten)]
    pub screen: ScreenArguments,
}

/// The arguments of `grade`.
#[derive(Clone, Debug, Args)]
#[command(mut_args(screen::hidden))]
pub(crate) struct GradeArguments {
    /// Suites (part-a, part-b, part-c, efficiency, faults), files in the format of lessons, or numbers or
    /// names of lessons
    #[arg(required_unless_present = "starter", value_parser = KnownValues::new(PathBufValueParser::new(), scenarios()), hide_possible_values = true, value_hint = ValueHint::AnyPath)]
    pub scenario: Vec<PathBuf>,
    /// Write the assignment and a skeleton of a replica to FOLDER; LANGUAGE is go or python
    #[arg(long, num_args = 2, value_names = ["LANGUAGE", "FOLDER"], action = ArgAction::Set, exclusive = true, value_hint = ValueHint::DirPath)]
    pub starter: Vec<OsString>,
    /// Read the addresses of the replicas from FILE [default: free ports, if grade starts them]
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// The part of the configuration that the cluster uses.
    #[command(flatten)]
    pub first: FirstReplicas,
    /// Start each replica with this shell command [default: ./run {id} {config} {folder}]
    ///
    /// {id} stands for the number of the replica, {config} for the configuration file that it must
    /// read, and {folder} for an empty folder for its data.
    #[arg(long, value_name = "COMMAND")]
    pub start: Option<OsString>,
    /// The submissions of a class.
    #[command(flatten)]
    pub class: ClassArguments,
    /// Choose the requests and the delays of the suites with seed S
    #[arg(long, value_name = "S", default_value_t = 0)]
    pub seed: u64,
    /// Run only test N of the suite
    #[arg(long, value_name = "N", conflicts_with = "class")]
    pub test: Option<NonZero<usize>>,
    /// Run each test and each lesson N times; the worst run counts
    #[arg(long, value_name = "N", default_value = "1")]
    pub repeat: NonZero<usize>,
    /// Write the output of the replicas, each failed run, and a report for each submission to FOLDER
    #[arg(long, value_name = "FOLDER")]
    pub logs: Option<PathBuf>,
    /// Consider the cluster idle after TIME without a message
    #[arg(long, value_name = "TIME", default_value = IDLE_TIMEOUT, value_parser = humantime::parse_duration)]
    pub idle_timeout: Duration,
    /// The credentials of the client, for replicas that already run.
    #[command(flatten)]
    pub tls: TlsArguments,
    /// Print the observed trace of each step
    #[arg(long, conflicts_with = "json")]
    pub trace: bool,
    /// Print one JSON object per scenario
    #[arg(long)]
    pub json: bool,
    /// Stop at the first step or test that fails, and open the monitor on the replicas
    #[arg(long, conflicts_with_all = ["class", "json"])]
    pub watch: bool,
    /// The screen for `watch`.
    #[command(flatten)]
    pub screen: ScreenArguments,
}

impl GradeArguments {
    /// Returns the options that a test needs to run again in the same way.
    pub(crate) fn rerun_options(&self) -> Vec<String> {
        let start = self.start.as_deref().unwrap_or_default().to_string_lossy().into_owned();
        let idle_timeout = humantime::format_duration(self.idle_timeout).to_string();
        let options = [
            ("--start", start, ""),
            // Students get the reports of a class, whose seed may be secret.
            ("--seed", if self.class.is_given() { 0 } else { self.seed }.to_string(), "0"),
            ("--repeat", self.repeat.to_string(), "1"),
            ("--idle-timeout", idle_timeout, IDLE_TIMEOUT),
        ];
        let given = options.into_iter().filter(|(_, value, default)| value != default);
        given.flat_map(|(name, value, _)| [name.to_owned(), value]).collect()
    }
}

const IDLE_TIMEOUT: &str = "250ms";

/// The arguments of `sim`.
#[derive(Clone, Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a switch")]
pub(crate) struct SimArguments {
    /// Simulate one run for each seed from A to B, without B
    #[arg(long, value_name = "A..B", value_parser = parse_seeds, default_value = "0..10000")]
    pub seeds: Seeds,
    /// Simulate only the run of seed S
    #[arg(long, value_name = "S", conflicts_with = "seeds")]
    pub seed: Option<u64>,
    /// Simulate N replicas: 3, 5, 7 or 9 [default: depends on the seed]
    #[arg(long, value_name = "N", value_parser = KnownValues::new(parse_cluster_size, SIZES), hide_possible_values = true)]
    pub replicas: Option<usize>,
    /// Simulate disks that store changes late, and lose unfinished writes in a crash, in all runs [default: in a quarter]
    #[arg(long)]
    pub disks: bool,
    /// Lose disks and change the members amid the other faults
    #[arg(long)]
    pub changes: bool,
    /// Place the replicas at distant sites, and let them ask their nearest peers
    #[arg(long, value_name = "NAME|FILE", value_parser = KnownValues::new(PathBufValueParser::new(), topology::NAMES), hide_possible_values = true, value_hint = ValueHint::AnyPath)]
    pub topology: Option<PathBuf>,
    /// Take only these sites of --topology, for R0, R1 and so on
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', requires = "topology")]
    pub sites: Vec<String>,
    /// Simulate three replicas that commit conflicting commands in one round trip
    #[arg(long)]
    pub single_acceptor: bool,
    /// Let replicas forget conflicts without a fence, so that the search has bugs to find
    #[arg(long)]
    pub unsafe_forgetting: bool,
    /// Continue after a violation, and count the violations by property and recovery rule
    #[arg(long)]
    pub keep_going: bool,
    /// Combine the results of --json in these files, instead of simulating
    #[arg(long, value_name = "FILE", num_args = 1.., exclusive = true)]
    pub merge: Vec<PathBuf>,
    /// Print the result as one JSON object
    #[arg(long)]
    pub json: bool,
    /// Record the run of --seed in a new FILE for 'epaxos-tui replay', instead of checking it
    #[arg(long, value_name = "FILE", requires = "seed", conflicts_with_all = ["json", "disks", "keep_going"], value_parser = file_of("jsonl"))]
    pub record: Option<PathBuf>,
}

/// A range of seeds.
#[derive(Clone, Debug)]
pub(crate) struct Seeds(pub Range<u64>);

fn parse_seeds(text: &str) -> Result<Seeds, String> {
    let expected = || "expected two numbers, the first one smaller, such as 0..10000".to_owned();
    let (start, end) = text.split_once("..").ok_or_else(expected)?;
    let number = |text: &str| text.replace('_', "").parse().map_err(|_| expected());
    let (start, end) = (number(start)?, number(end)?);
    if start < end { Ok(Seeds(start..end)) } else { Err(expected()) }
}

/// The options of a new cluster in this process.
#[derive(Clone, Debug, Args)]
pub(crate) struct ClusterArguments {
    /// Start N replicas: 3, 5, 7 or 9 [default: 5, or the number of replicas in --config]
    #[arg(long, value_name = "N", value_parser = KnownValues::new(parse_cluster_size, SIZES), hide_possible_values = true, help_heading = "Cluster")]
    pub replicas: Option<usize>,
    /// Start with all messages held and all clocks stopped
    #[arg(long, help_heading = "Cluster")]
    pub paused: bool,
    /// Store the state of all replicas in DIR, and continue from it
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath, help_heading = "Cluster")]
    pub data: Option<PathBuf>,
    /// The behaviour of every replica.
    #[command(flatten)]
    pub behaviour: Behaviour,
    /// Read the addresses of the replicas from FILE [default: free ports that serve only this process]
    #[arg(long, value_name = "FILE", help_heading = "Network")]
    pub config: Option<PathBuf>,
    /// Serve other users and hosts at the addresses of --config, if you trust them
    #[arg(long, help_heading = "Network")]
    pub insecure: bool,
    /// The output files of the run.
    #[command(flatten)]
    pub outputs: OutputArguments,
}

const EXAMPLES: &str = "\
Examples:
  epaxos-tui                                 watch a cluster of five replicas
  echo 'put x 1' | epaxos-tui                print the steps and the answer, without a terminal
  epaxos-tui --demo                          watch a conflict, a crash and a recovery
  epaxos-tui --replicas 3 --paused           step three replicas from the first message
  epaxos-tui --commit-delay 10s              produce conflicts easily
  epaxos-tui --print-keys > keys.txt         save the key bindings, to edit and load with --keys
  epaxos-tui run script.txt --json           run a script, and print the trace as JSON
  epaxos-tui sim --replicas 5                search simulated runs for violations
  epaxos-tui replica --id 0 --config config.json
  epaxos-tui propose --config config.json put x 1

docs/reference/options.md lists the advanced options of a cluster.

Exit status: 0 for success, 1 for a failure, 2 for a wrong command line, 128 + N after signal N.
Output files are complete even after a signal.";

const RUN_EXAMPLES: &str = "\
Examples:
  printf 'put x 1\\nsettle\\nget x @R3\\nsettle\\n' | epaxos-tui run -
  epaxos-tui run script.txt --replicas 3 --metrics metrics.json
  epaxos-tui run script.txt --check
  epaxos-tui run script.txt --export mermaid=run.mmd --export svg=graph.svg

A script has one command per line; the command 'help' lists them. The run starts only if every line
is valid.
Exit status: 0 if every command succeeds; otherwise 1, with the line and the reason. With --check,
also 1 after a violation, and 3 if linearizability is undecided.";

const CHECK_EXAMPLES: &str = "\
Examples:
  epaxos-tui --trace trace.jsonl             watch a cluster, and write its trace
  epaxos-tui check trace.jsonl               check the trace
  epaxos-tui run script.txt --json | epaxos-tui check -
  epaxos-tui check history.edn --plot history.svg
  epaxos-tui check jepsen.log --initial 0

Exit status: 0 if all properties are satisfied, 1 after a violation or if the trace is unreadable, 3 if a
property is undecided, as in a trace that lacks steps.";

const FILM_EXAMPLES: &str = "\
Examples:
  epaxos-tui film script.txt --output run.svg

Each command of the script gets a frame of two seconds. These commands direct the film:
  type LINE    execute a command without a frame
  keys KEY...  press characters, Enter, Esc, Tab, BackTab or Space
  wait TEXT    wait until the screen shows this text
  show S       add a frame of S seconds
  record S     let S seconds pass, and add five frames per second";

const REPLAY_EXAMPLES: &str = "\
Examples:
  epaxos-tui --record run.jsonl              watch a cluster, and record the run
  epaxos-tui replay run.jsonl                open the recording; p and n step back and forth
  epaxos-tui replay run.jsonl --check        replay the recording, and compare every step
  epaxos-tui replay run.jsonl --live         the same on a new gRPC cluster

The monitor cannot open a recording from standard input; --check and --live can read it.
Exit status: 0 if every step matches, 1 after a difference or if the recording is damaged.";

const LEARN_EXAMPLES: &str = "\
Examples:
  epaxos-tui learn                           choose a lesson from a list
  epaxos-tui learn 1                         take the first lesson
  epaxos-tui learn mine.lesson               take a lesson from a file
  epaxos-tui learn --check mine.lesson       verify the claims of a lesson
  epaxos-tui learn --check slow-path inbox   mark the homework in the folder inbox

Exit status: 0 for success, 1 if a lesson cannot be played, a claim is false, or checked homework
lacks a win, 3 if a mark is in doubt.";

const GRADE_EXAMPLES: &str = "\
Examples:
  epaxos-tui grade --starter go lab
  epaxos-tui grade part-a
  epaxos-tui grade part-c --test 3 --watch
  epaxos-tui grade part-a part-b part-c --submissions class/ --csv points.csv --logs reports
  epaxos-tui grade fast-path conflict --config config.json \\
      --start './replica -id {id} -config {config}'
  epaxos-tui grade mine.lesson --config config.json

Exit status: 0 if every scenario passes, 1 if one fails, 2 if one cannot be graded or needs another
number of replicas than the configuration lists, 3 if a mark of a class is in doubt.";

const SIM_EXAMPLES: &str = "\
Examples:
  epaxos-tui sim --replicas 5                check ten thousand runs of five replicas
  epaxos-tui sim --seeds 0..1000000          check a million runs of all cluster sizes
  epaxos-tui sim --replicas 5 --seed 42      repeat one run
  epaxos-tui sim --seed 7 --record FILE      record one run, for 'epaxos-tui replay FILE'
  epaxos-tui sim --replicas 5 --unsafe-forgetting --keep-going
                                             watch the search find real bugs

After a violation, the search shortens the run and prints it as a script for 'epaxos-tui run'.
The last line gives the verdict. Ctrl-C prints the results so far.
Exit status: 0 without a violation, 1 after a violation, 130 after Ctrl-C.";

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    /// Words that begin neither an instruction nor the name of a thing.
    const NO_BEGINNINGS: [&str; 20] = [
        "what", "who", "whom", "where", "when", "whether", "how", "which", "there", "so", "and",
        "but", "it", "this", "is", "are", "from", "for", "the", "a",
    ];

    fn check(command: &clap::Command) {
        let texts = command.get_arguments().filter_map(clap::Arg::get_help);
        for text in texts.chain(command.get_about()).map(ToString::to_string) {
            let first = text.split_whitespace().next().expect("a help text has words");
            assert!(first.starts_with(char::is_uppercase), "{}: {text}", command.get_name());
            let first = first.to_lowercase();
            assert!(!NO_BEGINNINGS.contains(&first.as_str()), "{}: {text}", command.get_name());
        }
        command.get_subcommands().for_each(check);
    }

    #[test]
    fn help_texts_are_instructions() {
        check(&Arguments::command());
    }
}
