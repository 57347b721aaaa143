//! Parsers for commands, requests and outcomes in the notation of the trace.

use std::iter::Peekable;
use std::str::Chars;

use crate::check::recorded::error::NotATrace;
use epaxos_protocol::terms::command::{
    Client, Key, Operation, Outcome, Page, RequestId, Sweep, TransactionResult,
};

/// The operations of a command.
pub(super) struct OperationNotation {
    /// The operations, in order.
    pub(super) all: Vec<Operation>,
    /// Whether a value is not text. The trace then contains only its length, which takes the place
    /// of the value.
    pub(super) hides_values: bool,
}

/// Parses a request: `alice#7`, or `~R2#7` for an anonymous client.
pub(super) fn request(text: &str) -> Option<RequestId> {
    let (client, number) = text.rsplit_once('#')?;
    let client = match client.strip_prefix('~').map(str::parse) {
        Some(Ok(replica)) => Client::Anonymous(replica),
        _ => Client::Named(client.into()),
    };
    Some(RequestId { client, number: number.parse().ok()? })
}

/// Parses the outcome of an operation.
pub(super) fn outcome(operation: &Operation, text: &str) -> Result<Outcome, NotATrace> {
    if operation.ties_keys() && !(operation.is_write() && text == "unknown") {
        let wrong = || NotATrace::Wrong(format!("\"{text}\" is no outcome of {operation}"));
        return result(operation, text).ok_or_else(wrong);
    }
    match (operation.is_write(), text) {
        (true, "ok") => Ok(Outcome::Written),
        (true, "unknown") => Ok(Outcome::Unknown),
        (true, _) => {
            let sentence =
                format!("\"{text}\" is no outcome of {operation}; a write returns ok or unknown");
            Err(NotATrace::Wrong(sentence))
        }
        (false, "not found") => Ok(Outcome::NotFound),
        (false, text) => match &words(text)?[..] {
            [words] if words.len() == 1 => Ok(Outcome::Found(words[0].as_bytes().into())),
            // This is the length of a value that is not text.
            _ => Ok(Outcome::Found(text.as_bytes().into())),
        },
    }
}

/// Parses the result of a transaction, such as `failed {a=1 b=(none)}`, or a page, such as `{a=1 ...}`.
fn result(operation: &Operation, text: &str) -> Option<Outcome> {
    if operation.is_list() {
        let (entries, has_more) = entries(text)?;
        let entry = |(key, outcome): (Key, Outcome)| Some((key, outcome.value()?.clone()));
        let entries = entries.into_iter().map(entry).collect::<Option<_>>()?;
        return Some(Outcome::Listed(Page { entries, has_more }.into()));
    }
    let (branch, reads) = text.split_once(' ').unwrap_or((text, "{}"));
    let succeeded = ["succeeded", "failed"].contains(&branch).then_some(branch == "succeeded")?;
    Some(Outcome::Transacted(TransactionResult { succeeded, reads: entries(reads)?.0 }.into()))
}

/// Parses keys and their contents in braces. Also returns whether they end with `...`.
fn entries(text: &str) -> Option<(Vec<(Key, Outcome)>, bool)> {
    let mut chars = text.strip_prefix('{')?.strip_suffix('}')?.chars().peekable();
    let until =
        |chars: &mut Peekable<Chars<'_>>, end| chars.take_while(|c| *c != end).collect::<String>();
    let mut entries = Vec::new();
    while chars.peek().is_some() {
        let key = match chars.next_if_eq(&'"') {
            Some(_) => quoted(&mut chars).filter(|_| chars.next() == Some('='))?,
            None if chars.clone().eq("...".chars()) => return Some((entries, true)),
            None => until(&mut chars, '='),
        };
        let found = |value: String| Outcome::Found(value.as_bytes().into());
        let content = match chars.next_if(|c| "\"(<".contains(*c)) {
            Some('"') => found(quoted(&mut chars)?),
            Some('<') => found(format!("<{}>", until(&mut chars, '>'))),
            Some(_) if until(&mut chars, ')') == "none" => Outcome::NotFound,
            Some(_) => Outcome::Unknown,
            None => found(until(&mut chars, ' ')),
        };
        chars.next_if_eq(&' ');
        entries.push((key.into(), content));
    }
    Some((entries, false))
}

