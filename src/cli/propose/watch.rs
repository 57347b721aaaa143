//! `propose watch`: prints the keys with a prefix, and then their changes.

use std::io::Write;
use std::time::Duration;

use anyhow::bail;
use futures::TryStreamExt;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use crate::cli::arguments::propose::ProposeArguments;
use crate::cli::error::conflict;
use crate::cli::output::{print, reader_has_left};
use crate::cli::propose::answer::{Form, entry};
use epaxos_files::streams;
use epaxos_protocol::node::{ResetReason, WatchUpdate};
use epaxos_protocol::terms::command::{Value, text};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::client::{ClientError, find_members};
use epaxos_server::net::client::{CallError, Updates, WatchConnection};
use epaxos_server::security::credentials::Credentials;

/// A replica that may serve the watch.
struct Candidate<'a> {
    id: ReplicaId,
    endpoint: &'a str,
    connection: WatchConnection,
}

/// Prints the updates of a watch until it fails, or nobody reads them. Without `--at`, continues at another
/// replica.
pub(crate) async fn run(
    arguments: &ProposeArguments,
    prefix: &str,
    endpoints: &[String],
    credentials: Option<&Credentials>,
    form: Form,
) -> anyhow::Result<()> {
    tokio::select! {
        biased;
        end = follow(arguments, prefix, endpoints, credentials, form) => end,
        () = reader_has_left() => Ok(()),
    }
}

async fn follow(
    arguments: &ProposeArguments,
    prefix: &str,
    endpoints: &[String],
    credentials: Option<&Credentials>,
    form: Form,
) -> anyhow::Result<()> {
    anyhow::ensure!(!arguments.round_robin, conflict("watch", "--round-robin"));
    anyhow::ensure!(arguments.count == 1, conflict("watch", "--count"));
    anyhow::ensure!(arguments.request.is_none(), conflict("watch", "--as"));
    let (mut endpoints, mut first) = (endpoints.to_vec(), 0);
    loop {
        let strangers;
        (endpoints, strangers) = find_members(&endpoints, credentials).await;
        let mut candidates = Vec::new();
        let all = ReplicaId::all(endpoints.len()).zip(&endpoints);
        for (id, endpoint) in all.cycle().skip(first).take(endpoints.len()) {
            if arguments.at.is_none_or(|at| at == id.0) && !strangers.contains(id) {
                let connection = WatchConnection::new(endpoint, credentials);
                let connection =
                    connection.ok_or_else(|| ClientError::Endpoint(endpoint.clone()))?;
                candidates.push(Candidate { id, endpoint, connection });
            }
        }
        if let Some(id) = arguments.at.filter(|_| candidates.is_empty()) {
            bail!(ClientError::NoMember(ReplicaId(id)));
        }
        let (index, mut stream) = open(&candidates, prefix, arguments.timeout).await?;
        let id = candidates[index].id;
        let why = loop {
            match stream.try_next().await {
                Ok(Some(update)) => print(&lines(id, &update, form == Form::Json))?,
                Ok(None) => break CallError::InvalidAnswer,
                Err(error) => break error,
            }
        };
        let ended = format!("the watch at {id} has ended: {why}");
        if arguments.at.is_some() {
            bail!(ended);
        }
        writeln!(streams::stderr(), "epaxos-tui: {ended}; the state follows again").ok();
        first = id.index() + 1;
        sleep(RETRY).await;
    }
}

/// Asks the replicas in turn, until one begins the watch, all reject it, or the time limit ends. Returns the index
/// of that replica, and its stream.
async fn open(
    candidates: &[Candidate<'_>],
    prefix: &str,
    limit: Duration,
) -> Result<(usize, Updates), ClientError> {
    let deadline = Instant::now() + limit;
    let share = limit / u32::try_from(candidates.len()).unwrap_or(u32::MAX);
    loop {
        let (mut errors, mut may_pass) = (Vec::new(), false);
        for (index, Candidate { endpoint, connection, .. }) in candidates.iter().enumerate() {
            let (endpoint, result) =
                (String::from(*endpoint), timeout(share, connection.watch(prefix)).await);
            may_pass |=
                !matches!(result, Ok(Err(CallError::Rejected(_) | CallError::Untrusted(_))));
            errors.push(match result {
                Ok(Ok(stream)) => return Ok((index, stream)),
                Ok(Err(source)) => ClientError::Call { endpoint, source },
                Err(_) => ClientError::TimedOut { endpoint, after: share },
            });
        }
        if !may_pass || Instant::now() + RETRY >= deadline {
            return Err(if errors.len() == 1 {
                errors.remove(0)
            } else {
                ClientError::NoReplica(errors)
            });
        }
        sleep(RETRY).await;
    }
}

/// Returns the lines for an update from the replica `id`.
fn lines(id: ReplicaId, update: &WatchUpdate, is_json: bool) -> String {
    match update {
        WatchUpdate::Reset(reason) => {
            let reason = match reason {
                ResetReason::Start => "start",
                ResetReason::Snapshot => "snapshot",
                ResetReason::SlowClient => "slow-client",
            };
            let object = json!({"event": "reset", "replica": id.to_string(), "reason": reason});
            if is_json { format!("{object}\n") } else { format!("reset\t{id}\t{reason}\n") }
        }
        WatchUpdate::State(entries) => {
            entries.iter().map(|(key, value)| line("state", key, Some(value), is_json)).collect()
        }
        WatchUpdate::Current if is_json => format!("{}\n", json!({"event": "current"})),
        WatchUpdate::Current => "current\n".to_owned(),
        WatchUpdate::Changes(changes) => {
            changes.iter().map(|it| line("put", &it.key, it.value.as_ref(), is_json)).collect()
        }
    }
}

/// Returns the line for the content of a key. `event` names it unless it is a deletion.
fn line(event: &str, key: &str, value: Option<&Value>, is_json: bool) -> String {
    let event = if value.is_some() { event } else { "del" };
    if is_json {
        let mut object = entry(key, value);
        object["event"] = event.into();
        return format!("{object}\n");
    }
    let value = value.map(|value| format!("\t{}", text(value))).unwrap_or_default();
    format!("{event}\t{}{value}\n", text(key.as_bytes()))
}

/// The delay before another attempt.
const RETRY: Duration = Duration::from_millis(100);
