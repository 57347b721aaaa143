//! Tells a request for help from a word that only looks like one.
//!
//! The parser takes `-hX9` for `-h`, prints the help and ends with status 0. A script that has passed the word
//! as a value would believe that the command has succeeded.

use std::ffi::OsString;

use clap::Command;
use clap::error::ErrorKind;

/// Returns the error for a command line. It is the parser's own, unless that is a help which nobody has asked for.
pub(crate) fn checked(error: clap::Error, command: &Command, words: &[OsString]) -> clap::Error {
    let is_help = |error: &clap::Error| error.kind() == ErrorKind::DisplayHelp;
    let shows_help = |at: &usize| {
        let word = words[*at].as_encoded_bytes();
        (word.starts_with(b"-h") || word == b"--help")
            && command.clone().try_get_matches_from(&words[..=*at]).is_err_and(|it| is_help(&it))
    };
    let Some(at) = (0..words.len()).filter(|_| is_help(&error)).find(shows_help) else {
        return error;
    };
    let is_whole = words[at] == "-h" || words[at] == "--help";
    if is_whole && !is_among_operands(command, &words[..at], at + 1 < words.len()) {
        return error;
    }
    let text = format!(
        "nothing is done, since '{}' looks like an option; to pass it as a value, write -- before it, and \
         for the help, write only --help after the command\n",
        words[at].display()
    );
    clap::Error::raw(ErrorKind::UnknownArgument, text).with_cmd(command)
}

/// Returns whether the word after `before` belongs to an operation of `propose` that has further words.
fn is_among_operands(command: &Command, before: &[OsString], is_followed: bool) -> bool {
    let Ok(matches) = command.clone().ignore_errors(true).try_get_matches_from(before) else {
        return false;
    };
    let operation = matches.subcommand_matches("propose").and_then(|it| it.subcommand());
    operation.is_some_and(|(name, given)| {
        let operation = command.find_subcommand("propose").and_then(|it| it.find_subcommand(name));
        let mut operands = operation.into_iter().flat_map(Command::get_positionals);
        is_followed || operands.any(|it| given.contains_id(it.get_id().as_str()))
    })
}
