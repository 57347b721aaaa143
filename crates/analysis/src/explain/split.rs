//! Explains why a leader has split a batch. No event reports a split: its parts are proposals of one
//! moment, with no other step of the leader between them. Typed commands can look the same in virtual
//! time, so the answer states what the log shows, and then the rule.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::deferred;
use crate::explain::evidence::Evidence;
use crate::explain::phrase::{named, names, short, span, tie};
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::Entry;
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::InstanceId;

/// How many own instances before a split are searched for its cause.
const SEARCHED_SLOTS: usize = 200;

/// Explains the split from which an instance comes, if the log shows one.
pub(super) fn explain_instance(builder: &mut AnswerBuilder<'_>, id: InstanceId) {
    let mut entries = builder.evidence.entries(id.replica, id);
    if let Some(entry) = entries.find(|it| proposed(it).is_some_and(|(own, ..)| own == id)) {
        explain(builder, entry);
    }
}

/// Explains the split of which an entry proposes a part, if the log shows one and its cause.
pub(super) fn explain<'a>(builder: &mut AnswerBuilder<'a>, entry: &'a Entry) {
    let evidence = builder.evidence;
    let Some(parts) = parts(evidence, entry) else { return };
    let cause = (parts.iter().copied().find_map(held_back))
        .or_else(|| waiting_batch(evidence, &parts))
        .or_else(|| contended(evidence, &parts));
    let Some((cause, link)) = cause else { return };
    let name = |part: &&Entry| match (proposed(part), &part.step.input) {
        (Some((id, ..)), _) => Some(named(evidence, id)),
        (None, StepInput::Propose(commands)) => {
            Some(short(&Payload::Commands(commands[..].into())))
        }
        (None, _) => None,
    };
    let (at, names) = (entry.step.replica, names(parts.iter().filter_map(name)));
    let text = format!("{at} received {names} at one moment, and kept them apart.");
    builder.add(text, ClauseLink::Entry(parts[0].id));
    builder.add(cause, link);
    let rule =
        "In such a case a leader splits its batch, so that a conflict delays no other commands.";
    builder.add(rule.to_owned(), None);
}

/// Returns the proposals of the same moment as an entry, in order, if they are several.
fn parts<'a>(evidence: Evidence<'a>, entry: &'a Entry) -> Option<Vec<&'a Entry>> {
    let is_own = |it: &&Entry| it.step.replica == entry.step.replica;
    let is_part = |it: &&Entry| {
        it.step.now == entry.step.now && matches!(it.step.input, StepInput::Propose(_))
    };
    // In a pause, all steps have the same time.
    let time_passes = !evidence.0.conditions_at(entry.id)?.paused;
    (evidence.0.config.batch && time_passes && is_part(&entry)).then_some(())?;
    let mut parts: Vec<_> =
        evidence.before(entry.id).map(AsRef::as_ref).filter(is_own).take_while(is_part).collect();
    parts.reverse();
    parts.extend(evidence.since(entry.id).map(AsRef::as_ref).filter(is_own).take_while(is_part));
    (parts.len() > 1).then_some(parts)
}

/// Returns the instance that an entry has created, with its payload and its dependencies.
fn proposed(entry: &Entry) -> Option<(InstanceId, Payload, Dependencies)> {
    entry.events().find_map(|event| match event {
        Event::Proposed { instance, commands, attributes, .. } => {
            Some((*instance, Payload::Commands(commands.clone()), attributes.deps))
        }
        _ => None,
    })
}

/// Describes the latest instance of another leader that shares a key with a part. Clean parts may have
/// such dependencies too, but older ones.
fn contended(evidence: Evidence<'_>, parts: &[&Entry]) -> Option<(String, ClauseLink)> {
    let of_part = |(id, payload, deps): (InstanceId, Payload, Dependencies)| {
        let shared = deps.iter().filter(|on| on.replica != id.replica).filter_map(|on| {
            let seen = evidence.entries(id.replica, on).next()?.step.now;
            let theirs = &evidence.instance(id.replica, on)?.payload;
            Some((seen, id, on, tie(&payload, theirs).filter(|_| !theirs.has_scan())?))
        });
        shared.max()
    };
    let (seen, id, on, tie) = parts.iter().filter_map(|it| of_part(proposed(it)?)).max()?;
    let since = parts[0].step.now.since(seen);
    let text = format!(
        "{id} interferes with {on} of another leader, which {} had seen {} earlier: {tie}.",
        id.replica,
        span(since)
    );
    Some((text, ClauseLink::Instance(on, Some(id.replica))))
}

/// Describes why a part is held back.
fn held_back(part: &Entry) -> Option<(String, ClauseLink)> {
    let action = part.events().find_map(deferred::action)?;
    let text = format!("At #{}, {} {action}.", part.id, part.step.replica);
    Some((text, ClauseLink::Entry(part.id)))
}

/// Describes an own instance with several keys that was waiting in a conflict: it shares a key with a
/// part, or has waited so long that the leader held batches back.
fn waiting_batch(evidence: Evidence<'_>, parts: &[&Entry]) -> Option<(String, ClauseLink)> {
    let (options, first) = (&evidence.0.config.options, parts[0]);
    let proposals: Vec<_> = parts.iter().filter_map(|it| proposed(it)).collect();
    let InstanceId { replica: at, slot } = options.hold_after.and(proposals.first())?.0;
    let was_open = |id| was_open(evidence, first, id);
    let is_cause = |id: &InstanceId| {
        let Some(known) = evidence.instance(at, *id).filter(|_| was_open(*id)) else {
            return false;
        };
        let mut keys = known.payload.accesses().map(|(key, _)| key);
        let is_overdue = |it: &Entry| first.step.now.since(it.step.now) >= options.timeouts.resend;
        keys.next().is_some_and(|first| keys.any(|key| key != first))
            && known.attributes.deps.iter().any(|on| on.replica != at && was_open(on))
            && (evidence.entries(at, *id).next().is_some_and(|it| is_overdue(it))
                || proposals.iter().any(|(_, payload, _)| tie(payload, &known.payload).is_some()))
    };
    let earlier = (0..slot).rev().take(SEARCHED_SLOTS);
    let id = earlier.map(|slot| InstanceId::new(at, slot)).find(is_cause)?;
    let text = format!("{} has several keys, and was waiting in a conflict.", named(evidence, id));
    Some((text, ClauseLink::Instance(id, Some(at))))
}

/// Returns whether the log shows that the replica of an entry had not executed an instance by then.
fn was_open(evidence: Evidence<'_>, entry: &Entry, id: InstanceId) -> bool {
    let at = entry.step.replica;
    let mut later = evidence.entries(at, id).rev().take_while(|it| it.id > entry.id);
    let executes = |it: &Event| matches!(it, Event::Executed { instance, .. } if *instance == id);
    !evidence.is_executed(at, id) || later.any(|it| it.events().any(executes))
}
