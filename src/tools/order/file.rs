//! Parses a committed log.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::Value;

use crate::tools::order::Committed;
use epaxos_files::fields::AnyCase;
use epaxos_observe::text::json_error::name_comment;
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::{Command, Key, Operation, Payload, RequestId};
use epaxos_protocol::terms::id::{InstanceId, ParseIdError, REPLICAS_MAX, ReplicaId};

/// An error in a committed log.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OrderError {
    /// The text is not valid JSON, or an object contains a field twice.
    #[error("the log is not a JSON array: {0}")]
    NotJson(String),
    /// The text is valid JSON, but not an array.
    #[error("the log is {0}; it must be an array of committed instances")]
    NotAnArray(&'static str),
    /// An entry of the array is invalid.
    #[error("{}: {mistake}", entry_name(*index, instance.as_deref()))]
    Entry {
        /// The position in the array, from 0.
        index: usize,
        /// The value of its `instance` field, if it has one.
        instance: Option<String>,
        /// The problem.
        mistake: Mistake,
    },
}

/// A problem with an entry.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Mistake {
    /// It is not an object with the expected fields.
    #[error("{0}")]
    Fields(String),
    /// Its instance name is invalid.
    #[error("{0}")]
    Instance(String),
    /// Its row belongs to no replica of the cluster.
    #[error("its replica does not exist; deps has {0} entries, one per replica")]
    Replica(usize),
    /// The log contains the instance twice. The value is the position of the first entry.
    #[error("the instance appears twice; entry {0} is the first")]
    Twice(usize),
    /// The length of the dependencies fits no cluster.
    #[error("deps has {0} entries; it must have one per replica, 1 to {REPLICAS_MAX}")]
    Length(usize),
    /// The length of the dependencies differs from that of the first entry.
    #[error("deps has {found} entries, but entry 0 has {expected}")]
    LengthDiffers {
        /// The length in this entry.
        found: usize,
        /// The length in the first entry.
        expected: usize,
    },
    /// A dependency is neither a slot nor -1.
    #[error("deps contains {0}; each entry must be a slot, or -1 for none")]
    Dependency(i64),
    /// The command is unknown.
    #[error(
        r#"the command must be {{"put":[KEY,VALUE]}}, {{"get":KEY}}, {{"del":KEY}}, an array of these, or "noop""#
    )]
    Command,
    /// A batch is empty.
    #[error(r#"the batch is empty; write "noop" for a no-op"#)]
    EmptyBatch,
    /// The words of a command are no operation.
    #[error("in \"words\", {0}")]
    Words(String),
}

/// Parses a log.
pub fn parse(text: &str) -> Result<Vec<Committed>, OrderError> {
    let entries = match serde_json::from_str::<Vec<AnyCase<RawEntry>>>(text) {
        Ok(entries) => entries,
        Err(error) => return Err(explain(text, &error)),
    };
    let mut log = Vec::with_capacity(entries.len());
    let expected = entries.first().map_or(0, |AnyCase(entry)| entry.deps.len());
    for (index, AnyCase(entry)) in entries.into_iter().enumerate() {
        let name = entry.instance.clone();
        let committed = check(entry, expected).map_err(|mistake| OrderError::Entry {
            index,
            instance: Some(name),
            mistake,
        })?;
        log.push(committed);
    }
    check_names(&log)?;
    Ok(log)
}

/// An entry of the JSON array.
#[derive(Deserialize)]
struct RawEntry {
    instance: String,
    seq: u64,
    deps: Vec<i64>,
    command: RawCommand,
}

/// The `command` field of an entry. `Other` accepts any other value, so that the error message can
/// list the valid ones.
#[derive(Deserialize)]
#[serde(untagged)]
enum RawCommand {
    Batch(Vec<RawOperation>),
    One(RawOperation),
    Word(String),
    Other(serde::de::IgnoredAny),
}

/// An operation in a `command` field.
#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum RawOperation {
    #[serde(alias = "Put", alias = "PUT")]
    Put(Key, Key),
    #[serde(alias = "Get", alias = "GET")]
    Get(OneKey),
    #[serde(alias = "Del", alias = "DEL")]
    Del(OneKey),
    /// Any operation, as the words of a script.
    #[serde(alias = "Words", alias = "WORDS")]
    Words(Vec<Key>),
}

/// A key, plain or as an array with one element.
#[derive(Deserialize)]
#[serde(untagged)]
enum OneKey {
    Plain(Key),
    Listed([Key; 1]),
}

impl From<OneKey> for Key {
    fn from(key: OneKey) -> Self {
        match key {
            OneKey::Plain(key) | OneKey::Listed([key]) => key,
        }
    }
}

impl TryFrom<RawOperation> for Operation {
    type Error = Mistake;

