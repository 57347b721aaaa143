//! Finds the command that an unknown word may mean.

use crate::command::action::Action;
use crate::command::key_names;
use crate::command::row::Row;
use epaxos_core::lesson::BUILT_IN;
use epaxos_core::script::typed::is_slip;
use epaxos_observe::text::nearest::nearest;
use epaxos_protocol::terms::id::ReplicaId;

/// The commands that people abbreviate, the most likely first. None of them does harm.
const ABBREVIATED: &[&str] = &[
    "help", "step", "continue", "next", "pause", "put", "run", "back", "logs", "learn", "why",
    "graph", "get", "trace", "metrics", "overview", "status",
];

/// The least similarity of a word to the command that is suggested for it, from 0 to 1.
const SIMILARITY_MIN: f64 = 0.75;

/// Returns the error for a line without a command. `None` if the grammar of scripts has the better one.
pub(crate) fn for_unknown(text: &str) -> Option<String> {
    if let Ok(replica) = text.trim_start_matches("at ").parse::<ReplicaId>() {
        return Some(format!(
            "this is not a command; @{replica} sends later proposals to {replica}"
        ));
    }
    let word = text.split_whitespace().next()?;
    if let Some(action) = key_names::action(word) {
        let advice = Row::of_key(action).map(|row| format!("did you mean {}?", row.name()));
        let advice = advice.unwrap_or_else(|| "? lists the keys".to_owned());
        return Some(format!("{word} names a key, and is no command; {advice}"));
    }
    let meant = abbreviated(text).or_else(|| misspelt(&word.to_lowercase()))?;
    Some(format!("unknown command '{}'; did you mean {meant}?", word.escape_debug()))
}

/// Returns the error for a word that names no lesson.
pub(crate) fn for_lesson(word: &str) -> String {
    format!("unknown lesson \"{word}\"; choose 1 to {}; learn lists them", BUILT_IN.len())
}

/// Returns the usual command that the first word of a line begins.
pub(crate) fn abbreviated(text: &str) -> Option<&'static str> {
    let mut words = text.split_whitespace();
    let start = words.next()?;
    let has_arguments = words.next().is_some();
    let takes_arguments = |name: &str| Row::named(name).and_then(Row::example).is_some();
    ABBREVIATED
        .iter()
        .copied()
        .find(|name| name.starts_with(start) && (!has_arguments || takes_arguments(name)))
}

/// Returns the command that a word resembles, unless that is a script command.
fn misspelt(word: &str) -> Option<&'static str> {
    let rows = Row::all()
        .filter(|row| row.name().len().abs_diff(word.len()) <= 2)
        .filter(|row| !does_harm(row) || is_slip(word, row.name()))
        .map(|row| (row.name(), row));
    let row = nearest(word, rows, SIMILARITY_MIN)?;
    (!row.is_script()).then(|| row.name())
}

/// Whether the name of a command alone changes the cluster, or ends it.
fn does_harm(row: &Row) -> bool {
    row.action().is_some_and(|action| {
        action.changes_cluster() || matches!(action, Action::Quit | Action::Reset)
    })
}
