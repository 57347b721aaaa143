//! Explains why an instance is not decided, or why a replica does not know the decision: what is
//! missing, and where it is.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::attempt::{BallotAttempt, JOINING, PROPOSING, Reachability, Replies, VOTING};
use crate::explain::epoch_end;
use crate::explain::evidence::Evidence;
use crate::explain::phrase::{absence, have, names, whereabouts};
use crate::explain::rule::{conflicts, explain_rule};
use crate::explain::slow_path::explain_slow_path;
use crate::explain::undecided::{Standing, Takeover, helpful_flights};
use epaxos_observe::network::links::LinkId;
use epaxos_observe::view::FLIGHTS_SEARCHED;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::event::{Rule, TimerKind};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::{Envelope, MessageKind};

/// Explains why a replica has not learned that an instance is committed.
pub(super) fn explain_not_committed(
    builder: &mut AnswerBuilder<'_>,
    at: ReplicaId,
    id: InstanceId,
) {
    if epoch_end::explain_void(builder, id) {
        return;
    }
    let evidence = builder.evidence;
    let Some((who, known)) = evidence.decision(id) else { return explain_undecided(builder, id) };
    let decided = evidence.quorum_commit(id);
    let who = decided.map_or(who, |decided| decided.at());
    let entry = decided.map(|decided| decided.id());
    let (text, link) = match entry {
        Some(entry) => (format!("{who} committed {id} at #{entry}."), ClauseLink::Entry(entry)),
        None => (format!("{who} has committed {id}."), ClauseLink::Instance(id, Some(who))),
    };
    builder.add(text, link);
    debug_assert!(known.phase.is_committed(), "a decision is committed");
    let commits = evidence.flights(id).filter(|flight| is_commit(&flight.envelope, at));
    let commits: Vec<_> = commits.collect();
    for flight in commits.iter().take(MESSAGES_LISTED) {
        let Flight { envelope, held, .. } = flight;
        let place = whereabouts(evidence, envelope, *held);
        let text = format!("The Commit to {at} ({}) is {place}.", envelope.id);
        builder.add(text, ClauseLink::Message(envelope.id));
    }
    if !commits.is_empty() {
        return;
    }
    let sent = decided.and_then(|decided| {
        let commit = decided.entry.sent().find(|envelope| is_commit(envelope, at))?;
        Some((commit, evidence.undelivered(commit, decided.id())))
    });
    let (text, link) = match sent {
        Some((commit, Some(fate))) => {
            let how = fate.how(evidence, commit);
            (format!("The Commit to {at} ({}) {how}.", commit.id), Some(fate.entry()))
        }
        _ => (format!("No Commit to {at} is on its way."), None),
    };
    builder.add(text, link.map(ClauseLink::Entry));
    if evidence.replica(at).is_available() {
        explain_next_request(builder, at, id);
    }
}

/// Explains when a replica that has missed a decision will ask for it.
fn explain_next_request(builder: &mut AnswerBuilder<'_>, at: ReplicaId, id: InstanceId) {
    let evidence = builder.evidence;
    let replica = evidence.replica(at);
    let needs_it = |open: &InstanceId| {
        let known = evidence.instance(at, *open).filter(|known| known.phase.is_committed());
        known.is_some_and(|known| known.attributes.deps.contains(id))
    };
    let blocks = replica.open.iter().take(SEARCHED).any(needs_it);
    let waits =
        blocks || evidence.instance(at, id).is_some() || replica.membership.decision().is_some();
    let recovers = evidence.0.config.options.timeouts.recover.is_some();
    let text = match (own_timer(evidence, at, id), waits, recovers) {
        (Some(TimerKind::FastPath), ..) => {
            format!("{at} will ask the other replicas for votes when its fast-path timer fires.")
        }
        (Some(TimerKind::Resend), ..) => {
            format!("{at} will ask the other replicas again when its resend timer fires.")
        }
        _ if blocks && evidence.0.config.options.ask_after.is_some() => format!(
            "{at} asks for it with its first step after a retransmission delay{}.",
            if recovers { ", or else when its recover timer fires" } else { "" }
        ),
        (_, true, true) => {
            format!("{at} will ask the other replicas when its recover timer fires.")
        }
        (_, true, false) => {
            format!("Recovery is disabled in this cluster, so {at} will not ask for it.")
        }
        (_, false, _) => {
            format!(
                "No instance at {at} waits for it, so {at} does not ask for it. To make {at} ask, \
                 type 'reconnect {at}'."
            )
        }
    };
    builder.add(text, ClauseLink::Replica(at));
}

