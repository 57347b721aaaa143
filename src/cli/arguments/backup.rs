//! The arguments of `backup` and `restore`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueHint};

use crate::cli::arguments::first_replicas::FirstReplicas;
use crate::cli::arguments::host::{ReplicaArgument, parse_replica};
use crate::cli::arguments::known_values::KnownValues;
use crate::cli::arguments::propose::parse_timeout;
use crate::cli::arguments::tls::TlsArguments;

/// The arguments of `backup`.
#[derive(Debug, Args)]
pub(crate) struct BackupArguments {
    /// New file for the backup, a pipe, or - for standard output
    pub file: PathBuf,
    /// Copy the running cluster whose addresses are in FILE
    #[arg(long, value_name = "FILE", default_value = "config.json")]
    pub config: PathBuf,
    /// The part of the configuration that the cluster uses.
    #[command(flatten)]
    pub first: FirstReplicas,
    /// Copy the stopped replicas in DIR instead; it takes a majority to have every answered write
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath, conflicts_with_all = ["config", "replicas", "timeout", "tls-ca"])]
    pub data: Option<PathBuf>,
    /// With --data, copy also if answered writes may be missing, as with fewer than a majority
    #[arg(long, requires = "data")]
    pub accept_loss: bool,
    /// Ask the next replica when one is silent for TIME
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_timeout)]
    pub timeout: Duration,
    /// The credentials of an operator.
    #[command(flatten)]
    pub tls: TlsArguments,
}

/// The arguments of `restore`.
#[derive(Debug, Args)]
pub(crate) struct RestoreArguments {
    /// File of the backup, or - for standard input
    pub file: PathBuf,
    /// Read the addresses of the new cluster from FILE
    #[arg(long, value_name = "FILE")]
    pub config: PathBuf,
    /// The part of the configuration that the cluster uses.
    #[command(flatten)]
    pub first: FirstReplicas,
    /// Prepare the replica with this number, from 0; auto takes it from the end of the host name
    #[arg(long, value_name = "ID|auto", value_parser = KnownValues::new(parse_replica, ["auto"]), hide_possible_values = true)]
    pub id: ReplicaArgument,
    /// Create the state of the replica in DIR
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub data: PathBuf,
}

/// The end of the help text of `backup`.
pub(crate) const BACKUP_EXAMPLES: &str = "\
Examples:
  epaxos-tui backup monday.backup --config config.json
  epaxos-tui backup last.backup --data data
  epaxos-tui backup - | gzip > monday.gz";

/// The end of the help text of `restore`.
pub(crate) const RESTORE_EXAMPLES: &str = "\
Examples:
  epaxos-tui restore monday.backup --config config.json --id 0 --data new
  zcat monday.gz | epaxos-tui restore - --config config.json --id 0 --data new";
