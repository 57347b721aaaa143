//! The log of `epaxos-tui replica`, on standard error.

use std::env;

use anyhow::Context;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer, Registry};

use crate::cli::background_writer::BackgroundWriter;
use crate::cli::error::UsageError;
use epaxos_files::streams;

/// A further receiver of log events.
pub(crate) type LogLayer = Box<dyn Layer<Registry> + Send + Sync>;

/// Starts the log. At `verbose` 0 it contains what an operator must know: lost and restored links
/// to other replicas, rejected messages and requests, and failures. The variable `RUST_LOG` takes
/// precedence over `verbose`. The events also go to the `other` layer.
pub(crate) fn start(verbose: u8, other: Option<LogLayer>) -> anyhow::Result<BackgroundWriter> {
    let writer =
        BackgroundWriter::start("log", streams::stderr()).context("cannot start a thread")?;
    let filter = match env::var("RUST_LOG") {
        Ok(directives) if !directives.is_empty() => EnvFilter::try_new(&directives)
            .map_err(|error| UsageError(format!("RUST_LOG is not a log filter: {error}")))?,
        _ => EnvFilter::new(level(verbose)),
    };
    let layer = tracing_subscriber::fmt::layer().with_ansi(false).with_writer(writer.clone());
    tracing_subscriber::registry().with(other).with(filter).with(layer).try_init().ok();
    Ok(writer)
}

/// Returns the log filter for a verbosity. The target `epaxos` covers all packages of this program.
fn level(verbose: u8) -> &'static str {
    match verbose {
        0 => "warn,epaxos_server::net=info,epaxos_server::replica::transfer_log=info",
        1 => "warn,epaxos=debug",
        2 => "info,epaxos=trace",
        _ => "trace",
    }
}
