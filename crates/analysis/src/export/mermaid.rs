//! A sequence diagram for Mermaid: delivered messages, lost messages and messages in flight.
//!
//! Mermaid rejects a diagram with more than 50,000 characters. A longer run loses its beginning.

use std::collections::VecDeque;
use std::fmt::Write;
use std::sync::Arc;

use crate::text;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::Entry;
use epaxos_observe::events::results::brief;
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::event::{Cause, Event, Reply, StatusChange};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Envelope;

/// Exports the newest log entries that fit, and the messages in flight.
pub(crate) fn text(view: &View) -> String {
    let replicas = view.replicas.len();
    let mut head = format!("sequenceDiagram\n    participant {CLIENTS}\n");
    for replica in ReplicaId::all(replicas) {
        writeln!(head, "    participant {replica}").expect("strings take any text");
    }
    let all_replicas = format!("R0,R{}", replicas - 1);
    let flights = flights(view, &all_replicas);
    let (blocks, left_out) = latest(view, DIAGRAM_BYTES_MAX - head.len() - flights.len());
    let more = (left_out > 0).then(|| {
        let (steps, are) = (counted(left_out, "earlier step"), text::are(left_out));
        format!("{steps} {are} left out, because Mermaid limits the size of a diagram")
    });
    for missing in text::forgotten(view).into_iter().chain(text::skipped(view)).chain(more) {
        note(&mut head, &all_replicas, &missing);
    }
    head.extend(blocks);
    head + &flights
}

/// Returns the newest entries that fit, and the number of entries left out.
fn latest(view: &View, mut room: usize) -> (VecDeque<String>, usize) {
    let mut blocks = VecDeque::new();
    for entry in view.log.iter().rev() {
        let block = block(entry);
        let Some(left) = room.checked_sub(block.len()) else { break };
        room = left;
        blocks.push_front(block);
    }
    let left_out = view.log.iter().len() - blocks.len();
    (blocks, left_out)
}

/// Formats an entry: its input, its decisions, and its replies to clients.
fn block(entry: &Arc<Entry>) -> String {
    let mut block = String::new();
    input(&mut block, entry);
    for event in entry.events() {
        if let Event::Change(change) = event {
            note(&mut block, &entry.step.replica.to_string(), &change.to_string());
        }
        if let Event::Status(change) = event
            && is_decision(change)
        {
            let StatusChange { instance, after, cause, .. } = change;
            note(
                &mut block,
                &entry.step.replica.to_string(),
                &format!("{instance} decided, {after} ({cause})"),
            );
        }
    }
    replies(&mut block, entry);
    block
}

fn input(block: &mut String, entry: &Arc<Entry>) {
    let at = entry.step.replica.to_string();
    match &entry.step.input {
        StepInput::Propose(commands) => {
            let first = commands.first().map(ToString::to_string).unwrap_or_default();
            let first = text::one_line(&first, TEXT_CHARACTERS_MAX);
            let more = match commands.len() {
                0 | 1 => String::new(),
                count => format!(" and {} more", count - 1),
            };
            arrow(block, CLIENTS, "->>", &at, &format!("{first}{more}"));
        }
        StepInput::Deliver(envelope) => message(block, "->>", envelope, ""),
        StepInput::Drop(envelope) => message(block, "-x", envelope, ", dropped"),
        StepInput::Lose(envelope) => message(block, "-x", envelope, ", discarded by its sender"),
        StepInput::Duplicate(envelope, copy) => {
            let label = format!("{}, duplicated as [{copy}]", message_text(envelope));
            note(block, &ends(envelope), &label);
        }
        StepInput::Wake => note(block, &at, &timer(entry)),
        StepInput::Crash
        | StepInput::Restart
        | StepInput::Reconnect(_)
        | StepInput::Wipe(_)
        | StepInput::Change(_)
        | StepInput::Unreachable(_)
        | StepInput::Panic(_)
        | StepInput::Show(_)
        | StepInput::Load(_) => {
            let label =
                TraceLine::of(entry, 0).first().map(ToString::to_string).unwrap_or_default();
            note(block, &at, &label);
        }
    }
}

