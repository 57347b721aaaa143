//! Parses a line with the table.

use crate::command::UiCommand;
use crate::prompt_command::{self, PromptLine, ScreenCommand};
use crate::shell::table::{Action, Row, Syntax, TARGET};
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::typed::TypedLine;
use epaxos_protocol::id::ReplicaId;

/// A parsed line.
#[derive(Clone)]
pub struct Line {
    pub row: &'static Row,
    pub action: Action,
}

impl Line {
    /// Parses a line. Returns `None` for an empty line or a comment. The error is one sentence.
    pub fn parse(text: &str) -> Result<Option<Self>, String> {
        let text = without_sign(text);
        let words = TypedLine::without_comment(text);
        let Some((row, rest)) = split(&words) else { return repaired(text) };
        let action = match row.syntax {
            Syntax::Released => {
                // The parser of scripts warns about the spelling, so it gets the line as it is.
                let is_literal = row.is_script() && !rest.is_empty();
                let named = format!("{} {rest}", row.name());
                let line = prompt_command::parse(if is_literal { text } else { &named })?;
                return Ok(line.map(|line| Self { row, action: Action::Released(line) }));
            }
            Syntax::Arguments(parser) => parser(rest)?,
            _ if !rest.is_empty() => return Err(prompt_command::no_arguments(row.name(), rest)),
            Syntax::Key(command) => Action::key(command),
            Syntax::Bare(action) => action(),
        };
        Ok(Some(Self { row, action }))
    }

    /// Returns the script command, if the line is one.
    pub fn script(&self) -> Option<&ScriptCommand> {
        match &self.action {
            Action::Released(PromptLine::Cluster(command)) => Some(command),
            _ => None,
        }
    }

    /// Returns the command of a key, if the line is one.
    pub fn key(&self) -> Option<UiCommand> {
        match self.action {
            Action::Released(PromptLine::Screen(ScreenCommand::Ui(command))) => Some(command),
            _ => None,
        }
    }

    /// Whether the line is only the name of a command that is meant to have arguments.
    pub fn lacks_arguments(&self) -> bool {
        let takes_arguments = self.row.is_script() || !self.row.arguments().is_empty();
        let is_speed = matches!(&self.action, Action::Released(PromptLine::Screen(ScreenCommand::Speed(rate))) if rate.is_empty());
        takes_arguments && self.key().is_some() || is_speed
    }

    pub fn is_reset(&self) -> bool {
        self.action == Action::Released(PromptLine::Screen(ScreenCommand::Reset))
    }
}

impl Action {
    pub fn key(command: UiCommand) -> Self {
        Self::Released(PromptLine::Screen(ScreenCommand::Ui(command)))
    }

    pub fn script(command: ScriptCommand) -> Self {
        Self::Released(PromptLine::Cluster(command))
    }
}

/// Removes the sign that the palette, the lessons and the hints put before a command.
pub fn without_sign(text: &str) -> &str {
    let text = text.trim_start_matches('\u{feff}').trim();
    text.strip_prefix([':', '>', '→']).unwrap_or(text).trim_start()
}

/// Returns the row of a line, and its arguments. Before arguments, the shorter name counts.
fn split(text: &str) -> Option<(&'static Row, &str)> {
    if let Some(replica) = text.strip_prefix('@') {
        // Before a command, the replica belongs to that command.
        let replica = replica.trim_start();
        if replica.contains(char::is_whitespace) {
            return None;
        }
        return Some((Row::named(TARGET)?, replica));
    }
    let words = text.split_whitespace();
    if let Some(row) = Row::named(&words.collect::<Vec<_>>().join(" ")) {
        return Some((row, ""));
    }
    let (name, rest) = text.split_once(char::is_whitespace)?;
    let of_two_words = || {
        let (second, rest) = rest.trim().split_once(char::is_whitespace)?;
        Some((Row::named(&format!("{name} {second}"))?, rest.trim()))
    };
    Row::named(name).map(|row| (row, rest.trim())).or_else(of_two_words)
}

/// Parses a line that begins with no name. The script language has comments, and repairs some spellings.
fn repaired(text: &str) -> Result<Option<Line>, String> {
    let command = ScriptCommand::parse(text)
        .map_err(|error| misspelling(text).unwrap_or_else(|| error.to_string()))?;
    Ok(command.map(|command| {
        let (row, _) = split(&command.to_string()).expect("every script command has a row");
        Line { row, action: Action::script(command) }
    }))
}

/// Returns the error for a word that resembles a command which scripts do not have.
fn misspelling(text: &str) -> Option<String> {
    let word = text.split_whitespace().next()?;
    let typed = word.to_lowercase();
    if let Ok(replica) = text.trim_start_matches("at ").parse::<ReplicaId>() {
        return Some(format!(
            "this is not a command; @{replica} sends later proposals to {replica}"
        ));
    }
    let rated = Row::all()
        .filter(|row| row.name().len().abs_diff(typed.len()) <= 2)
        .map(|row| (strsim::normalized_damerau_levenshtein(&typed, row.name()), row));
    let (similarity, row) = rated.max_by(|(one, _), (other, _)| one.total_cmp(other))?;
    (similarity >= SIMILARITY_MIN && !row.is_script())
        .then(|| format!("unknown command '{}'; did you mean {}?", word.escape_debug(), row.name()))
}

/// The least similarity of a word to the command that is suggested for it, from 0 to 1.
const SIMILARITY_MIN: f64 = 0.75;
