//! Phrases that several answers share.

use std::fmt::Display;
use std::time::Duration;

use crate::explain::evidence::Evidence;
use crate::observe::network::HeldBy;
use epaxos_protocol::command::{Payload, text};
use epaxos_protocol::id::InstanceId;
use epaxos_protocol::instance::Path;
use epaxos_protocol::message::Envelope;

/// Joins names: `R0, R1 and R2`. Replaces the last ones of a long list with their number.
pub(super) fn names<T: Display>(names: impl IntoIterator<Item = T>) -> String {
    let mut names: Vec<_> = names.into_iter().map(|name| name.to_string()).collect();
    if names.len() > NAMES_MAX {
        let more = names.len() - (NAMES_MAX - 1);
        names.truncate(NAMES_MAX - 1);
        names.push(format!("{more} more"));
    }
    match names.split_last() {
        None => "none".to_owned(),
        Some((last, [])) => last.clone(),
        Some((last, others)) => format!("{} and {last}", others.join(", ")),
    }
}

/// Formats a payload, shortened to [`PAYLOAD_CHARACTERS`].
pub(super) fn short(payload: &Payload) -> String {
    shorten(&payload.to_string())
}

fn shorten(text: &str) -> String {
    match text.char_indices().nth(PAYLOAD_CHARACTERS) {
        None => text.to_owned(),
        Some((end, _)) => format!("{}…", &text[..end]),
    }
}

/// Formats an instance with its payload, if any replica knows it: `R0.0 (put x 1)`.
pub(super) fn named(evidence: Evidence<'_>, id: InstanceId) -> String {
    let decided = evidence.decision(id).map(|(_, known)| known);
    let known = decided.or_else(|| evidence.replicas().find_map(|at| evidence.instance(at, id)));
    match known {
        Some(known) => format!("{id} ({})", short(&known.payload)),
        None => id.to_string(),
    }
}

/// Returns why two payloads interfere, as the end of a sentence about both: `both write x`. Returns
/// `None` if they do not interfere.
pub(super) fn tie(one: &Payload, other: &Payload) -> Option<String> {
    if one.interferes_by_scan(other) {
        return Some("a sweep interferes with every write".to_owned());
    }
    let mut pairs = one.operations().flat_map(|mine| {
        other.operations().filter(|theirs| mine.interferes_with(theirs)).map(move |it| (mine, it))
    });
    let (mine, theirs) = pairs.next()?;
    let key = shorten(&text(mine.key().as_bytes()));
    Some(match (mine.is_write(), theirs.is_write()) {
        (true, true) => format!("both write {key}"),
        _ => format!("one writes {key} and the other reads it"),
    })
}

/// Returns why the order of two payloads does not matter, as the end of a sentence about both.
pub(super) fn no_tie(one: &Payload, other: &Payload) -> &'static str {
    let mut operations = one.operations();
    let shares = operations.any(|mine| other.operations().any(|theirs| mine.key() == theirs.key()));
    match (one, other) {
        (Payload::Noop, _) | (_, Payload::Noop) => "a no-op interferes with nothing",
        _ if one.has_scan() || other.has_scan() => "a sweep interferes only with writes",
        _ if shares => "both only read the keys that they share",
        _ => "they have no key in common",
    }
}

/// Returns how an instance was committed, as the end of a sentence: ` on the fast path`.
pub(super) fn by_path(path: Path) -> String {
    match path {
        Path::Fast | Path::Slow => format!(" on the {path} path"),
        Path::Recovery => " by recovery".to_owned(),
    }
}

/// Formats a duration for people: `4.242 s`, `20 ms`.
pub(super) fn span(time: Duration) -> String {
    let micros = time.as_micros();
    let (whole, rest, unit) = match micros {
        1_000_000.. => (micros / 1_000_000, micros % 1_000_000 / 1_000, "s"),
        _ => (micros / 1_000, micros % 1_000, "ms"),
    };
    match format!("{rest:03}").trim_end_matches('0') {
        "" => format!("{whole} {unit}"),
        rest => format!("{whole}.{rest} {unit}"),
    }
}

/// Returns the state of a message in flight, as the end of "The message is …".
pub(super) fn whereabouts(
    evidence: Evidence<'_>,
    envelope: &Envelope,
    held: Option<HeldBy>,
) -> String {
    let gate = &evidence.0.conditions;
    match held {
        Some(HeldBy::Rule) => match gate.holds.iter().find(|rule| rule.matches(envelope)) {
            Some(rule) if rule.is_any() => "held by a rule that holds every message".to_owned(),
            Some(rule) => format!("held by the rule \"{rule}\""),
            None => "held by a rule".to_owned(),
        },
        Some(HeldBy::Delay(_)) => "delayed".to_owned(),
        Some(HeldBy::Pause) if gate.paused => "held because the cluster is paused".to_owned(),
        Some(HeldBy::Pause) | None => "on its way".to_owned(),
    }
}

/// Replaces control characters with spaces, so the text stays on one line.
pub(super) fn line(text: String) -> String {
    if text.contains(char::is_control) { text.replace(char::is_control, " ") } else { text }
}

/// The longest list of names, in names.
const NAMES_MAX: usize = 6;

/// The longest payload or key in a sentence, in characters.
const PAYLOAD_CHARACTERS: usize = 40;
