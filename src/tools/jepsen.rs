//! Reads the histories of registers that Jepsen and Maelstrom record, in EDN or JSON.

use std::collections::BTreeMap;

use clojure_reader::edn::{self, Edn};
use serde_json::Value;

use epaxos_core::check::client_history::{ClientCall, ClientHistory};
use epaxos_core::check::linearization::Call;
use epaxos_protocol::command::{Operation, Outcome, RequestId};
use epaxos_protocol::id::ReplicaId;

/// Returns whether a file that begins with these bytes is such a history, and not a trace.
pub fn is_history(start: &[u8]) -> bool {
    let start = String::from_utf8_lossy(start);
    !start.contains("\"event\"") && (start.contains(":process") || start.contains("\"process\""))
}

/// Reads a history: a sequence of entries, or one list of them.
pub fn read(text: &str) -> Result<ClientHistory, String> {
    let entries = values(text)?.into_iter().flat_map(|value| match value {
        Value::Array(entries) => entries,
        entry => vec![entry],
    });
    let (mut history, mut open) = (ClientHistory::default(), BTreeMap::new());
    for (entry, time) in entries.zip(0..) {
        add(&mut history, &mut open, &entry, time)
            .map_err(|reason| format!("entry {time}: {reason}"))?;
    }
    history.calls.extend(open.into_values());
    history.calls.sort_by_key(|call| call.call.asked);
    if history.calls.is_empty() {
        return Err("the history contains no operation, so nothing to check".to_owned());
    }
    Ok(history)
}

fn values(text: &str) -> Result<Vec<Value>, String> {
    if text.split_once('{').is_some_and(|(_, rest)| rest.trim_start().starts_with('"')) {
        let values = serde_json::Deserializer::from_str(text).into_iter();
        return values.collect::<Result<_, _>>().map_err(|error| format!("invalid JSON: {error}"));
    }
    let (mut rest, mut values) = (text, Vec::new());
    while !rest.lines().map(str::trim).all(|line| line.is_empty() || line.starts_with(';')) {
        let (value, after) = edn::read(rest).map_err(|error| {
            let line =
                text[..text.len() - rest.len()].matches('\n').count() + error.line.unwrap_or(1);
            format!("invalid EDN at line {line}: {:?}", error.code)
        })?;
        values.push(to_json(&value, 0).ok_or("the EDN is nested too deeply")?);
        rest = after;
    }
    Ok(values)
}

fn to_json(value: &Edn, depth: usize) -> Option<Value> {
    let inner = |value| if depth < DEPTH_MAX { to_json(value, depth + 1) } else { None };
    match value {
        Edn::Vector(items) | Edn::List(items) => items.iter().map(inner).collect(),
        Edn::Set(items) => items.iter().map(inner).collect(),
        Edn::Map(fields) => {
            fields.iter().map(|(name, value)| Some((word(&inner(name)?), inner(value)?))).collect()
        }
        Edn::Tagged(_, value) => inner(value),
        Edn::Key(text) | Edn::Str(text) => Some(Value::from(&**text)),
        Edn::Int(number) => Some((*number).into()),
        Edn::Nil => Some(Value::Null),
        other => Some(other.to_string().into()),
    }
}

fn word(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Adds an entry. `open` has the call that each process waits for.
fn add(
    history: &mut ClientHistory,
    open: &mut BTreeMap<u64, ClientCall>,
    entry: &Value,
    time: u64,
) -> Result<(), String> {
    if entry["process"] == "nemesis" {
        history.faults.push((time, word(&entry["f"])));
        return Ok(());
    }
    let process = entry["process"].as_u64().ok_or("process must be a number or nemesis")?;
    let kind = word(&entry["type"]);
    match (kind.as_str(), open.remove(&process)) {
        ("invoke", None) => _ = open.insert(process, invocation(entry, process, time)?),
        ("invoke", Some(_)) => return Err(format!("process {process} has an open operation")),
        ("ok", Some(mut open)) => {
            let is_write = open.call.operation.is_write();
            let outcome = if is_write { Outcome::Written } else { content(key_and_value(entry).1) };
            open.call.answer = Some((time, outcome));
            history.calls.push(open);
        }
        ("info", Some(unanswered)) => history.calls.push(unanswered),
        ("fail", Some(_)) => {}
        ("ok" | "info" | "fail", None) => {
            return Err(format!("process {process} has invoked nothing"));
        }
        _ => return Err(format!("type must be invoke, ok, fail or info, not {kind}")),
    }
    Ok(())
}

fn invocation(entry: &Value, process: u64, asked: u64) -> Result<ClientCall, String> {
    let (key, value) = key_and_value(entry);
    let write = |value: &Value| match value {
        Value::Null => Operation::delete(&key),
        value => Operation::put(&key, &word(value)),
    };
    let (operation, condition) = match (word(&entry["f"]).as_str(), pair(value)) {
        ("read" | "get", _) => (Operation::get(&key), None),
        ("write" | "put", _) => (write(value), None),
        ("delete", _) => (Operation::delete(&key), None),
        ("cas", Some([old, new])) => (write(new), Some(content(old))),
        ("cas", None) => return Err("cas needs an old and a new value".to_owned()),
        (other, _) => {
            return Err(format!("f must be read, get, write, put, delete or cas, not {other}"));
        }
    };
    Ok(ClientCall {
        request: RequestId::named(&format!("p{process}"), asked),
        // By default, Jepsen assigns its processes to five nodes in turn.
        replica: ReplicaId((process % 5) as u8),
        call: Call { operation, asked, answer: None, hint: usize::try_from(asked).unwrap_or(0) },
        condition,
    })
}

/// With several registers, an entry has a field `key`, or its value is a pair of key and value.
fn key_and_value(entry: &Value) -> (String, &Value) {
    match (entry.get("key"), pair(&entry["value"])) {
        (Some(key), _) => (word(key), &entry["value"]),
        (None, Some([key, value])) if entry["f"] != "cas" || value.is_array() => (word(key), value),
        _ => ("x".to_owned(), &entry["value"]),
    }
}

fn pair(value: &Value) -> Option<&[Value; 2]> {
    value.as_array()?.as_slice().try_into().ok()
}

fn content(value: &Value) -> Outcome {
    if value.is_null() {
        Outcome::NotFound
    } else {
        Outcome::Found(word(value).into_bytes().into())
    }
}

/// The deepest nesting of values. It bounds the stack.
const DEPTH_MAX: usize = 64;
