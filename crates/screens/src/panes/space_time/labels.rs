//! The labels along the arrows, and the notes on the outcome of events.

use crate::cells::text;
use crate::widgets::draw::members;
use epaxos_analysis::explain::proposal;
use epaxos_observe::events::log::Entry;
use epaxos_observe::view::View;
use epaxos_protocol::event::{Cause, Event, StatusChange};
use epaxos_protocol::terms::instance::{Path, Phase};
use epaxos_protocol::terms::message::{ChangeMessage, Envelope, Message, MessageKind};

/// Returns the possible labels for the arrow of a message, the most detailed first. A label shows
/// all attributes or none.
pub(crate) fn labels(view: &View, envelope: &Envelope) -> Vec<String> {
    let message = &envelope.message;
    let (kind, instance) = (message.kind(), message.instance());
    let attributes = message.change().map_or_else(|| text::attributes(message), content);
    let short = short_kind(view, envelope);
    let with = |parts: &[&str]| {
        let parts: Vec<&str> = parts.iter().copied().filter(|part| !part.is_empty()).collect();
        parts.join(" ")
    };
    let (id, instance) = (envelope.id.to_string(), text::instance(instance));
    let mark = if short == DIFFERS { short } else { "" };
    let mut labels = vec![
        with(&[&id, kind.name(), mark, &instance, &attributes]),
        with(&[kind.name(), mark, &instance, &attributes]),
    ];
    // The content of a reply matters more than its full name.
    if is_reply(message) {
        labels.push(with(&[short, &instance, &attributes]));
        labels.push(with(&[&id, short, &instance]));
    } else {
        labels.push(with(&[&id, kind.name(), &instance]));
        labels.push(with(&[kind.name(), &instance]));
    }
    labels.extend([
        with(&[short, &instance]),
        short.to_owned(),
        if short == DIFFERS { "≠".to_owned() } else { kind.name().chars().take(1).collect() },
    ]);
    labels
}

/// Returns what matters most in a message of a change.
fn content(message: &ChangeMessage) -> String {
    match message {
        ChangeMessage::Seal { ballot, .. } | ChangeMessage::CloseReply { ballot } => {
            ballot.to_string()
        }
        ChangeMessage::SealReply { limit, .. } => limit.to_string(),
        ChangeMessage::Close { next, .. } | ChangeMessage::Closed { next } => {
            next.cut().to_string()
        }
        ChangeMessage::Started { epoch, .. } => format!("epoch {}", epoch.number),
        ChangeMessage::FetchEpoch => String::new(),
    }
}

fn is_reply(message: &Message) -> bool {
    matches!(
        message.kind(),
        MessageKind::PreAcceptReply
            | MessageKind::AcceptReply
            | MessageKind::RecoverReply
            | MessageKind::ValidateReply
            | MessageKind::SealReply
    )
}

/// Returns an abbreviation of a message kind; for a reply, its verdict.
fn short_kind(view: &View, Envelope { message, epoch, .. }: &Envelope) -> &'static str {
    match message {
        Message::PreAccept(_) => "PreAcc",
        Message::Accept(_) => "Acc",
        Message::Change(it) => match it.kind() {
            MessageKind::SealReply => "SealOK",
            MessageKind::CloseReply => "CloseOK",
            MessageKind::FetchEpoch => "FetchE",
            kind => kind.name(),
        },
        Message::PreAcceptReply(_) if *epoch != view.epoch_number() => "Reply",
        // The fast path needs replies that equal the proposal.
        Message::PreAcceptReply(reply) => match proposal(view, reply.instance) {
            Some(proposal) if *proposal == reply.attributes => "OK",
            Some(_) => DIFFERS,
            None => "Reply",
        },
        Message::AcceptReply(_) => "OK",
        Message::RecoverReply(_) => "RecOK",
        Message::ValidateReply(reply) if reply.conflicts.is_empty() => "ValOK",
        Message::ValidateReply(_) => "Conflict",
        Message::Recover(_) => "Recov",
        Message::Validate(_) => "Valid",
        Message::Waiting(_) => "Wait",
        Message::Executed(_) => "Exec",
        Message::FetchSnapshot(_) => "FetchS",
        Message::SnapshotPart(_) => "Part",
        Message::Commit(_) | Message::Nack(_) | Message::Fetch(_) | Message::Truncated(_) => {
            message.kind().name()
        }
    }
}

