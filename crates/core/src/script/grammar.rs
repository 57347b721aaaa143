//! Parses words to a command, and explains the commands. The prompt, `run`, scenarios and lessons all use it.

pub(super) mod errors;
mod meaning;
mod print;
mod syntax;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use clap::{FromArgMatches, Subcommand};

use crate::script::command::ScriptCommand;
use crate::script::command::WatchRequest;
use crate::script::grammar::syntax::{Syntax, TextSyntax};
use crate::script::operations;
use crate::script::words::command_name;
use epaxos_observe::text::quoting::Word;

/// An invalid line, with the reason as one sentence.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ParseError(pub(super) String);

/// The syntax of all commands. To build or copy it takes much longer than to parse a line.
static GRAMMAR: LazyLock<clap::Command> =
    LazyLock::new(|| Syntax::augment_subcommands(TextSyntax::augment_subcommands(empty_parser())));

/// Returns a clap parser for the words of a line, without any command.
fn empty_parser() -> clap::Command {
    clap::Command::new("script")
        .multicall(true)
        .subcommand_required(true)
        .disable_help_subcommand(true)
        .disable_help_flag(true)
}

/// Returns the syntax of one command.
fn syntax(name: &str) -> Option<clap::Command> {
    GRAMMAR.find_subcommand(name).cloned()
}

impl ScriptCommand {
    /// Parses a command from its words.
    pub(super) fn from_words(words: &[Word]) -> Result<ScriptCommand, ParseError> {
        let (first, arguments) =
            words.split_first().ok_or(ParseError("the line is empty".into()))?;
        let name = command_name(&first.text());
        let texts = || arguments.iter().map(|word| word.text().into_owned());
        let command = if name == "watch" {
            WatchRequest::parse(&texts().collect::<Vec<_>>()).map(Self::Watch)
        } else if TextSyntax::has_subcommand(&name) {
            operations::parse(&name, arguments)
        } else if let Some(syntax) = GRAMMAR.find_subcommand(&name) {
            empty_parser()
                .subcommand(syntax.clone())
                .try_get_matches_from(std::iter::once(name).chain(texts()))
                .and_then(|mut matches| Syntax::from_arg_matches_mut(&mut matches))
                .map_err(|error| errors::sentence(syntax, &error))
                .and_then(Syntax::meaning)
        } else {
            Err(format!("unknown command '{}'", name.escape_debug()))
        };
        command.map_err(ParseError)
    }

    /// Returns the names of all commands, each with its description.
    pub fn list() -> Vec<(String, String)> {
        GRAMMAR
            .get_subcommands()
            .map(|command| (command.get_name().to_owned(), about(command)))
            .collect()
    }

    /// Returns a valid line for the command with this name, if it takes arguments.
    pub fn example(name: &str) -> Option<&'static str> {
        errors::example(name)
    }

    /// Returns the syntax of a command and an explanation of its arguments, or `None` for an
    /// unknown command.
    pub fn explain(name: &str) -> Option<Vec<String>> {
        let command = &mut syntax(&command_name(name))?;
        let mut lines = vec![format!("{}: {}", usage(command), about(command))];
        let own =
            |argument: &&clap::Arg| !["help", "version"].contains(&argument.get_id().as_str());
        for argument in command.get_arguments().filter(own) {
            let help = argument.get_help().map(ToString::to_string).unwrap_or_default();
            lines.push(format!("  {}: {help}", argument.get_id().as_str().to_uppercase()));
        }
        Some(lines)
    }
}

fn about(command: &clap::Command) -> String {
    command.get_about().map(ToString::to_string).unwrap_or_default()
}

/// Returns the syntax of a command, without clap's heading.
fn usage(command: &mut clap::Command) -> String {
    let usage = command.render_usage().to_string();
    usage.trim_start_matches("Usage: ").trim().to_owned()
}
