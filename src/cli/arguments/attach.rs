//! The arguments of `epaxos-tui attach`.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use crate::cli::arguments::first_replicas::FirstReplicas;
use crate::cli::arguments::outputs::OutputArguments;
use crate::cli::arguments::screen::ScreenArguments;
use crate::cli::arguments::tls::TlsArguments;

/// The arguments of `attach`.
#[derive(Clone, Debug, Args)]
pub(crate) struct AttachArguments {
    /// Read the addresses of the replicas from FILE
    #[arg(long, value_name = "FILE", default_value = "config.json")]
    pub config: PathBuf,
    /// The part of the configuration that the cluster uses.
    #[command(flatten)]
    pub first: FirstReplicas,
    /// Watch only; the replicas refuse every change by this monitor
    #[arg(long)]
    pub read_only: bool,
    /// Start replicas of another implementation with this shell command, and relay their messages
    ///
    /// {id} stands for the number of the replica, {config} for the configuration file that it must
    /// read, and {folder} for an empty folder for its data. The replicas end with the monitor.
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["read_only", "TlsArguments", "record", "trace"], help_heading = "Other implementations")]
    pub start: Option<OsString>,
    /// Write the output of the replicas to files in FOLDER
    #[arg(long, value_name = "FOLDER", requires = "start", help_heading = "Other implementations")]
    pub logs: Option<PathBuf>,
    /// Consider a step finished after TIME without a message
    #[arg(long, value_name = "TIME", default_value = "250ms", value_parser = humantime::parse_duration, requires = "start", help_heading = "Other implementations")]
    pub idle_timeout: Duration,
    /// The credentials of an operator.
    #[command(flatten)]
    pub tls: TlsArguments,
    /// The output files.
    #[command(flatten)]
    pub outputs: OutputArguments,
    /// The monitor's screen.
    #[command(flatten)]
    pub screen: ScreenArguments,
}

/// The examples in the help of `attach`.
pub(crate) const EXAMPLES: &str = "\
Examples:
  epaxos-tui attach --config config.json
  epaxos-tui attach --config config.json --read-only
  epaxos-tui attach --config config.json --start './replica -id {id} -config {config}'
  epaxos-tui attach --config config.json --tls-ca ca.pem --tls-cert operator.pem \\
      --tls-key operator.key";
