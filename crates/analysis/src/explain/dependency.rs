//! Explains why one instance depends on another, or why it does not.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::attempt::{BallotAttempt, PROPOSING};
use crate::explain::evidence::{Evidence, RecordedChange};
use crate::explain::known_conflicts::{proposal_or_reply, why_listed};
use crate::explain::order::route;
use crate::explain::phrase::{named, names, no_tie, tie};
use epaxos_observe::view::InstanceView;
use epaxos_protocol::event::{Cause, Event, StatusChange};
use epaxos_protocol::terms::command::{Operation, Outcome, Payload};
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// Adds the clauses of the answer, and returns the question as a sentence.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, id: InstanceId, on: InstanceId) -> String {
    let evidence = builder.evidence;
    let at = builder.observer(id);
    let names = (named(evidence, id), named(evidence, on));
    let Some(known) = evidence.instance(at, id) else {
        let text = format!("{at} does not know the command of {id}.");
        builder.add(text, ClauseLink::Replica(at));
        return format!("Does {} depend on {} at {at}?", names.0, names.1);
    };
    if id == on || !known.attributes.deps.contains(on) {
        explain_absence(builder, at, id, on, known);
        return format!("Why does {} not depend on {}?", names.0, names.1);
    }
    explain_prefix(builder, id, on, known);
    explain_origin(builder, at, id, on);
    explain_other_branch(builder, id, on);
    explain_other_branch(builder, on, id);
    explain_source(builder, at, id);
    format!("Why does {} depend on {}?", names.0, names.1)
}

/// Explains a dependency that a later instance of the same row covers.
fn explain_prefix(
    builder: &mut AnswerBuilder<'_>,
    id: InstanceId,
    on: InstanceId,
    known: &InstanceView,
) {
    let row = on.replica;
    let last = InstanceId::new(row, known.attributes.deps.last(row).unwrap_or(on.slot));
    if last == on {
        return;
    }
    let text = format!(
        "{id} lists {last}, which covers every interfering instance up to it in {row}'s row."
    );
    builder.add(text, ClauseLink::Instance(id, None));
    let evidence = builder.evidence;
    let carried = evidence.decision(on).map(|(_, known)| known);
    let carried = carried.or_else(|| evidence.replicas().find_map(|at| evidence.instance(at, on)));
    let text =
        match carried.map(|carried| (&carried.payload, tie(&carried.payload, &known.payload))) {
            Some((_, Some(tie))) => format!("{on} is one of them, because {tie}."),
            Some((payload, None)) => format!(
                "{on} is not one of them, because {}, but {id} still has to wait for its decision.",
                no_tie(payload, &known.payload)
            ),
            None => format!("No replica knows yet whether {on} is one of them."),
        };
    builder.add(text, ClauseLink::Instance(on, None));
}

/// Explains whether the proposal or a reply introduced the dependency.
fn explain_origin(builder: &mut AnswerBuilder<'_>, at: ReplicaId, id: InstanceId, on: InstanceId) {
    let evidence = builder.evidence;
    let leader = id.replica;
    let proposal = evidence.proposal(id);
    if let Some(proposed) = proposal.filter(|proposed| proposed.fact.deps.contains(on)) {
        let named =
            InstanceId::new(on.replica, proposed.fact.deps.last(on.replica).unwrap_or(on.slot));
        let (why, link) = why_listed(evidence, leader, id, named);
        let entry = proposal_or_reply(evidence, leader, id).map(|change| change.id());
        let when = entry.map(|entry| format!(" at #{entry}")).unwrap_or_default();
        let text = format!("{leader} proposed this dependency{when}, because {why}.");
        return builder.add(text, link.or(entry.map(ClauseLink::Entry)));
    }
    let Some((voter, more)) = introducing_reply(builder, at, id, on) else {
        let text = "The log no longer shows which replica added this dependency.".to_owned();
        return builder.add(text, ClauseLink::Instance(id, Some(at)));
    };
    if let Some(proposed) = proposal {
        let text = format!("{leader} proposed {}.", proposed.fact);
        builder.add(text, ClauseLink::Entry(proposed.id()));
    }
    let row = on.replica;
    let last = more.attributes.deps.last(row).unwrap_or(on.slot);
    let (why, link) = why_listed(evidence, voter, id, InstanceId::new(row, last));
    let entry = proposal_or_reply(evidence, voter, id).map(|change| change.id());
    let when = entry.map(|entry| format!(" at #{entry}")).unwrap_or_default();
    let text = format!("{voter} added the dependency{when}, because {why}.");
    builder.add(text, link.or(entry.map(ClauseLink::Entry)));
    if more.counted {
        let text = format!("{leader} then asked for votes on the union of the replies.");
        builder.add(text, evidence.slow_path(id).map(|slow| ClauseLink::Entry(slow.id())));
    }
}

