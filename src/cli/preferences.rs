//! The settings of the monitor: those in the user's file, unless an argument overrides them.

use std::path::{Path, PathBuf};
use std::{env, fmt};

use serde::Deserialize;
use serde_json::json;

use crate::cli::arguments::screen::{ScreenArguments, ThemeArgument};
use crate::cli::error::UsageError;
use crate::tui::state_folder::StateFolder;
use epaxos_files::{FileKind, diagnosis, read_text};
use epaxos_screens::cells::theme::Theme;

/// The content of `config.toml`. Its `Display` describes each setting.
#[derive(Debug, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
#[expect(clippy::struct_excessive_bools, reason = "the settings are independent")]
pub(crate) struct Preferences {
    pub theme: Option<Theme>,
    pub ascii: bool,
    pub mouse: bool,
    pub plain: bool,
    pub start_in_panes: bool,
    pub keys: Option<PathBuf>,
    remember: bool,
    saved_runs: usize,
}

impl Default for Preferences {
    fn default() -> Self {
        Self {
            theme: None,
            ascii: false,
            mouse: true,
            plain: false,
            start_in_panes: false,
            keys: None,
            remember: true,
            saved_runs: 10,
        }
    }
}

impl Preferences {
    /// Reads the file, if there is one, and applies the arguments.
    pub(crate) fn of(arguments: &ScreenArguments) -> Result<Self, UsageError> {
        let usual =
            |name| Some(folder("XDG_CONFIG_HOME", ".config")?.join(name)).filter(|it| it.exists());
        let file = arguments.config_file.clone().or_else(|| usual("config.toml"));
        let saved = file.as_deref().map(Self::read).transpose()?.unwrap_or_default();
        Ok(Self {
            theme: theme(arguments).or(saved.theme),
            ascii: arguments.ascii || saved.ascii,
            mouse: !arguments.no_mouse && saved.mouse,
            plain: arguments.plain || saved.plain,
            start_in_panes: arguments.start_in_panes || saved.start_in_panes,
            keys: arguments.keys.clone().or(saved.keys).or_else(|| usual("keys.txt")),
            ..saved
        })
    }

    fn read(file: &Path) -> Result<Self, UsageError> {
        let text =
            read_text(file, FileKind::Configuration).map_err(|it| UsageError(it.to_string()))?;
        let saved: Self = toml::from_str(&text).map_err(|error| {
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
            let line = before.matches('\n').count() + 1;
            let cause = text.lines().nth(line - 1).and_then(diagnosis::look_alike);
            let cause = cause.as_deref().unwrap_or(error.message());
            UsageError(format!("{}, line {line}: {cause}", file.display()))
        })?;
        Ok(Self { keys: saved.keys.map(|keys| file.with_file_name(keys)), ..saved })
    }

    /// Returns the state folder, unless the user wants none or has no home folder.
    pub(crate) fn state_folder(&self) -> Option<StateFolder> {
        let path = folder("XDG_STATE_HOME", ".local/state").filter(|_| self.remember)?;
        Some(StateFolder { path, saved_runs: self.saved_runs })
    }
}

impl fmt::Display for Preferences {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { theme, ascii, mouse, plain, start_in_panes, keys, remember, saved_runs } = self;
        let keys = keys.as_ref().and_then(|file| std::path::absolute(file).ok());
        write!(
            f,
            include_str!("../../assets/config.toml.txt"),
            theme =
                theme.map_or("# theme = \"dark\"".into(), |it| format!("theme = {}", json!(it))),
            keys = keys.map_or("# keys = \"keys.txt\"".into(), |it| format!(
                "keys = {}",
                json!(it.to_string_lossy())
            )),
            ascii = ascii,
            mouse = mouse,
            plain = plain,
            start_in_panes = start_in_panes,
            remember = remember,
            saved_runs = saved_runs,
        )
    }
}

/// Returns the folder of this program, by the XDG Base Directory Specification.
fn folder(variable: &str, in_home: &str) -> Option<PathBuf> {
    let given = env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute());
    Some(given.or_else(|| Some(env::home_dir()?.join(in_home)))?.join("epaxos-tui"))
}

fn theme(arguments: &ScreenArguments) -> Option<Theme> {
    if arguments.light {
        return Some(Theme::Light);
    }
    arguments.theme.map(|theme| match theme {
        ThemeArgument::Dark => Theme::Dark,
        ThemeArgument::Light => Theme::Light,
        ThemeArgument::Mono => Theme::Mono,
        ThemeArgument::Contrast => Theme::Contrast,
    })
}
