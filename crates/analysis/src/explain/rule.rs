//! Explains which rule a recovery applied, and on what evidence.

use std::collections::BTreeMap;

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::evidence::{Evidence, RecordedChange};
use crate::explain::known_conflicts::proposal_or_reply;
use crate::explain::phrase::{named, names};
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::EntryId;
use epaxos_protocol::event::{Cause, Rule, StatusChange};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::{Message, RecoverReply};

/// Explains which rule a recovery applied, and on what evidence.
pub(super) fn explain_rule(
    builder: &mut AnswerBuilder<'_>,
    id: InstanceId,
    recoverer: ReplicaId,
    ballot: Ballot,
) {
    let evidence = builder.evidence;
    let vote = evidence.change(recoverer, id, |change| {
        matches!(change.cause, Cause::Recovery(_)) && change.ballot == ballot
    });
    let Some(vote) = vote else {
        let text = "The log no longer shows which recovery rule applied.".to_owned();
        return builder.add(text, None);
    };
    let Cause::Recovery(rule) = vote.fact.cause else { return };
    let name = rule.name();
    if vote.fact.payload != Payload::Noop {
        let text = format!("Rule {name}: {}.", why_kept(rule, id));
        return builder.add(text, ClauseLink::Entry(vote.id()));
    }
    let why = rule_evidence(evidence, id, vote, rule);
    let text = format!("Rule {name}: {why}. So {recoverer} proposed a no-op.");
    builder.add(text, ClauseLink::Entry(vote.id()));
}

/// Returns why a rule keeps the command leader's proposal or an earlier vote, as the end of a
/// sentence.
fn why_kept(rule: Rule, id: InstanceId) -> String {
    let leader = id.replica;
    let held = format!(
        "enough replicas had {leader}'s proposal unchanged for a fast commit to be possible"
    );
    match rule {
        Rule::Q2 => {
            "a replica had accepted it in the highest ballot with any vote, so it may already be \
             decided"
                .to_owned()
        }
        Rule::V1 => format!("{held}, and no known instance ruled one out"),
        Rule::W2 => format!(
            "{held}, and every conflicting instance was later decided as a no-op or with a \
             dependency on it"
        ),
        Rule::W4 => "a replica that replied late had accepted it".to_owned(),
        other => other.finding().to_owned(),
    }
}

/// Returns the findings of a rule that led to a no-op, as the end of a sentence.
fn rule_evidence(
    evidence: Evidence<'_>,
    id: InstanceId,
    vote: RecordedChange<'_>,
    rule: Rule,
) -> String {
    let leader = id.replica;
    let (recoverer, ballot) = (vote.at(), vote.fact.ballot);
    let conflicts = || conflicts(evidence, id, recoverer, ballot, vote.id());
    match rule {
        Rule::Q2 => {
            "a replica had accepted a no-op in an earlier ballot, so the no-op may already be \
             decided"
                .to_owned()
        }
        Rule::Q3 => format!(
            "the command leader {leader} joined {ballot} without having committed it, and can no \
             longer commit it"
        ),
        Rule::Q5 => holders(evidence, id, vote),
        Rule::V2 => {
            let committed = conflicts().into_iter().filter(|(_, committed)| *committed);
            conflict_with(
                evidence,
                committed.map(|(other, _)| other),
                "is committed and interferes",
            )
        }
        Rule::V3 => {
            let mut outside = conflicts()
                .into_keys()
                .filter(|other| !is_in_quorum(evidence, *other, id, recoverer, ballot));
            match outside.next() {
                Some(other) => format!(
                    "{} interferes, but neither depends on the other; a fast quorum would have \
                     needed its leader {}, which cannot have had the proposal",
                    named(evidence, other),
                    other.replica
                ),
                None => rule.finding().to_owned(),
            }
        }
        Rule::W1 => {
            let without = conflicts().into_keys().filter(|other| {
                evidence.instance(recoverer, *other).is_some_and(|known| {
                    known.phase.is_committed()
                        && known.payload != Payload::Noop
                        && !known.attributes.deps.contains(id)
                })
            });
            conflict_with(evidence, without, "interferes and was committed in the meantime")
        }
        Rule::W3 => {
            let waits = waiting(evidence, vote).into_iter().find(|id| conflicts().contains_key(id));
            let other =
                waits.map_or("an instance that interferes".to_owned(), |id| named(evidence, id));
            format!(
                "the recovery of {other} waits too, and that instance has too many holders for a \
                 fast quorum to have had {id}"
            )
        }
        Rule::W4 => format!("the command leader {leader} replied late and had not committed it"),
        other => other.finding().to_owned(),
    }
}