/// Returns the timers that fired when the replica woke up.
fn timer(entry: &Entry) -> String {
    if let Some(action) = entry.unprompted() {
        return action.to_owned();
    }
    let fired = entry.events().filter_map(|event| match event {
        Event::TimerFired(timer) => Some(format!("timer {timer}")),
        _ => None,
    });
    let fired: Vec<_> = fired.take(TIMERS_MAX).collect();
    if fired.is_empty() { "wakes up, but no timer is due".to_owned() } else { fired.join(", ") }
}

/// Returns whether the replica decided the instance itself and did not learn the decision from
/// another replica.
fn is_decision(change: &StatusChange) -> bool {
    change.path().is_some() && !matches!(change.cause, Cause::Committed { .. })
}

fn replies(block: &mut String, entry: &Entry) {
    let replies: Vec<&Reply> = entry.replies().collect();
    let at = entry.step.replica.to_string();
    for reply in replies.iter().take(REPLIES_MAX) {
        let label = format!("{}: {}", reply.command, brief(&reply.outcome));
        arrow(block, &at, "-->>", CLIENTS, &label);
    }
    if let Some(more) = replies.len().checked_sub(REPLIES_MAX).filter(|more| *more > 0) {
        arrow(block, &at, "-->>", CLIENTS, &format!("and {more} more replies"));
    }
}

/// Formats the messages in flight, oldest first.
fn flights(view: &View, all_replicas: &str) -> String {
    let mut flights = String::new();
    let count = view.in_flight.len();
    if count > 0 {
        note(&mut flights, all_replicas, &format!("now: {} in flight", counted(count, "message")));
    }
    for Flight { envelope, held, .. } in view.in_flight.iter().take(FLIGHTS_MAX) {
        let state = if held.is_some() { ", held at the gate" } else { ", in flight" };
        message(&mut flights, "--)", envelope, state);
    }
    if let Some(more) = count.checked_sub(FLIGHTS_MAX).filter(|more| *more > 0) {
        note(&mut flights, all_replicas, &format!("and {more} more in flight"));
    }
    flights
}

fn message(block: &mut String, line: &str, envelope: &Envelope, state: &str) {
    let label = format!("{}{state}", message_text(envelope));
    arrow(block, &envelope.id.sender.to_string(), line, &envelope.to.to_string(), &label);
}

fn message_text(envelope: &Envelope) -> String {
    let message = text::one_line(&envelope.message.to_string(), TEXT_CHARACTERS_MAX);
    format!("{message} [{}]", envelope.id)
}

/// Returns sender and receiver, in the notation of a note.
fn ends(envelope: &Envelope) -> String {
    format!("{},{}", envelope.id.sender, envelope.to)
}

fn arrow(block: &mut String, from: &str, line: &str, to: &str, label: &str) {
    writeln!(block, "    {from}{line}{to}: {}", escape(label)).expect("strings take any text");
}

fn note(block: &mut String, over: &str, label: &str) {
    writeln!(block, "    Note over {over}: {}", escape(label)).expect("strings take any text");
}

/// Escapes every character that Mermaid could interpret, by its number. This includes the colon, so
/// Mermaid does not read "style:" or "classDef:" as a keyword.
fn escape(label: &str) -> String {
    let mut escaped = String::new();
    for c in text::one_line(label, 2 * TEXT_CHARACTERS_MAX).chars() {
        if c.is_alphanumeric() || PLAIN.contains(c) {
            escaped.push(c);
        } else {
            write!(escaped, "#{};", u32::from(c)).expect("strings take any text");
        }
    }
    escaped
}

/// The characters without a meaning in Mermaid, besides letters and digits.
const PLAIN: &str = " .,-_=/()[]{}+*!?@~…→";

/// The participant that proposes.
const CLIENTS: &str = "clients";

/// The longest diagram without the notes on missing parts, in bytes.
const DIAGRAM_BYTES_MAX: usize = 49_000;

/// The longest message or command, in characters.
const TEXT_CHARACTERS_MAX: usize = 80;

/// The largest number of replies shown for a step.
const REPLIES_MAX: usize = 4;

/// The largest number of timers shown for a step.
const TIMERS_MAX: usize = 4;

/// The largest number of messages shown in flight.
const FLIGHTS_MAX: usize = 50;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_characters_are_escaped_by_number() {
        assert_eq!(escape("put style:#1 \"a;b\"\nend"), "put style#58;#35;1 #34;a#59;b#34; end");
        assert_eq!(escape("ключ → --> %%"), "ключ → --#62; #37;#37;");
    }
}
