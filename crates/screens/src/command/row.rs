//! A row of the table: how it is built, and how it describes its command.

use crate::command::action::Action;
use crate::command::arguments::ArgumentError;
use crate::command::arguments::Arguments;
use crate::command::keys::press::KeyPress;
use crate::command::tab::Completer;
use epaxos_core::script::command::ScriptCommand;
use std::sync::LazyLock;

/// A command.
pub struct Row {
    name: &'static str,
    pub(crate) aliases: &'static [&'static str],
    arguments: &'static str,
    /// Empty for a script command, whose grammar has the description.
    pub(crate) about: &'static str,
    /// What the name alone means. For a script command that needs arguments, this acts on the selection.
    pub(crate) meaning: Option<fn() -> Action>,
    /// The default keys of that action in the panes.
    pub(crate) keys: &'static [KeyPress],
    pub(crate) reader: Option<Reader>,
    example: Option<&'static str>,
    pub(crate) completer: Completer,
}

/// Reads the text after the name of a command.
pub(crate) type Reader = fn(&mut Arguments) -> Result<Action, ArgumentError>;

/// Begins the row of a command of the monitor. `arguments` and `about` are for the help.
pub(super) const fn command(
    name: &'static str,
    arguments: &'static str,
    about: &'static str,
) -> Row {
    Row {
        name,
        aliases: &[],
        arguments,
        about,
        meaning: None,
        keys: &[],
        reader: None,
        example: None,
        completer: |_| Vec::new(),
    }
}

/// Begins the row of a command that the grammar of scripts reads.
pub(super) const fn script(name: &'static str) -> Row {
    command(name, "", "")
}

impl Row {
    pub(super) const fn also(self, aliases: &'static [&'static str]) -> Self {
        Self { aliases, ..self }
    }

    pub(super) const fn means(self, action: fn() -> Action) -> Self {
        Self { meaning: Some(action), ..self }
    }

    /// Binds keys to what the name alone [means](Self::means).
    pub(super) const fn keys(self, keys: &'static [KeyPress]) -> Self {
        Self { keys, ..self }
    }

    /// `example` is a valid line, for the help and for errors.
    pub(super) const fn reads(self, example: &'static str, reader: Reader) -> Self {
        Self { reader: Some(reader), example: Some(example), ..self }
    }

    pub(super) const fn tab(self, completer: Completer) -> Self {
        Self { completer, ..self }
    }

    /// Returns the name of the command.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Returns the name, and then the aliases.
    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> {
        std::iter::once(self.name).chain(self.aliases.iter().copied())
    }

    /// Returns what the name alone means.
    pub(crate) fn action(&self) -> Option<Action> {
        self.meaning.map(|action| action())
    }

    /// Returns the action, if the row shows a screen or a pane.
    pub(crate) fn view(&self) -> Option<Action> {
        self.action().filter(Action::is_view)
    }

    /// Returns the arguments, as the help lists them.
    pub fn arguments(&self) -> &'static str {
        self.arguments
    }

    /// Returns the name with the arguments.
    pub fn usage(&self) -> String {
        format!("{} {}", self.name, self.arguments).trim_end().to_owned()
    }

    /// Returns a valid line, if the command takes arguments.
    pub fn example(&self) -> Option<&'static str> {
        self.example.or_else(|| ScriptCommand::example(self.name))
    }

    /// Whether the grammar of scripts reads the command.
    pub fn is_script(&self) -> bool {
        self.about.is_empty()
    }

    /// Returns what the command does, in one line.
    pub fn description(&self) -> &'static str {
        static SCRIPT: LazyLock<Vec<(String, String)>> = LazyLock::new(ScriptCommand::list);
        if !self.is_script() {
            return self.about;
        }
        SCRIPT.iter().find(|(name, _)| name == self.name).map_or("", |(_, about)| about)
    }
}
