//! Explains the ballot of an instance: which replica started a recovery, and when.

use std::collections::BTreeMap;

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::evidence::{Evidence, RecordedFact};
use crate::explain::phrase::{named, names, span};
use epaxos_observe::events::log::Entry;
use epaxos_observe::text::count::noun;
use epaxos_protocol::event::{ChangeEvent, Event, TimerKind};
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};

/// Adds the clauses of the answer, and returns the question as a sentence.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, id: InstanceId) -> String {
    let evidence = builder.evidence;
    let at = builder.requested_observer().unwrap_or_else(|| highest(evidence, id));
    let named = named(evidence, id);
    let Some((ballot, since)) = evidence.ballot(at, id) else {
        builder.add(format!("{at} does not know {id}, so it has joined no ballot for it."), None);
        return format!("Why is {named} in no ballot at {at}?");
    };
    let question = format!("Why is {named} in ballot {ballot} at {at}?");
    if ballot.is_initial() {
        let text = format!(
            "The initial ballot of {id} is {ballot}. The command leader uses it without asking \
             other replicas to join."
        );
        builder.add(text, ClauseLink::Instance(id, Some(at)));
        let others = attempts(evidence, id);
        let text = match others.last_key_value() {
            None => "No replica has tried to recover the instance.".to_owned(),
            Some((other, _)) => format!("The higher ballot {other} has not reached {at}."),
        };
        builder.add(text, others.into_values().last().map(|entry| ClauseLink::Entry(entry.id)));
        return question;
    }
    explain_recovery_start(builder, id, ballot);
    let before =
        attempts(evidence, id).range(..ballot).map(|(other, _)| *other).collect::<Vec<_>>();
    if !before.is_empty() {
        let ballots = noun(&before.len(), "ballot");
        let text = format!("Earlier attempts to recover it used {ballots} {}.", names(before));
        builder.add(text, None);
    }
    if ballot.replica != at {
        let text = format!("{at} has joined this ballot and ignores lower ones.");
        builder.add(text, since.map(ClauseLink::Entry));
    }
    question
}

/// Returns a replica in the highest ballot. Prefers the ballot's owner.
fn highest(evidence: Evidence<'_>, id: InstanceId) -> ReplicaId {
    let ballots = evidence.replicas().filter_map(|at| Some((evidence.ballot(at, id)?.0, at)));
    let best = ballots.max_by_key(|(ballot, at)| (*ballot, ballot.replica == *at));
    best.map_or(id.replica, |(_, at)| at)
}

/// Returns the ballots of all recovery attempts, with the entry that started each.
pub(super) fn attempts(evidence: Evidence<'_>, id: InstanceId) -> BTreeMap<Ballot, &Entry> {
    let events = evidence.replicas().flat_map(|at| evidence.events(at, id));
    let attempts = events.filter_map(|event| match event.fact {
        Event::Recovering { ballot, .. } => Some((*ballot, &**event.entry)),
        _ => None,
    });
    attempts.collect()
}

/// Explains which replica started to recover an instance in a ballot, and why at that time.
pub(super) fn explain_recovery_start(
    builder: &mut AnswerBuilder<'_>,
    id: InstanceId,
    ballot: Ballot,
) {
    let evidence = builder.evidence;
    let recoverer = ballot.replica;
    let wanted = |event: &RecordedFact<'_, Event>| match event.fact {
        Event::Recovering { ballot: other, .. } => *other == ballot,
        _ => false,
    };
    let began = evidence.events(recoverer, id).find(wanted);
    if evidence.0.is_reserved(id) {
        let leader = id.replica;
        let text = format!(
            "{leader} had reserved this slot when its process ended, and found no command for it on \
             its disk. A proposal for a reserved slot can leave before it is stored, so {leader} \
             recovers all of them when it restarts."
        );
        builder.add(text, ClauseLink::Replica(leader));
        let text = format!("{recoverer} started ballot {ballot} for it.");
        return builder.add(text, began.map(|began| ClauseLink::Entry(began.id())));
    }
    let Some(began) = began else {
        let text = format!(
            "{recoverer} started to recover {id} in ballot {ballot}. The log no longer shows when."
        );
        return builder.add(text, ClauseLink::Replica(recoverer));
    };
    let (entry, now) = (began.entry, began.entry.step.now);
    let fired = evidence.events(recoverer, id).filter(|event| event.id() == entry.id);
    let fired = fired.into_iter().find_map(|event| match event.fact {
        Event::TimerFired(timer) => Some(timer.kind),
        _ => None,
    });
    let own = evidence.before(entry.id + 1).filter(|it| it.step.replica == recoverer);
    let is_draining = evidence.replica(recoverer).membership.decision().is_some_and(|next| {
        own.flat_map(|it| it.changes())
            .any(|it| matches!(it, ChangeEvent::Closed(it) if it == next))
    });
    let clock = if evidence.0.conditions.slow.is_off() { "" } else { " on its own clock" };
    let why = match fired {
        Some(TimerKind::Resend) => ", because its previous attempt had not succeeded".to_owned(),
        _ => match evidence.entries(recoverer, id).next().filter(|first| first.id < entry.id) {
            _ if is_draining => {
                ", because the epoch ends only when every slot inside its cut is decided".to_owned()
            }
            _ if evidence.has_lost_history(recoverer, id) => {
                ", because its recover timer had fired".to_owned()
            }
            Some(first) => format!(
                ", because it had waited {}{clock} for a decision, since #{}",
                span(now.since(first.step.now)),
                first.id
            ),
            None => ", because an instance that it has to execute depends on it".to_owned(),
        },
    };
    let text =
        format!("{recoverer} started to recover it in ballot {ballot} at #{}{why}.", entry.id);
    builder.add(text, ClauseLink::Entry(entry.id));
    if let Some(crash) = evidence.crash_before(id.replica, entry.id) {
        builder.add(
            format!("The command leader {} had crashed at #{crash}.", id.replica),
            ClauseLink::Entry(crash),
        );
    }
}
