//! Says why the story of an instance does not go on.

use crate::explain::attempt::Reachability;
use crate::explain::evidence::Evidence;
use crate::explain::story::wording::name;
use crate::explain::undecided::{Standing, Takeover};
use crate::explain::wait;
use epaxos_observe::view::wait::WaitCause;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// Says why a replica has not executed a decided instance.
pub(super) fn unexecuted(evidence: Evidence<'_>, id: InstanceId, at: ReplicaId) -> String {
    let view = evidence.0;
    if !evidence.replica(at).up {
        return format!("{at} is down, and executes nothing.");
    }
    if let Some(awaited) = evidence.replica(at).waits_for(id) {
        let command =
            view.payload(awaited).map(|payload| format!(", {},", name(payload, view.payload(id))));
        return format!("{at} waits until {awaited}{} is committed.", command.unwrap_or_default());
    }
    if evidence.instance(at, id).is_some_and(|known| known.phase.is_committed()) {
        format!("{at} has not executed it yet.")
    } else {
        format!("{at} has not learned the decision.")
    }
}

/// Says why no replica has decided an instance.
pub(super) fn undecided(evidence: Evidence<'_>, id: InstanceId) -> String {
    let Standing { ballot, attempt, .. } = Standing::of(evidence, id);
    let proposer = ballot.replica;
    if !evidence.has(proposer) || !evidence.replica(proposer).is_available() {
        return takeover(Takeover::of(evidence, id, proposer)).to_owned();
    }
    let reachability = Reachability::of(evidence, proposer);
    if !reachability.is_enough(evidence) {
        let needed = evidence.0.quorums().slow();
        let possible = reachability.up.len() + 1;
        return format!(
            "{proposer} tries to decide it, but can get only {possible} of {needed} votes."
        );
    }
    if attempt.is_none() {
        return format!("{proposer} waits for the decision on a conflict.");
    }
    let is_slowed =
        || evidence.flights(id).all(|it| evidence.0.conditions.is_only_slowed(&it.envelope));
    match evidence.0.wait_cause(proposer, id) {
        cause @ (WaitCause::HoldRule(_) | WaitCause::Lost { .. }) => sentence(cause),
        cause @ WaitCause::Travel(_) if !is_slowed() => sentence(cause),
        _ => format!("{proposer} waits for more replies."),
    }
}

fn sentence(cause: WaitCause) -> String {
    let mut words = wait::clause(cause, true);
    words[..1].make_ascii_uppercase();
    words + "."
}

fn takeover(takeover: Option<Takeover>) -> &'static str {
    match takeover {
        None => "Recovery is disabled in this cluster.",
        Some(takeover) if takeover.successors.is_empty() => "No running replica knows it.",
        Some(takeover) if takeover.able.is_empty() => {
            "No replica that knows it reaches a majority."
        }
        Some(_) => "The others wait for a timeout, and will then recover it.",
    }
}
