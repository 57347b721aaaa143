//! Released items that the monitor does not use.

use crate::command::UiCommand;
use crate::context::selection::Selection;
use crate::following::Following;
use crate::keys::KeyBindings;
use crate::panes::space_time::rows::SpaceTime;
use crate::panes::trace::list::TraceList;
use crate::shell;
use crate::shell::front_end::FrontEnd;
use crate::shell::table::Row;
use crate::theme::Theme;
use crate::usage::CommandUsage;

impl Theme {
    /// Returns the theme that the environment requires: [`Theme::Mono`] if `NO_COLOR` is set.
    #[deprecated = "a front end reads the environment, and chooses the theme"]
    #[allow(clippy::disallowed_methods, reason = "the released behaviour")]
    pub fn of_environment() -> Option<Self> {
        std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty()).then_some(Self::Mono)
    }
}

impl Selection {
    /// Resumes following if the program suspended it.
    #[deprecated = "every action on the cluster sets `follow`"]
    pub fn follow_again(&mut self) {
        if self.follow_suspended {
            self.release();
        }
    }
}

impl TraceList {
    /// Resumes following if the program suspended it.
    #[deprecated = "every action on the cluster sets `follow`"]
    pub fn follow_again(&mut self) {
        if self.follow_suspended {
            self.release();
        }
    }
}

impl SpaceTime {
    /// Resumes following if the program suspended it.
    #[deprecated = "every action on the cluster sets `follow`"]
    pub fn follow_again(&mut self) {
        if self.follow_suspended {
            self.release();
        }
    }
}

/// Returns the commands of the screen that are more than the name of a key.
pub fn usages() -> impl Iterator<Item = &'static CommandUsage> {
    Row::all().filter(|row| !row.is_script()).filter_map(Row::own_usage)
}

/// Returns the names of all commands of the screen, each once.
pub fn names() -> Vec<&'static str> {
    Row::all().filter(|row| is_of_screen(row)).map(Row::name).collect()
}

/// Lists the commands of scripts and of the screen under the headings of their topics, one line each.
pub fn help(keys: &KeyBindings) -> Vec<String> {
    shell::help::list(None, FrontEnd::Terminal, keys)
}

/// Explains a command of the screen. Returns `None` for an unknown name.
pub fn explain(name: &str, keys: &KeyBindings) -> Option<Vec<String>> {
    Row::named(name).filter(|row| is_of_screen(row)).map(|row| shell::help::of_row(row, keys))
}

fn is_of_screen(row: &Row) -> bool {
    !row.is_script() || UiCommand::parse(row.name()).is_some()
}
