//! Explains why a replica listed a dependency or chose a `seq` in a proposal or a reply: the
//! instances that it knew by then.

use crate::explain::answer::ClauseLink;
use crate::explain::evidence::{Evidence, RecordedChange, RecordedFact};
use crate::explain::phrase::{short, tie};
use epaxos_observe::events::log::EntryId;
use epaxos_protocol::event::{Cause, Event};
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::Message;

/// Returns the change with which a replica proposed an instance or replied to its PreAccept.
pub(super) fn proposal_or_reply(
    evidence: Evidence<'_>,
    at: ReplicaId,
    id: InstanceId,
) -> Option<RecordedChange<'_>> {
    evidence
        .change(at, id, |change| matches!(change.cause, Cause::Proposed | Cause::PreAccept { .. }))
}

/// Returns why `at` listed `other` as a dependency of `id` in that change, and the evidence. The
/// text is the end of a sentence and refers to the replica as "it".
pub(super) fn why_listed(
    evidence: Evidence<'_>,
    at: ReplicaId,
    id: InstanceId,
    other: InstanceId,
) -> (String, Option<ClauseLink>) {
    if evidence.replica(at).membership.base().contains(other) {
        return (format!("{other} belongs to an earlier epoch"), None);
    }
    if evidence.replica(at).truncated.contains(other) {
        let text = format!(
            "{other}, which it has truncated, interferes or was in its fence of instances that it \
             may have forgotten"
        );
        return (text, None);
    }
    let Some(answer) = proposal_or_reply(evidence, at, id) else {
        return (format!("it knew {other}, and the log no longer shows since when"), None);
    };
    let payload = &answer.fact.payload;
    if evidence.has_lost_history(at, other) && evidence.entries(at, other).next().is_none() {
        return (format!("it knew {other}, and the log no longer shows since when"), None);
    }
    let tied = known_conflict(evidence, answer, other);
    let validated = validated(
        evidence,
        at,
        other,
        tied.as_ref().map_or(answer.id(), |(change, _)| change.id()),
    );
    if let Some(validated) = validated
        && let Some(tie) = tie(validated.fact, payload)
    {
        let (what, entry) = (short(validated.fact), validated.id());
        let text = format!(
            "it had already recorded {other} ({what}) at #{entry}, when a recovery validated that \
             instance, and {tie}"
        );
        return (text, Some(ClauseLink::Entry(entry)));
    }
    if let Some((change, tie)) = tied {
        let (what, entry) = (short(&change.fact.payload), change.id());
        let verb = if change.fact.cause == Cause::Proposed { "proposed" } else { "seen" };
        let text = format!("it had already {verb} {other} ({what}) at #{entry}, and {tie}");
        return (text, Some(ClauseLink::Entry(entry)));
    }
    let mut votes = evidence.changes(at, other).filter(|change| change.id() <= answer.id());
    match votes.find(|change| change.fact.payload == Payload::Noop) {
        Some(vote) if !vote.fact.to.is_committed() => (
            format!(
                "it had accepted a no-op for {other} at #{}, and an undecided no-op counts as \
                 interfering with every command",
                vote.id()
            ),
            Some(ClauseLink::Entry(vote.id())),
        ),
        _ if evidence.has_lost_history(at, other) => {
            (format!("it knew {other}, and the log no longer shows since when"), None)
        }
        _ => (
            format!("it had recorded {other} when a recovery validated that instance"),
            Some(ClauseLink::Instance(other, Some(at))),
        ),
    }
}

/// Returns the first change, up to a proposal or a reply, in which its replica has seen that `other`
/// interferes, and the reason.
pub(super) fn known_conflict<'a>(
    evidence: Evidence<'a>,
    answer: RecordedChange<'a>,
    other: InstanceId,
) -> Option<(RecordedChange<'a>, String)> {
    let mut earlier =
        evidence.changes(answer.at(), other).filter(|change| change.id() <= answer.id());
    earlier.find_map(|change| Some((change, tie(&change.fact.payload, &answer.fact.payload)?)))
}

