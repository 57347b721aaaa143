//! The arguments of `epaxos-tui bench`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Command, Id, ValueEnum, ValueHint};

use crate::cli::arguments::known_values::{KnownValues, SIZES, parse_cluster_size};
use crate::cli::arguments::outputs::file_of;
use crate::cli::arguments::replica_options::Behaviour;
use crate::cli::arguments::tls::TlsArguments;
use epaxos_core::script::words;
use epaxos_observe::network::links::Delay;

/// The arguments of `bench`.
#[derive(Clone, Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a switch")]
pub(crate) struct BenchArguments {
    /// Start N replicas, or use the first N of --config: 3, 5, 7 or 9 [default: 3, or all]
    #[arg(long, value_name = "N,...", value_delimiter = ',', value_parser = KnownValues::new(parse_cluster_size, SIZES), hide_possible_values = true, help_heading = "Cluster")]
    pub replicas: Vec<usize>,
    /// Ask only a quorum, or all replicas [default: on]
    #[arg(
        long,
        value_name = "on,off",
        value_enum,
        value_delimiter = ',',
        hide_possible_values = true,
        conflicts_with = "no_thrifty",
        help_heading = "Cluster"
    )]
    pub thrifty: Vec<Switch>,
    /// Combine waiting proposals into batches, or not [default: on]
    #[arg(long, value_name = "on,off", value_enum, value_delimiter = ',', hide_possible_values = true, conflicts_with_all = ["batch", "no_batch"], help_heading = "Cluster")]
    pub batching: Vec<Switch>,
    /// Let every message between replicas take TIME, up to 10s, or a random time such as 20ms..60ms
    #[arg(long, value_name = "TIME,...", value_delimiter = ',', value_parser = parse_delay, conflicts_with = "topology", help_heading = "Network")]
    pub delay: Vec<Delay>,
    /// Lose this percentage of the messages between replicas, up to 50
    #[arg(long, value_name = "PERCENT,...", value_delimiter = ',', value_parser = parse_loss, help_heading = "Network")]
    pub loss: Vec<u32>,
    /// Measure the running cluster whose addresses are in FILE, instead of a new cluster
    #[arg(long, value_name = "FILE", conflicts_with_all = of_new_replicas(), help_heading = "Cluster")]
    pub config: Option<PathBuf>,
    /// Store the state of the new replicas in DIR
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath, conflicts_with_all = ["config", "watch"], help_heading = "Cluster")]
    pub data: Option<PathBuf>,
    /// Use N clients, each with its own connection [default: 6, 30 with --delay, or 10 per site; at most --in-flight]
    #[arg(long, value_name = "N", value_parser = parse_positive, help_heading = "Load")]
    pub clients: Option<usize>,
    /// Keep N commands in flight, over all clients [default: 100; one per client with --delay or --topology]
    #[arg(long, value_name = "N,...", value_delimiter = ',', value_parser = parse_positive, help_heading = "Load")]
    pub in_flight: Vec<usize>,
    /// Wait TIME after each answer before the client sends its next command
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration, default_value = "0s", help_heading = "Load")]
    pub think: Duration,
    /// Send N commands per second at random times, and measure the latency from these times
    #[arg(long, value_name = "N,...", value_delimiter = ',', conflicts_with_all = ["in_flight", "think"], value_parser = parse_rate, help_heading = "Load")]
    pub rate: Vec<f64>,
    /// Choose how clients send commands
    #[arg(long, value_enum, default_value_t = CallKindArgument::Stream, help_heading = "Load")]
    pub call: CallKindArgument,
    /// Write values of this size, in bytes
    #[arg(long, value_name = "BYTES", default_value_t = 16, help_heading = "Load")]
    pub value_size: usize,
    /// Use N keys
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = parse_positive, help_heading = "Load")]
    pub keys: usize,
    /// Send this percentage of the commands to one key that all clients share
    #[arg(long, value_name = "PERCENT,...", value_delimiter = ',', default_value = "0", value_parser = parse_percent, help_heading = "Load")]
    pub conflict: Vec<f64>,
    /// Use the k-th key in proportion to 1/k^POWER; above 0, all clients share all keys
    #[arg(long, value_name = "POWER", default_value_t = 0.0, value_parser = parse_power, help_heading = "Load")]
    pub zipf: f64,
    /// Make this percentage of the commands reads
    #[arg(long, value_name = "PERCENT", default_value_t = 0.0, value_parser = parse_percent, help_heading = "Load")]
    pub reads: f64,
    /// Measure for TIME [default: 3s, or 30 round trips; 20s with --topology; with --virtual, 200 round trips or 2m]
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration, help_heading = "Measurement")]
    pub duration: Option<Duration>,
    /// Measure until N commands are answered, instead of for --duration
    #[arg(long, value_name = "N", conflicts_with = "duration", value_parser = clap::value_parser!(u64).range(1..), help_heading = "Measurement")]
    pub count: Option<u64>,
    /// Apply the load for TIME before the measurement starts [default: 1s, or 10 round trips]
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration, help_heading = "Measurement")]
    pub warm_up: Option<Duration>,
    /// Measure the bare gRPC transport in turn with the cluster, and print the ratios
    #[arg(long, conflicts_with = "topology", help_heading = "Measurement")]
    pub compare_transport: bool,
    /// Measure with and without a monitor in turn, and print the ratio
    #[arg(long, conflicts_with = "topology", help_heading = "Measurement")]
    pub watch: bool,
    /// Measure N times, and print the medians [default: 1; 5 with --compare-transport or --watch]
    #[arg(long, value_name = "N", value_parser = parse_positive, conflicts_with = "topology", help_heading = "Measurement")]
    pub rounds: Option<usize>,
    /// Simulate the cluster in virtual time, with --delay or --topology
    #[arg(long = "virtual", conflicts_with_all = ["config", "data", "count", "call", "rounds", "watch", "compare_transport"], help_heading = "Measurement")]
    pub virtual_time: bool,
    /// Draw the result in FILE, as SVG
    #[arg(long, value_name = "FILE", value_parser = file_of("svg"))]
    pub plot: Option<PathBuf>,
    /// Write a row for each setting to FILE, as CSV
    #[arg(long, value_name = "FILE", value_parser = file_of("csv"))]
    pub csv: Option<PathBuf>,
    /// Print the result as one JSON object
    #[arg(long)]
    pub json: bool,
    /// The credentials of the clients, for a running cluster.
    #[command(flatten)]
    pub tls: TlsArguments,
    /// The behaviour of every replica.
    #[command(flatten)]
    pub behaviour: Behaviour,
}

