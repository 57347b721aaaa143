//! Describes the steps of replicas of another implementation, and answers questions about them. Only
//! their messages are known, so the texts name messages and claim no reasons: such a replica may
//! have other rules and timers, or be wrong.

use std::collections::BTreeMap;

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::attempt::{BallotAttempt, JOINING, PROPOSING, Reachability, VOTING};
use crate::explain::evidence::{Evidence, RecordedChange};
use crate::explain::phrase::{by_path, named, names, no_tie, tie, whereabouts};
use crate::explain::question::About;
use crate::explain::{ballot, order};
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::events::log::Entry;
use epaxos_observe::view::InstanceView;
use epaxos_protocol::event::{Cause, Event, StatusChange};
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{Ballot, InstanceId};
use epaxos_protocol::terms::instance::Phase;

/// The last clause of every answer about such replicas.
pub(super) const CAVEAT: &str = "This answer is inferred from messages. The monitor cannot see \
                                 what a replica records or executes without sending one.";

/// Adds the clauses of the answer, and returns the question as a sentence. Returns `None` for a
/// question about a message or a step, whose usual answer needs no more than messages.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, about: About) -> Option<String> {
    Some(match about {
        About::Instance(id) | About::Path(id) => path(builder, id),
        About::Dependency(id, on) => dependency(builder, id, on),
        About::Seq(id) => seq(builder, id),
        About::Before(id, other) => before(builder, id, other),
        About::Noop(id) => noop(builder, id),
        About::Executed(id) => {
            builder.add(UNKNOWN.to_owned(), None);
            add_decision(builder, id);
            format!("Is {} executed?", named(builder.evidence, id))
        }
        About::Ballot(id) => {
            if add_recoveries(builder, id).is_none() {
                let text =
                    format!("No message shows a ballot after {}.", Ballot::initial(id.replica));
                builder.add(text, ClauseLink::Instance(id, None));
            }
            format!("In which ballot is {}?", named(builder.evidence, id))
        }
        About::Replica(at) => {
            builder.add(UNKNOWN.to_owned(), ClauseLink::Replica(at));
            if !builder.evidence.replica(at).up {
                builder.add(format!("{at} is down."), ClauseLink::Replica(at));
            }
            format!("Is {at} behind the others?")
        }
        About::Message(_) | About::Entry(_) => return None,
    })
}

/// Says why no state of an instance is known.
pub(super) fn why_unknown(evidence: Evidence<'_>, id: InstanceId) -> String {
    let mut messages = evidence.since(0).flat_map(|entry| entry.sent());
    if messages.any(|envelope| envelope.message.instance() == id) {
        format!(
            "Messages name {id}, but they lack the fields that show its state, as part A of the lab allows. \
             Space-time shows when each has arrived."
        )
    } else {
        format!("No message shows {id}.")
    }
}

const UNKNOWN: &str = "Unknown: the executions of these replicas are not visible.";

fn path(builder: &mut AnswerBuilder<'_>, id: InstanceId) -> String {
    let evidence = builder.evidence;
    add_proposal(builder, id, Attributes::to_string);
    add_accept(builder, id);
    let recovery = add_recoveries(builder, id);
    add_decision(builder, id);
    let named = named(evidence, id);
    let Some(path) = evidence.path(id) else {
        add_obstacles(builder, id, recovery.unwrap_or(Ballot::initial(id.replica)));
        return format!("Why is {named} not decided yet?");
    };
    format!("Why was {named} decided{}?", by_path(path))
}

/// Adds the proposal and the replies to it. `shown` describes the attributes in question.
fn add_proposal(
    builder: &mut AnswerBuilder<'_>,
    id: InstanceId,
    shown: impl Fn(&Attributes) -> String,
) {
    let evidence = builder.evidence;
    let Some(proposed) = evidence.proposal(id) else {
        return builder.add(format!("The log shows no proposal for {id}."), None);
    };
    let proposal = shown(proposed.fact);
    builder.add(format!("{} proposed {proposal}.", id.replica), ClauseLink::Entry(proposed.id()));
    let is_reply = |change: &StatusChange| matches!(change.cause, Cause::PreAccept { .. });
    let mut replies: BTreeMap<String, Vec<RecordedChange<'_>>> = BTreeMap::new();
    for reply in evidence.replicas().filter_map(|at| evidence.change(at, id, is_reply)) {
        replies.entry(shown(&reply.fact.after)).or_default().push(reply);
    }
    for (reply, changes) in replies {
        let reply = if reply == proposal { "the same" } else { &reply };
        let text = format!("{} replied {reply}.", names(changes.iter().map(RecordedChange::at)));
        builder.add(text, ClauseLink::Entry(changes[0].id()));
    }
}

