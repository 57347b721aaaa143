//! What a monitor shows above an answer: the critical path of a command that has waited, or a whole message. Scripts
//! lack this, since their output must not depend on times.

use std::time::Duration;

use crate::explain::answer::{Answer, Bar, Clause, ClauseLink};
use crate::explain::phrase::{line, shorten};
use crate::explain::question::{About, Question};
use crate::explain::wait::{blocker_name, part_clause, repair_name, why_it_blocks};
use crate::explain::{explain, message};
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::EntryId;
use epaxos_observe::metrics::series::{LONG_WAIT, Request};
use epaxos_observe::text::count::counted;
use epaxos_observe::text::time::{short_duration, timestamp};
use epaxos_observe::view::View;
use epaxos_observe::view::wait::{Root, WaitCause, WaitPart, main_part, sums};
use epaxos_protocol::terms::id::{InstanceId, MessageId};
use epaxos_protocol::terms::message::Envelope;

/// Like [`explain`], with the times.
pub fn explain_with_times(view: &View, question: &Question) -> Answer {
    let mut answer = explain(view, question);
    match question.about {
        About::Message(id) => answer.facts = facts(view, id).unwrap_or_default(),
        About::Instance(id) if question.observer.is_none() => add_path(&mut answer, view, id),
        About::Path(id) | About::Executed(id) | About::Noop(id)
            if view.check_replica(id.replica).is_ok()
                && *question == Question::suggested(view, id, None) =>
        {
            add_path(&mut answer, view, id);
        }
        _ => {}
    }
    answer
}

fn add_path(answer: &mut Answer, view: &View, id: InstanceId) {
    let Some(request) = view.request_of(id) else { return };
    let parts = view.critical_path(&request);
    let wait: Duration = parts.iter().map(|part| part.took).sum();
    let is_usual = |part: &WaitPart| {
        part.blocker.is_none()
            && matches!(part.root, Root::RoundTrip | Root::Conflict)
            && part.cause != WaitCause::HeldBack
    };
    let least = if parts.iter().all(is_usual) { LONG_WAIT } else { NOTICEABLE };
    // Slow motion alone is no wait.
    if wait < view.conditions.slow.in_real_time(least) {
        return;
    }
    answer.facts = vec![line(headline(&request, id, wait))];
    answer.facts.extend(summed(&parts).map(line));
    answer.main_clause = main_part(&parts).unwrap_or(0);
    let mut start = Duration::ZERO;
    let rows = parts.iter().map(|part| {
        let bar = Bar { start, took: part.took, whole: wait, is_fault: part.root.is_fault() };
        start += part.took;
        let step = part.evidence().filter(|step| view.log.get(*step).is_some());
        let awaited = part.awaited.map(|awaited| ClauseLink::Instance(awaited, None));
        let link = step.map(ClauseLink::Entry).or(awaited);
        Clause { text: describe(part, id, view), link, bar: Some(bar) }
    });
    let mut blockers: Vec<_> =
        parts.iter().filter_map(|part| part.awaited.zip(part.blocker.as_ref())).collect();
    blockers.dedup_by_key(|(awaited, _)| *awaited);
    let reasons = blockers.into_iter().filter_map(|(awaited, blocker)| {
        let link = Some(ClauseLink::Instance(awaited, None));
        Some(Clause { text: line(why_it_blocks(awaited, blocker)?), link, bar: None })
    });
    answer.clauses.splice(0..0, rows.chain(reasons));
}

/// Returns the sum of each root, if one has several parts.
fn summed(parts: &[WaitPart]) -> Option<String> {
    let sums = sums(parts);
    let words = sums.iter().map(|(root, sum)| format!("{} {}", root.name(), short_duration(*sum)));
    (sums.len() < parts.len()).then(|| format!("In sum: {}.", words.collect::<Vec<_>>().join(", ")))
}

fn headline(request: &Request, id: InstanceId, wait: Duration) -> String {
    let command = shorten(&request.command.operation.to_string());
    let wait = short_duration(wait);
    match request.end {
        None => format!("{command} ({id}) has waited for {wait}."),
        Some(end) if end.is_answered => format!("{command} ({id}) was answered after {wait}."),
        Some(_) => format!("{command} ({id}) failed with {} after {wait}.", request.at),
    }
}

/// Describes a part of the wait for the instance `own`.
fn describe(part: &WaitPart, own: InstanceId, view: &View) -> String {
    let cause = part_clause(part);
    let text = match (part.awaited, &part.blocker) {
        _ if part.cause == WaitCause::Unknown => {
            return "unknown: the monitor has skipped or forgotten these steps".to_owned();
        }
        (Some(id), Some(blocker)) if part.more > 0 => {
            let conflicts = counted(part.more + 1, "conflict");
            format!("waited for {conflicts} in a row, up to {}", blocker_name(id, blocker))
        }
        (Some(id), Some(blocker)) => format!("waited for {}: {cause}", blocker_name(id, blocker)),
        (Some(noop), None) if noop != own => format!("first try as {noop}: {cause}"),
        _ => cause,
    };
    let text = match (part.cause, part.evidence()) {
        (WaitCause::Lost { step: Some(loss), .. }, _) => format!("{text} at #{loss}"),
        (_, Some(end)) => format!("{text}, until #{end}"),
        (_, None) => text,
    };
    match part.repair {
        Some(repair) => format!("{text} ({})", repair_name(repair, &view.config.options)),
        None => text,
    }
}

/// Returns a line each for the content of a message, its command, its sending and its end.
fn facts(view: &View, id: MessageId) -> Option<Vec<String>> {
    let (envelope, sent, end) = if let Some(flight) = view.in_flight.get(id) {
        (&flight.envelope, Some(flight.entry), None)
    } else {
        let (end, envelope) = message::end_of(view, id)?;
        (envelope, end.cause, Some(end))
    };
    let Envelope { to, message, .. } = envelope;
    let mut facts = vec![("message", format!("{id}, from {} to {to}: {message}", id.sender))];
    facts.extend(message.ballot().map(|ballot| ("ballot", ballot.to_string())));
    let payload = message.payload().or_else(|| view.payload(message.instance().real()?));
    facts.extend(payload.map(|payload| ("command", payload.to_string())));
    facts.extend(sent.map(|step| ("sent", moment(view, step))));
    if let Some(end) = end {
        let fate =
            if matches!(end.step.input, StepInput::Deliver(_)) { "received" } else { "lost" };
        let took = sent.and_then(|step| end.time.checked_sub(view.log.get(step)?.time));
        let took =
            took.filter(|_| !end.inferred).map(|it| format!(", after {}", short_duration(it)));
        facts.push((fate, format!("{}{}", moment(view, end.id), took.unwrap_or_default())));
    }
    Some(facts.into_iter().map(|(name, value)| line(format!("{name:8} {value}"))).collect())
}

fn moment(view: &View, step: EntryId) -> String {
    let time = view.log.get(step).map(|entry| format!(" at {}", timestamp(entry.time)));
    format!("#{step}{}", time.unwrap_or_default())
}

/// A shorter wait for a fault or a conflict needs no picture. On loopback, a command takes a few milliseconds.
const NOTICEABLE: Duration = Duration::from_millis(20);
