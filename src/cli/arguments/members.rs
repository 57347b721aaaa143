//! The arguments of `members`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};

use crate::cli::arguments::first_replicas::FirstReplicas;
use crate::cli::arguments::propose::parse_timeout;
use crate::cli::arguments::tls::TlsArguments;
use epaxos_protocol::terms::id::ReplicaId;

/// The arguments of `members`. Each option may stand before or after the change.
#[derive(Debug, Args)]
#[command(mut_args(|option| option.global(true)))]
pub(crate) struct MembersArguments {
    /// Find the cluster at the addresses in FILE [default: config.json; for apply, its own file]
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// The part of the configuration that the cluster uses, or will use after `apply`.
    #[command(flatten)]
    pub first: FirstReplicas,
    /// Wait at most TIME for a change; one that has begun continues
    #[arg(long, value_name = "TIME", default_value = "5m", value_parser = parse_timeout)]
    pub timeout: Duration,
    /// Print one JSON object per member
    #[arg(long)]
    pub json: bool,
    /// The credentials of the caller.
    #[command(flatten)]
    pub tls: TlsArguments,
    /// The change, if any.
    #[command(subcommand)]
    pub change: Option<ChangeArguments>,
}

/// A change of the members.
#[derive(Debug, Subcommand)]
pub(crate) enum ChangeArguments {
    /// Admit the process that 'replica --join' has started in the place of a member
    Replace {
        /// Member to replace, such as R2 or 2
        id: ReplicaId,
    },
    /// Move, add and remove replicas, until the members are those of a configuration
    Apply {
        /// New configuration; --replicas selects its first addresses
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
}

/// The end of the help text.
pub(crate) const EXAMPLES: &str = "\
Examples:
  epaxos-tui members --config config.json               list the members
  epaxos-tui members replace R2 --config config.json    after a lost disk
  epaxos-tui members apply new.json                     move, grow or shrink

Start each new replica with 'replica --join' first. A change can be repeated safely. With TLS, it
needs the certificate of an operator.";
