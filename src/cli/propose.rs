//! `epaxos-tui propose`: sends an operation to a running cluster.

use std::path::Path;
use std::time::SystemTime;

use crate::cli::arguments::OperationArguments;
use crate::cli::arguments::tls::TlsArguments;
use crate::cli::cluster_options::{check_listed, read_config};
use crate::cli::output::print;
use crate::cli::resources;
use crate::node::client::{ClientError, NamedClient};
use epaxos_protocol::command::Outcome;

/// The replicas that receive the operation.
#[derive(Clone, Copy, Debug)]
pub enum Recipient {
    /// Always this replica.
    One(u8),
    /// Each replica in turn.
    RoundRobin,
}

/// Sends an operation `count` times, and prints each answer.
pub fn run(
    config: &Path,
    replicas: Option<usize>,
    recipient: Recipient,
    count: u32,
    tls: &TlsArguments,
    operation: &OperationArguments,
) -> anyhow::Result<()> {
    let credentials = tls.credentials()?;
    let config = read_config(config, replicas)?;
    if let Recipient::One(id) = recipient {
        check_listed(&config, id)?;
    }
    let endpoints = config.addresses();
    let runtime = resources::runtime_here(resources::client_files(endpoints.len()))?;
    let now = micros_since_1970();
    let identity = format!("propose-{}-{now}", std::process::id());
    runtime.block_on(async {
        let clients: Vec<_> = endpoints
            .iter()
            .enumerate()
            // Each client numbers its requests itself, so each needs its own identity.
            .map(|(id, endpoint)| {
                let identity = format!("{identity}-{id}");
                let client = NamedClient::connect_with(endpoint, &identity, credentials.as_ref())?;
                Ok::<_, ClientError>(client.numbering_from(now).telling_deadline())
            })
            .collect::<Result<_, _>>()?;
        for attempt in 0..count as usize {
            let id = match recipient {
                Recipient::One(id) => usize::from(id),
                Recipient::RoundRobin => attempt % clients.len(),
            };
            let outcome = clients[id].propose(operation.operation()).await?;
            print(&answer_text(operation, &outcome, id)?)?;
        }
        Ok(())
    })
}

/// Returns the line to print for an answer. Fails if the key has no value or the outcome is
/// unknown.
fn answer_text(
    operation: &OperationArguments,
    outcome: &Outcome,
    id: usize,
) -> anyhow::Result<String> {
    Ok(match (operation, outcome) {
        (_, Outcome::Unknown) => anyhow::bail!(
            "R{id} cannot tell whether the request took effect; read the key, and repeat the write \
             if necessary"
        ),
        (OperationArguments::Put { key, value }, _) => {
            format!("wrote {key:?}: {value:?} to R{id}\n")
        }
        (OperationArguments::Del { key }, _) => format!("deleted {key:?} at R{id}\n"),
        (OperationArguments::Get { key }, Outcome::Found(value)) => {
            format!("read {key:?}: {:?} from R{id}\n", String::from_utf8_lossy(value))
        }
        (OperationArguments::Get { key }, _) => {
            anyhow::bail!("R{id} has no value for {key:?}")
        }
    })
}

/// Returns the time in microseconds. It makes the client identity unique: a second process with the
/// same identity and the same request numbers would seem to repeat the requests of the first. The
/// request numbers start at this value too, because a replica that has forgotten many clients
/// treats low numbers as possibly used.
#[expect(clippy::disallowed_methods, reason = "for unique identities, not for the protocol")]
fn micros_since_1970() -> u64 {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    u64::try_from(now.as_micros()).unwrap_or(u64::MAX)
}
