//! The text of a node.

use strum::EnumCount;

use crate::cells::glyphs;
use crate::cells::graph::relation::KnownInstance;
use crate::cells::text;
use epaxos_observe::view::interference::namesake;
use epaxos_protocol::terms::command::{Command, Key, Operation, Payload};
use epaxos_protocol::terms::instance::Phase;

/// How much a label says about its instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumCount)]
pub(crate) enum LabelForm {
    /// `R0.1 put x 1`, as long as the picture allows.
    Whole,
    /// The same, but a long command is cut.
    Command,
    /// `R0.1 x` for a put, and for other commands the verb too: `R0.1 get x`.
    Key,
    /// `R0.1`
    Name,
}

/// Returns the labels of an instance, in the order of [`LabelForm`], for a picture with room for `columns`.
/// An instance that is not executed has the letter of its phase. One without a state is unknown if it
/// `is_waiting`, and truncated otherwise. A batch has the name of its command that conflicts with `beside`.
pub(crate) fn labels(
    instance: KnownInstance,
    beside: Option<&Payload>,
    is_waiting: bool,
    columns: usize,
) -> [String; LabelForm::COUNT] {
    let name = instance.id.to_string();
    let Some((_, known)) = instance.known else {
        let unknown = format!("{name} {}", if is_waiting { '?' } else { '~' });
        return [unknown.clone(), unknown.clone(), unknown, name];
    };
    let commands = known.payload.commands();
    let (command, key) = match namesake(&known.payload, beside) {
        Some(first) if first.is_sweep() => (first.to_string(), first.to_string()),
        Some(first) => {
            let operation = text::abridged(&first.operation);
            (brief(&operation), access(&operation))
        }
        None => (known.payload.to_string(), known.payload.to_string()),
    };
    let is_executed = known.phase == Phase::Executed;
    let head = if is_executed { name.clone() } else { format!("{name} {}", known.phase.letter()) };
    let more = if commands.len() > 1 { format!(" +{}", commands.len() - 1) } else { String::new() };
    let label = |words: &str, most| format!("{head} {}{more}", text::cut(words, most));
    let room = columns.saturating_sub(head.len() + 1 + more.len());
    let short = room.min(COMMAND_COLUMNS.max(columns / 4));
    [
        label(&command, room),
        label(&command, short),
        label(&key, room.min(VERB_COLUMNS + KEY_COLUMNS)),
        name,
    ]
}

/// Returns the first command of a payload that names a key, or else its first one, and counts the others.
pub(crate) fn command_on(payload: &Payload, key: Option<&Key>) -> String {
    let commands = payload.commands();
    let has_key =
        |command: &&Command| command.operation.accesses().any(|(own, _)| Some(own) == key);
    let Some(command) = commands.iter().find(has_key).or(commands.first()) else {
        return payload.to_string();
    };
    let operation = text::abridged(&command.operation);
    match commands.len() - 1 {
        0 => brief(&operation),
        others => format!("{} +{others}", access(&operation)),
    }
}

/// Formats an operation without the end of a long key, and without a long value.
fn brief(operation: &Operation) -> String {
    let key = start(operation.key());
    match operation {
        Operation::Put(_, value) if value.len().max(operation.key().len()) > BYTES_MAX => {
            format!("put {key} {}", glyphs::CUT)
        }
        Operation::Transaction(_) | Operation::List(_) if operation.size() > BYTES_MAX => {
            format!("{} {key} {}", text::verb(operation), glyphs::CUT)
        }
        Operation::Put(..)
        | Operation::Transaction(_)
        | Operation::List(_)
        | Operation::Sweep(_) => operation.to_string(),
        Operation::Get(_) => Operation::get(key).to_string(),
        Operation::Delete(_) => Operation::delete(key).to_string(),
    }
}

/// Returns the first key of an operation or its prefix, after its verb unless that is `put`.
fn access(operation: &Operation) -> String {
    if let Operation::Put(key, _) = operation {
        return text::cut(start(key), KEY_COLUMNS);
    }
    let words = format!("{} {}", text::verb(operation), start(operation.key()));
    let has_more = operation.accesses().any(|(key, _)| key != operation.key());
    if has_more { format!("{words},{}", glyphs::CUT) } else { words.trim_end().to_owned() }
}

fn start(key: &str) -> &str {
    &key[..key.floor_char_boundary(BYTES_MAX)]
}

/// The width of a cut command in a narrow picture.
const COMMAND_COLUMNS: usize = 18;

const VERB_COLUMNS: usize = 4;

const KEY_COLUMNS: usize = 6;

/// The number of bytes of a key or a value that a label looks at.
const BYTES_MAX: usize = 400;
