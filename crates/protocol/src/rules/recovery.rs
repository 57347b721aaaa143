//! The rules of a recovery: which value may the recovering replica propose?
//!
//! It must propose any value that may already be committed. The replies of a majority contain every
//! decision by votes (rules Q1 and Q2). A fast commit leaves no votes, only replicas that hold the
//! leader's proposal unchanged, and a majority cannot always tell whether enough of them exist.
//! Rules Q3 to Q5 decide the clear cases. The others need validation.
//!
//! A fast commit of an instance with dependencies D means that a fast quorum held D. An interfering
//! instance x is a conflict if it is not in D and does not depend on the instance. The quorums of
//! both instances share a replica, which would have reported one instance to the leader of the
//! other. So either x depends on the instance when x is decided, or the instance was not committed
//! on the fast path.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::event::Rule;
use crate::terms::attributes::Attributes;
use crate::terms::command::Payload;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::instance::{Instance, Phase, Proposal};
use crate::terms::instance_space::Rows;
use crate::terms::message::RecoverReply;
use crate::terms::quorum::{Quorums, ReplicaSet};

/// What a recovery does after a recovery quorum has replied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Recovery {
    /// It proposes this value.
    Propose(RecoveredValue),
    /// It validates the leader's proposal (rule Q4).
    Validate {
        /// The number of holders: members of the quorum that have the proposal unchanged.
        holders: usize,
        /// The leader's proposal.
        proposal: Proposal,
    },
}

/// The value that a recovery proposes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveredValue {
    /// The rule that determines the value.
    pub rule: Rule,
    /// The commands, or a no-op.
    pub payload: Payload,
    /// The attributes.
    pub attributes: Attributes,
}

impl RecoveredValue {
    /// Returns a no-op: no fast commit has happened, and none can happen.
    pub fn noop(rule: Rule) -> Self {
        Self { rule, payload: Payload::Noop, attributes: Attributes::NONE }
    }

    /// Returns the leader's proposal.
    pub fn proposal(rule: Rule, Proposal { payload, attributes }: Proposal) -> Self {
        Self { rule, payload, attributes }
    }

    /// Returns the value of the vote in the highest ballot.
    fn last_vote<'a>(rule: Rule, replies: impl Iterator<Item = &'a RecoverReply>) -> Option<Self> {
        let votes = replies.filter(|reply| reply.phase == Phase::Accepted);
        let later = |one: &'a RecoverReply, other: &'a RecoverReply| {
            if other.accepted_ballot > one.accepted_ballot { other } else { one }
        };
        let last = votes.reduce(later)?;
        Some(Self { rule, payload: last.payload.clone()?, attributes: last.attributes })
    }
}

/// A proposal under validation.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Validation {
    /// The instance under recovery.
    pub instance: InstanceId,
    /// Q, the recovery quorum.
    pub quorum: ReplicaSet,
    /// The number of holders: members of Q that have the leader's proposal unchanged.
    pub holders: usize,
    /// The leader's proposal.
    pub proposal: Proposal,
    /// The members of Q that have replied to Validate.
    pub answered: ReplicaSet,
    /// The known conflicts, each with whether a member of Q knows it as committed.
    pub conflicts: BTreeMap<InstanceId, bool>,
    /// Replies to Recover from replicas outside Q that arrived after Q was complete.
    pub late: BTreeMap<ReplicaId, RecoverReply>,
}

/// What the recovering replica knows about the conflicts for which it waits.
#[derive(Clone, Copy, Debug)]
pub struct WaitingRecoveries<'a> {
    /// The log of the replica, with the decisions that have arrived.
    pub log: &'a Rows<Instance>,
    /// For each instance whose recovery waits at another replica, the highest reported number of
    /// holders.
    pub holders: &'a BTreeMap<InstanceId, usize>,
}

