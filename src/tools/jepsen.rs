//! Reads the histories of registers that Jepsen and Maelstrom record: EDN, JSON, or a log.

mod datum;
mod entries;
mod form;
mod model;

use std::collections::BTreeMap;

use crate::tools::jepsen::datum::{Datum, read_edn};
use crate::tools::jepsen::entries::Entry;
use crate::tools::jepsen::form::{Form, without_title};
use epaxos_analysis::check::client_history::{ClientCall, ClientHistory};
use epaxos_analysis::check::linearization::Call;
use epaxos_protocol::terms::command::{Operation, Outcome, RequestId, Value};
use epaxos_protocol::terms::id::ReplicaId;

/// Returns whether a file that begins with these bytes is such a history, and not a trace.
pub fn is_history(start: &[u8]) -> bool {
    let start = String::from_utf8_lossy(start);
    match Form::of(&start) {
        Form::Json => {
            // These words may also be keys or values. The first line of a trace has none.
            let first = without_title(&start).lines().next().unwrap_or_default();
            (start.contains("\"process\"") || start.contains("\"invoke\""))
                && (!first.contains("\"event\"") || first.contains("\"process\":"))
        }
        Form::Edn | Form::Log => true,
        Form::Other => start.contains(":process") || start.contains("jepsen."),
    }
}

/// Returns whether a file that begins with these bytes has comments, and after them no object of JSON or EDN.
pub(crate) fn is_titled_text(start: &[u8]) -> bool {
    let start = String::from_utf8_lossy(start);
    without_title(&start) != start.trim_start() && Form::of(&start) == Form::Other
}

/// Reads a history of registers that are empty at first.
pub fn read(text: &str) -> Result<ClientHistory, String> {
    read_from(text, None).map(Option::unwrap_or_default)
}

/// Reads a history of registers that have the value `initial` at first. Returns `None` if no entry is of a client.
pub(crate) fn read_from(
    text: &str,
    initial: Option<&Value>,
) -> Result<Option<ClientHistory>, String> {
    let entries = entries::read(text)?;
    if entries.is_empty() {
        return Err("the history contains no operation, so nothing to check".to_owned());
    }
    let of_clients: Vec<_> = entries.iter().filter(|entry| entry.process.is_some()).collect();
    if of_clients.is_empty() {
        return Ok(None);
    }
    model::ensure_registers(&of_clients, initial.is_some())?;
    let mut reader =
        Reader { has_keys_in_values: model::has_keys_in_values(&of_clients), ..Reader::default() };
    for (entry, time) in entries.iter().zip(0..) {
        reader.add(entry, time).map_err(|reason| format!("{}: {reason}", entry.place))?;
    }
    let Reader { mut history, open, .. } = reader;
    history.calls.extend(open.into_values().map(|(call, _)| call));
    history.calls.sort_by_key(|call| call.call.asked);
    Ok(Some(history))
}

/// Reads one value of a register, in EDN or JSON. A bare word is a string. `None` for `nil`.
pub(crate) fn value(text: &str) -> Result<Option<Value>, String> {
    let values = match serde_json::from_str(text) {
        Ok(json @ (serde_json::Value::Null | serde_json::Value::Object(_))) => {
            vec![Datum::of_json(json)]
        }
        _ => read_edn(text, 2, 1)?,
    };
    match values.as_slice() {
        [Datum::Symbol(word)] => Ok(stored(&Datum::Text(word.clone()))),
        [value] => Ok(stored(value)),
        _ => Err("expected one value, such as 0, [1 2] or \"two words\"".to_owned()),
    }
}

/// Pairs the requests with their ends.
#[derive(Default)]
struct Reader<'a> {
    history: ClientHistory,
    /// The call that each process waits for, and its request.
    open: BTreeMap<u64, (ClientCall, &'a Entry)>,
    has_keys_in_values: bool,
}

impl<'a> Reader<'a> {
    fn add(&mut self, entry: &'a Entry, time: u64) -> Result<(), String> {
        let Some(process) = entry.process else {
            self.history.faults.push((time, entry.function.clone()));
            return Ok(());
        };
        match (entry.kind.as_str(), self.open.remove(&process)) {
            ("invoke", None) => {
                self.open.insert(process, (self.invocation(entry, process, time)?, entry));
            }
            ("invoke", Some(_)) => return Err(format!("process {process} has an open operation")),
            ("ok", Some((mut open, request))) => {
                let is_write = open.call.operation.is_write();
                let outcome =
                    if is_write { Outcome::Written } else { self.result(request, entry)? };
                open.call.answer = Some((time, outcome));
                self.history.calls.push(open);
            }
            ("info", Some((unanswered, _))) => self.history.calls.push(unanswered),
            ("fail", Some(_)) => {}
            ("ok" | "info" | "fail", None) => {
                return Err(format!("process {process} has invoked nothing"));
            }
            (kind, _) => return Err(format!("type must be invoke, ok, fail or info, not {kind}")),
        }
        Ok(())
    }

    fn invocation(&self, entry: &Entry, process: u64, asked: u64) -> Result<ClientCall, String> {
        let (key, value) = self.key_and_value(entry);
        let key = key.map_or_else(|| "x".to_owned(), Datum::spelling);
        let write = |value| match stored(value) {
            Some(value) => Operation::Put(key.as_str().into(), value),
            None => Operation::delete(&key),
        };
        let (operation, condition) = match (entry.function.as_str(), value.pair()) {
            ("write" | "put", _) => (write(value), None),
            ("delete", _) => (Operation::delete(&key), None),
            ("cas", Some([old, new])) => (write(new), Some(content(old))),
            ("cas", None) => return Err("cas needs an old and a new value".to_owned()),
            _ => (Operation::get(&key), None),
        };
        let hint = usize::try_from(asked).unwrap_or(0);
        Ok(ClientCall {
            request: RequestId::named(&format!("p{process}"), asked),
            // By default, Jepsen assigns its processes to five nodes in turn.
            replica: ReplicaId((process % 5) as u8),
            call: Call { operation, asked, answer: None, hint },
            condition,
        })
    }

    /// Returns the outcome of a read.
    fn result(&self, request: &Entry, answer: &Entry) -> Result<Outcome, String> {
        if request.key.is_some() {
            return Ok(content(&answer.value));
        }
        match (self.key_and_value(request).0, self.key_and_value(answer)) {
            (Some(asked), (Some(key), _)) if key != asked => {
                Err(format!("the read of the key {asked} returns the key {key}"))
            }
            (_, (_, value)) => Ok(content(value)),
        }
    }

    /// With several registers, an entry has a field `key`, or its value is a pair of key and value.
    fn key_and_value<'e>(&self, entry: &'e Entry) -> (Option<&'e Datum>, &'e Datum) {
        match (&entry.key, entry.value.pair().filter(|_| self.has_keys_in_values)) {
            (None, Some([key, value])) if entry.function != "cas" || value.pair().is_some() => {
                (Some(key), value)
            }
            (key, _) => (key.as_ref(), &entry.value),
        }
    }
}

fn stored(value: &Datum) -> Option<Value> {
    (*value != Datum::Nil).then(|| value.spelling().into_bytes().into())
}

fn content(value: &Datum) -> Outcome {
    stored(value).map_or(Outcome::NotFound, Outcome::Found)
}
