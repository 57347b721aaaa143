//! `epaxos-tui status`: prints the health of each replica of a running cluster.

use indicatif::BinaryBytes;
use serde_json::json;

use crate::cli::arguments::status::StatusArguments;
use crate::cli::cluster_options::read_config;
use crate::cli::error::Degraded;
use crate::cli::output::{print, table, warn_about};
use crate::cli::resources;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::client::status::ask_members;
use epaxos_server::net::client::CallError;
use epaxos_server::net::service::diagnostics::{Diagnosis, Figures};
use epaxos_server::net::service::health::Health;

/// Asks all replicas at once, and prints a line for each. Fails unless all are ready.
pub(crate) fn run(arguments: &StatusArguments) -> anyhow::Result<()> {
    let credentials = arguments.tls.credentials()?;
    let endpoints = read_config(&arguments.config, arguments.first.replicas)?.addresses();
    let runtime = resources::runtime_here(resources::client_files(2 * endpoints.len()))?;
    let answers =
        runtime.block_on(ask_members(&endpoints, credentials.as_ref(), arguments.timeout));
    if answers.iter().map(|(address, _)| address).ne(&endpoints) {
        warn_about(&arguments.config, &["the members have changed; these are the present ones"]);
    }
    let ids = ReplicaId::all(answers.len());
    let rows: Vec<_> =
        ids.zip(answers).map(|(id, (at, answer))| Row::new(id, at, answer)).collect();
    // A name lookup may outlast the time limit.
    runtime.shutdown_background();
    let text = if arguments.json {
        rows.iter().map(Row::to_json).collect()
    } else {
        table(HEADINGS, rows.iter().map(Row::cells))
    };
    let printed = print(&text);
    let (ready, all) = (rows.iter().filter(|row| row.reason.is_none()).count(), rows.len());
    anyhow::ensure!(ready > all / 2, "no majority is ready, only {ready} of {all} replicas");
    anyhow::ensure!(ready == all, Degraded { ready, all });
    Ok(printed?)
}

/// The state of one replica.
struct Row {
    id: ReplicaId,
    address: String,
    health: &'static str,
    /// Why the replica is not ready.
    reason: Option<String>,
    version: Option<String>,
    figures: Option<Figures>,
    storage: Option<&'static str>,
}

impl Row {
    fn new(id: ReplicaId, address: String, answer: Result<Diagnosis, CallError>) -> Self {
        let (health, reason) = match answer.as_ref().map(|it| &it.health) {
            Ok(Health::Ready) => ("ready", None),
            Ok(Health::Unready(reason)) => ("unready", Some(reason.to_string())),
            Ok(Health::Failed(reason)) => ("failed", Some(reason.to_string())),
            Err(reason) => ("unreachable", Some(reason.to_string())),
        };
        let durable = answer.as_ref().ok().and_then(|diagnosis| diagnosis.durable);
        let storage = durable.map(|durable| if durable { "disk" } else { "memory" });
        let (version, figures) =
            answer.map(|it| (Some(it.version), it.figures)).unwrap_or_default();
        Self { id, address, health, reason, version, figures, storage }
    }

    fn to_json(&self) -> String {
        let object = json!({
            "replica": self.id.to_string(),
            "address": self.address,
            "health": self.health,
            "reason": self.reason,
            "version": self.version,
            "lag": self.figures.map(|it| it.lag),
            "keys": self.figures.map(|it| it.keys),
            "bytes": self.figures.map(|it| it.bytes),
            "storage": self.storage,
        });
        format!("{object}\n")
    }

    fn cells(&self) -> [String; HEADINGS.len()] {
        let known = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
        [
            self.id.to_string(),
            self.address.clone(),
            self.health.to_owned(),
            known(self.version.clone()),
            known(self.figures.map(|it| it.lag.to_string())),
            known(self.figures.map(|it| it.keys.to_string())),
            known(self.figures.map(|it| BinaryBytes(it.bytes).to_string())),
            known(self.storage.map(str::to_owned)),
            self.reason.clone().unwrap_or_default(),
        ]
    }
}

const HEADINGS: [&str; 9] =
    ["replica", "address", "health", "version", "lag", "keys", "size", "storage", "reason"];
