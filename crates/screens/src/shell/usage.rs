//! How the palette and the help describe a command with arguments.

/// The usage of a command of the screen.
pub(crate) struct CommandUsage {
    /// The name of the command.
    pub name: &'static str,
    /// The arguments. Empty if the command has none.
    pub arguments: &'static str,
    /// The description, one sentence.
    pub about: &'static str,
}

impl CommandUsage {
    /// Returns the command with its arguments.
    pub(crate) fn line(&self) -> String {
        format!("{} {}", self.name, self.arguments).trim_end().to_owned()
    }
}
