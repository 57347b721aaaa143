//! Builds, finds and describes the rows of the table.

use std::sync::LazyLock;

use crate::command::UiCommand;
use crate::keys::KeyBindings;
use crate::shell::arguments::Completer;
use crate::shell::table::{Action, Row, Syntax, TOPICS, When};
use crate::timeline_command;
use crate::usage::CommandUsage;
use epaxos_core::observe::former_names::Named;
use epaxos_core::script::grammar::ScriptCommand;

impl Row {
    pub(super) const fn also(self, aliases: &'static [&'static str]) -> Self {
        Self { aliases, ..self }
    }

    pub(super) const fn about(self, arguments: &'static str, about: &'static str) -> Self {
        Self { usage: CommandUsage { name: self.usage.name, arguments, about }, ..self }
    }

    pub(super) const fn key(self, command: UiCommand) -> Self {
        Self { syntax: Syntax::Key(command), ..self }
    }

    pub(super) const fn means(self, action: fn() -> Action) -> Self {
        Self { syntax: Syntax::Bare(action), ..self }
    }

    pub(super) const fn reads(self, parser: fn(&str) -> Result<Action, String>) -> Self {
        Self { syntax: Syntax::Arguments(parser), ..self }
    }

    pub(super) const fn tab(self, completer: Completer) -> Self {
        Self { completer, ..self }
    }

    pub(super) const fn when(self, when: When) -> Self {
        Self { when, ..self }
    }

    pub fn all() -> impl Iterator<Item = &'static Row> {
        TOPICS.iter().flat_map(|topic| topic.rows)
    }

    /// Returns the row with this name, alias or former name, in capital or small letters.
    pub fn named(name: &str) -> Option<&'static Row> {
        let name = name.to_ascii_lowercase();
        let name = Named::KeyCommand.present(Named::ScriptCommand.present(&name));
        Self::all().find(|row| row.name().eq_ignore_ascii_case(name) || row.aliases.contains(&name))
    }

    /// Returns the row that does what a key does.
    pub fn of_key(command: UiCommand) -> &'static Row {
        let mut rows = Self::named(command.name()).into_iter().chain(Self::all());
        rows.find(|row| row.key_command() == Some(command)).expect("every key command has a row")
    }

    pub fn name(&self) -> &'static str {
        self.usage.name
    }

    /// Returns the name, and then the aliases.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        std::iter::once(self.name()).chain(self.aliases.iter().copied())
    }

    /// Returns the command of the key that does the same as the name without arguments.
    pub fn key_command(&self) -> Option<UiCommand> {
        match self.syntax {
            Syntax::Key(command) => Some(command),
            Syntax::Bare(_) => None,
            Syntax::Released => UiCommand::parse(self.name()),
            Syntax::Arguments(parser) => UiCommand::parse(self.name())
                .filter(|command| parser("") == Ok(Action::key(*command))),
        }
    }

    /// Returns the arguments and the description, unless they are those of a script command or a key.
    pub fn own_usage(&self) -> Option<&CommandUsage> {
        let own = Some(&self.usage).filter(|usage| !usage.about.is_empty());
        own.or_else(|| timeline_command::usage(self.name()))
    }

    pub fn arguments(&self) -> &'static str {
        self.own_usage().map_or("", |usage| usage.arguments)
    }

    /// Whether scripts have the command too.
    pub fn is_script(&self) -> bool {
        self.script_description().is_some()
    }

    /// Whether the row only gives a name to a key.
    pub fn is_only_key(&self) -> bool {
        self.own_usage().is_none() && !self.is_script()
    }

    pub fn description(&self, keys: &KeyBindings) -> &'static str {
        let own = self.own_usage().map(|usage| usage.about);
        let of_key = || self.key_command().map(|command| keys.about(command));
        own.or_else(|| self.script_description()).or_else(of_key).unwrap_or_default()
    }

    fn script_description(&self) -> Option<&'static str> {
        static SCRIPT: LazyLock<Vec<(String, String)>> = LazyLock::new(ScriptCommand::list);
        SCRIPT.iter().find(|(name, _)| name == self.name()).map(|(_, about)| about.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_has_one_row() {
        let mut seen = std::collections::BTreeSet::new();
        for name in Row::all().flat_map(Row::names) {
            assert!(seen.insert(name), "{name} has two rows");
        }
        for topic in TOPICS {
            assert!(!seen.contains(topic.word), "help {} has two meanings", topic.word);
        }
    }

    #[test]
    fn each_released_command_has_a_row() {
        let script = ScriptCommand::list().into_iter().map(|(name, _)| name);
        let timeline = timeline_command::USAGES.iter().map(|usage| usage.name.to_owned());
        let keys = UiCommand::all().map(|command| Row::of_key(command).name().to_owned());
        for name in script.chain(timeline).chain(keys) {
            assert_eq!(Row::named(&name).map(Row::name), Some(name.as_str()));
        }
    }
}
