//! Explains an invalid line in plain words, and shows a valid one.

use std::error::Error;
use std::num::ParseIntError;

use clap::error::{ContextKind, ContextValue, ErrorKind};

/// A valid line for each command that takes arguments.
const EXAMPLES: &[&str] = &[
    "put x 1",
    "get x",
    "del x",
    "cas x 1 2",
    "txn if x = 1 then put y 2 else get x",
    "list jobs/ limit 10",
    "watch x",
    r#"batch "put x 1" "get y""#,
    "burst 20 conflict=30",
    "load 5/s conflict=20",
    "slow 400ms",
    "step 3",
    "break path=slow",
    "unbreak path=slow",
    "preview R0-1",
    "deliver R0-1",
    "drop R0-1",
    "dup R0-1",
    "hold kind=Commit",
    "release kind=Commit",
    "wake R0",
    "clock R0 350ms",
    "partition R0 R1",
    "cut R0 R1",
    "uncut R0 R1",
    "heal R0 R1",
    "loss 10",
    "delay 20ms",
    "topology revisited-5",
    "seed 7",
    "crash R1",
    "restart R1",
    "wipe R1",
    "replace R1",
    "resize 7",
    "reconnect R0",
    "unreachable R0 R1",
    "sleep 200ms",
    "status R0.0",
    "why R0.0",
    "help put",
];

pub(super) fn example(name: &str) -> Option<&'static str> {
    EXAMPLES.iter().copied().find(|line| line.split(' ').next() == Some(name))
}

/// Adds a valid line for the command with this name to the reason why another one is invalid.
pub(in crate::script) fn with_example(reason: &str, name: &str) -> String {
    match example(name) {
        Some(line) => format!("{reason}; for example: {line}"),
        None => reason.to_owned(),
    }
}

/// Words an error of clap, whose own message has the notation of the grammar.
pub(super) fn sentence(command: &clap::Command, error: &clap::Error) -> String {
    let name = command.get_name();
    let reason = if error.kind() == ErrorKind::MissingRequiredArgument {
        format!("{name} needs the {}", missing_argument(command, error))
    } else if let Some(word) = context(error, ContextKind::InvalidValue) {
        invalid_value(word, error.source())
    } else {
        let word = context(error, ContextKind::InvalidArg).unwrap_or_default();
        if command.get_arguments().next().is_none() {
            format!("{name} takes no arguments; remove '{}'", word.escape_debug())
        } else {
            invalid_value(word, None)
        }
    };
    with_example(&reason, name)
}

fn context(error: &clap::Error, kind: ContextKind) -> Option<&str> {
    match error.get(kind)? {
        ContextValue::String(text) => Some(text),
        ContextValue::Strings(texts) => texts.first().map(String::as_str),
        _ => None,
    }
}

/// Names the first missing argument as its help does, such as "receiver of the link".
fn missing_argument(command: &clap::Command, error: &clap::Error) -> String {
    let notation = context(error, ContextKind::InvalidArg).unwrap_or_default();
    let is_missing = |argument: &&clap::Arg| {
        let mut names = argument.get_value_names().into_iter().flatten();
        names.any(|name| notation.starts_with(&format!("<{name}>")))
    };
    let help = command.get_arguments().find(is_missing).and_then(clap::Arg::get_help);
    let help = help.map_or_else(|| "arguments".to_owned(), ToString::to_string);
    help.split([',', ';', ':', '[']).next().unwrap_or_default().trim().to_lowercase()
}

fn invalid_value(word: &str, cause: Option<&(dyn Error + 'static)>) -> String {
    match cause {
        None => format!("'{}' is invalid here", word.escape_debug()),
        Some(cause) if cause.is::<ParseIntError>() => {
            format!("'{}' is not a valid number", word.escape_debug())
        }
        Some(cause) => invalid_word(word, &cause.to_string()),
    }
}

pub(in crate::script) fn invalid_word(word: &str, reason: &str) -> String {
    let reason = reason.split_whitespace().collect::<Vec<_>>().join(" ");
    // Most reasons begin with the word.
    if reason.starts_with('"') {
        return reason;
    }
    format!("'{}' is invalid here: {reason}", word.escape_debug())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::script::command::ScriptCommand;
    use crate::script::grammar::GRAMMAR;

    #[test]
    fn each_command_with_arguments_has_a_valid_example() {
        for command in GRAMMAR.get_subcommands() {
            let name = command.get_name();
            assert_eq!(example(name).is_some(), command.get_arguments().next().is_some(), "{name}");
        }
        for line in EXAMPLES {
            assert_eq!(ScriptCommand::parse(line).expect(line).expect(line).to_string(), *line);
        }
    }

    #[test]
    fn no_error_has_the_notation_of_the_grammar() {
        for (name, _) in ScriptCommand::list() {
            for arguments in ["", "R0", "R0,R1", "-1", "0", "x y z w", "5 R1", "--all", "R0.0 how"]
            {
                let line = format!("{name} {arguments}");
                let Err(error) = ScriptCommand::parse(&line) else { continue };
                let error = error.to_string();
                assert!(
                    !error.contains(['<', '[', '|']) && !error.contains("..="),
                    "{line}: {error}"
                );
            }
        }
    }
}
