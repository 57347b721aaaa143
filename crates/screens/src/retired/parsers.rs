//! The released parsers and lists of commands. They translate the rows of the table.

#[cfg(test)]
mod prompt_tests;
#[cfg(test)]
mod timeline_tests;

use crate::command::UiCommand;
use crate::keys::KeyBindings;
use crate::shell;
use crate::shell::action::Action;
use crate::shell::front_end::FrontEnd;
use crate::shell::line::Line;
use crate::shell::prompt_command::{PromptLine, ScreenCommand};
use crate::shell::row::Row;
use crate::shell::table::TOPICS;
use crate::shell::timeline_command::TimelineCommand;
use crate::shell::usage::CommandUsage;
use epaxos_core::lesson::find_lesson;
use epaxos_core::script::grammar::ScriptCommand;

/// Parses a line. Returns `None` for an empty line or a comment. The error is one sentence.
pub fn parse(line: &str) -> Result<Option<PromptLine>, String> {
    let line = line.trim();
    let (name, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
    let rest = rest.trim();
    let action = match (UiCommand::parse(&line.to_ascii_lowercase()), Row::named(name)) {
        (Some(key), _) if ScriptCommand::parse(line).is_err() => Some(Action::Key(key)),
        (_, Some(row)) if !row.is_script() => Some(Line::read(row, rest)?.action),
        _ => None,
    };
    let command = match action {
        Some(Action::Key(command)) => ScreenCommand::Ui(command),
        Some(Action::Time(command)) => ScreenCommand::Time(command),
        Some(Action::Until(_)) => ScreenCommand::Time(TimelineCommand::Until(rest.to_owned())),
        Some(Action::Speed(_)) => ScreenCommand::Speed(rest.to_owned()),
        Some(Action::Observe(observer)) => ScreenCommand::Observe(observer),
        Some(Action::Filter(text)) => ScreenCommand::Filter(text),
        Some(Action::Theme(theme)) => ScreenCommand::Theme(theme),
        Some(Action::Glossary(word)) => ScreenCommand::Glossary(word),
        Some(Action::Learn(name)) if name.is_empty() => ScreenCommand::Learn(None),
        Some(Action::Learn(name)) => {
            let index = find_lesson(&name.to_ascii_lowercase());
            ScreenCommand::Learn(Some(index.ok_or_else(|| shell::suggestion::for_lesson(&name))?))
        }
        Some(Action::Save(save)) => ScreenCommand::Save(save),
        Some(Action::Export(export)) => ScreenCommand::Export(export),
        Some(Action::Demo) => ScreenCommand::Demo,
        Some(Action::Reset) => ScreenCommand::Reset,
        // The released enums lack all other commands of the screen, so these are unknown.
        _ => {
            let command = ScriptCommand::parse(line).map_err(|error| error.to_string())?;
            return Ok(command.map(PromptLine::Cluster));
        }
    };
    Ok(Some(PromptLine::Screen(command)))
}

/// Parses a command for time travel or branches. Returns `None` for the name of another command.
pub fn parse_timeline_command(name: &str, rest: &str) -> Option<Result<TimelineCommand, String>> {
    let is_known = name == "share" || USAGES.iter().any(|usage| usage.name == name);
    if !is_known {
        return None;
    }
    Some(Line::read(Row::named(name)?, rest).map(|line| match line.action {
        Action::Time(command) => command,
        _ => TimelineCommand::Until(rest.to_owned()),
    }))
}

/// The usages of the commands for time travel and branches. The last one is `what-if`.
pub const USAGES: [CommandUsage; 14] = [
    usage("goto"),
    usage("bookmark"),
    usage("branch"),
    usage("branches"),
    usage("switch"),
    usage("delete-branch"),
    usage("rename-branch"),
    usage("compare"),
    usage("find"),
    usage("cancel"),
    usage("until"),
    usage("token"),
    usage("run-live"),
    usage("what-if"),
];

/// Like [`Row::named`], for a constant.
const fn usage(name: &str) -> CommandUsage {
    let mut topic = 0;
    let mut row = 0;
    while !TOPICS[topic].rows[row].usage.name.eq_ignore_ascii_case(name) {
        row = (row + 1) % TOPICS[topic].rows.len();
        if row == 0 {
            topic += 1;
        }
    }
    CommandUsage { ..TOPICS[topic].rows[row].usage }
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
    !row.is_script() || row.key.is_some()
}
