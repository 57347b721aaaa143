//! The short wordings of the reasons that the answers give in full.

use crate::explain::evidence::Evidence;
use crate::explain::known_conflicts::{added, known_conflict, proposal_or_reply};
use crate::explain::order::{Tiebreak, depends};
use crate::explain::phrase::names;
use epaxos_observe::view::InstanceView;
use epaxos_observe::view::interference::namesake;
use epaxos_protocol::event::{Rule, SlowPathReason};
use epaxos_protocol::store::component::Component;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Says why a leader gave up the fast path, and returns the instance that the reason names. Of several
/// differing replies, it prefers one that names `rival`.
pub(super) fn slow_path(
    evidence: Evidence<'_>,
    id: InstanceId,
    votes: &[(ReplicaId, Attributes)],
    timed_out: bool,
    rival: Option<InstanceId>,
) -> (String, Option<InstanceId>) {
    let Some((_, proposal)) = votes.first() else {
        return ("No message shows the reason".to_owned(), None);
    };
    let differing = votes.iter().filter(|(_, vote)| vote != proposal);
    let causes = differing.map(|(acceptor, vote)| (*acceptor, added(proposal, vote).next()));
    let cause = causes.min_by_key(|(_, other)| (other.is_none(), *other != rival));
    let reason = match (SlowPathReason::of(votes, timed_out), cause) {
        (SlowPathReason::TimedOut, None) => "No fast quorum replied in time".to_owned(),
        (_, None) => "Too few replicas answered for a fast quorum".to_owned(),
        (SlowPathReason::TimedOut, Some((acceptor, other))) => {
            format!(
                "{}, and no fast quorum agreed in time",
                difference(evidence, id, acceptor, other)
            )
        }
        (_, Some((acceptor, other))) => {
            format!("{}, so its reply differed", difference(evidence, id, acceptor, other))
        }
    };
    (reason, cause.and_then(|(_, other)| other))
}

/// Says what an acceptor knew beyond the proposal. `other` is the dependency that it added.
fn difference(
    evidence: Evidence<'_>,
    id: InstanceId,
    acceptor: ReplicaId,
    other: Option<InstanceId>,
) -> String {
    let Some(other) = other else { return format!("{acceptor} knew a higher seq") };
    let command = proposal_or_reply(evidence, acceptor, id).and_then(|reply| {
        let (seen, _) = known_conflict(evidence, reply, other)?;
        Some(name(&seen.fact.payload, Some(&reply.fact.payload)))
    });
    match command {
        Some(command) => format!("{acceptor} knew a conflict, {command}"),
        None => format!("{acceptor} added the dependency {other}"),
    }
}

/// Says where an executed instance stands in the order: after the last of its listed dependencies, or in a
/// cycle beside `rival` or its neighbour. Returns the end of a sentence.
pub(super) fn place_in_order(
    evidence: Evidence<'_>,
    at: ReplicaId,
    component: &Component,
    rival: Option<InstanceId>,
) -> Option<String> {
    let position = component.position();
    let id = *component.get(position)?;
    let own = evidence.instance(at, id)?;
    let name = |other: &InstanceView| name(&other.payload, Some(&own.payload));
    if component.len() == 1 {
        let listed = own
            .attributes
            .deps
            .iter()
            .filter_map(|other| Some((other, evidence.instance(at, other)?)));
        let conflicts = listed.filter(|(other, theirs)| depends(own, theirs, *other));
        let (_, last) = conflicts.max_by_key(|(_, theirs)| theirs.order)?;
        return Some(format!(" after {}", name(last)));
    }
    let neighbour = position.checked_sub(1).unwrap_or(1);
    let place = component.iter().position(|member| Some(*member) == rival).unwrap_or(neighbour);
    let theirs = evidence.instance(at, component[place])?;
    let side = if place < position { "after" } else { "before" };
    let rule = match Tiebreak::between((id, own), (component[place], theirs)) {
        Tiebreak::Seq => "in their cycle, the smaller seq went first",
        Tiebreak::Replica => "a cycle with equal seq, so the lower replica went first",
        Tiebreak::Slot => "a cycle with equal seq, so the lower slot went first",
    };
    Some(format!(" {side} {}: {rule}", name(theirs)))
}

/// Returns [`Rule::finding`] as the start of a sentence about the past.
pub(super) fn finding(rule: Rule) -> &'static str {
    match rule {
        Rule::Q1 => "A replica knew the decision",
        Rule::Q2 => "A replica had already voted",
        Rule::Q3 => "The leader had not committed it",
        Rule::Q4 | Rule::V1 | Rule::V4 | Rule::W2 => "Nothing ruled out a fast commit",
        Rule::Q5 => "Too few replicas had it for a fast commit",
        Rule::Q6 => "The leader might have committed the only reply",
        Rule::V2 | Rule::V3 | Rule::W1 | Rule::W3 => "A conflict ruled out a fast commit",
        Rule::W4 => "A late reply settled it",
    }
}

/// Returns the [`namesake`] of a payload, and the number of further commands.
pub(super) fn name(payload: &Payload, beside: Option<&Payload>) -> String {
    let Some(command) = namesake(payload, beside) else { return payload.to_string() };
    let mut name = command.to_string();
    if let Some((end, _)) = name.char_indices().nth(NAME_CHARACTERS) {
        name.replace_range(end.., "…");
    }
    match payload.commands().len() - 1 {
        0 => name,
        more => format!("{name} +{more}"),
    }
}

/// Names a few replicas, or counts them.
pub(super) fn named(replicas: ReplicaSet) -> String {
    match replicas.len() {
        1..=3 => names(replicas.iter()),
        count => format!("{count} replicas"),
    }
}

/// The most characters of a command.
const NAME_CHARACTERS: usize = 20;
