//! Explains why an instance is a no-op.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::evidence::RecordedChange;
use crate::explain::phrase::{by_path, named};
use crate::explain::rule::explain_rule;
use crate::explain::{ballot, epoch_end};
use epaxos_protocol::event::{Cause, Event};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::InstanceId;

/// Adds the clauses of the answer, and returns the question as a sentence.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, id: InstanceId) -> String {
    let evidence = builder.evidence;
    let named = named(evidence, id);
    let question = format!("Why is {id} a no-op?");
    if epoch_end::explain_void(builder, id) {
        return question;
    }
    let Some((who, known)) = evidence.decision(id) else {
        let votes = evidence.change_anywhere(id, |change| {
            change.payload == Payload::Noop && matches!(change.cause, Cause::Recovery(_))
        });
        let Some(vote) = votes else {
            let text = "No. It is not decided yet, and no replica has proposed a no-op.".to_owned();
            builder.add(text, ClauseLink::Instance(id, None));
            return format!("Is {named} a no-op?");
        };
        recovered(builder, id, vote);
        builder.add("It is not decided yet.".to_owned(), ClauseLink::Instance(id, None));
        return format!("Why does {} propose a no-op for {id}?", vote.at());
    };
    if known.payload != Payload::Noop {
        let text = format!(
            "No. It was decided with its commands{}.",
            known.path.map(by_path).unwrap_or_default()
        );
        builder.add(text, ClauseLink::Instance(id, Some(who)));
        return format!("Is {named} a no-op?");
    }
    let count = evidence.quorum_commit(id);
    let vote = count.and_then(|count| {
        evidence.change(count.at(), id, |change| {
            matches!(change.cause, Cause::Recovery(_)) && change.ballot == count.fact.ballot
        })
    });
    if let Some(vote) = vote {
        recovered(builder, id, vote);
    } else if evidence.0.is_reserved(id) {
        let ballot = evidence.instance(id.replica, id).map_or(known.ballot, |own| own.ballot);
        ballot::explain_recovery_start(builder, id, ballot);
        let text = "The recovery had no command to preserve, and decided a no-op.".to_owned();
        builder.add(text, ClauseLink::Instance(id, None));
    } else {
        let text = "A recovery decided this. The log no longer shows its rule.".to_owned();
        builder.add(text, ClauseLink::Instance(id, None));
    }
    explain_replacement(builder, id);
    question
}

fn recovered(builder: &mut AnswerBuilder<'_>, id: InstanceId, vote: RecordedChange<'_>) {
    ballot::explain_recovery_start(builder, id, vote.fact.ballot);
    explain_rule(builder, id, vote.at(), vote.fact.ballot);
}

/// Explains what happened to the commands that the no-op replaced.
fn explain_replacement(builder: &mut AnswerBuilder<'_>, id: InstanceId) {
    let evidence = builder.evidence;
    let mut events = evidence
        .entries(id.replica, id)
        .flat_map(|entry| entry.events().map(move |event| (entry.id, event)));
    let again = events.find_map(|(entry, event)| match event {
        Event::Proposed { instance, instead_of, .. } if *instead_of == Some(id) => {
            Some((*instance, entry))
        }
        _ => None,
    });
    if let Some((again, entry)) = again {
        let text = format!("{} proposed its commands again as {again}.", id.replica);
        builder.add(text, ClauseLink::Entry(entry));
    }
}
