//! A row of the table: how it is built, and how it describes its command.

use std::sync::LazyLock;

use crate::command::UiCommand;
use crate::keys::KeyBindings;
use crate::shell::action::Action;
use crate::shell::arguments::{ArgumentError, Arguments};
use crate::shell::tab::Completer;
use crate::shell::usage::CommandUsage;
use epaxos_core::script::command::ScriptCommand;

/// A command.
pub struct Row {
    /// The name, with the arguments and the description if the row has its own.
    pub(crate) usage: CommandUsage,
    pub(crate) aliases: &'static [&'static str],
    /// The command of the key that does the same as the name alone, and its name in key files.
    pub(crate) key: Option<(UiCommand, &'static str)>,
    pub(crate) syntax: Syntax,
    example: Option<&'static str>,
    pub(crate) completer: Completer,
    pub(crate) needs: Needs,
    pub(crate) when: When,
}

/// How a line becomes an action.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Syntax {
    /// The row only gives a name to its key.
    Key,
    /// The grammar of scripts reads the line.
    Script,
    /// A command without arguments.
    Bare(fn() -> Action),
    /// A command that reads the text after its name.
    Arguments(Reader),
}

pub(crate) type Reader = fn(&mut Arguments) -> Result<Action, ArgumentError>;

/// What a command needs from the front end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Needs {
    Nothing,
    /// A terminal or a web page.
    Screen,
    /// A terminal or the plain monitor.
    Process,
    Terminal,
    Page,
}

/// When a command has an effect. For the command of a key, its pane has a say too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum When {
    Always,
    /// Always, although it is a script command and the cluster may be read-only.
    EvenReadOnly,
    Running,
    Paused,
    Playing,
    Steppable,
    Previewable,
    Resettable,
    OwnReplicas,
    Breakpoint,
    HoldRule,
    HeldMessage,
    CutLink,
    CrashedReplica,
    Timer,
    Challenge,
    LessonOrChallenge,
}

impl Row {
    pub(super) const fn new(needs: Needs, name: &'static str) -> Self {
        Self {
            usage: CommandUsage { name, arguments: "", about: "" },
            aliases: &[],
            key: None,
            syntax: Syntax::Key,
            example: None,
            completer: |_| Vec::new(),
            needs,
            when: When::Always,
        }
    }

    pub(super) const fn script(name: &'static str) -> Self {
        Self { syntax: Syntax::Script, ..Self::new(Needs::Nothing, name) }
    }

    pub(super) const fn also(self, aliases: &'static [&'static str]) -> Self {
        Self { aliases, ..self }
    }

    pub(super) const fn about(self, arguments: &'static str, about: &'static str) -> Self {
        Self { usage: CommandUsage { name: self.usage.name, arguments, about }, ..self }
    }

    pub(super) const fn key(self, command: UiCommand) -> Self {
        let name = self.usage.name;
        self.key_named(name, command)
    }

    pub(super) const fn key_named(self, name: &'static str, command: UiCommand) -> Self {
        Self { key: Some((command, name)), ..self }
    }

    pub(super) const fn means(self, action: fn() -> Action) -> Self {
        Self { syntax: Syntax::Bare(action), ..self }
    }

    /// `example` is a valid line, for the help and for errors.
    pub(super) const fn reads(self, example: &'static str, reader: Reader) -> Self {
        Self { syntax: Syntax::Arguments(reader), example: Some(example), ..self }
    }

    pub(super) const fn tab(self, completer: Completer) -> Self {
        Self { completer, ..self }
    }

    pub(super) const fn when(self, when: When) -> Self {
        Self { when, ..self }
    }

    /// Returns the name of the command.
    pub fn name(&self) -> &'static str {
        self.usage.name
    }

    /// Returns the name, and then the aliases.
    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> {
        std::iter::once(self.name()).chain(self.aliases.iter().copied())
    }

    /// Returns the aliases, and the name in key files if that is another one.
    pub(crate) fn other_names(&self) -> impl Iterator<Item = &'static str> {
        let of_key = self.key.map(|(_, name)| name).filter(|name| *name != self.name());
        self.aliases.iter().copied().chain(of_key)
    }

    pub(crate) fn key_command(&self) -> Option<UiCommand> {
        self.key.map(|(command, _)| command)
    }

    /// Returns the action, if the row shows a screen or a pane.
    pub(crate) fn view(&self) -> Option<Action> {
        match (self.key_command(), self.syntax) {
            (Some(show @ UiCommand::Show(_)), _) => Some(Action::Key(show)),
            (_, Syntax::Bare(action)) => {
                Some(action()).filter(|own| matches!(own, Action::Enlarge(_)))
            }
            _ => None,
        }
    }

    /// Returns the arguments and the description, unless they are those of a script command or a key.
    pub(crate) fn own_usage(&self) -> Option<&CommandUsage> {
        Some(&self.usage).filter(|usage| !usage.about.is_empty())
    }

    /// Returns the arguments, as the help lists them.
    pub fn arguments(&self) -> &'static str {
        self.usage.arguments
    }

    /// Returns a valid line, if the command takes arguments.
    pub fn example(&self) -> Option<&'static str> {
        self.example.or_else(|| ScriptCommand::example(self.name()))
    }

    /// Whether scripts have the command too.
    pub fn is_script(&self) -> bool {
        self.script_description().is_some()
    }

    /// Whether the row only gives a name to a key.
    pub(crate) fn is_only_key(&self) -> bool {
        self.own_usage().is_none() && !self.is_script()
    }

    pub(crate) fn description(&self, keys: &KeyBindings) -> &'static str {
        let own = self.own_usage().map(|usage| usage.about);
        let of_key = || self.key_command().map(|command| keys.about(command));
        own.or_else(|| self.script_description()).or_else(of_key).unwrap_or_default()
    }

    fn script_description(&self) -> Option<&'static str> {
        static SCRIPT: LazyLock<Vec<(String, String)>> = LazyLock::new(ScriptCommand::list);
        SCRIPT.iter().find(|(name, _)| name == self.name()).map(|(_, about)| about.as_str())
    }
}
