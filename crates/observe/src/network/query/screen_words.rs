//! The words with which the screen describes a step. The text trace has other ones, but a user types what is in sight.

use crate::network::fields::EventFields;
use epaxos_protocol::terms::instance::{Path, Phase};

/// Words, and the events that they stand for.
const EVENTS: [(&[&str], &[&str]); 5] = [
    // To a user, it is all the same whether the link or the sender has given a message up.
    (&["lost", "lose", "loss", "dropped"], &["drop", "lose"]),
    (&["answer", "answers", "answered"], &["reply"]),
    (&["proposes", "asks"], &["propose"]),
    (&["executes"], &["execute"]),
    (&["timeout"], &["timer"]),
];

/// Returns the events that a word stands for.
pub(super) fn events(word: &str) -> Option<&'static [&'static str]> {
    EVENTS.iter().find(|(words, _)| words.contains(&word)).map(|(_, events)| *events)
}

/// Whether a word in lower case describes something, or is the name of one of its events.
pub(super) fn describes(word: &str, fields: &EventFields) -> bool {
    let has_status = fields.events.contains(&"status");
    match word {
        "commits" => has_status && fields.phases.contains(&Phase::Committed),
        "accepts" => has_status && fields.phases.contains(&Phase::Accepted),
        "recovered" => fields.paths.contains(&Path::Recovery),
        "agrees" => fields.agrees == Some(true),
        "differs" => fields.agrees == Some(false),
        _ => {
            let events = events(word).unwrap_or_default();
            fields.events.iter().any(|own| *own == word || events.contains(own))
        }
    }
}

/// Whether the screen uses a word.
pub(super) fn is_known(word: &str) -> bool {
    events(word).is_some()
        || ["commits", "accepts", "recovered", "agrees", "differs"].contains(&word)
}
