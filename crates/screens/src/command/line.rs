//! Parses a line with the table.

use crate::command::action::Action;
use crate::command::arguments::{ArgumentError, Arguments};
use crate::command::row::Row;
use crate::command::suggestion;
use crate::command::table::TARGET;
use epaxos_core::script::command::{Inspection, ScriptCommand};
use epaxos_core::script::typed::{doubled_marks, is_step_number};
use epaxos_observe::text::quoting;
use epaxos_observe::text::quoting::Word;
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};

/// A parsed line.
#[derive(Clone)]
pub(crate) struct Line {
    pub row: &'static Row,
    pub action: Action,
    /// The replicas that the displayed cluster must have. A cluster checks those of a script command itself.
    pub replicas: Vec<ReplicaId>,
}

impl Line {
    /// Parses a line. Returns `None` for an empty line or a comment. The error is one sentence.
    pub(crate) fn parse(text: &str) -> Result<Option<Self>, String> {
        let text = without_sign(text);
        let words = without_comment(text);
        match split(&words) {
            Some((row, "")) => Self::of_name(row).map(Some),
            Some((row, rest)) if !row.is_script() => {
                check_comment(text, &words)?;
                Self::read(row, rest).map(Some)
            }
            // The grammar repairs some spellings, so it gets the line as it is.
            Some((row, rest)) => {
                check_ignored_step(row, rest)?;
                Self::of_script(text)
            }
            None if is_name(&words) => Self::of_script(&format!("why {words}")),
            None => Self::of_script(text)
                .map_err(|error| suggestion::for_unknown(&words).unwrap_or(error)),
        }
    }

    /// Returns the line that has only the name of a row.
    pub(crate) fn of_name(row: &'static Row) -> Result<Self, String> {
        match row.action() {
            // An incomplete script command such as `drop` applies to the selection.
            Some(action) if row.is_script() => Self::read(row, "").or(Ok(Self::new(row, action))),
            Some(action) => Ok(Self::new(row, action)),
            None => Self::read(row, ""),
        }
    }

    /// Lets a row read its arguments.
    pub(crate) fn read(row: &'static Row, text: &str) -> Result<Self, String> {
        let name = row.name();
        match (row.reader, row.action()) {
            (Some(reader), _) => {
                if let Some(doubt) = doubled_marks(&quoting::words(text).collect::<Vec<_>>()) {
                    return Err(doubt);
                }
                let mut arguments = Arguments::new(text);
                let line = reader(&mut arguments)
                    .and_then(|action| Ok(Self { row, action, replicas: arguments.finish()? }));
                line.map_err(|error| sentence(row, error))
            }
            _ if !text.is_empty() => Err(format!("{name} takes no arguments; remove \"{text}\"")),
            (None, Some(action)) if !row.is_script() => Ok(Self::new(row, action)),
            (None, _) => Ok(Self::of_script(name)?.expect("a name is no comment")),
        }
    }

    /// Returns the action of a row's example, which stands for the whole command.
    pub(crate) fn sample(row: &'static Row) -> Action {
        let line = Self::parse(row.example().unwrap_or(row.name())).ok().flatten();
        line.expect("a test reads the example of each row").action
    }

    fn new(row: &'static Row, action: Action) -> Self {
        let replicas = match &action {
            // The monitor answers it, so no cluster checks it.
            Action::Cluster(ScriptCommand::Inspect(Inspection::Why(question))) => {
                question.replicas()
            }
            _ => Vec::new(),
        };
        Self { row, action, replicas }
    }

    fn of_script(text: &str) -> Result<Option<Self>, String> {
        let command = ScriptCommand::parse(text).map_err(|error| error.to_string())?;
        Ok(command.map(|command| {
            let printed = command.to_string();
            let row = printed.split(' ').next().and_then(Row::named);
            let row = row.expect("every script command has a row");
            Self::new(row, Action::Cluster(command))
        }))
    }

