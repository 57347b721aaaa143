//! Finds the rows of the table.

use crate::command::UiCommand;
use crate::shell::row::Row;
use crate::shell::table::TOPICS;
use epaxos_core::observe::former_names::Named;

impl Row {
    /// Returns all rows, in the order of the help.
    pub fn all() -> impl Iterator<Item = &'static Row> {
        TOPICS.iter().flat_map(|topic| topic.rows)
    }

    /// Returns the row with this name, alias or name of a key, in capital or small letters.
    pub fn named(name: &str) -> Option<&'static Row> {
        let name = name.to_ascii_lowercase();
        // A stored script may be piped or pasted.
        let name = Named::ScriptCommand.present(&name);
        let has_name = |row: &&Row| row.names().any(|own| own.eq_ignore_ascii_case(name));
        Self::all().find(has_name).or_else(|| UiCommand::parse(name).map(Self::of_key))
    }

    /// Returns the first row that does what a key does.
    pub(crate) fn of_key(command: UiCommand) -> &'static Row {
        Self::all().find(|row| row.key_command() == Some(command)).expect("every key has a row")
    }
}

impl UiCommand {
    /// Returns all commands.
    pub fn all() -> impl Iterator<Item = UiCommand> {
        keys().map(|(command, _)| command)
    }

    /// Returns the name of the command at the prompt and in key files.
    pub fn name(self) -> &'static str {
        keys().find(|(command, _)| *command == self).expect("every command has a name").1
    }

    /// Returns the command with this name.
    pub fn parse(name: &str) -> Option<Self> {
        keys().find(|(_, own)| *own == name).map(|(command, _)| command)
    }
}

fn keys() -> impl Iterator<Item = (UiCommand, &'static str)> {
    Row::all().filter_map(|row| row.key)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::shell::line::Line;
    use epaxos_core::script::command::ScriptCommand;

    #[test]
    fn each_name_has_one_row() {
        let mut seen = BTreeSet::new();
        for name in Row::all().flat_map(Row::names) {
            assert!(seen.insert(name), "{name} has two rows");
        }
    }

    #[test]
    fn each_key_has_one_name() {
        let mut seen = BTreeSet::new();
        for (command, name) in keys() {
            assert_eq!((UiCommand::parse(name), command.name()), (Some(command), name));
            assert!(seen.insert(name), "{name} has two rows");
            assert!(name.chars().all(|c| c.is_ascii_lowercase() || c == '-'), "{name}");
        }
    }

    #[test]
    fn each_script_command_has_a_row() {
        for (name, _) in ScriptCommand::list() {
            assert_eq!(Row::named(&name).map(Row::name), Some(name.as_str()));
        }
    }

    #[test]
    fn each_row_reads_its_example_or_its_name() {
        for row in Row::all() {
            let text = row.example().unwrap_or(row.name());
            assert_eq!(Line::parse(text).expect(text).expect(text).row.name(), row.name());
        }
    }
}
