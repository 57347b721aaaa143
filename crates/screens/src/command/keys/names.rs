//! The names of actions in key files: those of commands, and those that only keys have.

use crate::command::action::Action;
use crate::command::key_names;
use crate::command::line::Line;
use crate::command::row::Row;

/// Returns the action that a key file names, and its name in the files that the monitor prints.
pub fn parse(name: &str) -> Option<(&'static str, Action)> {
    if let Some(action) = key_names::action(name) {
        return Some((key_names::name(action)?, action.clone()));
    }
    let row = Row::all().find(|row| row.name() == name)?;
    let action = row.action().or_else(|| Some(Line::of_name(row).ok()?.action))?;
    Some((of(&action).unwrap_or(row.name()), action))
}

/// Returns the name of an action that has a default key.
pub(super) fn of(action: &Action) -> Option<&'static str> {
    key_names::name(action).or_else(|| Row::meaning(action).map(Row::name))
}