/// The kind of gRPC call that clients use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum CallKindArgument {
    /// One call per command
    Unary,
    /// One stream per client
    Stream,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Switch {
    On,
    Off,
}

/// Returns the options that cannot act on a running cluster. The seed also draws the commands.
fn of_new_replicas() -> Vec<Id> {
    let behaviour = Behaviour::augment_args(Command::new("behaviour"));
    let ids = behaviour.get_arguments().map(|argument| argument.get_id().clone());
    ids.filter(|id| id != "seed")
        .chain(["thrifty", "batching", "delay", "loss"].map(Id::from))
        .collect()
}

fn parse_delay(text: &str) -> Result<Delay, String> {
    let delay = words::delay(text).ok().filter(|delay| delay.max <= Duration::from_secs(10));
    delay.ok_or_else(|| "expected a time of at most 10s, such as 50ms or 20ms..60ms".to_owned())
}

/// With more loss, hardly a command would be answered.
fn parse_loss(text: &str) -> Result<u32, String> {
    let percent = text.trim_end_matches('%').parse().ok().filter(|percent| *percent <= 50);
    percent.ok_or_else(|| "expected a whole number from 0 to 50".to_owned())
}

fn parse_positive(text: &str) -> Result<usize, String> {
    text.replace('_', "")
        .parse()
        .ok()
        .filter(|number| *number > 0)
        .ok_or_else(|| "expected a whole number of at least 1".to_owned())
}

fn parse_percent(text: &str) -> Result<f64, String> {
    parse_in(text, 0.0..=100.0).ok_or_else(|| "expected a number from 0 to 100".to_owned())
}

fn parse_power(text: &str) -> Result<f64, String> {
    parse_in(text, 0.0..=10.0).ok_or_else(|| "expected a number from 0 to 10".to_owned())
}

fn parse_rate(text: &str) -> Result<f64, String> {
    parse_in(text, 0.1..=1e8).ok_or_else(|| "expected a number from 0.1 to 100000000".to_owned())
}

fn parse_in(text: &str, range: std::ops::RangeInclusive<f64>) -> Option<f64> {
    text.replace('_', "").parse().ok().filter(|number| range.contains(number))
}

/// The examples and exit status in the help text.
pub(crate) const EXAMPLES: &str = "\
Examples:
  epaxos-tui bench                           measure three replicas with 100 commands in flight
  epaxos-tui bench --replicas 5 --in-flight 5000 --compare-transport
  epaxos-tui bench --in-flight 1 --call unary
  epaxos-tui bench --rate 20000 --conflict 100
  epaxos-tui bench --virtual --delay 50ms --replicas 3,5 --conflict 0,25,100 --csv out.csv --plot out.svg
  epaxos-tui bench --virtual --delay 20ms..60ms --loss 0,1,5 --conflict 0,50
  epaxos-tui bench --thrifty on,off --batching on,off
  epaxos-tui bench --topology sosp-5 --virtual --conflict 2 --plot sites.svg
  epaxos-tui bench --config config.json --json

With lists, it measures each combination, and prints a row for it.
Ctrl-C prints the results so far.
Exit status: 0 for success, 1 for a failure, 2 for a wrong command line, 130 after Ctrl-C.";
