//! The arguments of `epaxos-tui replica`.

use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};

use crate::cli::arguments::first_replicas::FirstReplicas;
use crate::cli::arguments::host::{HostArguments, ReplicaArgument, parse_replica};
use crate::cli::arguments::known_values::KnownValues;
use crate::cli::arguments::replica_options::Behaviour;
use crate::cli::arguments::size::Size;
use crate::cli::error::UsageError;

/// The arguments of `replica`.
#[derive(Debug, Args)]
pub(crate) struct ReplicaArguments {
    /// Run the replica with this number, from 0; auto takes it from the end of the host name
    #[arg(long, value_name = "ID|auto", value_parser = KnownValues::new(parse_replica, ["auto"]), hide_possible_values = true)]
    pub id: ReplicaArgument,
    /// Read the addresses of all replicas from FILE
    #[arg(long, value_name = "FILE")]
    pub config: PathBuf,
    /// The part of the configuration that the cluster uses.
    #[command(flatten)]
    pub first: FirstReplicas,
    /// Store the state of the replica in DIR, and continue from it [default: data, beside --config]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub data: Option<PathBuf>,
    /// Store nothing; the replica loses its data and its votes when it stops
    #[arg(long, conflicts_with = "data")]
    pub in_memory: bool,
    /// Start empty, and wait until 'members' admits the replica; no effect on the directory of a member
    #[arg(long)]
    pub join: bool,
    /// Refuse writes that let the store grow beyond SIZE, such as 2GiB [default: from the memory limit]
    #[arg(long, value_name = "SIZE")]
    pub max_store_bytes: Option<Size>,
    /// Start with all messages held and the clock stopped, until a monitor continues
    #[arg(long)]
    pub paused: bool,
    /// Print sent messages: 1 for kind and destination, 2 also for instance, seq and deps
    #[arg(short = 'd', long = "debug", value_name = "LEVEL", default_value_t = 0, value_parser = KnownValues::new(clap::value_parser!(u8).range(0..=2), ["0", "1", "2"]), hide_possible_values = true)]
    pub debug: u8,
    /// Log connections (-v) or everything (-vv) to standard error; RUST_LOG takes precedence
    #[arg(short = 'v', long = "verbose", action = clap::ArgAction::Count)]
    pub verbose: u8,
    /// The host of the replica.
    #[command(flatten)]
    pub host: HostArguments,
    /// The behaviour of the replica.
    #[command(flatten)]
    pub behaviour: Behaviour,
}

impl ReplicaArguments {
    /// Returns the data directory. `None` if the replica stores nothing.
    pub(crate) fn data_folder(&self) -> Result<Option<PathBuf>, UsageError> {
        if self.in_memory || self.data.is_some() {
            return Ok(self.data.clone());
        }
        // Nothing beside a pipe or a descriptor would outlast the process.
        if !self.config.is_file()
            || self.config.starts_with("/dev/fd")
            || self.config == Path::new("/dev/stdin")
        {
            return Err(UsageError(format!(
                "{} is no file in a directory, so the data has no place beside it; {OTHER_PLACES}",
                self.config.display()
            )));
        }
        Ok(Some(self.config.with_file_name("data")))
    }
}

/// What to do if the default data directory cannot be used.
pub(crate) const OTHER_PLACES: &str = "name a directory with --data, or use --in-memory";
