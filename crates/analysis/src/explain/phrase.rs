//! Phrases that several answers share.

use std::fmt::Display;
use std::time::Duration;

use crate::explain::evidence::Evidence;
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::view::interference::{AccessedKeys, Interference};
use epaxos_protocol::terms::command::shown;
use epaxos_protocol::terms::command::{Key, Operation, Payload, text};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::{Envelope, MessageKind};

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

/// Returns replicas as the subject of a sentence: `R0 and R1 have`.
pub(super) fn have(replicas: &[ReplicaId]) -> String {
    let verb = if replicas.len() == 1 { "has" } else { "have" };
    format!("{} {verb}", names(replicas))
}

/// Says that a replica is not available, as a clause.
pub(super) fn absence(evidence: Evidence<'_>, id: ReplicaId) -> String {
    match &evidence.replica(id).unreachable {
        Some(reason) => format!("{id} is unreachable ({reason})"),
        None => format!("{id} is down"),
    }
}

/// Names a message by its kind, and its instance if it has one: `Commit for R0.0`.
pub(super) fn kind_for(kind: MessageKind, id: InstanceId) -> String {
    id.real().map_or_else(|| kind.to_string(), |id| format!("{kind} for {id}"))
}

/// Formats a payload, shortened to [`PAYLOAD_CHARACTERS`].
pub(super) fn short(payload: &Payload) -> String {
    shorten(&payload.to_string())
}

pub(super) fn shorten(text: &str) -> String {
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
    let key = match AccessedKeys::of(one).interference(other)? {
        Interference::Keys(keys) => keys[0],
        Interference::Sweep => return Some("a sweep interferes with every write".to_owned()),
        Interference::List if has_list(one) && has_list(other) => {
            return Some("a list interferes with every other list".to_owned());
        }
        Interference::List => {
            return Some(
                "a list cannot name its keys, so it interferes with every write".to_owned(),
            );
        }
    };
    let (mine, theirs) = (KeyUse::of(one, key), KeyUse::of(other, key));
    let (first, second) = (mine.max(theirs), mine.min(theirs));
    let key = shorten(&text(key.as_bytes()));
    Some(match (first, second) {
        (KeyUse::Writes, KeyUse::Writes) => format!("both write {key}"),
        (_, KeyUse::WritesInThen | KeyUse::WritesInElse) if first != KeyUse::Writes => {
            format!("both may write {key}")
        }
        _ => format!("one {} and the other {}", first.phrase(&key), second.phrase("it")),
    })
}

/// What a payload does with a key, from the weakest use to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum KeyUse {
    ReadsInElse,
    ReadsInThen,
    Compares,
    Reads,
    WritesInElse,
    WritesInThen,
    Writes,
}

impl KeyUse {
    /// Returns the strongest use of a key that the payload names.
    fn of(payload: &Payload, key: &Key) -> Self {
        let among = |operations: &[Operation], [read, write]: [Self; 2]| {
            let on_key = operations.iter().filter(|it| !it.is_list() && it.key() == key);
            on_key.map(|it| if it.is_write() { write } else { read }).max()
        };
        let always = [Self::Reads, Self::Writes];
        let uses = payload.operations().map(|operation| match operation {
            Operation::Transaction(it) if it.conditions().is_empty() => {
                among(it.branch(true), always)
                    .max(among(it.branch(false), [Self::ReadsInElse, Self::WritesInElse]))
            }
            Operation::Transaction(it) => {
                let compares = it.conditions().iter().any(|condition| condition.key == *key);
                among(it.branch(true), [Self::ReadsInThen, Self::WritesInThen])
                    .max(among(it.branch(false), [Self::ReadsInElse, Self::WritesInElse]))
                    .max(compares.then_some(Self::Compares))
            }
            _ => among(std::slice::from_ref(operation), always),
        });
        uses.max().flatten().unwrap_or(Self::Reads)
    }

    fn phrase(self, key: &str) -> String {
        match self {
            Self::ReadsInElse => format!("reads {key} if its condition fails"),
            Self::ReadsInThen => format!("reads {key} if its condition holds"),
            Self::Compares => format!("compares {key} in a condition"),
            Self::Reads => format!("reads {key}"),
            Self::WritesInElse => format!("writes {key} if its condition fails"),
            Self::WritesInThen => format!("writes {key} if its condition holds"),
            Self::Writes => format!("writes {key}"),
        }
    }
}

fn has_list(payload: &Payload) -> bool {
    payload.operations().any(Operation::is_list)
}

/// Returns why the order of two payloads does not matter, as the end of a sentence about both.
pub(super) fn no_tie(one: &Payload, other: &Payload) -> &'static str {
    let shares = one.accesses().any(|(mine, _)| other.accesses().any(|(theirs, _)| mine == theirs));
    match (one, other) {
        (Payload::Noop, _) | (_, Payload::Noop) => "a no-op has no commands to order",
        _ if has_list(one) || has_list(other) => "a list interferes only with writes and lists",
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
        Some(HeldBy::Delay(_)) if !gate.is_only_slowed(envelope) => "delayed".to_owned(),
        Some(HeldBy::Pause) if gate.paused => "held because the cluster is paused".to_owned(),
        Some(HeldBy::Pause | HeldBy::Delay(_)) | None => "on its way".to_owned(),
    }
}

/// Replaces control characters with spaces, so the text stays on one line.
pub(super) fn line(text: String) -> String {
    if text.contains(shown::is_control) { text.replace(shown::is_control, " ") } else { text }
}

/// The longest list of names, in names.
const NAMES_MAX: usize = 6;

/// The longest payload or key in a sentence, in characters.
const PAYLOAD_CHARACTERS: usize = 40;