    /// Returns the error about missing arguments, if the line is only a name, which needs a selection or a prompt.
    pub(crate) fn missing_arguments(&self) -> Option<String> {
        let is_alone = self.row.action().as_ref() == Some(&self.action);
        let needs_screen = matches!(self.action, Action::Screen(_) | Action::Pane(_));
        (is_alone && needs_screen).then(|| Self::read(self.row, "").err())?
    }
}

/// Whether a line is only the name of an instance or a message.
fn is_name(line: &str) -> bool {
    line.parse::<InstanceId>().is_ok() || line.parse::<MessageId>().is_ok()
}

/// Returns the words of a line up to its comment. A step such as `#12` directly after the command begins none, and
/// neither does the range of an export, such as `#3..#12`.
pub(crate) fn without_comment(line: &str) -> String {
    let is_kept = |(index, word): &(usize, Word)| {
        let is_range = line.trim_start().starts_with("export")
            && word.written.split_once("..").is_some_and(|(from, _)| is_step_number(from));
        !word.is_comment() || is_range || *index == 1 && is_step_number(word.written)
    };
    let kept = quoting::words(line).enumerate().take_while(is_kept);
    kept.map(|(_, word)| word.written).collect::<Vec<_>>().join(" ")
}

/// Refuses a line such as `what-if drop #2`, whose step would begin a comment. `kept` is the line without that.
fn check_comment(line: &str, kept: &str) -> Result<(), String> {
    match quoting::words(line).nth(quoting::words(kept).count()).map(|word| word.written) {
        Some(step) if is_step_number(step) => {
            Err(format!("{step} begins a comment here; a step comes directly after the command"))
        }
        _ => Ok(()),
    }
}

/// Refuses a line such as `break #12` or `unbreak #1`, which the grammar would read as the name with a comment.
fn check_ignored_step(row: &Row, arguments: &str) -> Result<(), String> {
    let name = row.name();
    let Some(example) = ScriptCommand::example(name) else { return Ok(()) };
    if !is_step_number(arguments) || ScriptCommand::parse(name).is_err() {
        return Ok(());
    }
    let advice = match name {
        "break" => format!("until {arguments} runs up to that step"),
        _ => format!("for example: {example}"),
    };
    Err(format!("{name} takes no step number; {advice}"))
}

/// Removes the sign that the palette, the lessons and the hints put before a command.
pub(crate) fn without_sign(text: &str) -> &str {
    let text = text.trim();
    text.strip_prefix([':', '>', '→']).unwrap_or(text).trim_start()
}

fn sentence(row: &Row, error: ArgumentError) -> String {
    let reason = match error {
        ArgumentError::Missing(what) => format!("{} needs {what}", row.name()),
        ArgumentError::Surplus(word) => format!("'{}' is one word too many", word.escape_debug()),
        ArgumentError::Invalid(sentence) => return sentence,
    };
    format!("{reason}; for example: {}", row.example().unwrap_or_default())
}

/// Returns the row of a line, and its arguments. Before arguments, the shorter name counts.
fn split(text: &str) -> Option<(&'static Row, &str)> {
    if let Some(replica) = text.strip_prefix('@') {
        // Before a command, the replica belongs to that command.
        let replica = replica.trim_start();
        if replica.contains(char::is_whitespace) {
            return None;
        }
        return Some((Row::named(TARGET)?, replica));
    }
    let words = text.split_whitespace();
    if let Some(row) = Row::named(&words.collect::<Vec<_>>().join(" ")) {
        return Some((row, ""));
    }
    let (name, rest) = text.split_once(char::is_whitespace)?;
    let of_two_words = || {
        let (second, rest) = rest.trim().split_once(char::is_whitespace)?;
        Some((Row::named(&format!("{name} {second}"))?, rest.trim()))
    };
    Row::named(name).map(|row| (row, rest.trim())).or_else(of_two_words)
}
