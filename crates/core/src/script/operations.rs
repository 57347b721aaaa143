//! The commands that propose one operation: the words of an [`Operation`], then its replica and the name of its request.

use crate::script::command::ScriptCommand;
use crate::script::grammar::errors::{invalid_word, with_example};
use crate::script::words::{At, ProposalWord};
use epaxos_observe::control::cluster::ProposedOperation;
use epaxos_observe::text::quoting::Word;
use epaxos_protocol::terms::command::{Listing, Operation};

/// Parses the words after the name of the command.
pub(super) fn parse(name: &str, arguments: &[Word]) -> Result<ScriptCommand, String> {
    let with_example = |reason: String| with_example(&reason, name);
    let (operation, rest) = operation(name, arguments).map_err(with_example)?;
    let mut at = None;
    let mut request = None;
    for word in rest {
        let text = word.text();
        match text.parse().map_err(|reason: String| with_example(invalid_word(&text, &reason)))? {
            ProposalWord::At(_) if at.is_some() => {
                return Err("a proposal goes to one replica only".to_owned());
            }
            ProposalWord::As(_) if request.is_some() => {
                return Err("a request has one name only".to_owned());
            }
            ProposalWord::At(At(replica)) => at = Some(replica),
            ProposalWord::As(name) => request = Some(name),
        }
    }
    Ok(ScriptCommand::Propose { at, operations: vec![ProposedOperation { operation, request }] })
}

/// Returns the operation, and the words after it.
fn operation<'a>(name: &str, words: &'a [Word]) -> Result<(Operation, &'a [Word<'a>]), String> {
    let is_option = |word: &Word| {
        !word.written.starts_with(['"', '\'']) && word.text().parse::<ProposalWord>().is_ok()
    };
    match (name, words) {
        ("put" | "get" | "del", []) => return Err(format!("{name} needs the key")),
        ("put", [_]) => return Err("put needs the value".to_owned()),
        ("list", _) if words.iter().all(is_option) => return Ok((Listing::of("").into(), words)),
        _ => {}
    }
    let all: Vec<&[u8]> =
        [name.as_bytes()].into_iter().chain(words.iter().map(AsRef::as_ref)).collect();
    let (operation, rest) = Operation::from_first_words(&all).map_err(|error| error.to_string())?;
    let rest = &words[words.len() - rest.len()..];
    let may_go_on = matches!(name, "cas" | "txn" | "list");
    if may_go_on && rest.first().is_some_and(|word| !looks_like_option(word)) {
        // The error names the words that could follow.
        Operation::from_words(&all).map_err(|error| error.to_string())?;
    }
    Ok((operation, rest))
}

/// Whether a word begins like a replica or the name of a request.
pub(super) fn looks_like_option(word: &Word) -> bool {
    ["@", "at=", "as="].iter().any(|sign| word.bytes.starts_with(sign.as_bytes()))
}
