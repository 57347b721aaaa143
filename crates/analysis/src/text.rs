//! Readable text for one line of a file or a label.

use std::sync::Arc;

use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::Entry;
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::{Payload, shown};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Envelope;

/// Returns a text on one line, shortened to `most` characters.
pub(crate) fn one_line(text: &str, most: usize) -> String {
    // Most texts are short, and a pass over the characters is a large part of an export.
    if text.len() <= most {
        return shown::on_one_line(text);
    }
    let mut line: String = shown::on_one_line(text).chars().take(most).collect();
    if text.chars().nth(most).is_some() {
        line.pop();
        line.push('…');
    }
    line
}

/// Escapes a text for XML.
pub fn escape(words: &str) -> String {
    let words = one_line(words, usize::MAX);
    // XML forbids these two characters, even escaped.
    let words = words.replace(['\u{fffe}', '\u{ffff}'], " ");
    words.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// Returns a short name for the input of a step.
pub(crate) fn label(entry: &Entry) -> String {
    match (&entry.step.input, entry.step.input.message()) {
        (StepInput::Propose(commands), _) => payload(&Payload::Commands(commands[..].into()), 20),
        (StepInput::Deliver(_), Some(sent)) => message(sent),
        (input, Some(sent)) => format!("{} {}", input.name(), sent.message.kind()),
        (input, None) => entry.unprompted().unwrap_or(input.name()).to_owned(),
    }
}

/// Returns a short name for a message.
pub(crate) fn message(sent: &Envelope) -> String {
    let kind = sent.message.kind();
    sent.message.instance().real().map_or_else(|| kind.to_string(), |id| format!("{kind} {id}"))
}

/// Returns the name of a replica, with its site if it has one.
pub(crate) fn lane(view: &View, id: ReplicaId) -> String {
    let topology = view.conditions.topology.as_ref();
    topology.map_or_else(|| id.to_string(), |topology| format!("{id} {}", topology.site(id)))
}

/// Returns all trace lines of an entry, on one line.
pub(crate) fn entry(entry: &Arc<Entry>, most: usize) -> String {
    let mut text = String::new();
    for line in TraceLine::of(entry, 0) {
        if text.len() > most * BYTES_PER_CHARACTER {
            break;
        }
        if !text.is_empty() {
            text.push_str("; ");
        }
        text.push_str(&line.to_string());
    }
    if text.is_empty() {
        text = format!("{} {}", entry.step.replica, entry.step.input.name());
    }
    one_line(&text, most)
}

/// Formats a payload. Shows a batch by its first operation.
pub(crate) fn payload(payload: &Payload, most: usize) -> String {
    let mut commands = payload.commands().iter();
    let Some(first) = commands.next() else { return payload.to_string() };
    let first = one_line(&first.to_string(), most);
    match commands.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

/// Returns "is" or "are" for a number of things.
pub(crate) fn are<N: Copy + PartialEq + From<u8>>(count: N) -> &'static str {
    if count == N::from(1) { "is" } else { "are" }
}

/// Returns how many steps the log no longer keeps, if any.
pub(crate) fn forgotten(view: &View) -> Option<String> {
    match view.log.truncated() {
        0 => None,
        lost => Some(format!(
            "{} {} no longer kept in the log",
            counted(lost, "earlier step"),
            are(lost)
        )),
    }
}

/// Returns what the monitor has not seen: skipped steps, or the inner state of another
/// implementation.
pub(crate) fn skipped(view: &View) -> Option<String> {
    match view.total().skipped {
        0 => view.config.external.then(|| {
            "inferred from messages: executions, stores and timers are unknown".to_owned()
        }),
        skipped => Some(format!("the monitor skipped {}", counted(skipped, "step"))),
    }
}

/// The longest character, in bytes.
const BYTES_PER_CHARACTER: usize = 4;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_and_excess_text_are_removed() {
        assert_eq!(one_line("a\nb\r\u{2028}c\u{85}", 20), "a b  c ");
        assert_eq!(one_line("ключ", 4), "ключ");
        assert_eq!(one_line("ключи", 4), "клю…");
    }
}
