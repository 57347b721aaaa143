//! Phrases about the content of messages and the results of commands.

use crate::explain::phrase::names;
use epaxos_observe::events::log::Entry;
use epaxos_observe::events::results::brief;
use epaxos_protocol::event::{CommandResult, Rule};
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::{Outcome, Payload};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::{Message, RecoverReply, ValidateReply};

/// Describes a reply to a PreAccept that differs from the proposal.
pub(super) fn changed_reply(
    to: ReplicaId,
    more: &[InstanceId],
    proposal: &Attributes,
    reply: &Attributes,
) -> String {
    match more {
        [] => format!(
            "replies to {to} with seq={} instead of {}, because it knows a larger seq",
            reply.seq, proposal.seq
        ),
        more => format!("adds a dependency on {} in its reply to {to}", names(more)),
    }
}

/// Describes how a reply differs from the proposal.
pub(super) fn differs(proposal: &Attributes, reply: &Attributes) -> String {
    let more: Vec<_> = reply.deps.iter().filter(|other| !proposal.deps.contains(*other)).collect();
    match more.as_slice() {
        [] => format!("which has seq={} instead of {}", reply.seq, proposal.seq),
        more => format!("which adds a dependency on {}", names(more)),
    }
}

/// Describes the dependencies of a proposal.
pub(super) fn dependencies(attributes: &Attributes) -> String {
    let deps: Vec<_> = attributes.deps.iter().collect();
    match deps.as_slice() {
        [] => "with no dependencies".to_owned(),
        [only] => format!("with a dependency on {only}"),
        deps => format!("with dependencies on {}", names(deps)),
    }
}

/// Describes a replica's state of an instance when it joins a recovery, as the end of a sentence
/// about the replica.
pub(super) fn recovery_state(reply: &RecoverReply, id: InstanceId) -> String {
    let unchanged =
        reply.initial.as_ref().is_some_and(|initial| initial.attributes == reply.attributes);
    match (reply.phase, &reply.payload) {
        (Phase::Accepted, Some(Payload::Noop)) => {
            format!("accepted a no-op for {id} in {}", reply.accepted_ballot)
        }
        (Phase::Accepted, _) => {
            format!("accepted {id} with {} in {}", reply.attributes, reply.accepted_ballot)
        }
        (Phase::PreAccepted, _) if unchanged => format!("has {id} as proposed"),
        (Phase::PreAccepted, _) => format!("has {id} with other attributes than proposed"),
        _ => format!("never pre-accepted {id}"),
    }
}

/// Describes the reply to a recovery that an entry sends, as a predicate.
pub(super) fn recovery_report(entry: &Entry) -> Option<String> {
    entry.sent().find_map(|it| match &it.message {
        Message::RecoverReply(reply) => {
            Some(format!("reports to {} that it {}", it.to, recovery_state(reply, reply.instance)))
        }
        _ => None,
    })
}

/// Returns the reply to a validation that an entry sends.
pub(super) fn validation(entry: &Entry) -> Option<&ValidateReply> {
    entry.sent().find_map(|it| match &it.message {
        Message::ValidateReply(reply) => Some(reply),
        _ => None,
    })
}

/// Describes the conflicts that a validation found.
pub(super) fn conflicts(reply: &ValidateReply) -> String {
    let conflicts: Vec<_> = reply.conflicts.iter().map(|conflict| conflict.instance).collect();
    match conflicts.as_slice() {
        [] => "no conflict".to_owned(),
        [only] => format!("a conflict with {only}"),
        several => format!("conflicts with {}", names(several)),
    }
}

/// Describes the results of an instance's commands. Returns an empty string if all are plain
/// writes.
pub(super) fn results_of(results: &[CommandResult]) -> String {
    let outcomes = results.iter().map(|result| match result {
        CommandResult { outcome: Outcome::Unknown, .. } => {
            "no result, because an earlier copy of the request may have taken effect".to_owned()
        }
        CommandResult { outcome, repeated: true, .. } => format!("{} as before", brief(outcome)),
        CommandResult { outcome, .. } => brief(outcome),
    });
    let plain = |result: &CommandResult| result.outcome == Outcome::Written && !result.repeated;
    match results {
        // Plain writes have no result worth a mention.
        results if results.iter().all(plain) => String::new(),
        _ => format!(", which returns {}", names(outcomes)),
    }
}

/// Returns the finding of a rule, as a clause that stands alone.
pub(super) fn finding(rule: Rule) -> &'static str {
    match rule {
        Rule::W1 => "a conflicting instance was committed without it",
        Rule::W2 => "every conflicting instance was committed after it or as a no-op",
        Rule::W3 => "a conflicting instance has too many holders",
        Rule::W4 => "a late reply settles it",
        other => other.finding(),
    }
}
