//! The words for what a client waits for: its causes, and the parts of its critical path.

use crate::explain::phrase::shorten;
use epaxos_observe::text::count::counted;
use epaxos_observe::text::time::time_word;
use epaxos_observe::view::wait::{Blocker, Repair, Root, Tie, WaitCause, WaitPart, main_part};
use epaxos_protocol::event::TimerKind;
use epaxos_protocol::replica::Options;
use epaxos_protocol::terms::id::InstanceId;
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
        WaitCause::Delayed(kind, link) => format!("its {kind} {is} slow on {link}"),
        WaitCause::HeldBack => "deferred behind a conflict".to_owned(),
        WaitCause::Change => "deferred for a membership change".to_owned(),
        WaitCause::Unknown => "unknown".to_owned(),
    }
}

/// Says what has mainly made a client wait, in so few words that they fit into a narrow list.
pub fn main_cause(parts: &[WaitPart]) -> String {
    let Some(main) = main_part(parts).map(|index| &parts[index]) else { return String::new() };
    match parts.iter().filter(|part| part.root == Root::Loss).count() {
        losses @ 2.. if main.root == Root::Loss => counted(losses, "lost message"),
        _ => part_summary(main),
    }
}

/// Says what a part of a wait was for. The cause comes first, because a list may cut the end.
pub fn part_summary(part: &WaitPart) -> String {
    let cause = match (part.cause, part.root) {
        (WaitCause::Lost { to, .. }, Root::Crash) => format!("{to} was down"),
        (WaitCause::Lost { to, .. }, Root::Partition) => format!("cut link to {to}"),
        (WaitCause::Lost { kind, to, .. }, _) => format!("lost {kind} to {to}"),
        (WaitCause::Delayed(_, link), _) => format!("slow link {link}"),
        _ => part_clause(part),
    };
    let Some((id, blocker)) = part.awaited.zip(part.blocker.as_ref()) else { return cause };
    let name = blocker_name(id, blocker);
    match (part.root, part.more, blocker.tie) {
        (Root::Conflict, 0, Some(Tie::Conflict)) => format!("conflict with {name}"),
        (Root::Conflict, 0, _) => format!("queued behind {name}"),
        (Root::Conflict, more, _) => format!("{}, up to {name}", counted(more + 1, "conflict")),
        _ => format!("{cause}, for {name}"),
    }
}

/// States the cause of a part as a clause about its instance.
pub(super) fn part_clause(part: &WaitPart) -> String {
    match (part.cause, part.root) {
        (WaitCause::Lost { kind, to, .. }, Root::Crash) => {
            format!("{to} was down, and missed its {kind}")
        }
        (WaitCause::Lost { kind, to, .. }, Root::Partition) => {
            format!("its {kind} to {to} met a cut link")
        }
        (WaitCause::Travel(_), Root::Conflict) if part.blocker.is_none() => {
            "slow path after a conflict".to_owned()
        }
        (WaitCause::Travel(_), root) if root.is_fault() => {
            format!("slow path after the {}", root.name())
        }
        (cause, _) => clause(cause, part.end.is_none()),
    }
}

/// Names another instance by its command, as in `get e (R4.8)`.
pub(super) fn blocker_name(id: InstanceId, blocker: &Blocker) -> String {
    let command = blocker.operation.as_ref().map(|operation| shorten(&operation.to_string()));
    command.map_or_else(|| id.to_string(), |command| format!("{command} ({id})"))
}

/// Says why an instance blocks a command with which it does not interfere.
pub(super) fn why_it_blocks(id: InstanceId, blocker: &Blocker) -> Option<String> {
    let reason = match blocker.tie? {
        Tie::Conflict => return None,
        Tie::Chain => "a dependency conflicts with it, and must execute first".to_owned(),
        Tie::Prefix => format!(
            "a dependency on {} covers all its earlier slots, whose keys count only once they are decided",
            id.replica
        ),
    };
    Some(format!("{} does not conflict with it, but {reason}.", blocker_name(id, blocker)))
}

/// Names what ends the wait for a missing message, with its delay: `resend timer 300ms`. A `+` says that the
/// replicas stretch it to their round trips.
pub fn repair_name(repair: Repair, options: &Options) -> String {
    let timeouts = options.timeouts;
    let (name, delay) = match repair {
        Repair::Ask => ("--ask-after", options.ask_after),
        Repair::Timer(TimerKind::FastPath) => ("fast-path timer", Some(timeouts.fast_path)),
        Repair::Timer(TimerKind::Resend) => ("resend timer", Some(timeouts.resend)),
        Repair::Timer(TimerKind::Recover) => ("--recover-after", timeouts.recover),
        Repair::Timer(TimerKind::Change) => ("change timer", None),
    };
    match delay {
        Some(delay) if options.measures_round_trips() => format!("{name} {}+", time_word(delay)),
        Some(delay) => format!("{name} {}", time_word(delay)),
        None => name.to_owned(),
    }
}