/// Parses operations such as `put x 1; get "a key"`.
pub(super) fn operations(text: &str) -> Result<OperationNotation, NotATrace> {
    let (mut all, mut hides_values) = (Vec::new(), false);
    for part in words(text)? {
        hides_values |= part.iter().any(|word| is_hidden(word.as_bytes()));
        all.push(match &part[..] {
            [word] if word == "sweep" => Operation::Sweep(Sweep::Ordinary),
            words => Operation::from_words(words)
                .map_err(|_| NotATrace::Wrong(format!("\"{text}\" is not a command")))?,
        });
    }
    Ok(OperationNotation { all, hides_values })
}

/// Returns whether a value is the length that a trace shows for one that is not text.
fn is_hidden(value: &[u8]) -> bool {
    value.starts_with(b"<") && value.ends_with(b" bytes>")
}

/// Returns whether an operation has a condition that the trace does not show completely.
pub(super) fn compares_hidden_value(operation: &Operation) -> bool {
    let Operation::Transaction(transaction) = operation else { return false };
    transaction.conditions().iter().any(|it| it.value.as_deref().is_some_and(is_hidden))
}

/// Splits a text into the words of each operation. Semicolons separate operations. A word is plain
/// or quoted as in Rust, as [`Operation`] prints it.
fn words(text: &str) -> Result<Vec<Vec<String>>, NotATrace> {
    let wrong = || NotATrace::Wrong(format!("a quotation mark in {text} has no partner"));
    let mut parts = vec![Vec::new()];
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        let words = parts.last_mut().expect("the list is never empty");
        match c {
            ' ' => {}
            ';' => parts.push(Vec::new()),
            '"' => words.push(quoted(&mut chars).ok_or_else(wrong)?),
            // The length of a value that is not text.
            '<' => words.push(format!(
                "<{}>",
                chars.by_ref().take_while(|c| *c != '>').collect::<String>()
            )),
            c => {
                let mut word = String::from(c);
                while let Some(c) = chars.next_if(|c| *c != ' ' && *c != ';') {
                    word.push(c);
                }
                words.push(word);
            }
        }
    }
    Ok(parts)
}

/// Reads a quoted word, whose first quotation mark is already read.
fn quoted(chars: &mut impl Iterator<Item = char>) -> Option<String> {
    let mut word = String::new();
    loop {
        match chars.next()? {
            '"' => return Some(word),
            '\\' => word.push(escaped(chars)?),
            c => word.push(c),
        }
    }
}

/// Returns the character for an escape sequence, whose backslash is already read.
fn escaped(chars: &mut impl Iterator<Item = char>) -> Option<char> {
    match chars.next()? {
        'n' => Some('\n'),
        'r' => Some('\r'),
        't' => Some('\t'),
        '0' => Some('\0'),
        'u' => {
            let digits: String = chars.skip(1).take_while(|c| *c != '}').collect();
            char::from_u32(u32::from_str_radix(&digits, 16).ok()?)
        }
        c => Some(c),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::store::kv::Store;
    use epaxos_protocol::terms::command::StateMachine;

    #[test]
    fn transactions_lists_and_their_results_are_read_as_they_are_written() {
        let mut store = Store::default();
        let lines: [&[&str]; 4] = [
            &[
                "txn", "put", "a=b", "(none)", "and", "put", "...", "x=y", "and", "put", "c d",
                "\"; }",
            ],
            &["txn", "if", "...", "!=", "x=y", "else", "get", "a=b", "and", "get", "e"],
            &["list", ""],
            &["list", "", "limit", "1"],
        ];
        for words in lines {
            let operation = Operation::from_words(words).unwrap();
            let result = store.apply(&operation);
            assert_eq!(outcome(&operation, &result.to_string()).unwrap(), result);
            assert_eq!(operations(&operation.to_string()).unwrap().all, [operation]);
        }
    }
}
