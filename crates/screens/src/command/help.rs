//! The output of `help`: an overview of one screen, a topic, a command, or a term.

use crate::cells::text;
use crate::command::front_end::FrontEnd;
use crate::command::glossary;
use crate::command::keys::Binding;
use crate::command::keys::{KeyBindings, KeyContext};
use crate::command::line::Line;
use crate::command::row::Row;
use crate::command::table::TOPICS;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::inspection;

/// A line to type, and its effect.
type Example = (&'static str, &'static str);

/// The overview. The palette begins with these commands too.
pub(crate) const ESSENTIALS: &[Example] = &[
    ("put x 1", "write a value; get x reads it"),
    ("put x 2 @R1", "let R1 lead; in a pause, two writes of x conflict"),
    ("slow", "let every message take a visible time"),
    ("load 3/s conflict=80", "propose conflicting commands, until load off"),
    ("pause", "hold every message; run goes on"),
    ("step", "take one step; back rewinds, and now returns"),
    ("crash R1", "stop a replica; restart R1 brings it back"),
    ("why R0.0", "explain what has happened to an instance"),
    ("learn", "take a lesson or a challenge"),
    ("demo", "watch a conflict, a crash and a recovery"),
    ("stage", "see the messages move in a large picture"),
    ("reset", "start again with an empty cluster"),
    ("quit", "leave the monitor"),
];

/// The overview in a challenge, which refuses most of the essentials.
pub(crate) const IN_CHALLENGE: &[Example] = &[
    ("step", "deliver the oldest message"),
    ("deliver all", "deliver messages until none is left"),
    ("undo", "take back your last move"),
    ("again", "take back all moves"),
    ("hint", "get a hint; after the last one, type solution"),
    ("why R0.0", "explain what has happened to an instance"),
    ("token", "show your moves as one line; after a win, use hand in"),
    ("lessons", "list the lessons and challenges"),
    ("quit", "leave the monitor"),
];

/// The word that lists every command.
const ALL: &str = "all";

/// The width of the overview. With its frame, it fits a terminal of 80 columns.
const COLUMNS: usize = 78;

/// Returns the row of an example.
pub(crate) fn row_of((example, _): &Example) -> &'static Row {
    let row = Row::named(example).or_else(|| Row::named(example.split(' ').next()?));
    row.expect("an example is a command")
}

/// Returns the words that `help` accepts besides commands and terms.
pub(crate) fn topics(front: FrontEnd) -> Vec<&'static str> {
    let mut words = Vec::new();
    for topic in TOPICS.iter().filter(|topic| topic.rows.iter().any(|row| front.offers(row))) {
        if !words.contains(&topic.word) {
            words.push(topic.word);
        }
    }
    words.push(ALL);
    words
}

/// Returns the examples that apply, and the way to all other commands.
pub(crate) fn overview(
    examples: &[Example],
    front: FrontEnd,
    applies: impl Fn(&'static Row) -> bool,
) -> Vec<String> {
    let width = text::column(examples.iter().map(|(example, _)| example), 0);
    let offered =
        examples.iter().filter(|example| front.offers(row_of(example)) && applies(row_of(example)));
    let mut lines: Vec<String> =
        offered.map(|(example, effect)| format!("{example:width$} {effect}")).collect();
    if !front.has_screen() {
        lines.push(format!("{:width$} print a view; so do logs, graph and trace", "metrics"));
    }
    lines.push(String::new());
    lines.push("help put explains a command, help ballot a term, and help faults a topic.".into());
    lines.extend(text::wrap(&format!("Topics: {}.", topics(front).join(", ")), COLUMNS));
    lines
}

/// Explains a command, a topic or a term.
pub(crate) fn about(
    name: &str,
    front: FrontEnd,
    keys: &KeyBindings,
) -> Result<Vec<String>, String> {
    let word = name.to_lowercase();
    if topics(front).contains(&word.as_str()) {
        // The topic `faults` has the name of a screen.
        let screen = Row::named(name).filter(|row| front.offers(row));
        let mut lines = screen.map(of_row).unwrap_or_default();
        lines.extend(list(Some(word.as_str()).filter(|word| *word != ALL), front, keys));
        Ok(lines)
    } else if let Some(row) = Row::named(name) {
        let mut lines = of_row(row);
        // A view or an alias may be a term too.
        let is_picture = row.view().is_some() || row.name() == "stage";
        if (is_picture || row.aliases.contains(&word.as_str())) && glossary::has(name) {
            lines.extend(glossary::find(name)?);
        }
        Ok(lines)
    } else if TOPICS.iter().any(|topic| topic.word == word) {
        Err("the commands of this topic need the screen".to_owned())
    } else if glossary::has(name) {
        glossary::find(name)
    } else {
        // A whole line asks about its command.
        let line = Line::parse(name)?;
        line.map_or_else(|| inspection::help(Some(name)), |line| Ok(of_row(line.row)))
    }
}

/// Explains each form of a command.
fn of_row(row: &Row) -> Vec<String> {
    let mut lines = if row.is_script() {
        ScriptCommand::explain(row.name()).unwrap_or_default()
    } else {
        vec![format!("{}: {}", row.usage(), row.about)]
    };
    lines.extend(row.example().map(|line| format!("For example: {line}")));
    if !row.aliases.is_empty() {
        lines.push(format!("Other names: {}", row.aliases.join(", ")));
    }
    lines
}

/// Lists the commands of one topic, or of all.
fn list(word: Option<&str>, front: FrontEnd, keys: &KeyBindings) -> Vec<String> {
    let brackets = if front.has_screen() { " Its key in the panes is in brackets." } else { "" };
    let mut lines = vec![format!("help NAME explains a command.{brackets}")];
    for topic in TOPICS.iter().filter(|topic| word.is_none_or(|word| word == topic.word)) {
        let rows: Vec<&Row> = topic.rows.iter().filter(|row| front.offers(row)).collect();
        if !rows.is_empty() {
            lines.extend([String::new(), topic.heading.to_uppercase()]);
        }
        for row in rows {
            let usage = row.usage();
            let key = key_of(row, keys).unwrap_or_default();
            lines.push(format!("{usage:17} {}{key}", row.description()));
        }
    }
    lines
}

fn key_of(row: &'static Row, keys: &KeyBindings) -> Option<String> {
    // One key pauses and runs.
    let name = if row.name() == "run" { "pause" } else { row.name() };
    let is_of_row = |binding: &&Binding| {
        !binding.keys.is_empty()
            && Row::of_key(&binding.action).is_some_and(|own| own.name() == name)
    };
    let contexts = std::iter::once(KeyContext::Normal).chain(keys.contexts());
    let binding = contexts.flat_map(|context| keys.of(context)).find(is_of_row)?;
    Some(match binding.context {
        KeyContext::Normal | KeyContext::Always => format!(" [{}]", binding.key()),
        context => format!(" [{} in {}]", binding.key(), context.name()),
    })
}