/// Adds the Accept of the command leader, if it has sent one.
fn add_accept(builder: &mut AnswerBuilder<'_>, id: InstanceId) {
    let Some(slow) = builder.evidence.slow_path(id) else { return };
    let why = match &slow.fact.cause {
        Cause::SlowPath { votes, .. } if !votes.is_empty() => {
            ", the union of the replies that it had received"
        }
        _ => "; its messages do not show why it left the fast path",
    };
    let text = format!("{} asked for votes on {}{why}.", slow.at(), slow.fact.after);
    builder.add(text, ClauseLink::Entry(slow.id()));
}

/// Adds the recoveries, and returns the ballot of the last one.
fn add_recoveries(builder: &mut AnswerBuilder<'_>, id: InstanceId) -> Option<Ballot> {
    let mut attempts = ballot::attempts(builder.evidence, id);
    let (ballot, entry) = attempts.pop_last()?;
    let earlier = if attempts.is_empty() {
        String::new()
    } else {
        format!(", after attempts in {}", names(attempts.keys()))
    };
    let text = format!(
        "{} started to recover it in ballot {ballot} at #{}{earlier}. Its timers and its recovery \
         rules are not visible.",
        entry.step.replica, entry.id
    );
    builder.add(text, ClauseLink::Entry(entry.id));
    Some(ballot)
}

/// Adds the first Commit, with the replies that its sender had received.
fn add_decision(builder: &mut AnswerBuilder<'_>, id: InstanceId) {
    let evidence = builder.evidence;
    let changes = evidence.replicas().flat_map(|at| evidence.changes(at, id));
    let commits = changes.filter(|change| change.fact.to == Phase::Committed);
    let Some(commit) = commits.min_by_key(RecordedChange::id) else {
        let text = match evidence.decision(id) {
            Some((at, _)) => format!("{at} has sent a Commit for {id}."),
            None => format!("No replica has sent a Commit for {id}."),
        };
        return builder.add(text, ClauseLink::Instance(id, None));
    };
    let (at, quorums) = (commit.at(), evidence.0.quorums());
    let counted = match commit.fact.cause {
        Cause::FastQuorum { equal } => Some((equal, "an unchanged reply", "fast", quorums.fast())),
        Cause::SlowQuorum { accepted } | Cause::RecoveryQuorum { accepted } => {
            Some((accepted, "a vote", "slow", quorums.slow()))
        }
        _ => None,
    };
    let counted = counted.map(|(voters, what, quorum, size)| {
        let others = names(voters.iter().filter(|voter| *voter != at));
        format!(
            ", with {what} from {others}; a {quorum} quorum needs {size} replicas including {at}"
        )
    });
    let text = format!("{at} sent a Commit at #{}{}.", commit.id(), counted.unwrap_or_default());
    builder.add(text, ClauseLink::Entry(commit.id()));
}

/// Adds what keeps the owner of a ballot from a decision: crashes, cut links, held and lost messages.
fn add_obstacles(builder: &mut AnswerBuilder<'_>, id: InstanceId, ballot: Ballot) {
    let (evidence, proposer) = (builder.evidence, ballot.replica);
    if evidence.replica(proposer).up {
        Reachability::of(evidence, proposer).explain(builder);
    } else {
        builder.add(format!("{proposer} is down."), ClauseLink::Replica(proposer));
    }
    let mut flights = evidence.flights(id);
    for flight in flights.by_ref().take(MESSAGES_LISTED) {
        let sent = &flight.envelope;
        let (kind, place) = (sent.message.kind(), whereabouts(evidence, sent, flight.held));
        let text = format!("The {kind} to {} ({}) is {place}.", sent.to, sent.id);
        builder.add(text, ClauseLink::Message(sent.id));
    }
    if flights.next().is_some() {
        builder.add("More messages about it are in flight.".to_owned(), None);
    }
    let stage = match evidence.instance(proposer, id) {
        Some(own) if own.phase == Phase::Accepted && own.ballot == ballot => VOTING,
        _ if ballot.is_initial() => PROPOSING,
        _ => JOINING,
    };
    let attempt = BallotAttempt { id, ballot, stage };
    if let Some(replies) = attempt.replies(evidence) {
        attempt.explain_losses(builder, &replies);
    }
}

/// Returns an instance as the messages of the observer show it. Says so if they do not.
fn shown<'a>(builder: &mut AnswerBuilder<'a>, id: InstanceId) -> Option<&'a InstanceView> {
    let at = builder.observer(id);
    let known = builder.evidence.instance(at, id);
    if known.is_none() {
        let text = format!("Unknown: no message of {at} shows the attributes of {id}.");
        builder.add(text, ClauseLink::Replica(at));
    }
    known
}