/// Applies rules Q2 to Q5. Rule Q1 applies when a Commit arrives instead of a reply, which ends the
/// recovery.
pub(super) fn recovers(
    leader: ReplicaId,
    replies: &BTreeMap<ReplicaId, RecoverReply>,
    quorums: Quorums,
) -> Recovery {
    if let Some(vote) = RecoveredValue::last_vote(Rule::Q2, replies.values()) {
        return Recovery::Propose(vote);
    }
    if replies.contains_key(&leader) {
        return Recovery::Propose(RecoveredValue::noop(Rule::Q3));
    }
    let mut held = replies.values().filter_map(held_proposal);
    let holders = held.clone().count();
    // A fast commit needs N−e holders. At most N−#Q of them are outside Q.
    let needed = (replies.len() - quorums.fast_failures()).max(1);
    match held.next().cloned() {
        Some(proposal) if holders >= needed => Recovery::Validate { holders, proposal },
        _ => Recovery::Propose(RecoveredValue::noop(Rule::Q5)),
    }
}

/// Applies rule Q6 to the replies of both acceptors of three replicas. If only one has pre-accepted
/// the instance, the leader may have committed its attributes. They need no validation: they contain
/// the conflicts that a majority knew. If both have, the leader has asked both, and counts only
/// unchanged replies.
pub(super) fn recovers_single_acceptor(
    replies: &BTreeMap<ReplicaId, RecoverReply>,
) -> Option<RecoveredValue> {
    let mut acceptors = replies.values().filter(|reply| reply.phase == Phase::PreAccepted);
    let only = acceptors.next().filter(|_| acceptors.next().is_none())?;
    Some(RecoveredValue {
        rule: Rule::Q6,
        payload: only.payload.clone()?,
        attributes: only.attributes,
    })
}

/// Returns the leader's proposal if the replica holds it unchanged. Only such a replica can belong
/// to a fast quorum.
fn held_proposal(reply: &RecoverReply) -> Option<&Proposal> {
    let initial = reply.initial.as_ref()?;
    let held = reply.phase == Phase::PreAccepted && reply.attributes == initial.attributes;
    held.then_some(initial)
}

/// Applies rules V1 to V4.
pub(super) fn validates(validation: &Validation, quorums: Quorums) -> Option<RecoveredValue> {
    let Validation { quorum, holders, proposal, conflicts, .. } = validation;
    if conflicts.is_empty() {
        return Some(RecoveredValue::proposal(Rule::V1, proposal.clone()));
    }
    if conflicts.values().any(|committed| *committed) {
        return Some(RecoveredValue::noop(Rule::V2));
    }
    // A fast commit would need every replica outside Q as a holder, also the leader of a conflict.
    let needs_all_outside = *holders == quorum.len() - quorums.fast_failures();
    let is_led_outside = |other: &InstanceId| !quorum.contains(other.replica);
    let excluded = needs_all_outside && conflicts.keys().any(is_led_outside);
    excluded.then(|| RecoveredValue::noop(Rule::V3))
}

/// Applies rules W1 to W4.
pub(super) fn ends_wait(
    validation: &Validation,
    others: &WaitingRecoveries,
    quorums: Quorums,
) -> Option<RecoveredValue> {
    let Validation { instance, proposal, conflicts, late, .. } = validation;
    let verdicts: BTreeSet<_> =
        conflicts.keys().map(|other| allows_fast_commit(others.log, *other, *instance)).collect();
    if verdicts.contains(&Some(false)) {
        return Some(RecoveredValue::noop(Rule::W1));
    }
    if !verdicts.contains(&None) {
        return Some(RecoveredValue::proposal(Rule::W2, proposal.clone()));
    }
    // Every fast quorum has the leader of the conflict or one of so many holders, which would have reported it.
    let bound = quorums.slow() - quorums.fast_failures();
    let exceeds = |other| others.holders.get(other).is_some_and(|holders| *holders > bound);
    if conflicts.keys().any(exceeds) {
        return Some(RecoveredValue::noop(Rule::W3));
    }
    let vote = RecoveredValue::last_vote(Rule::W4, late.values());
    let led = late.contains_key(&instance.replica);
    vote.or_else(|| led.then(|| RecoveredValue::noop(Rule::W4)))
}

/// Whether the decision of a conflict is consistent with a fast commit of `id`. `None` while the
/// conflict is undecided in this log.
fn allows_fast_commit(log: &Rows<Instance>, other: InstanceId, id: InstanceId) -> Option<bool> {
    let instance = log.get(other)?;
    let noop = instance.payload == Some(Payload::Noop);
    instance.phase.is_committed().then(|| noop || instance.attributes.deps.contains(id))
}
