//! Parses a script file: one command per line. A script runs only if every line is valid.

use crate::script::command::ScriptCommand;

/// A parsed script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Script {
    /// The commands, each with its line number, from 1.
    pub commands: Vec<(usize, ScriptCommand)>,
}

/// An invalid line of a script.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {reason}")]
pub struct ScriptError {
    /// The line number, from 1.
    pub line: usize,
    /// The problem.
    pub reason: String,
}

impl Script {
    /// Parses a script. Skips empty lines and comments, which start with `#`.
    pub fn parse(text: &str) -> Result<Self, ScriptError> {
        let mut commands = Vec::new();
        for (line, text) in (1..).zip(text.lines()) {
            let command = ScriptCommand::parse(text)
                .map_err(|error| ScriptError { line, reason: error.to_string() })?;
            commands.extend(command.map(|command| (line, command)));
        }
        Ok(Self { commands })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_the_first_invalid_line() {
        let script = "# two writes\nput x 1\n\nput y 2 @R1\nsettel\n";
        let error = Script::parse(script).unwrap_err();
        assert_eq!(error.to_string(), "line 5: unknown command 'settel'; did you mean settle?");
        let lines: Vec<_> = Script::parse("# a\npause\n\n run\n").unwrap().commands;
        assert_eq!(lines, [(2, ScriptCommand::Pause), (4, ScriptCommand::Run)]);
    }
}
