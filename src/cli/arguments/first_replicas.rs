//! The option that selects the first endpoints of a configuration.

use clap::Args;

use crate::cli::arguments::known_values::{KnownValues, SIZES, parse_cluster_size};

/// The option `--replicas` of a command that takes its cluster from `--config`.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct FirstReplicas {
    /// Use the first N addresses of --config: 3, 5, 7 or 9 [default: its field n, or all]
    #[arg(long, value_name = "N", value_parser = KnownValues::new(parse_cluster_size, SIZES), hide_possible_values = true)]
    pub replicas: Option<usize>,
}