/// Returns the dependencies that a reply adds to the proposal. An explanation names the first.
pub(super) fn added(proposal: &Attributes, reply: &Attributes) -> impl Iterator<Item = InstanceId> {
    reply.deps.iter().filter(|other| !proposal.deps.contains(*other))
}

/// Returns the first entry before `before` in which a replica recorded an instance because a
/// recovery validated it. No event records this, so the function looks for the Validate message.
fn validated(
    evidence: Evidence<'_>,
    at: ReplicaId,
    other: InstanceId,
    before: EntryId,
) -> Option<RecordedFact<'_, Payload>> {
    let recoverers = evidence.replicas().flat_map(|at| evidence.entries(at, other));
    let asked = recoverers.flat_map(|entry| {
        let validates = entry.sent().filter_map(|envelope| match &envelope.message {
            Message::Validate(validate) if validate.instance == other => Some((envelope, validate)),
            _ => None,
        });
        validates.map(move |(envelope, validate)| (entry, envelope, &validate.proposal.payload))
    });
    let validated = asked.filter_map(|(entry, envelope, payload)| {
        if envelope.id.sender == at {
            return Some(RecordedFact { entry, fact: payload });
        }
        let entry = evidence.delivered(envelope, entry.id).filter(|_| envelope.to == at)?;
        let ignored = entry.events().any(|event| matches!(event, Event::Ignored { .. }));
        (!ignored).then_some(RecordedFact { entry, fact: payload })
    });
    validated.filter(|validated| validated.id() < before).min_by_key(RecordedFact::id)
}

/// Returns why a reply differs from the proposal, and the evidence. The text is the end of a
/// sentence and refers to the replica as "it".
pub(super) fn why_differs(
    evidence: Evidence<'_>,
    at: ReplicaId,
    id: InstanceId,
    proposal: &Attributes,
    answer: &Attributes,
) -> (String, Option<ClauseLink>) {
    let mut more = added(proposal, answer);
    if let Some(other) = more.next() {
        let (text, link) = why_listed(evidence, at, id, other);
        return match more.count() {
            0 => (text, link),
            rest => (format!("{text}; the same is true of {rest} more"), link),
        };
    }
    match largest(evidence, at, id, answer) {
        Some((other, seen)) => (
            format!("it had known {other} with seq={} since #{}", seen.fact.after.seq, seen.id()),
            Some(ClauseLink::Entry(seen.id())),
        ),
        None => (
            format!("it knew an interfering instance with seq={}", answer.seq.saturating_sub(1)),
            None,
        ),
    }
}

/// Returns the instance that determined the `seq` of a reply: it interferes, has a `seq` one
/// smaller, and was known at that time. Searches only the last [`ROW_SEARCHED`] instances of each
/// row.
pub(super) fn largest<'a>(
    evidence: Evidence<'a>,
    at: ReplicaId,
    id: InstanceId,
    answer: &Attributes,
) -> Option<(InstanceId, RecordedChange<'a>)> {
    let own = proposal_or_reply(evidence, at, id)?;
    let candidates = answer.deps.iter().flat_map(|last| {
        let first = last.slot.saturating_sub(ROW_SEARCHED);
        (first..=last.slot).rev().map(move |slot| InstanceId::new(last.replica, slot))
    });
    // An acceptor adds no instance of the leader's own row.
    let mut candidates = candidates
        .filter(|other| *other != id && (other.replica != id.replica || at == id.replica));
    candidates.find_map(|other| {
        let mut seen = evidence.changes(at, other).filter(|change| change.id() <= own.id());
        let seen = seen.find(|change| {
            change.fact.after.seq + 1 == answer.seq
                && change.fact.payload.interferes_with(&own.fact.payload)
        });
        seen.map(|seen| (other, seen))
    })
}

/// The longest search for a `seq`, in instances per row.
const ROW_SEARCHED: u64 = 32;
