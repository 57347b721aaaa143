//! Keeps `grade` from writing to a running cluster that has keys of its own.

use std::time::Duration;

use anyhow::bail;

use crate::cli::error::UsageError;
use crate::cli::resources;
use epaxos_grade::Setup;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_server::client::status::ask_members;
use epaxos_server::net::client::CallError;
use epaxos_server::net::service::diagnostics::Diagnosis;

/// Fails unless the running replicas show that they store no keys which a lesson could overwrite.
pub(super) fn check_nothing_stored(setup: &Setup) -> anyhow::Result<()> {
    let endpoints: Vec<_> = setup.endpoints.iter().map(ToString::to_string).collect();
    let runtime = resources::runtime_here(resources::client_files(2 * endpoints.len()))?;
    let answers =
        runtime.block_on(ask_members(&endpoints, setup.credentials.as_ref(), STATUS_TIMEOUT));
    // A name lookup may outlast the time limit.
    runtime.shutdown_background();
    for (id, (address, answer)) in ReplicaId::all(REPLICAS_MAX).zip(answers) {
        let why = match answer {
            // Another implementation lacks the service, and gRPC says so.
            Ok(Diagnosis { durable: Some(false), .. }) | Err(CallError::Rejected(_)) => continue,
            Ok(Diagnosis { figures: Some(figures), .. }) if figures.keys == 0 => continue,
            Ok(Diagnosis { figures: Some(_), .. }) => bail!(UsageError(STORES_KEYS.to_owned())),
            Ok(_) => "it is too busy to count".to_owned(),
            Err(error) => error.to_string(),
        };
        bail!(
            "{id} at {address} has not said whether it stores keys, which a lesson could overwrite: {why}"
        );
    }
    Ok(())
}

const STORES_KEYS: &str = "the running cluster stores keys, which a lesson could overwrite; grade an empty cluster, or \
                           one with --in-memory";

/// How long a running replica may take to say what it stores.
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);
