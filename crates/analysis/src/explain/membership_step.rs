//! Phrases for the steps of a change of the members: its inputs, messages, events and its timer.

use crate::explain::phrase::names;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::Entry;
use epaxos_protocol::event::{ChangeEvent, Reason};
use epaxos_protocol::terms::epoch::{Epoch, member_list};
use epaxos_protocol::terms::message::{ChangeMessage, Envelope, MessageKind};

/// Returns what the input of a step means for the change, as a predicate.
pub(super) fn input(input: &StepInput) -> Option<String> {
    let Envelope { id, message, epoch, .. } = match input {
        StepInput::Change(request) => {
            return Some(format!("is asked for the members {}", member_list(&request.members)));
        }
        StepInput::Deliver(envelope) => envelope,
        _ => return None,
    };
    let from = id.sender;
    Some(match message.change()? {
        ChangeMessage::Seal { ballot, .. } => {
            format!("joins {from}'s ballot {ballot} to end epoch {epoch}")
        }
        ChangeMessage::SealReply { limit, .. } => {
            format!("counts {from}'s seal with the limit {limit}")
        }
        ChangeMessage::Close { .. } => format!("receives {from}'s request for a vote"),
        ChangeMessage::CloseReply { .. } => format!("counts {from}'s vote for the next epoch"),
        ChangeMessage::Closed { .. } => format!("learns from {from} how epoch {epoch} ends"),
        ChangeMessage::Started { epoch, started } => {
            let have = if started.len() == 1 { "has" } else { "have" };
            format!("learns that {} {have} started epoch {}", names(started.iter()), epoch.number)
        }
        ChangeMessage::FetchEpoch => format!("is asked by {from} for its epoch"),
    })
}

/// Returns an event as a predicate.
pub(super) fn event(event: &ChangeEvent) -> String {
    match event {
        ChangeEvent::Sealed(limit) => format!("seals its log with the limit {limit}"),
        ChangeEvent::Voted(ballot, next) => format!("votes in {ballot} for {}", described(next)),
        ChangeEvent::Closed(next) => format!("drains its log up to the decided cut {}", next.cut()),
        ChangeEvent::Started(it) => format!("starts epoch {} with an empty log", it.number),
        ChangeEvent::Entered(it) => format!("starts epoch {}", it.number),
        ChangeEvent::Established(it) => {
            format!("finds epoch {} established by a majority", it.number)
        }
        ChangeEvent::Removed(it) => {
            format!("stops, because a majority has started epoch {} without it", it.number)
        }
        ChangeEvent::Fetching(..) => event.to_string(),
    }
}

fn described(next: &Epoch) -> String {
    format!("the members {} after the cut {}", member_list(&next.members), next.cut())
}

/// Returns the messages of the change that a step sends, as predicates. Leaves out those that an event
/// implies.
pub(super) fn requests(entry: &Entry) -> impl Iterator<Item = String> {
    let has_event = entry.changes().next().is_some();
    let phrases = [
        (MessageKind::Seal, "asks", "to seal", true),
        (MessageKind::SealReply, "sends", "its limit", true),
        (MessageKind::Close, "asks", "for the same vote", true),
        (MessageKind::Closed, "tells", "the cut", !has_event),
        (MessageKind::Started, "tells", "its epoch", !has_event),
        (MessageKind::FetchEpoch, "asks", "for the present epoch", true),
    ];
    phrases.into_iter().filter_map(move |(kind, verb, what, is_told)| {
        let mut to = entry.sent().filter(|it| it.message.kind() == kind).map(|it| it.to).peekable();
        (is_told && to.peek().is_some()).then(|| format!("{verb} {} {what}", names(to)))
    })
}

/// Returns why a replica ignores a message, as the end of a sentence. `None` if the change has no part in it.
pub(super) fn why_ignored(entry: &Entry, envelope: &Envelope, reason: Reason) -> Option<String> {
    let (at, from, epoch) = (entry.step.replica, envelope.id.sender, envelope.epoch);
    let kind = envelope.message.kind();
    Some(match (reason, kind) {
        (Reason::Sealed, _) => format!("{at} is sealed, and the slot lies beyond its limit"),
        (Reason::OtherEpoch, _) => format!("it belongs to epoch {epoch}, and {at} is not in it"),
        // Only these can come from a replica outside the epoch.
        (Reason::NotAMember, MessageKind::FetchEpoch | MessageKind::FetchSnapshot) => {
            format!("{at} and {from} do not both take part in epoch {epoch}")
        }
        (Reason::NotAMember, _) => format!("{at} takes no part in epoch {epoch}"),
        _ if !kind.is_change() => return None,
        (Reason::StaleBallot, _) => format!("{at} has joined a higher ballot of the change"),
        (Reason::AlreadyCommitted, _) | (Reason::Repeated, MessageKind::Closed) => {
            format!("{at} already knows how epoch {epoch} ends")
        }
        (Reason::NotWaiting, _) => format!("{at} no longer collects such replies in that ballot"),
        (Reason::NeverLed, _) => format!("its cut has slots of {at} that {at} never used"),
        _ => return None,
    })
}
