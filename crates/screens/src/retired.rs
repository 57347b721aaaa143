//! Released items that the monitor does not use.

use crate::theme::Theme;

impl Theme {
    /// Returns the theme that the environment requires: [`Theme::Mono`] if `NO_COLOR` is set.
    #[deprecated = "a front end reads the environment, and chooses the theme"]
    #[allow(clippy::disallowed_methods, reason = "the released behaviour")]
    pub fn of_environment() -> Option<Self> {
        std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty()).then_some(Self::Mono)
    }
}
