//! Where a binding applies.

/// The part of the screen, or the mode, in which a binding applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyContext {
    /// Everywhere.
    Always,
    /// Every pane, unless the user types text or a window is open.
    Normal,
    /// One pane, by its name in key files.
    Pane(&'static str),
    /// The answer to a question.
    Why,
    /// The prompt, while the user types a command.
    Prompt,
    /// The input line of a filter.
    Filter,
    /// The open palette.
    Palette,
    /// The window with the output of a command.
    Output,
}

impl KeyContext {
    /// Returns the name of the context in key files.
    pub fn name(self) -> &'static str {
        match self {
            Self::Always => "always",
            Self::Normal => "normal",
            Self::Pane(name) => name,
            Self::Why => "why",
            Self::Prompt => "prompt",
            Self::Filter => "filter",
            Self::Palette => "palette",
            Self::Output => "output",
        }
    }

    /// Whether the user can type text in this context.
    pub(crate) fn is_typed_in(self) -> bool {
        matches!(self, Self::Always | Self::Prompt | Self::Filter | Self::Palette)
    }
}
