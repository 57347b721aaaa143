//! Where an undecided instance stands: who tries to decide it, at which stage, and who could take over.

use crate::explain::attempt::{
    BallotAttempt, JOINING, PROPOSING, Reachability, VALIDATING, VOTING,
};
use crate::explain::evidence::Evidence;
use epaxos_observe::events::log::EntryId;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::event::{Event, Rule};
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// The latest attempt to decide an instance.
#[derive(Clone, Copy)]
pub(super) struct Standing {
    /// The highest ballot that a replica has joined.
    pub(super) ballot: Ballot,
    /// The last recovery rule that its proposer has applied in it.
    pub(super) rule: Option<(Rule, EntryId)>,
    /// `None` while the proposer waits for other instances, and for no message.
    pub(super) attempt: Option<BallotAttempt>,
}

impl Standing {
    pub(super) fn of(evidence: Evidence<'_>, id: InstanceId) -> Self {
        let ballots = evidence.replicas().filter_map(|at| Some(evidence.ballot(at, id)?.0));
        let ballot = ballots.max().unwrap_or(Ballot::initial(id.replica));
        let rule = last_rule(evidence, id, ballot);
        let has_voted =
            |at| evidence.instance(at, id).is_some_and(|known| known.phase == Phase::Accepted);
        let stage = match rule {
            None if !ballot.is_initial() => Some(JOINING),
            None if !evidence.replicas().any(has_voted) => Some(PROPOSING),
            Some((Rule::Q4, _)) => Some(VALIDATING),
            Some((Rule::V4, _)) => None,
            _ => Some(VOTING),
        };
        Self { ballot, rule, attempt: stage.map(|stage| BallotAttempt { id, ballot, stage }) }
    }
}

fn last_rule(evidence: Evidence<'_>, id: InstanceId, ballot: Ballot) -> Option<(Rule, EntryId)> {
    let events = evidence.events(ballot.replica, id).skip_while(
        |event| !matches!(event.fact, Event::Recovering { ballot: other, .. } if *other == ballot),
    );
    let rules = events.filter_map(|event| match event.fact {
        Event::RuleApplied { rule, .. } => Some((*rule, event.id())),
        _ => None,
    });
    rules.last()
}

/// The replicas that could finish an instance in place of its proposer.
pub(super) struct Takeover {
    /// The running replicas that know the instance.
    pub(super) successors: Vec<ReplicaId>,
    /// Those of them that reach a majority.
    pub(super) able: Vec<ReplicaId>,
}

impl Takeover {
    /// Returns `None` if recovery is disabled.
    pub(super) fn of(evidence: Evidence<'_>, id: InstanceId, proposer: ReplicaId) -> Option<Self> {
        evidence.0.config.options.timeouts.recover?;
        let knows = |at: &ReplicaId| {
            let replica = evidence.replica(*at);
            replica.is_available()
                && evidence.ballot(*at, id).is_some()
                && replica.limit().is_none_or(|limit| limit.contains(id))
        };
        let successors: Vec<_> =
            evidence.replicas().filter(|at| *at != proposer && knows(at)).collect();
        let reaches = |at: &ReplicaId| Reachability::of(evidence, *at).is_enough(evidence);
        let able = successors.iter().copied().filter(reaches).collect();
        Some(Self { successors, able })
    }
}

/// Returns the messages in flight that can advance an attempt.
pub(super) fn helpful_flights(evidence: Evidence<'_>, attempt: BallotAttempt) -> Vec<&Flight> {
    let proposer = attempt.ballot.replica;
    let matters = |flight: &&Flight| {
        let envelope = &flight.envelope;
        attempt.stage.contains(envelope.message.kind())
            && evidence.replica(envelope.to).is_available()
            && evidence.has(envelope.to)
            && (envelope.to == proposer || envelope.id.sender == proposer)
    };
    evidence.flights(attempt.id).filter(matters).collect()
}
