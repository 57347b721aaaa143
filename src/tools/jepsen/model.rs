//! Recognizes what a history has tested: one register, several, or another model.

use crate::tools::jepsen::datum::Datum;
use crate::tools::jepsen::entries::Entry;

/// Fails with the name of the model unless the entries of the clients are those of registers.
/// `has_initial` says whether a register can have a value that nothing has written.
pub(super) fn ensure_registers(entries: &[&Entry], has_initial: bool) -> Result<(), String> {
    let refuse = |entry: &Entry, model: &str, reason: &str| {
        Err(format!(
            "{}: this is a history of {model}, and check knows only registers: {reason}",
            entry.place
        ))
    };
    let is_known = |entry: &&&Entry| is_read(entry) || WRITES.contains(&entry.function.as_str());
    if let Some(entry) = entries.iter().find(|entry| !is_known(entry)) {
        let reason =
            format!("f must be read, get, write, put, delete or cas, not {}", entry.function);
        return match entries.iter().find_map(|entry| model(entry, entries)) {
            Some(model) => refuse(entry, model, &reason),
            None => Err(format!("{}: {reason}", entry.place)),
        };
    }
    let is_keyed = has_keys_in_values(entries);
    let content = |entry: &'_ Entry| match entry.value.pair() {
        Some([_, value]) if is_keyed && entry.key.is_none() => value.clone(),
        _ => entry.value.clone(),
    };
    // The request of a register's read has no list of things to read.
    let mut reads = entries.iter().filter(|entry| is_read(entry));
    if let Some(entry) = reads.clone().find(|it| it.kind == "invoke" && has_steps(&content(it))) {
        return refuse(entry, "transactions", "its value is a list of operations");
    }
    if has_initial || !entries.iter().all(|entry| is_read(entry)) {
        return Ok(());
    }
    let model = |entry: &Entry| match content(entry) {
        Datum::Map(_) => Some("a bank"),
        Datum::Set(_) => Some("a set"),
        Datum::List(_) => Some("a bank, a set or a list"),
        _ => None,
    };
    match reads.find_map(|entry| Some((entry, model(entry)?))) {
        Some((entry, model)) => refuse(
            entry,
            model,
            "it reads a collection and writes nothing. If a register begins with it, add --initial",
        ),
        None => Ok(()),
    }
}

/// Returns whether values are pairs of a key and a value, and not the content of one register.
///
/// A write of a pair looks the same in both cases. The request of a read tells them apart, since it
/// has nothing but the key to carry.
pub(super) fn has_keys_in_values(entries: &[&Entry]) -> bool {
    let requests = entries.iter().filter(|entry| entry.kind == "invoke" && entry.key.is_none());
    let (reads, writes): (Vec<&Entry>, Vec<&Entry>) = requests.partition(|entry| is_read(entry));
    let has_key = |entry: &&Entry| {
        entry.value.pair().is_some_and(|[key, value]| {
            entry.function != "cas" || value.pair().is_some() && key.pair().is_none()
        })
    };
    if reads.is_empty() { writes.iter().all(has_key) } else { reads.iter().any(has_key) }
}

/// Returns the model that has the operation of an entry, unless it is a register or unknown.
fn model(entry: &Entry, entries: &[&Entry]) -> Option<&'static str> {
    let reads_number = |it: &&Entry| is_read(it) && matches!(it.value, Datum::Literal(_));
    Some(match entry.function.as_str() {
        "transfer" => "a bank",
        "add" if entries.iter().any(reads_number) => "a counter",
        "add" if entries.iter().any(|it| is_read(it) && it.kind == "ok") => "a set",
        "add" => "a set or a counter",
        "inc" | "incr" | "increment" | "dec" | "decr" | "decrement" => "a counter",
        "txn" if entry.value.items().iter().any(|it| step(it) == Some("append")) => {
            "list-append transactions"
        }
        "txn" => "transactions",
        "append" => "a store with append",
        "enqueue" | "dequeue" | "drain" => "a queue",
        "acquire" | "release" | "lock" | "unlock" => "a mutex",
        "send" | "poll" | "subscribe" | "assign" => "a Kafka log",
        "broadcast" => "a broadcast",
        "generate" => "unique IDs",
        "echo" => "an echo server",
        _ => return None,
    })
}

fn is_read(entry: &Entry) -> bool {
    entry.function == "read" || entry.function == "get"
}

/// Returns whether a value is a list of the steps of a transaction, such as `[[:r 1 nil]]`.
fn has_steps(value: &Datum) -> bool {
    value.items().iter().any(|item| matches!(step(item), Some("r" | "read")))
}

fn step(item: &Datum) -> Option<&str> {
    if let [function, _, _] = item.items() { function.name() } else { None }
}

const WRITES: [&str; 4] = ["write", "put", "delete", "cas"];