/// Adds the latest attributes that the observer has revealed.
fn add_attributes(builder: &mut AnswerBuilder<'_>, id: InstanceId, known: &InstanceView) {
    let (at, InstanceView { phase, attributes, since, .. }) = (builder.observer(id), known);
    let text = format!("At #{since}, a message of {at} shows {id} as {phase} with {attributes}.");
    builder.add(text, ClauseLink::Entry(*since));
}

fn seq(builder: &mut AnswerBuilder<'_>, id: InstanceId) -> String {
    let named = named(builder.evidence, id);
    let Some(known) = shown(builder, id) else { return format!("What is the seq of {named}?") };
    add_proposal(builder, id, |attributes| format!("seq={}", attributes.seq));
    add_attributes(builder, id, known);
    format!("Why does {named} have seq={}?", known.attributes.seq)
}

fn dependency(builder: &mut AnswerBuilder<'_>, id: InstanceId, on: InstanceId) -> String {
    let evidence = builder.evidence;
    let (one, other) = (named(evidence, id), named(evidence, on));
    let question = format!("Does {one} depend on {other}?");
    if id == on {
        builder.add("An instance never depends on itself.".to_owned(), None);
        return question;
    }
    let Some(known) = shown(builder, id) else { return question };
    let listed = known.attributes.deps.contains(on);
    let text = match evidence.0.best_known(on).map(|it| (it, tie(&known.payload, &it.payload))) {
        _ if !listed => format!("Not directly: its dependencies do not include {on}."),
        None => format!("Unknown: its dependencies cover {on}, whose command no message shows."),
        Some((_, Some(tie))) => format!("Yes: its dependencies include {on}, and {tie}."),
        Some((other, None)) => format!(
            "No: its dependencies cover {on}, but {}.",
            no_tie(&known.payload, &other.payload)
        ),
    };
    builder.add(text, ClauseLink::Instance(on, None));
    add_proposal(builder, id, |attributes| format!("deps={}", attributes.deps));
    add_attributes(builder, id, known);
    question
}

fn before(builder: &mut AnswerBuilder<'_>, one: InstanceId, other: InstanceId) -> String {
    let evidence = builder.evidence;
    builder.add(UNKNOWN.to_owned(), None);
    let decided = |id| evidence.decision(id).map(|(_, known)| known);
    if let (Some(mine), Some(theirs), false) = (decided(one), decided(other), one == other) {
        let text = order::required((one, mine), (other, theirs), "must");
        builder.add(text, ClauseLink::Instance(one, None));
    }
    format!("Is {} executed before {}?", named(evidence, one), named(evidence, other))
}

fn noop(builder: &mut AnswerBuilder<'_>, id: InstanceId) -> String {
    let evidence = builder.evidence;
    let text = match evidence.decision(id).map(|(_, known)| &known.payload) {
        Some(Payload::Noop) => "Yes: its Commit has no commands.",
        Some(Payload::Commands(_)) => "No: its Commit has commands.",
        None => "That is still open.",
    };
    builder.add(text.to_owned(), ClauseLink::Instance(id, None));
    add_recoveries(builder, id);
    add_decision(builder, id);
    format!("Is {} a no-op?", named(evidence, id))
}

/// The longest list of messages, in messages.
const MESSAGES_LISTED: usize = 3;

/// Describes what a replica has received and sent in a step, and the state that this reveals.
pub(super) fn sentence(entry: &Entry) -> String {
    let mut actions = match &entry.step.input {
        StepInput::Deliver(envelope) => {
            let (kind, about) = (envelope.message.kind(), envelope.message.instance());
            vec![format!("receives the {kind} for {about} from {}", envelope.id.sender)]
        }
        StepInput::Propose(commands) => vec![format!("receives {}", names(commands))],
        StepInput::Restart => vec!["starts again".to_owned()],
        _ => Vec::new(),
    };
    let mut receivers: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for effect in &entry.step.effects {
        match effect {
            Effect::Send(sent) => receivers.entry(sent.message.kind()).or_default().push(sent.to),
            Effect::Reply(reply) => {
                actions.push(format!("answers {} with {}", reply.command, reply.outcome));
            }
            Effect::Event(_) => {}
        }
    }
    actions.extend(receivers.iter().map(|(kind, to)| format!("sends {kind} to {}", names(to))));
    let states = entry.events().filter_map(|event| match event {
        Event::Status(StatusChange { instance, to, after, .. }) => {
            Some(format!(" Inferred: {instance} is {to} with {after}."))
        }
        _ => None,
    });
    format!("{} {}.{}", entry.step.replica, names(actions), states.collect::<String>())
}
