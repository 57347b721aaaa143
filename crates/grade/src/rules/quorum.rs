//! Every Commit, every Accept and every answer had its quorum.
//!
//! Only delivered replies count, and each replica once. The fast path accepts any rule of the
//! papers: the replies must equal the committed attributes, but these may exceed the proposal.

use crate::finding::Finding;
use crate::rules::ledger::{Instance, Ledger};
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Accept, Commit, Envelope, Message};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The name of the rule.
pub(crate) const RULE: &str = "quorum";

/// Checks a message that the ledger does not have yet.
pub(crate) fn check(ledger: &Ledger, envelope: &Envelope) -> Option<Finding> {
    let unknown = Instance::default();
    let instance = ledger.get(envelope.message.instance()).unwrap_or(&unknown);
    let sentence = match &envelope.message {
        // Every later Commit must agree with the first one.
        Message::Commit(commit) if instance.decision.is_none() => {
            check_commit(ledger, instance, envelope.id.sender, commit)
        }
        Message::Accept(accept)
            if accept.ballot.is_initial() && !instance.accepts.contains_key(&accept.ballot) =>
        {
            check_accept(ledger, instance, accept)
        }
        _ => None,
    }?;
    Some(
        Finding::breaking(RULE, &sentence)
            .by([envelope.id.sender])
            .involving([envelope.message.instance()]),
    )
}

fn check_commit(
    ledger: &Ledger,
    instance: &Instance,
    sender: ReplicaId,
    Commit { instance: id, payload, attributes, .. }: &Commit,
) -> Option<String> {
    let mut fast = replied(instance, *id, sender, |reply| reply == attributes);
    fast.insert(sender);
    let ballots = instance.accepts.iter();
    let ballots =
        ballots.filter(|(_, own)| own.payload == *payload && own.attributes == *attributes);
    let slow = ballots.map(|(ballot, _)| voted(instance, *ballot, sender));
    let slow = slow.max_by_key(|votes| votes.len());
    let quorums = ledger.quorums;
    if fast.len() >= quorums.fast() || slow.is_some_and(|votes| votes.len() >= quorums.slow()) {
        return None;
    }
    let committed = format!("{sender} committed {id} with {attributes}");
    let replicas = quorums.replicas();
    Some(match slow {
        Some(votes) => format!(
            "{committed} when only {votes} had accepted that; a majority of {replicas} is {}",
            quorums.slow()
        ),
        None => format!(
            "{committed} when no Accept had these attributes, and only {fast} had them; a fast \
             quorum of {replicas} is {}",
            quorums.fast()
        ),
    })
}

fn check_accept(
    ledger: &Ledger,
    instance: &Instance,
    Accept { instance: id, attributes, .. }: &Accept,
) -> Option<String> {
    let leader = id.replica;
    let needed = ledger.quorums.slow();
    let all = replied(instance, *id, leader, |_| true);
    if all.len() < needed {
        let replicas = ledger.quorums.replicas();
        return Some(format!(
            "{leader} sent the Accept of {id} when only {all} had pre-accepted it; a \
             majority of {replicas} is {needed}"
        ));
    }
    let included = replied(instance, *id, leader, |reply| attributes.covers(reply));
    let left_out = instance.replies.iter().find(|reply| !included.contains(reply.from))?;
    (included.len() < needed).then(|| {
        format!(
            "{leader} sent the Accept of {id} with {attributes}, which is less than {} \
             replied: {}; it needs the highest seq and all deps of a majority",
            left_out.from, left_out.attributes
        )
    })
}

/// Checks that the instance of a request could be committed when its client got an answer. The
/// Commit itself travels on other connections, and may arrive later.
pub(crate) fn check_answer(ledger: &Ledger, at: ReplicaId, command: &Command) -> Option<Finding> {
    let carriers = ledger.carriers(at, command);
    if carriers.iter().any(|(id, instance)| has_quorum(ledger, *id, instance)) {
        return None;
    }
    let operation = &command.operation;
    let carrier = carriers.last().map(|(id, _)| *id);
    let sentence = match carrier {
        None => format!("{at} answered {operation}, but has sent no PreAccept with it"),
        Some(id) => format!(
            "{at} answered {operation} before {id} had a quorum; the answer is too early, \
             or belongs to another client"
        ),
    };
    Some(Finding::breaking(RULE, &sentence).involving(carrier))
}

fn has_quorum(ledger: &Ledger, id: InstanceId, instance: &Instance) -> bool {
    let equal_to = |attributes| replied(instance, id, id.replica, |reply| *reply == attributes);
    let mut fast = instance.replies.iter().map(|reply| equal_to(reply.attributes));
    let mut slow = instance.accepts.keys().map(|ballot| voted(instance, *ballot, id.replica));
    instance.decision.is_some()
        || fast.any(|votes| votes.len() >= ledger.quorums.fast())
        || slow.any(|votes| votes.len() >= ledger.quorums.slow())
}

/// Returns the leader, and the replicas of which `receiver` has a PreAcceptReply that counts.
fn replied(
    instance: &Instance,
    id: InstanceId,
    receiver: ReplicaId,
    counts: impl Fn(&Attributes) -> bool,
) -> ReplicaSet {
    let arrived = instance.replies.iter().filter(|reply| reply.to == receiver);
    let counted = arrived.filter(|reply| counts(&reply.attributes));
    counted.map(|reply| reply.from).chain([id.replica]).collect()
}

/// Returns the replicas of which `receiver` can know that they have voted in a ballot.
fn voted(instance: &Instance, ballot: Ballot, receiver: ReplicaId) -> ReplicaSet {
    let replies = instance.votes.get(&(ballot, receiver)).copied().unwrap_or_default();
    replies | ballot.replica.into() | receiver.into()
}