/// Returns the first text that fits into `columns`, or an empty one.
pub(crate) fn fitting(texts: &[String], columns: usize) -> String {
    texts.iter().find(|text| text::width(text) <= columns).cloned().unwrap_or_default()
}

/// Returns the outcome of an event as a short note, with or without attributes, and the phase that
/// it led to.
pub(crate) fn outcome(entry: &Entry, with_attributes: bool) -> (String, Option<Phase>) {
    let mut parts: Vec<String> = Vec::new();
    let mut phase = None;
    let mut committed = None;
    let mut executed = 0;
    for event in entry.events() {
        // A single commit can lead to thousands of executions.
        if parts.len() >= PARTS_MOST && !matches!(event, Event::Change(_)) {
            executed += usize::from(matches!(event, Event::Executed { .. }));
            continue;
        }
        match event {
            Event::Status(change) => {
                parts.push(change_in_short(change, with_attributes));
                phase = Some(change.to);
                committed = change.to.is_committed().then_some(change.instance);
            }
            // A commit and the execution of the same instance share a part.
            Event::Executed { instance, .. } => {
                phase = Some(Phase::Executed);
                match parts.last_mut() {
                    Some(last) if committed == Some(*instance) => last.push_str(" X"),
                    _ => parts.push(format!("{instance} X")),
                }
                committed = None;
            }
            Event::Blocked { instance, on, .. } => {
                parts.push(format!("{instance} waits for {on}"));
            }
            Event::Ignored { reason, .. } => parts.push(format!("ignored: {reason}")),
            Event::Recovering { instance, ballot } => {
                parts.push(format!("recovers {instance} {ballot}"));
            }
            Event::Joined { ballot, .. } => parts.push(format!("joins {ballot}")),
            Event::RuleApplied { rule, .. } => parts.push(format!("rule {}", rule.name())),
            Event::Truncated { up_to, .. } => parts.push(format!("truncates {up_to}")),
            Event::Lagging { .. } => parts.push("lags too far".to_owned()),
            Event::Change(change) => parts.push(members::note(change)),
            Event::CaughtUp => parts.push("caught up".to_owned()),
            Event::SnapshotInstalled { from, .. } => {
                parts.push(format!("installs {from}'s snapshot"));
            }
            Event::HeldBack { .. } => parts.push("defers it".to_owned()),
            Event::Repeated { request } => parts.push(format!("{request} repeated")),
            // The pane 'Event' lists these. Here they would hide the outcome.
            Event::Silent { .. }
            | Event::AnswersAgain { .. }
            | Event::Proposed { .. }
            | Event::Searched { .. }
            | Event::Members { .. }
            | Event::TimerFired(_) => {}
        }
    }
    if executed > 0 {
        phase = Some(Phase::Executed);
        parts.push(format!("{executed} more X"));
    }
    (parts.join(", "), phase)
}

fn change_in_short(change: &StatusChange, with_attributes: bool) -> String {
    let path = match (&change.cause, change.path()) {
        (Cause::SlowPath { .. }, _) => " SLOW",
        (Cause::BeyondCut, _) => " NO-OP",
        (Cause::Committed { .. }, _) => "",
        (_, Some(Path::Fast)) => " FAST",
        (_, Some(Path::Recovery)) => " RECOVERED",
        _ => "",
    };
    let changed = change.before != change.after || change.from == Phase::Initial;
    let attributes =
        if changed && with_attributes { format!(" {}", change.after) } else { String::new() };
    format!("{} {}{path}{attributes}", change.instance, change.to.letter())
}

/// The mark of a reply that differs from the proposal.
const DIFFERS: &str = "DIFF";

/// The maximum number of parts in a note.
const PARTS_MOST: usize = 4;