/// Returns the timer that continues a replica's own attempt to decide an instance, or `None` if it
/// makes no attempt.
fn own_timer(evidence: Evidence<'_>, at: ReplicaId, id: InstanceId) -> Option<TimerKind> {
    let timer = evidence.replica(at).timer.map(|(_, timer)| timer);
    if let Some(timer) = timer.filter(|timer| timer.instance == id) {
        return Some(timer.kind);
    }
    let (ballot, _) = evidence.ballot(at, id).filter(|(ballot, _)| ballot.replica == at)?;
    let voted = evidence.instance(at, id).is_some_and(|known| known.phase == Phase::Accepted);
    let stage = match ballot.is_initial() {
        _ if voted => VOTING,
        true => PROPOSING,
        false => JOINING,
    };
    let attempt = BallotAttempt { id, ballot, stage };
    // A running leader always continues its own attempt, even after a restart.
    let own = ballot.is_initial().then_some(TimerKind::Resend);
    self::timer(evidence, attempt, attempt.replies(evidence).as_ref()).or(own)
}

fn is_commit(envelope: &Envelope, to: ReplicaId) -> bool {
    envelope.message.kind() == MessageKind::Commit && envelope.to == to
}

/// Explains why no replica has decided an instance.
pub(super) fn explain_undecided(builder: &mut AnswerBuilder<'_>, id: InstanceId) {
    if epoch_end::explain_void(builder, id) {
        return;
    }
    let evidence = builder.evidence;
    let standing = Standing::of(evidence, id);
    let Standing { ballot, attempt, .. } = standing;
    let proposer = ballot.replica;
    match attempt.filter(|_| ballot.is_initial()) {
        Some(attempt) => explain_leader_progress(builder, attempt),
        None => explain_recovery_progress(builder, id, standing),
    }
    epoch_end::explain_limits(builder, id);
    if !evidence.has(proposer) {
        builder.add(format!("{proposer} has lost its disk."), ClauseLink::Replica(proposer));
        return explain_takeover(builder, id, proposer);
    }
    if !evidence.replica(proposer).is_available() {
        if let Some((attempt, replies)) = attempt.and_then(|it| Some((it, it.replies(evidence)?))) {
            attempt.explain_lost_replies(builder, &replies);
        }
        builder.add(format!("{}.", absence(evidence, proposer)), ClauseLink::Replica(proposer));
        return explain_takeover(builder, id, proposer);
    }
    let stuck = Reachability::of(evidence, proposer).explain(builder);
    if let Some(attempt) = attempt {
        explain_messages(builder, attempt, stuck);
    }
    if stuck {
        explain_takeover(builder, id, proposer);
    }
}

/// Explains the progress of the command leader's own attempt.
fn explain_leader_progress(builder: &mut AnswerBuilder<'_>, attempt: BallotAttempt) {
    let id = attempt.id;
    let evidence = builder.evidence;
    let leader = id.replica;
    let quorums = evidence.0.quorums();
    let in_phase = |phase| {
        evidence
            .replicas()
            .filter(move |at| evidence.instance(*at, id).is_some_and(|known| known.phase == phase))
    };
    if attempt.stage == VOTING {
        let accepted: Vec<_> = in_phase(Phase::Accepted).collect();
        if let Some(slow) = evidence.slow_path(id) {
            explain_slow_path(builder, id, slow);
        }
        let needs = format!("It needs {} votes, including {leader}'s", quorums.slow());
        return explain_count(builder, attempt, &needs, &accepted);
    }
    let holders: Vec<_> = in_phase(Phase::PreAccepted).collect();
    let needs = format!("A fast quorum needs {} replicas, including {leader}", quorums.fast());
    explain_count(builder, attempt, &needs, &holders);
}

