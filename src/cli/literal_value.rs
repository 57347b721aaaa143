//! A value that looks like an option.

use std::ffi::OsString;
use std::io::Write;

use clap::{CommandFactory, Parser};

use crate::cli::arguments::propose::{OperationArguments, ProposeArguments};
use crate::cli::arguments::{Arguments, CliCommand};
use crate::files::streams;

/// Keeps the released meaning of `propose put KEY --WORD`: the last word is the value, even if it is
/// also the name of an option.
pub fn with_literal_value(mut words: Vec<OsString>) -> Vec<OsString> {
    let [.., put, key, last] = &words[..] else { return words };
    let name = last.to_str().and_then(|last| last.strip_prefix("--")?.split('=').next());
    let Some(name) = name.filter(|_| put == "put") else { return words };
    let lacks_value = match Arguments::try_parse_from(&words[..words.len() - 1])
        .map(|it| it.command)
    {
        Ok(Some(CliCommand::Propose(ProposeArguments { operation, .. }))) => {
            matches!(operation, OperationArguments::Put { key: parsed, value: None } if *key == *parsed)
        }
        _ => false,
    };
    let program = Arguments::command();
    let mut options =
        program.find_subcommand("propose").into_iter().flat_map(clap::Command::get_arguments);
    if lacks_value && options.any(|option| option.get_long() == Some(name)) {
        let advice = "to use it as an option, write it before put";
        writeln!(
            streams::stderr(),
            "epaxos-tui: warning: the value is {}; {advice}",
            last.display()
        )
        .ok();
        words.insert(words.len() - 1, "--".into());
    }
    words
}
