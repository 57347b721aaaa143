//! The arguments of `cas`, `txn` and `list`: the words of an [`Operation`], then those of a proposal.

use crate::script::words::ProposalWord;
use epaxos_protocol::command::{Listing, Operation};

/// Parses the words after the name of the command.
pub(super) fn parse(
    name: &str,
    words: &[String],
) -> Result<(Operation, Vec<ProposalWord>), String> {
    // `list @R1` has no prefix.
    if let ("list", Ok(options)) = (name, options(words)) {
        return Ok((Listing::of("").into(), options));
    }
    let all: Vec<_> = std::iter::once(name).chain(words.iter().map(String::as_str)).collect();
    let (operation, rest) = Operation::from_first_words(&all).map_err(|it| it.to_string())?;
    if rest.first().is_some_and(|word| !is_option(word)) {
        // The error names the words that could follow.
        Operation::from_words(&all).map_err(|it| it.to_string())?;
    }
    Ok((operation, options(&words[words.len() - rest.len()..])?))
}

fn is_option(word: &str) -> bool {
    ["@", "at=", "as="].iter().any(|sign| word.starts_with(sign))
}

fn options(words: &[String]) -> Result<Vec<ProposalWord>, String> {
    let parse = |word: &String| word.parse().map_err(|error| format!("'{word}': {error}"));
    let options = words.iter().map(parse).collect::<Result<Vec<_>, _>>()?;
    check_options(&options).map(|()| options)
}

/// Checks that a proposal has at most one replica and one name.
pub(super) fn check_options(options: &[ProposalWord]) -> Result<(), String> {
    let replicas = options.iter().filter_map(ProposalWord::replica).count();
    match (replicas, options.len() - replicas) {
        (2.., _) => Err("a proposal goes to one replica only".to_owned()),
        (_, 2..) => Err("a request has one name only".to_owned()),
        _ => Ok(()),
    }
}