/// Returns that a conflicting instance rules out a fast commit, as the end of a sentence.
fn conflict_with(
    evidence: Evidence<'_>,
    others: impl Iterator<Item = InstanceId>,
    what: &str,
) -> String {
    let mut others = others;
    let neither = "but neither depends on the other";
    match others.next() {
        Some(other) => {
            format!("{} {what} {neither}, which rules out a fast commit", named(evidence, other))
        }
        None => format!("an instance {what} {neither}, which rules out a fast commit"),
    }
}

/// Returns the conflicts that the validation replies reported to the recoverer in a ballot up to
/// the entry `until`, and whether each was reported as committed.
pub(super) fn conflicts(
    evidence: Evidence<'_>,
    id: InstanceId,
    recoverer: ReplicaId,
    ballot: Ballot,
    until: EntryId,
) -> BTreeMap<InstanceId, bool> {
    let mut conflicts = BTreeMap::new();
    let own = evidence.before(until + 1).filter(|entry| entry.step.replica == recoverer);
    for entry in own {
        let StepInput::Deliver(envelope) = &entry.step.input else { continue };
        let Message::ValidateReply(reply) = &envelope.message else { continue };
        if reply.instance == id && reply.ballot == ballot {
            for conflict in &reply.conflicts {
                *conflicts.entry(conflict.instance).or_default() |= conflict.committed;
            }
        }
    }
    conflicts
}

/// Returns whether the leader of `other` was asked to validate `id` in a ballot, and so belongs to
/// the recovery quorum.
fn is_in_quorum(
    evidence: Evidence<'_>,
    other: InstanceId,
    id: InstanceId,
    recoverer: ReplicaId,
    ballot: Ballot,
) -> bool {
    let sent = evidence.entries(recoverer, id).flat_map(|entry| entry.sent());
    let mut asked = sent.filter(|envelope| match &envelope.message {
        Message::Validate(validate) => validate.instance == id && validate.ballot == ballot,
        _ => false,
    });
    other.replica == recoverer || asked.any(|envelope| envelope.to == other.replica)
}

/// Returns the instances whose recoveries were reported to the recoverer as waiting before it
/// voted, newest first.
fn waiting(evidence: Evidence<'_>, vote: RecordedChange<'_>) -> Vec<InstanceId> {
    let own = evidence.before(vote.id() + 1).filter(|entry| entry.step.replica == vote.at());
    let waiting = own.filter_map(|entry| match &entry.step.input {
        StepInput::Deliver(envelope) => match &envelope.message {
            Message::Waiting(waiting) => Some(waiting.instance),
            _ => None,
        },
        _ => None,
    });
    waiting.collect()
}

/// Returns the finding of rule Q5: the state of the replicas that joined the ballot.
fn holders(evidence: Evidence<'_>, id: InstanceId, vote: RecordedChange<'_>) -> String {
    let leader = id.replica;
    let (recoverer, ballot) = (vote.at(), vote.fact.ballot);
    let own = evidence.before(vote.id() + 1).filter(|entry| entry.step.replica == recoverer);
    let replies = own.filter_map(|entry| match &entry.step.input {
        StepInput::Deliver(envelope) => match &envelope.message {
            Message::RecoverReply(reply) if reply.instance == id && reply.ballot == ballot => {
                Some((envelope.id.sender, reply))
            }
            _ => None,
        },
        _ => None,
    });
    let replies: BTreeMap<ReplicaId, &RecoverReply> =
        replies.map(|(from, reply)| (from, &**reply)).collect();
    let of = |wanted: fn(&RecoverReply) -> bool| {
        let found = replies.iter().filter(|(_, reply)| wanted(reply)).map(|(from, _)| *from);
        found.collect::<Vec<_>>()
    };
    let blank = of(|reply| reply.phase == Phase::Initial);
    let other = of(|reply| {
        let initial = reply.initial.as_ref().map(|initial| initial.attributes);
        reply.phase == Phase::PreAccepted && initial != Some(reply.attributes)
    });
    let (mut blank, mut other) = (blank, other);
    match proposal_or_reply(evidence, recoverer, id).map(|change| change.fact) {
        None => blank.insert(0, recoverer),
        Some(StatusChange { cause: Cause::PreAccept { proposal, .. }, after, .. })
            if proposal != after =>
        {
            other.insert(0, recoverer);
        }
        Some(_) => {}
    }
    let mut findings = Vec::new();
    if !blank.is_empty() {
        findings.push(format!("{} had not pre-accepted it", names(blank)));
    }
    if !other.is_empty() {
        findings.push(format!("{} had attributes other than the proposed ones", names(other)));
    }
    let findings =
        if findings.is_empty() { "few replicas had it".to_owned() } else { findings.join(" and ") };
    format!("{findings}, so too few replicas had {leader}'s proposal for a fast commit")
}
