//! The options of the monitor's screen.

use std::path::PathBuf;

use clap::{Arg, Args, ValueEnum};

use crate::cli::arguments::outputs::file_of;

/// The options of the monitor's screen.
#[derive(Clone, Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each one is an independent switch")]
pub(crate) struct ScreenArguments {
    /// Draw with ASCII characters only
    #[arg(long, help_heading = "Screen")]
    pub ascii: bool,
    /// Choose the colours [default: light or dark, as the terminal's background]
    #[arg(long, value_enum, help_heading = "Screen")]
    pub theme: Option<ThemeArgument>,
    /// Use the light theme, as with --theme light
    #[arg(long, conflicts_with = "theme", help_heading = "Screen")]
    pub light: bool,
    /// Leave the mouse to the terminal
    #[arg(long, help_heading = "Screen")]
    pub no_mouse: bool,
    /// Start with the focus in the panes, not at the prompt
    #[arg(long, help_heading = "Screen")]
    pub start_in_panes: bool,
    /// Read key bindings from FILE; all others keep their defaults
    #[arg(long, value_name = "FILE", help_heading = "Screen")]
    pub keys: Option<PathBuf>,
    /// Print all key bindings in the format of --keys, and exit
    #[arg(long, help_heading = "Screen")]
    pub print_keys: bool,
    /// Print one sentence per step and read commands line by line, for screen readers
    #[arg(long, conflicts_with = "record_screen", help_heading = "Screen")]
    pub plain: bool,
    /// Record the screen in a new FILE, as an asciicast
    #[arg(long, value_name = "FILE", help_heading = "Screen", value_parser = file_of("cast"))]
    pub record_screen: Option<PathBuf>,
    /// Read the settings from FILE [default: ~/.config/epaxos-tui/config.toml]
    #[arg(long, value_name = "FILE", help_heading = "Screen")]
    pub config_file: Option<PathBuf>,
    /// Print all settings in the format of --config-file, and exit
    #[arg(long, help_heading = "Screen")]
    pub print_config: bool,
}

/// Hides an option in the help if it is one of the screen, for a command that rarely opens one.
pub(crate) fn hidden(option: Arg) -> Arg {
    if option.get_help_heading() == Some("Screen") { option.hide(true) } else { option }
}

/// A colour theme.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ThemeArgument {
    /// For dark backgrounds
    Dark,
    /// For light backgrounds
    Light,
    /// Without colours
    Mono,
    /// Bright colours on a dark background, without dimmed text
    Contrast,
}
