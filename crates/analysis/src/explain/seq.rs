//! Explains the `seq` of an instance.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::known_conflicts::{largest, proposal_or_reply};
use crate::explain::phrase::named;
use epaxos_protocol::event::Cause;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// Adds the clauses of the answer, and returns the question as a sentence.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, id: InstanceId) -> String {
    let evidence = builder.evidence;
    let at = builder.observer(id);
    let named = named(evidence, id);
    let Some(known) = evidence.instance(at, id) else {
        let text = format!("{at} does not know the command of {id}.");
        builder.add(text, ClauseLink::Replica(at));
        return format!("What is the seq of {named} at {at}?");
    };
    let seq = known.attributes.seq;
    let question = format!("Why does {named} have seq={seq} at {at}?");
    if known.payload == Payload::Noop {
        let text = "It is a no-op, so it has no commands to order.".to_owned();
        builder.add(text, ClauseLink::Instance(id, Some(at)));
        return question;
    }
    let proposal = evidence.proposal(id);
    if let Some(proposed) = proposal.filter(|proposed| proposed.fact.seq == seq) {
        let attributes = *proposed.fact;
        explain_choice(builder, id.replica, id, &attributes, "proposed");
        return question;
    }
    let slow = evidence.slow_path(id).map(|slow| &slow.fact.cause);
    let counted = match slow {
        Some(Cause::SlowPath { votes, .. }) => votes.iter().find(|(_, vote)| vote.seq == seq),
        _ => None,
    };
    let own = || evidence.change(at, id, |change| matches!(change.cause, Cause::PreAccept { .. }));
    let answer = counted.copied().or_else(|| Some((at, own()?.fact.after)));
    let Some((voter, attributes)) = answer.filter(|(_, answer)| answer.seq == seq) else {
        let text = "The log no longer shows the reply that set this value.".to_owned();
        builder.add(text, ClauseLink::Instance(id, Some(at)));
        return question;
    };
    if let Some(proposed) = proposal {
        let text = format!("{} proposed seq={}.", id.replica, proposed.fact.seq);
        builder.add(text, ClauseLink::Entry(proposed.id()));
    }
    explain_choice(builder, voter, id, &attributes, "replied with");
    if counted.is_some() {
        let text = format!("{} took the largest seq of the replies.", id.replica);
        builder.add(text, evidence.slow_path(id).map(|slow| ClauseLink::Entry(slow.id())));
    }
    question
}

/// Explains why a replica proposed this `seq` or replied with it.
fn explain_choice(
    builder: &mut AnswerBuilder<'_>,
    at: ReplicaId,
    id: InstanceId,
    attributes: &Attributes,
    verb: &str,
) {
    let evidence = builder.evidence;
    let entry = proposal_or_reply(evidence, at, id).map(|change| change.id());
    let seq = attributes.seq;
    let payload = |id| evidence.instance(at, id).map(|known| &known.payload);
    let mut dependencies = attributes.deps.iter().filter_map(payload);
    let by_scan = payload(id).is_some_and(|own| dependencies.any(|it| own.interferes_by_scan(it)));
    if seq <= Attributes::FIRST.seq && by_scan {
        let text = format!(
            "{at} {verb} seq={seq}, the lowest value. A dependency between a write and a list or \
             a sweep does not raise the seq."
        );
        return builder.add(text, entry.map(ClauseLink::Entry));
    }
    if seq <= Attributes::FIRST.seq {
        let text = format!(
            "{at} {verb} seq={seq}, the lowest value, because it knew no interfering instance."
        );
        return builder.add(text, entry.map(ClauseLink::Entry));
    }
    let one_more = "one more than the largest seq among the interfering instances that it knew";
    if let Some((other, seen)) = largest(evidence, at, id, attributes) {
        let text = format!(
            "{at} {verb} seq={seq}, {one_more}: {other} had seq={} at #{}.",
            seq - 1,
            seen.id()
        );
        return builder.add(text, ClauseLink::Entry(seen.id()));
    }
    builder.add(format!("{at} {verb} seq={seq}, {one_more}."), entry.map(ClauseLink::Entry));
    builder.add("The log no longer shows which instance that was.".to_owned(), None);
}
