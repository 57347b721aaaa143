//! The answers of `propose`, as text, as JSON and as an exit status.

use anyhow::{anyhow, bail, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value as Json, json};

use crate::cli::error::ComparisonFailed;
use crate::cli::output::{print, print_bytes};
use epaxos_observe::text::count::{counted, size};
use epaxos_protocol::terms::command::shown::quoted;
use epaxos_protocol::terms::command::{
    ANSWER_BYTES_MAX, Command, Operation, Outcome, Page, Transaction, TransactionResult, Value,
    text,
};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::client::CallError;

/// The form of the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// Lines for a reader.
    Text,
    /// Like `Text`, but a put shows only the length of its value.
    Length,
    /// One JSON object per line.
    Json,
    /// The bytes of a value.
    Raw,
}

/// The answer of a replica to a command.
#[derive(Debug)]
pub(crate) struct Answer {
    pub replica: ReplicaId,
    pub command: Command,
    pub outcome: Outcome,
    /// A number that would do, if the outcome is unknown.
    pub next_number: Option<u64>,
}

impl Answer {
    /// Prints the answer. Fails if the key of a get has no value, a comparison fails, or the outcome
    /// is unknown or incomplete.
    pub(crate) fn report(&self, form: Form) -> anyhow::Result<()> {
        let (id, key) = (self.replica, self.command.operation.key().as_str());
        let name = quoted(key);
        let (lines, mut object, verdict) = match (&self.command.operation, &self.outcome) {
            (_, Outcome::Unknown) => bail!(
                "{id} cannot tell whether the request took effect; read the keys that it writes, \
                 and repeat it if necessary{}",
                self.next_number.map(|it| format!(", under the number {it}")).unwrap_or_default()
            ),
            (Operation::Put(_, value), Outcome::Written) => {
                let shown = if form == Form::Length { length(value) } else { quoted(value) };
                (format!("wrote {name}: {shown} to {id}\n"), json!({"key": key}), Ok(()))
            }
            (Operation::Delete(_), Outcome::Written) => {
                (format!("deleted {name} at {id}\n"), json!({"key": key}), Ok(()))
            }
            (Operation::Get(_), Outcome::Found(value)) if form == Form::Raw => {
                return Ok(print_bytes(value)?);
            }
            (Operation::Get(_), Outcome::Found(value)) => {
                let line = format!("read {name}: {} from {id}\n", quoted(value));
                (line, entry(key, Some(value)), Ok(()))
            }
            (Operation::Get(_), Outcome::NotFound) => {
                (String::new(), entry(key, None), Err(anyhow!("{id} has no value for {name}")))
            }
            (Operation::Transaction(transaction), Outcome::Transacted(result)) => {
                let (lines, verdict) = transaction_text(id, transaction, result);
                let verdict = check_complete(result).and(verdict.map_err(Into::into));
                (lines, transaction_json(result), verdict)
            }
            _ => return Err(CallError::InvalidAnswer.into()),
        };
        object["replica"] = id.to_string().into();
        object["request"] = format!("{:#}", self.command.request).into();
        let printed = print(&if form == Form::Json { format!("{object}\n") } else { lines });
        // A closed pipe must not hide a failed comparison.
        verdict.and(printed.map_err(Into::into))
    }
}

/// Fails if an answer lacks a value that the transaction has read.
fn check_complete(result: &TransactionResult) -> anyhow::Result<()> {
    let omitted = result.reads.iter().filter(|(_, read)| *read == Outcome::Unknown);
    let keys: Vec<_> = omitted.map(|(key, _)| quoted(key.as_bytes())).collect();
    let branch = if result.succeeded { "then" } else { "else" };
    ensure!(
        keys.is_empty(),
        "the transaction has executed its branch '{branch}', but the answer lacks the value of {}; \
         an answer can have {} of values, and one to a retry only small ones",
        keys.join(", "),
        size(ANSWER_BYTES_MAX as u64)
    );
    Ok(())
}

/// Returns the lines for the result of a transaction, and whether it has succeeded.
fn transaction_text(
    id: ReplicaId,
    transaction: &Transaction,
    result: &TransactionResult,
) -> (String, Result<(), ComparisonFailed>) {
    let Some((key, expected, new)) = transaction.as_swap() else {
        let reads = result.reads.iter().map(|(key, outcome)| match outcome {
            Outcome::Found(value) => line(key, &text(value)),
            Outcome::NotFound => line(key, "(none)"),
            _ => line(key, "(omitted)"),
        });
        let reads: String = reads.collect();
        return if result.succeeded {
            (format!("succeeded at {id}\n{reads}"), Ok(()))
        } else {
            let why = ComparisonFailed(format!("a condition is false at {id}"));
            (format!("failed at {id}\n{reads}"), Err(why))
        };
    };
    let name = quoted(key.as_bytes());
    let why = match (result.succeeded, expected, new) {
        (true, _, Some(new)) => {
            return (format!("wrote {name}: {} to {id}\n", quoted(new)), Ok(()));
        }
        (true, _, None) => return (format!("deleted {name} at {id}\n"), Ok(())),
        (false, Some(expected), _) => format!("does not have the value {}", quoted(expected)),
        (false, None, _) => "already has a value".to_owned(),
    };
    (String::new(), Err(ComparisonFailed(format!("{name} {why} at {id}"))))
}

fn transaction_json(result: &TransactionResult) -> Json {
    let reads = result.reads.iter().map(|(key, outcome)| match outcome {
        Outcome::Unknown => json!({"key": key.as_str(), "omitted": true}),
        _ => entry(key, outcome.value()),
    });
    json!({"succeeded": result.succeeded, "reads": reads.collect::<Vec<_>>()})
}

/// Returns one line for each key of a page.
pub(crate) fn page_text(page: &Page, form: Form) -> String {
    let lines = page.entries.iter().map(|(key, value)| match form {
        Form::Json => format!("{}\n", entry(key, Some(value))),
        _ => line(key, &text(value)),
    });
    lines.collect()
}

/// Returns a key with its content. As in a recording, a value that is not UTF-8 is `bytes` in Base64.
pub(crate) fn entry(key: &str, value: Option<&Value>) -> Json {
    match value.map(|value| str::from_utf8(value).map_err(|_| STANDARD.encode(value))).transpose() {
        Ok(value) => json!({"key": key, "value": value}),
        Err(bytes) => json!({"key": key, "bytes": bytes}),
    }
}

fn line(key: &str, content: &str) -> String {
    format!("{}\t{content}\n", text(key.as_bytes()))
}

fn length(value: &[u8]) -> String {
    counted(value.len(), "byte")
}
