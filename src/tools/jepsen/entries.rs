//! The entries of a history, from each of its forms: EDN, JSON, and the columns of a log.

use crate::tools::jepsen::datum::{Datum, read_edn};
use epaxos_core::observe::json_error::name_comment;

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
    let values = if is_json(text) {
        let values = serde_json::Deserializer::from_str(text).into_iter();
        let values: Result<_, _> = values.map(|value| value.map(Datum::of_json)).collect();
        values.map_err(|error| format!("invalid JSON: {}", name_comment(error, text)))?
    } else if is_log(text) {
        return read_log(text);
    } else {
        read_edn(text, usize::MAX, 1)?
    };
    let entries = values.into_iter().flat_map(|value| match untagged(value) {
        Datum::List(entries) => entries,
        entry => vec![entry],
    });
    entries.enumerate().map(|(number, it)| of_map(it, format!("entry {number}"))).collect()
}

pub(super) fn is_json(text: &str) -> bool {
    let start = text.trim_start_matches(|c: char| c == '[' || c.is_whitespace());
    start.strip_prefix('{').is_some_and(|rest| rest.trim_start().starts_with('"'))
}

/// Returns whether a text is Jepsen's log, or its table of operations.
pub(super) fn is_log(text: &str) -> bool {
    let Some(first) = text.lines().map(str::trim).find(|it| !it.is_empty() && !it.starts_with(';'))
    else {
        return false;
    };
    let is_edn = first.trim_start_matches(['[', '(', ' ']).starts_with(['{', '#']);
    let is_row = |line| is_operation(line) && split(split(line).1).0.starts_with(':');
    !is_edn && text.lines().any(|line| is_row(message(line).unwrap_or(line)))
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

/// Returns the message of a line from one of the loggers that print operations.
fn message(line: &str) -> Option<&str> {
    let (_, rest) = line.split_once("jepsen.util").or_else(|| line.split_once("jepsen.print"))?;
    let (first, after) = split(rest);
    Some(if first == "-" || first == ":" { after } else { rest })
}

fn is_operation(row: &str) -> bool {
    let (process, _) = split(row);
    process == ":nemesis" || process.parse::<u64>().is_ok()
}

/// Returns the first word of a text, and the rest.
fn split(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_once(char::is_whitespace).unwrap_or((text, ""))
}