/// Explains an interference that only the branch causes which a transaction of `id` did not take.
fn explain_other_branch(builder: &mut AnswerBuilder<'_>, id: InstanceId, other: InstanceId) {
    let evidence = builder.evidence;
    let mut entries = evidence.replicas().flat_map(|at| evidence.entries(at, id));
    let execution = entries.find_map(|entry| {
        entry.events().find_map(|event| match event {
            Event::Executed { instance, payload, results, .. } if *instance == id => {
                Some((entry.id, payload, results))
            }
            _ => None,
        })
    });
    let theirs = evidence.decision(other).map(|(_, known)| known);
    let theirs = theirs.or_else(|| evidence.replicas().find_map(|at| evidence.instance(at, other)));
    let Some(((entry, payload, results), theirs)) = execution.zip(theirs) else { return };
    let interferes =
        |mine: &Operation| theirs.payload.operations().any(|their| mine.interferes_with(their));
    let mut succeeded = None;
    for (operation, result) in payload.operations().zip(results.iter()) {
        match (operation, &result.outcome) {
            _ if !interferes(operation) => {}
            (Operation::Transaction(it), Outcome::Transacted(done)) => {
                let mut compared = it.conditions().iter().map(|it| Operation::Get(it.key.clone()));
                if compared.any(|get| interferes(&get))
                    || it.branch(done.succeeded).iter().any(interferes)
                {
                    return;
                }
                succeeded = Some(done.succeeded);
            }
            _ => return,
        }
    }
    let Some(succeeded) = succeeded else { return };
    let (did, unused) = if succeeded { ("succeeded", "else") } else { ("failed", "then") };
    let text = format!(
        "{id} {did} at #{entry}, and only its {unused} branch interferes with {other}. Both \
         branches count, because the replicas order a transaction before they know its result."
    );
    builder.add(text, ClauseLink::Entry(entry));
}

/// A reply that introduced a dependency.
struct IntroducingReply {
    attributes: epaxos_protocol::terms::attributes::Attributes,
    /// Whether the leader counted the reply.
    counted: bool,
}

/// Returns the first counted reply that introduced a dependency, and its sender. If the leader
/// counted none, prefers the reply of `at` to those of other replicas.
fn introducing_reply(
    builder: &AnswerBuilder<'_>,
    at: ReplicaId,
    id: InstanceId,
    on: InstanceId,
) -> Option<(ReplicaId, IntroducingReply)> {
    let evidence = builder.evidence;
    if let Some(Cause::SlowPath { votes, .. }) = evidence.slow_path(id).map(|slow| &slow.fact.cause)
        && let Some((voter, attributes)) = votes.iter().find(|(_, vote)| vote.deps.contains(on))
    {
        return Some((*voter, IntroducingReply { attributes: *attributes, counted: true }));
    }
    let added = |change: &StatusChange| match &change.cause {
        Cause::PreAccept { proposal, .. } => {
            change.after.deps.contains(on) && !proposal.deps.contains(on)
        }
        _ => false,
    };
    let others = evidence.replicas().filter(|other| *other != at);
    let mut found =
        std::iter::once(at).chain(others).filter_map(|at| evidence.change(at, id, added));
    let found: RecordedChange<'_> = found.next()?;
    Some((found.at(), IntroducingReply { attributes: found.fact.after, counted: false }))
}

/// Explains from which message the replica learned the dependency.
fn explain_source(builder: &mut AnswerBuilder<'_>, at: ReplicaId, id: InstanceId) {
    if at == id.replica {
        return;
    }
    let last = builder.evidence.changes(at, id).last();
    let Some(last) = last else { return };
    let (from, kind) = match last.fact.cause {
        Cause::Accept { from } => (from, "Accept"),
        Cause::Committed { from, .. } => (from, "Commit"),
        _ => return,
    };
    let text = format!("{at} learned it from {from}'s {kind} at #{}.", last.id());
    builder.add(text, ClauseLink::Entry(last.id()));
}

