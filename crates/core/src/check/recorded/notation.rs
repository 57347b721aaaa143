//! Parsers for commands, requests and outcomes in the notation of the trace.

use crate::check::recorded::error::NotATrace;
use epaxos_protocol::command::{Client, Operation, Outcome, RequestId};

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

/// Parses operations such as `put x 1; get "a key"`.
pub(super) fn operations(text: &str) -> Result<OperationNotation, NotATrace> {
    let (mut all, mut hides_values) = (Vec::new(), false);
    for part in words(text)? {
        all.push(match part.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["put", key, value] => Operation::put(key, value),
            ["put", key, ref length @ ..] if !length.is_empty() => {
                hides_values = true;
                Operation::put(key, &length.join(" "))
            }
            ["get", key] => Operation::get(key),
            ["del", key] => Operation::delete(key),
            ["sweep"] => Operation::delete(""),
            _ => return Err(NotATrace::Wrong(format!("\"{text}\" is not a command"))),
        });
    }
    Ok(OperationNotation { all, hides_values })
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
            '"' => {
                let mut word = String::new();
                loop {
                    match chars.next().ok_or_else(wrong)? {
                        '"' => break,
                        '\\' => word.push(escaped(&mut chars).ok_or_else(wrong)?),
                        c => word.push(c),
                    }
                }
                words.push(word);
            }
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
