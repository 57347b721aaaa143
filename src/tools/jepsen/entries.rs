//! The entries of a history, from each of its forms: EDN, JSON, and the columns of a log.

use crate::tools::jepsen::datum::{Datum, read_edn};
use crate::tools::jepsen::form::{Form, is_operation, message, split, without_title};
use epaxos_observe::text::json_error::name_comment;

/// The request of an operation, its end, or a fault.
pub(super) struct Entry {
    /// The line or the number of the entry, for errors.
    pub(super) place: String,
    /// `None` for the nemesis, which causes the faults.
    pub(super) process: Option<u64>,
    /// The field `type`.
    pub(super) kind: String,
    /// The field `f`.
    pub(super) function: String,
    pub(super) key: Option<Datum>,
    pub(super) value: Datum,
}

/// Reads a sequence of entries, one list of them, or a log.
pub(super) fn read(text: &str) -> Result<Vec<Entry>, String> {
    let values = match Form::of(text) {
        Form::Json => {
            let values = serde_json::Deserializer::from_str(text).into_iter();
            let values: Result<_, _> = values.map(|value| value.map(Datum::of_json)).collect();
            values.map_err(|error| format!("invalid JSON: {}", name_comment(error, text)))?
        }
        Form::Log => return read_log(text),
        Form::Edn | Form::Other => {
            let rest = without_title(text);
            read_edn(rest, usize::MAX, 1 + text[..text.len() - rest.len()].matches('\n').count())?
        }
    };
    let entries = values.into_iter().flat_map(|value| match untagged(value) {
        Datum::List(entries) => entries,
        entry => vec![entry],
    });
    entries.enumerate().map(|(number, it)| of_map(it, format!("entry {number}"))).collect()
}

/// Jepsen prints an entry as a record with the name of its class.
fn untagged(value: Datum) -> Datum {
    if let Datum::Tagged(_, value) = value { *value } else { value }
}

fn of_map(entry: Datum, place: String) -> Result<Entry, String> {
    let Datum::Map(fields) = untagged(entry) else {
        return Err(format!("{place}: expected a map with process, type, f and value"));
    };
    let field = |name| fields.iter().find(|it| it.0.name() == Some(name)).map(|it| it.1);
    if field("process").is_none() {
        return Err(format!("{place}: the field process is missing"));
    }
    let word = |name| match field(name) {
        Some(value) => value.name().map_or_else(|| value.to_string(), str::to_owned),
        None => "nil".to_owned(),
    };
    let process =
        match word("process").as_str() {
            "nemesis" => None,
            other => Some(other.parse().map_err(|_| {
                format!("{place}: process must be a number or nemesis, not {other}")
            })?),
        };
    let (key, value) = (field("key").cloned(), field("value").cloned().unwrap_or(Datum::Nil));
    Ok(Entry { place, process, kind: word("type"), function: word("f"), key, value })
}

/// Reads the columns process, type, f and value. Skips the other messages of a log.
fn read_log(text: &str) -> Result<Vec<Entry>, String> {
    let has_loggers = text.lines().any(|line| message(line).is_some_and(is_operation));
    let mut entries = Vec::new();
    for (line, number) in text.lines().zip(1..) {
        let row = if has_loggers { message(line) } else { Some(line) };
        let Some(row) = row.filter(|row| is_operation(row)) else { continue };
        let (place, (process, rest)) = (format!("line {number}"), split(row));
        let (process, (kind, rest)) = (process.parse().ok(), split(rest));
        let (function, rest) = split(rest);
        let [kind, function] = [kind, function].map(|it| it.trim_start_matches(':').to_owned());
        // After a fault, a failure or a timeout, the rest of the line may be any text.
        let value = if process.is_none() || kind == "fail" || kind == "info" {
            Some(Datum::Nil)
        } else {
            read_edn(rest, 1, number)?.pop()
        };
        let value = value
            .ok_or_else(|| format!("{place}: expected the columns process, type, f and value"))?;
        entries.push(Entry { place, process, kind, function, key: None, value });
    }
    Ok(entries)
}
