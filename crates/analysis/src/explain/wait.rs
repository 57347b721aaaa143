//! The words for what a client waits for: its causes, and the parts of its critical path.

use epaxos_observe::text::count::counted;
use epaxos_observe::view::wait::{WaitCause, WaitPart};
use epaxos_protocol::terms::message::MessageKind;

/// Names a present cause in two or three words.
pub(super) fn brief(cause: WaitCause) -> String {
    match cause {
        WaitCause::NoMajority(_) => "no majority".to_owned(),
        WaitCause::HoldRule(_) => "a hold rule".to_owned(),
        WaitCause::Lost { kind, .. } => format!("lost {kind}"),
        WaitCause::MissingReplies => "missing replies".to_owned(),
        WaitCause::Paused => "paused".to_owned(),
        WaitCause::Travel(MessageKind::Commit) => "late Commit".to_owned(),
        WaitCause::Travel(_) => "late messages".to_owned(),
        _ => clause(cause, true),
    }
}

/// States a cause as a clause about the awaited instance, in the present tense if it `lasts`.
pub(super) fn clause(cause: WaitCause, lasts: bool) -> String {
    let tense = |present, past| if lasts { present } else { past };
    let is = tense("is", "was");
    match cause {
        WaitCause::NoMajority(id) => format!("{id} {} no majority", tense("reaches", "reached")),
        WaitCause::Down(id) => format!("{id} {is} down"),
        WaitCause::CutOff(id) => format!("{id} {is} cut off"),
        WaitCause::HoldRule(kind) => format!("a rule {} its {kind}", tense("holds", "held")),
        WaitCause::Recovery(id) => format!("{id} {} it", tense("recovers", "recovered")),
        WaitCause::Lost { kind, to, .. } => format!("its {kind} to {to} was lost"),
        WaitCause::MissingReplies => format!("replies {} missing", tense("are", "were")),
        WaitCause::Paused => "the cluster is paused".to_owned(),
        WaitCause::Travel(MessageKind::Commit) => format!("its Commit {is} on its way"),
        WaitCause::Travel(_) => format!("its messages {} on their way", tense("are", "were")),
        WaitCause::HeldBack => "deferred behind a conflict".to_owned(),
        WaitCause::Change => "deferred for a membership change".to_owned(),
        WaitCause::Unknown => "unknown".to_owned(),
    }
}

/// Says what a part of a wait was for, in so few words that they fit into a narrow list.
pub fn part_summary(part: &WaitPart) -> String {
    match part.cause {
        WaitCause::Lost { to, .. } => {
            with_dependency(part, format!("{} to {to}", brief(part.cause)))
        }
        _ => part_clause(part),
    }
}

/// Says what a part of a wait was for.
pub(super) fn part_clause(part: &WaitPart) -> String {
    with_dependency(part, clause(part.cause, part.end.is_none()))
}

fn with_dependency(part: &WaitPart, cause: String) -> String {
    match (part.awaited.filter(|_| part.is_dependency), part.more) {
        (None, _) => cause,
        (Some(id), 0) => format!("{id}: {cause}"),
        (Some(id), more) => format!("{} in a row, up to {id}", counted(more + 1, "conflict")),
    }
}