/// Explains how many replicas the stage needs, and how many it has: those whose replies have
/// reached the proposer, and those whose replies have not.
fn explain_count(
    builder: &mut AnswerBuilder<'_>,
    attempt: BallotAttempt,
    needs: &str,
    holders: &[ReplicaId],
) {
    let BallotAttempt { id, ballot, stage } = attempt;
    let (evidence, proposer) = (builder.evidence, ballot.replica);
    let done = match stage {
        VOTING => "accepted it",
        JOINING => "joined",
        _ => "pre-accepted it",
    };
    let link = ClauseLink::Instance(id, Some(proposer));
    // A proposer that is down has no count, and its successor starts a new one.
    let replies = evidence.replica(proposer).up.then(|| attempt.replies(evidence)).flatten();
    let is_unknown = evidence.replica(proposer).up && replies.is_none();
    let others: Vec<_> = holders.iter().copied().filter(|at| *at != proposer).collect();
    let counted = replies.filter(|replies| !attempt.awaits_only(evidence, replies, &others));
    let Some(replies) = counted else {
        let text = format!("{needs}; so far {} {done}.", have(holders));
        builder.add(text, link);
        explain_changed_attributes(builder, attempt, holders);
        if is_unknown && !others.is_empty() {
            let text = format!(
                "Only replies that have reached {proposer} count. The log no longer shows which were lost."
            );
            builder.add(text, None);
        } else if !evidence.replica(proposer).up && !others.is_empty() {
            builder.add(format!("Only replies that reach {proposer} count."), None);
        }
        return;
    };
    let since = if replies.restarted { "since its restart" } else { "so far" };
    let text = format!("{needs}; {since} {proposer} has received {}.", replies.received(stage));
    builder.add(text, link);
    let differ = match stage {
        PROPOSING => evidence.proposal(id).map(|proposed| replies.differ(proposed.fact)),
        _ => None,
    };
    if let Some(differ) = differ.filter(|differ| !differ.is_empty()) {
        let text = match differ.as_slice() {
            [only] => format!("{only}'s reply differs from the proposal, which rules it out"),
            several => format!(
                "The replies from {} differ from the proposal, which rules them out",
                names(several)
            ),
        };
        let text = format!("{text} for a fast quorum.");
        builder.add(text, link);
    }
    let unknown: Vec<_> = others.into_iter().filter(|at| !replies.has(*at)).collect();
    if !unknown.is_empty() {
        let text = format!("{} also {done}, but {proposer} does not know that.", have(&unknown));
        builder.add(text, unknown.first().map(|at| ClauseLink::Instance(id, Some(*at))));
        explain_changed_attributes(builder, attempt, &unknown);
    }
}

/// Names the replicas that have pre-accepted other attributes than those of the proposal.
fn explain_changed_attributes(
    builder: &mut AnswerBuilder<'_>,
    BallotAttempt { id, stage, .. }: BallotAttempt,
    replicas: &[ReplicaId],
) {
    let evidence = builder.evidence;
    let own = evidence.instance(id.replica, id).filter(|_| stage == PROPOSING);
    let Some(proposal) = own.map(|it| it.attributes) else { return };
    let differs =
        |at: &ReplicaId| evidence.instance(*at, id).is_some_and(|it| it.attributes != proposal);
    let changed: Vec<_> = replicas.iter().copied().filter(differs).collect();
    if let Some(first) = changed.first() {
        let text = format!(
            "But {} changed the attributes, and cannot be part of a fast quorum.",
            have(&changed)
        );
        builder.add(text, ClauseLink::Instance(id, Some(*first)));
    }
}

/// Explains the progress of a recovery.
fn explain_recovery_progress(
    builder: &mut AnswerBuilder<'_>,
    id: InstanceId,
    Standing { ballot, rule, .. }: Standing,
) {
    let evidence = builder.evidence;
    let proposer = ballot.replica;
    let slow = evidence.0.quorums().slow();
    super::ballot::explain_recovery_start(builder, id, ballot);
    let joined: Vec<_> = evidence
        .replicas()
        .filter(|at| evidence.ballot(*at, id).is_some_and(|(other, _)| other == ballot))
        .collect();
    let (text, link) = match rule {
        None => {
            let attempt = BallotAttempt { id, ballot, stage: JOINING };
            let needs = format!("The recovery needs {slow} replicas to join, including {proposer}");
            explain_count(builder, attempt, &needs, &joined);
            return;
        }
        Some((Rule::Q4, entry)) => (
            format!(
                "Enough replicas have the proposal for a fast commit (rule Q4), so {proposer} asks \
                 for conflicting instances."
            ),
            ClauseLink::Entry(entry),
        ),
        Some((Rule::V4, entry)) => {
            let conflicts = conflicts(evidence, id, proposer, ballot, entry);
            let first = conflicts.keys().next();
            let first = first.map(|other| ClauseLink::Instance(*other, Some(proposer)));
            let text = format!(
                "{proposer} waits for the decision on {}, which may rule out a fast commit (rule \
                 V4).",
                names(conflicts.keys())
            );
            (text, first.unwrap_or(ClauseLink::Entry(entry)))
        }
        Some(_) => {
            let voted = evidence.replicas().filter(|at| {
                evidence
                    .instance(*at, id)
                    .is_some_and(|known| known.phase == Phase::Accepted && known.ballot == ballot)
            });
            let voted: Vec<_> = voted.collect();
            explain_rule(builder, id, proposer, ballot);
            let attempt = BallotAttempt { id, ballot, stage: VOTING };
            let needs = format!("It needs {slow} votes, including {proposer}'s");
            explain_count(builder, attempt, &needs, &voted);
            return;
        }
    };
    builder.add(text, link);
}

