//! Reads the arguments that need more than a line in the table.

pub(crate) mod what_if;

use crate::cells::theme::Theme;
use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::Destination;
use crate::command::action::ExportedSteps;
use crate::command::action::PastAction;
use crate::command::action::ScreenAction;
use crate::command::action::StepRange;
use crate::command::arguments::{ArgumentError, Arguments};
use crate::command::exporting::{Export, has_extension};
use crate::command::ids::{PaneId, Screen};
use crate::command::row::Row;
use crate::command::saving::Save;
use epaxos_core::script::command::ScriptCommand;
use epaxos_observe::control::cluster::ProposedOperation;
use epaxos_protocol::terms::command::Operation;

type Read = Result<Action, ArgumentError>;

pub(crate) fn observer(line: &mut Arguments) -> Read {
    let observer = if line.keyword("all") { None } else { Some(line.replica()?) };
    Ok(ScreenAction::Observe(observer).into())
}

pub(crate) fn learn(line: &mut Arguments) -> Read {
    Ok(CourseAction::Learn(line.text()?).into())
}

pub(crate) fn back(line: &mut Arguments) -> Read {
    let Some(count) = line.word()? else { return Ok(PastAction::Back(1).into()) };
    match count.parse() {
        Ok(count @ 1..) => Ok(PastAction::Back(count).into()),
        _ if count.starts_with('#') => {
            Err(format!("back counts steps; did you mean goto {count}?").into())
        }
        _ => Err(format!("\"{count}\" is not a number of steps, as in back 5").into()),
    }
}

pub(crate) fn goto(line: &mut Arguments) -> Read {
    let destination = destination(&line.needed_word("a step or a bookmark")?)?;
    Ok(Action::Past(PastAction::GoTo(destination)))
}

pub(crate) fn bookmark(line: &mut Arguments) -> Read {
    let name = line.word()?;
    if let Some(name) = &name
        && (name.starts_with('#')
            || name.contains("..")
            || !matches!(destination(name), Ok(Destination::Bookmark(_))))
    {
        return Err(format!(
            "\"{name}\" has another meaning in goto or export; choose another name"
        )
        .into());
    }
    Ok(Action::Past(PastAction::Bookmark(name)))
}

pub(crate) fn rename_branch(line: &mut Arguments) -> Read {
    let first = line.needed_word("the new name")?;
    Ok(Action::Past(match line.word()? {
        Some(new) => PastAction::Rename(Some(first), new),
        None => PastAction::Rename(None, first),
    }))
}

pub(crate) fn screen(line: &mut Arguments) -> Read {
    let name = &line.text()?;
    let view = match name.to_ascii_lowercase().as_str() {
        // Alone, the titles of these panes are other commands.
        "why" => Some(ScreenAction::Enlarge(PaneId::Why).into()),
        "lesson" => Some(ScreenAction::Enlarge(PaneId::Lesson).into()),
        name => Row::named(name).and_then(Row::view),
    };
    view.ok_or_else(|| unknown("screen", name, &Screen::TABS.map(|own| own.name().to_lowercase())))
}

pub(crate) fn theme(line: &mut Arguments) -> Read {
    let name = &line.text()?;
    name.parse()
        .map(|theme| ScreenAction::Theme(theme).into())
        .map_err(|_| unknown("theme", name, &Theme::ALL.map(Theme::name)))
}

pub(crate) fn save(line: &mut Arguments, replace: bool) -> Read {
    let file = line.word()?.filter(|file| !file.is_empty());
    let file = file.ok_or(ArgumentError::Missing("a name for the run, or a file"))?;
    if let Some(surplus) = line.word()? {
        return Err(one_too_many(&surplus, "save takes one name"));
    }
    Ok(match Save::new(&file, replace) {
        Some(picture) => ScreenAction::Save(picture).into(),
        None => Action::Export(Export::of_run(file, replace)?, None),
    })
}

pub(crate) fn export(line: &mut Arguments, replace: bool) -> Read {
    let format = line.needed_word("a format and a file")?;
    let (steps, file) = match &line.words()?[..] {
        [] => (None, String::new()),
        [range] if is_range(range) => (Some(exported_steps(range)?), String::new()),
        // It may also be a bookmark, which only the run knows.
        [file] => (None, file.clone()),
        [file, range] if is_range(range) && !is_range(file) => {
            (Some(exported_steps(range)?), file.clone())
        }
        [steps, file] if !is_range(file) => (Some(exported_steps(steps)?), file.clone()),
        [.., surplus] => {
            return Err(one_too_many(surplus, "export takes one chapter or range, and one file"));
        }
    };
    Ok(Action::Export(Export::new(&format, file, replace)?, steps))
}

fn exported_steps(word: &str) -> Result<ExportedSteps, String> {
    let (from, to) = match word.split_once("..") {
        Some(ends) if is_range(word) => ends,
        _ => return Ok(ExportedSteps::Chapter(word.to_owned())),
    };
    let end = |word: &str, open| if word.is_empty() { Ok(open) } else { destination(word) };
    Ok(ExportedSteps::Range(StepRange {
        from: end(from, Destination::Start)?,
        to: end(to, Destination::End)?,
    }))
}

fn one_too_many(word: &str, rule: &str) -> ArgumentError {
    let word = word.escape_debug();
    format!("'{word}' is one word too many: {rule}; quote a name with spaces").into()
}

/// Whether a word is like `#3..#40` or `intro..crash`, and not a file like `../slide.svg` or `a..b.svg`.
fn is_range(word: &str) -> bool {
    word.split_once("..").is_some_and(|(_, to)| !word.contains('/') && !has_extension(to))
}

fn destination(word: &str) -> Result<Destination, String> {
    let number = word.strip_prefix('#').unwrap_or(word);
    Ok(match word {
        "start" => Destination::Start,
        "end" => Destination::End,
        "now" => Destination::Now,
        _ if number.starts_with(|c: char| c.is_ascii_digit()) => Destination::Step(step(number)?),
        name => Destination::Bookmark(name.to_owned()),
    })
}

fn step(number: &str) -> Result<u64, String> {
    number.parse().map_err(|_| format!("\"{number}\" is not the number of a step, such as #12"))
}

fn operations(words: &[&str]) -> Result<Vec<Operation>, String> {
    words.iter().map(|word| operation(word)).collect()
}

fn operation(word: &str) -> Result<Operation, String> {
    let command = ScriptCommand::parse(word).map_err(|error| error.to_string())?;
    let proposal = command.as_ref().and_then(ScriptCommand::proposal);
    if let Some((_, Some(at))) = proposal {
        return Err(format!(
            "remove \"@{at}\"; change keeps the replica, and add needs it as the last word"
        ));
    }
    if let Some((ProposedOperation { request: Some(request), .. }, _)) = &proposal {
        return Err(format!("remove \"as={request}\"; the request gets a new name"));
    }
    let none = || format!("\"{word}\" is not an operation, such as \"put x 2\"");
    proposal.map(|(proposal, _)| proposal.operation.clone()).ok_or_else(none)
}

/// Returns the error for a missing or unknown name.
fn unknown<T: AsRef<str>>(what: &str, name: &str, names: &[T]) -> ArgumentError {
    let names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
    let names = names.join(", ");
    ArgumentError::Invalid(match name {
        "" => format!("{what} needs a name; use {names}"),
        name => format!("unknown {what} \"{name}\"; use {names}"),
    })
}

#[cfg(test)]
mod tests;
