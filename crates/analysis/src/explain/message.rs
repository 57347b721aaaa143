//! Explains what happened to a message.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::evidence::why_lost;
use crate::explain::phrase::{names, whereabouts};
use crate::explain::sentence;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::Entry;
use epaxos_observe::network::conditions::Delivery;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::MessageId;
use epaxos_protocol::terms::message::Envelope;

/// Adds the clauses of the answer, and returns the question as a sentence.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, id: MessageId) -> String {
    let evidence = builder.evidence;
    let view = evidence.0;
    if let Some(flight) = view.in_flight.get(id) {
        let Envelope { to, message, .. } = &flight.envelope;
        let (from, place) = (id.sender, whereabouts(evidence, &flight.envelope, flight.held));
        builder.add(
            format!("{from} sent it to {to} at #{}.", flight.entry),
            ClauseLink::Entry(flight.entry),
        );
        builder.add(format!("It is {place}."), ClauseLink::Message(id));
        if !view.replica(*to).up {
            let text = format!("{to} is down, so the message will be lost on delivery.");
            builder.add(text, ClauseLink::Replica(*to));
        } else if view.conditions.delivery_of(&flight.envelope) == Delivery::Lost {
            let text = format!("The link from {from} to {to} will drop it on delivery.");
            builder.add(text, ClauseLink::Message(id));
        }
        return format!("Where is {id}, {message}?");
    }
    let Some((end, envelope)) = end_of(view, id) else {
        explain_unknown(builder, id);
        return format!("Where is {id}?");
    };
    if let Some(cause) = end.cause {
        let text = format!("{} sent it to {} at #{cause}.", id.sender, envelope.to);
        builder.add(text, ClauseLink::Entry(cause));
    }
    explain_copies(builder, end, id);
    explain_end(builder, end, envelope);
    format!("What happened to {id}, {}?", envelope.message)
}

/// Returns the last step that has delivered or lost a message of this name, with the message.
pub(super) fn end_of(view: &View, id: MessageId) -> Option<(&Entry, &Envelope)> {
    view.log.iter().rev().find_map(|entry| match &entry.step.input {
        StepInput::Deliver(envelope) | StepInput::Drop(envelope) | StepInput::Lose(envelope)
            if envelope.id == id =>
        {
            Some((&**entry, envelope))
        }
        _ => None,
    })
}

/// Explains a message that is not in flight and whose end is not in the event log.
fn explain_unknown(builder: &mut AnswerBuilder<'_>, id: MessageId) {
    let evidence = builder.evidence;
    let sends: u64 = evidence.replica(id.sender).counters.sends.iter().sum();
    let text = if id.number >= sends {
        format!(
            "{} has not sent this message: it has sent only {} so far.",
            id.sender,
            counted(sends, "message"),
        )
    } else if id.copy > 0 {
        "This copy is not on its way, and no step in the log mentions it.".to_owned()
    } else {
        "It is no longer on its way. The log no longer keeps its steps.".to_owned()
    };
    builder.add(text, ClauseLink::Replica(id.sender));
}

/// Explains which copies were made of a message, or of which message it is a copy.
fn explain_copies(builder: &mut AnswerBuilder<'_>, end: &Entry, id: MessageId) {
    let evidence = builder.evidence;
    let in_flight = (end.cause.unwrap_or(end.id)..end.id).rev();
    let made = in_flight.filter_map(|entry| evidence.0.log.get(entry)).filter_map(|entry| {
        match &entry.step.input {
            StepInput::Duplicate(original, copy) if original.id == id || *copy == id => {
                Some((original.id, *copy, entry.id))
            }
            _ => None,
        }
    });
    let made: Vec<_> = made.collect();
    if let Some((original, _, entry)) = made.iter().find(|(_, copy, _)| *copy == id) {
        let text = format!("It is a copy of {original}, made at #{entry}.");
        builder.add(text, ClauseLink::Entry(*entry));
    }
    let duplicates: Vec<_> = made.iter().rev().filter(|(original, ..)| *original == id).collect();
    if let Some((.., entry)) = duplicates.first() {
        let text =
            format!("It was duplicated as {}.", names(duplicates.iter().map(|(_, copy, _)| copy)));
        builder.add(text, ClauseLink::Entry(*entry));
    }
}

/// Explains how a message ended.
fn explain_end(builder: &mut AnswerBuilder<'_>, end: &Entry, envelope: &Envelope) {
    let (evidence, entry) = (builder.evidence, ClauseLink::Entry(end.id));
    let to = envelope.to;
    match &end.step.input {
        StepInput::Drop(_) => {
            let how = why_lost(evidence, envelope, end.id)
                .unwrap_or_else(|| format!("was dropped at #{}, before it reached {to}", end.id));
            builder.add(format!("It {how}."), entry);
        }
        StepInput::Lose(_) => {
            let text = format!(
                "{} discarded it at #{}, so it never reached {to}.",
                end.step.replica, end.id
            );
            builder.add(text, entry);
        }
        _ => {
            builder.add(format!("It was delivered at #{}.", end.id), entry);
            builder.add(sentence(evidence.0, end), entry);
        }
    }
}
