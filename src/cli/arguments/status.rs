//! The arguments of `status`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use crate::cli::arguments::first_replicas::FirstReplicas;
use crate::cli::arguments::propose::parse_timeout;
use crate::cli::arguments::tls::TlsArguments;

/// The arguments of `status`.
#[derive(Debug, Args)]
pub(crate) struct StatusArguments {
    /// Read the addresses of the replicas from FILE
    #[arg(long, value_name = "FILE", default_value = "config.json")]
    pub config: PathBuf,
    /// The part of the configuration that the cluster uses.
    #[command(flatten)]
    pub first: FirstReplicas,
    /// Wait at most TIME for the answers
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = parse_timeout)]
    pub timeout: Duration,
    /// Print one JSON object per replica
    #[arg(long)]
    pub json: bool,
    /// The credentials of the caller.
    #[command(flatten)]
    pub tls: TlsArguments,
}

/// The end of the help text.
pub(crate) const EXAMPLES: &str = "\
Examples:
  epaxos-tui status --config config.json

Exit status: 0 if all replicas are ready, 3 if only a majority is, 1 if no majority is.";