    fn try_from(operation: RawOperation) -> Result<Self, Mistake> {
        Ok(match operation {
            RawOperation::Put(key, value) => Self::Put(key, value.as_bytes().into()),
            RawOperation::Get(key) => Self::Get(key.into()),
            RawOperation::Del(key) => Self::Delete(key.into()),
            RawOperation::Words(words) => {
                let words: Vec<_> = words.iter().map(Key::as_str).collect();
                Self::from_words(&words).map_err(|error| Mistake::Words(error.to_string()))?
            }
        })
    }
}

/// Converts an entry to a committed instance of a cluster of `expected` replicas.
fn check(entry: RawEntry, expected: usize) -> Result<Committed, Mistake> {
    let instance: InstanceId = entry
        .instance
        .parse()
        .map_err(|error: ParseIdError| Mistake::Instance(error.to_string()))?;
    let found = entry.deps.len();
    if !(1..=REPLICAS_MAX).contains(&found) {
        return Err(Mistake::Length(found));
    }
    if found != expected {
        return Err(Mistake::LengthDiffers { found, expected });
    }
    if instance.replica.index() >= expected {
        return Err(Mistake::Replica(expected));
    }
    if let Some(bad) = entry.deps.iter().find(|slot| **slot < -1 || **slot == i64::MAX) {
        return Err(Mistake::Dependency(*bad));
    }
    let deps = Dependencies::from_vector(&entry.deps).expect("length and entries are checked");
    let payload = payload(entry.command, instance.replica)?;
    Ok(Committed { instance, attributes: Attributes { seq: entry.seq, deps }, payload })
}

/// Converts the `command` field of an instance of `leader` to a payload.
fn payload(command: RawCommand, leader: ReplicaId) -> Result<Payload, Mistake> {
    let operations = match command {
        RawCommand::Word(word) if ["noop", "no-op"].contains(&word.as_str()) => {
            return Ok(Payload::Noop);
        }
        RawCommand::Word(_) | RawCommand::Other(_) => return Err(Mistake::Command),
        RawCommand::Batch(batch) if batch.is_empty() => return Err(Mistake::EmptyBatch),
        RawCommand::Batch(batch) => batch,
        RawCommand::One(operation) => vec![operation],
    };
    // The log does not name the clients, and the order does not depend on them.
    let request = RequestId::anonymous(leader, 0);
    let command = |operation: RawOperation| {
        Ok(Command { request: request.clone(), operation: operation.try_into()? })
    };
    operations.into_iter().map(command).collect::<Result<_, _>>().map(Payload::Commands)
}

/// Rejects a log that contains an instance twice.
fn check_names(log: &[Committed]) -> Result<(), OrderError> {
    let mut seen = BTreeSet::new();
    for (index, entry) in log.iter().enumerate() {
        if !seen.insert(entry.instance) {
            let first = log.iter().position(|other| other.instance == entry.instance);
            let instance = Some(entry.instance.to_string());
            let mistake = Mistake::Twice(first.expect("what was seen is in the log"));
            return Err(OrderError::Entry { index, instance, mistake });
        }
    }
    Ok(())
}

/// Finds the first problem in a text that does not parse as a log. Parses the text a second time,
/// entry by entry. The first parse stays fast for valid logs.
fn explain(text: &str, error: &serde_json::Error) -> OrderError {
    let entries = match serde_json::from_str::<Value>(text) {
        Ok(Value::Array(entries)) => entries,
        Ok(other) => return OrderError::NotAnArray(kind(&other)),
        Err(error) => return OrderError::NotJson(name_comment(error, text).to_string()),
    };
    for (index, entry) in entries.into_iter().enumerate() {
        let mut fields = entry.as_object().into_iter().flatten();
        let named = fields.find(|(name, _)| name.eq_ignore_ascii_case("instance"));
        let name = named.and_then(|(_, value)| value.as_str()).map(str::to_owned);
        if let Some(mistake) = field_mistake(entry) {
            return OrderError::Entry { index, instance: name, mistake };
        }
    }
    // A `Value` keeps only the last of duplicate fields, so the loop cannot find them.
    OrderError::NotJson(error.to_string())
}

/// Returns the problem of a value that is not an entry, or `None` for an entry.
fn field_mistake(entry: Value) -> Option<Mistake> {
    if !entry.is_object() {
        let mistake = format!("it is {}; it must be an object", kind(&entry));
        return Some(Mistake::Fields(mistake));
    }
    let error = serde_json::from_value::<AnyCase<RawEntry>>(entry).err()?;
    Some(Mistake::Fields(error.to_string()))
}

/// Returns the name of an entry for messages: its position, and its instance if present.
fn entry_name(index: usize, instance: Option<&str>) -> String {
    match instance {
        Some(instance) => format!("entry {index} ({instance})"),
        None => format!("entry {index}"),
    }
}

/// Returns the JSON type of a value, with an article.
fn kind(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "an array",
        Value::Object(_) => "an object",
    }
}
