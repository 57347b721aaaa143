//! Removes the keys of a benchmark from a cluster that outlasts it.

use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use tokio::time::timeout;

use crate::bench::load::Load;
use epaxos_protocol::terms::command::{Command, Listing, Operation, Outcome, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::client::Connection;

/// Deletes all keys with the prefix of the load, at the first replica that can.
pub(crate) async fn remove_keys(load: &Load, endpoints: &[String]) -> anyhow::Result<()> {
    let prefix = &load.workload.prefix;
    // Without a prefix, the cluster ends with the benchmark.
    if prefix.is_empty() {
        return Ok(());
    }
    let mut failure = anyhow!("no replica has a valid address");
    for endpoint in endpoints {
        let Some(replica) = Connection::new(endpoint, load.credentials.as_ref()) else { continue };
        match remove_at(&replica, prefix).await {
            Ok(()) => return Ok(()),
            Err(error) => failure = error.context(endpoint.clone()),
        }
    }
    Err(failure.context(format!("the keys that begin with {prefix} may remain in the store")))
}

async fn remove_at(replica: &Connection, prefix: &str) -> anyhow::Result<()> {
    // A delete with a name would leave a deduplication record for each key.
    let anonymous =
        |operation| Command { request: RequestId::anonymous(ReplicaId(0), 0), operation };
    let list = anonymous(Operation::List(Listing::of(prefix).into()));
    loop {
        let listed =
            timeout(ANSWER_TIMEOUT, replica.propose(&list)).await.context("no answer")??;
        let Outcome::Listed(page) = listed else { bail!("the answer to a list is {listed}") };
        if page.entries.is_empty() {
            return Ok(());
        }
        let deletes = page.entries.iter().map(|(key, _)| anonymous(Operation::delete(key)));
        let deletes: Vec<_> = deletes.collect();
        timeout(ANSWER_TIMEOUT, replica.propose_batch(&deletes)).await.context("no answer")??;
    }
}

/// How long a replica may take for one page, before the next one is asked.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