/// Explains why an instance does not depend directly on another one.
fn explain_absence(
    builder: &mut AnswerBuilder<'_>,
    at: ReplicaId,
    id: InstanceId,
    on: InstanceId,
    known: &InstanceView,
) {
    let evidence = builder.evidence;
    if id == on {
        return builder.add(
            "An instance never depends on itself.".to_owned(),
            ClauseLink::Instance(id, None),
        );
    }
    let own = format!("At {at}, {id} has {}, which does not include {on}", known.attributes);
    if let Some(path) = route(evidence, at, id, on).filter(|path| !path.is_empty()) {
        builder.add(format!("{own}."), ClauseLink::Instance(id, Some(at)));
        let text = format!("It depends on {on} indirectly, through {}.", names(&path));
        return builder.add(text, path.first().map(|next| ClauseLink::Instance(*next, Some(at))));
    }
    builder.add(format!("{own}."), ClauseLink::Instance(id, Some(at)));
    let other = evidence.decision(on).map(|(_, other)| other);
    let Some(other) =
        other.or_else(|| evidence.replicas().find_map(|at| evidence.instance(at, on)))
    else {
        return builder.add(format!("No replica knows the command of {on}."), None);
    };
    let decided = other.phase.is_committed();
    let text = match tie(&known.payload, &other.payload) {
        None => format!("It needs no dependency: {}.", no_tie(&known.payload, &other.payload)),
        Some(tie)
            if other.attributes.deps.contains(id) && (decided || proposed(evidence, on, id)) =>
        {
            format!("They interfere, because {tie}, but {on} depends on {id} instead.")
        }
        Some(tie) if known.phase.is_committed() => format!(
            "They interfere, because {tie}, so {on} will depend on {id} unless it becomes a no-op."
        ),
        Some(tie) if decided => format!(
            "They interfere, because {tie}. {on} was decided without {id}, so {id} will depend on \
             {on} unless it becomes a no-op."
        ),
        Some(tie) if known.phase == Phase::Accepted => format!(
            "They interfere, because {tie}, but no replica whose reply was counted knew {on} at \
             that time."
        ),
        Some(tie) => {
            format!("They interfere, because {tie}, but {at} did not know {on} at that time.")
        }
    };
    let both_known = !matches!((&known.payload, &other.payload), (Payload::Noop, Payload::Noop));
    builder.add(text, both_known.then_some(ClauseLink::Instance(on, None)));
    let undecided = !decided && !known.phase.is_committed();
    if undecided && known.payload.interferes_with(&other.payload) && !proposed(evidence, on, id) {
        let views = [(id, on), (on, id)];
        let views = views.map(|(id, on)| Some((replica_views(evidence, id, on)?, id)));
        for (text, id) in views.into_iter().flatten() {
            builder.add(text, ClauseLink::Instance(id, None));
        }
        builder.add("Neither is decided yet.".to_owned(), None);
    }
}

/// Returns whether the command leader proposed an instance with a dependency on another one. The
/// instance then keeps the dependency unless it becomes a no-op.
fn proposed(evidence: Evidence<'_>, id: InstanceId, on: InstanceId) -> bool {
    evidence.proposal(id).is_some_and(|proposed| proposed.fact.deps.contains(on))
}

/// Returns which replicas already list `on` as a dependency of the undecided instance `id`, and
/// whether the command leader has received that reply.
fn replica_views(evidence: Evidence<'_>, id: InstanceId, on: InstanceId) -> Option<String> {
    let leader = id.replica;
    let naming = |phase| {
        let names = move |at: &ReplicaId| {
            let known = evidence.instance(*at, id);
            known.is_some_and(|known| known.phase == phase && known.attributes.deps.contains(on))
        };
        evidence.replicas().filter(names).collect::<Vec<_>>()
    };
    let voted = naming(Phase::Accepted);
    if !voted.is_empty() {
        let have = if voted.len() == 1 { "has" } else { "have" };
        return Some(format!("{} {have} accepted {id} with a dependency on {on}.", names(voted)));
    }
    let answered = naming(Phase::PreAccepted);
    let first = answered.into_iter().find(|at| *at != leader)?;
    let attempt = BallotAttempt { id, ballot: Ballot::initial(leader), stage: PROPOSING };
    let received = match attempt.replies(evidence) {
        Some(replies) if replies.has(first) => format!(", and {leader} has received it"),
        Some(_) => format!(", but {leader} has not received it"),
        None => String::new(),
    };
    Some(format!("{first}'s reply for {id} adds a dependency on {on}{received}."))
}