/// Explains which replicas will finish an instance in place of its proposer.
fn explain_takeover(builder: &mut AnswerBuilder<'_>, id: InstanceId, proposer: ReplicaId) {
    let evidence = builder.evidence;
    let Some(Takeover { successors, able }) = Takeover::of(evidence, id, proposer) else {
        return builder.add("Recovery is disabled in this cluster.".to_owned(), None);
    };
    let text = match (successors.as_slice(), able.as_slice()) {
        ([], _) => "No other running replica knows the instance.".to_owned(),
        ([successor], []) => {
            let why = Reachability::of(evidence, *successor).why_not();
            format!(
                "{successor} knows the instance but reaches too few replicas to finish it: {why}."
            )
        }
        (successors, []) => format!(
            "{} know the instance but reach too few replicas to finish it.",
            names(successors)
        ),
        (_, [successor]) => format!("{successor} will recover it when its recover timer fires."),
        (_, able) => format!(
            "{} know the instance; the first whose recover timer fires will recover it.",
            names(able)
        ),
    };
    builder.add(text, successors.first().map(|successor| ClauseLink::Replica(*successor)));
    // A replica that still receives a message about it may finish it.
    if able.is_empty() && evidence.flights(id).next().is_none() {
        builder.add("The instance stays undecided until that changes.".to_owned(), None);
    }
}

/// Explains which messages of an attempt are in flight, which were lost, and what the proposer does
/// next.
fn explain_messages(builder: &mut AnswerBuilder<'_>, attempt: BallotAttempt, stuck: bool) {
    let evidence = builder.evidence;
    let proposer = attempt.ballot.replica;
    let flights = helpful_flights(evidence, attempt);
    for flight in flights.iter().take(MESSAGES_LISTED) {
        let Flight { envelope, held, .. } = flight;
        let (kind, place) = (envelope.message.kind(), whereabouts(evidence, envelope, *held));
        let (from, to) = (envelope.id.sender, envelope.to);
        let cut = evidence.0.conditions.cuts.contains(&LinkId::of(envelope));
        let lost = if cut { ", but its cut link will drop it" } else { "" };
        let text = format!("The {kind} from {from} to {to} ({}) is {place}{lost}.", envelope.id);
        builder.add(text, ClauseLink::Message(envelope.id));
    }
    if flights.len() > MESSAGES_LISTED {
        let text = match flights.len() - MESSAGES_LISTED {
            1 => "Another message about it has not arrived yet.".to_owned(),
            more => format!("Another {more} messages about it have not arrived yet."),
        };
        builder.add(text, None);
    }
    let replies = attempt.replies(evidence);
    if let Some(replies) = &replies {
        attempt.explain_losses(builder, replies);
    }
    if flights.is_empty() && !stuck && evidence.0.in_flight.len() <= FLIGHTS_SEARCHED {
        let next = next(evidence, attempt, replies.as_ref());
        let text = format!("No message that would help is on its way to or from {proposer}{next}.");
        builder.add(text, ClauseLink::Replica(proposer));
    }
}

/// Returns what the proposer of an attempt does next without new messages, as the end of a
/// sentence.
fn next(evidence: Evidence<'_>, attempt: BallotAttempt, replies: Option<&Replies<'_>>) -> String {
    let proposer = attempt.ballot.replica;
    let kind = timer(evidence, attempt, replies);
    match kind {
        Some(TimerKind::FastPath) => {
            format!(
                "; {proposer} will take the slow path when its {} timer fires",
                TimerKind::FastPath
            )
        }
        Some(TimerKind::Resend) => format!(
            "; {proposer} will ask every replica that has not replied when its {} timer fires",
            TimerKind::Resend
        ),
        Some(TimerKind::Recover) => {
            format!("; {proposer} will start a new attempt when its recover timer fires")
        }
        Some(TimerKind::Change) | None => String::new(),
    }
}

/// Returns the timer that a proposer has set for an attempt. A replica reports only its next timer,
/// but a proposer has exactly one timer for each instance that it tries to decide.
fn timer(
    evidence: Evidence<'_>,
    attempt: BallotAttempt,
    replies: Option<&Replies<'_>>,
) -> Option<TimerKind> {
    let BallotAttempt { id, ballot, stage } = attempt;
    let timer = evidence.replica(ballot.replica).timer.map(|(_, timer)| timer);
    if let Some(timer) = timer.filter(|timer| timer.instance == id) {
        return Some(timer.kind);
    }
    let replies = replies?;
    let majority = replies.senders().count() + 1 >= evidence.0.quorums().slow();
    Some(match stage {
        // After a restart, a replica resumes the instances that it leads, but not its recoveries.
        _ if replies.restarted && !ballot.is_initial() => return None,
        PROPOSING if majority => TimerKind::FastPath,
        _ => TimerKind::Resend,
    })
}

/// The longest list of messages, in messages.
const MESSAGES_LISTED: usize = 3;

/// The longest search for a blocked instance, in instances.
const SEARCHED: usize = 10_000;
