//! The ways in which people guess the syntax. A guess with one meaning is repaired, and another one gets
//! the corrected line as advice.

use crate::script::command::ScriptCommand;
use crate::script::typed::tokens::{closed_words, is_step_number, spellings};
use crate::script::words::{At, command_name};
use epaxos_observe::network::phrases;
use epaxos_observe::text::quoting;
use epaxos_protocol::terms::id::ReplicaId;

/// Repairs `@R1 put x 1`, `why #3`, `hold kind = Commit` and `partition R0 | R1`.
pub(super) fn repaired(line: &str) -> String {
    let words: Vec<&str> = spellings(line).collect();
    let Some((first, rest)) = words.split_first() else { return line.to_owned() };
    let terms = || phrases::terms(rest.iter().map(|word| (*word).to_owned())).join(" ");
    let rest = rest.join(" ");
    let repair = match command_name(first).as_str() {
        "partition" => Some(format!("{first} {}", rest.replace(['|', '/'], " / "))),
        "hold" | "release" | "deliver" | "drop" if rest.contains('=') => {
            Some(format!("{first} {}", terms()))
        }
        "why" => {
            let step = quoting::words(line)
                .nth(1)
                .map(|word| word.written)
                .filter(|word| is_step_number(word));
            step.map(|step| line.replacen(step, &format!("'{step}'"), 1))
        }
        // After an incomplete command, the replica would become a key or a value.
        _ if first.parse::<At>().is_ok() => command(&rest).map(|_| format!("{rest} {first}")),
        _ => None,
    };
    repair.unwrap_or_else(|| line.to_owned())
}

/// Returns the wrong word of an invalid line, and the command that the line probably means.
pub(super) fn correction(line: &str) -> Option<(&str, ScriptCommand)> {
    let words: Vec<&str> = spellings(line).collect();
    if let Some(write) = assignment(&words) {
        return Some(("=", write));
    }
    (0..words.len().min(WORDS_MAX))
        .rev()
        .find_map(|index| Some((words[index], moved(&words, index)?)))
}

/// Reads `x=1`, as a narrow log shows a write.
fn assignment(words: &[&str]) -> Option<ScriptCommand> {
    let line = words.join(" ");
    let (key, value) = line.split_once('=')?;
    let is_one_word = spellings(key).count() == 1 && words[0].parse::<At>().is_err();
    if is_one_word { command(&format!("put {key} {value}")) } else { None }
}

/// Reads the word at an index as the replica of the command, as in `R2 put x 1` or `put x 1 at R2`.
fn moved(words: &[&str], index: usize) -> Option<ScriptCommand> {
    let name = words[index].trim_start_matches('@').trim_end_matches([':', '>']);
    if !name.starts_with(['R', 'r']) {
        return None;
    }
    let replica: ReplicaId = name.parse().ok()?;
    let before = match &words[..index] {
        [before @ .., "at" | "on" | "to" | "via" | "from" | "@"] | before => before,
    };
    let rest = [before, &words[index + 1..]].concat().join(" ");
    if command(&rest).is_some() {
        command(&format!("{rest} @{replica}"))
    } else {
        command(&format!("{rest} {replica}")).filter(|meant| meant.proposal().is_none())
    }
}

fn command(line: &str) -> Option<ScriptCommand> {
    ScriptCommand::from_words(&closed_words(line)?).ok()
}

/// The number of words among which a misplaced replica is sought. Each attempt parses the whole line.
const WORDS_MAX: usize = 16;
