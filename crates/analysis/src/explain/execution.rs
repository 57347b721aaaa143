//! Explains why an instance is not executed, or when it was.

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::order::route;
use crate::explain::phrase::{absence, named, names};
use crate::explain::progress;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::InstanceView;
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// Adds the clauses of the answer, and returns the question as a sentence.
pub(super) fn explain(builder: &mut AnswerBuilder<'_>, id: InstanceId) -> String {
    let evidence = builder.evidence;
    let at = builder.requested_observer().unwrap_or_else(|| unexecuted_at(builder, id));
    let named = named(evidence, id);
    if let Some(known) = evidence.instance(at, id).filter(|_| evidence.is_executed(at, id)) {
        executed(builder, at, id, known);
        return format!("When did {at} execute {named}?");
    }
    if !evidence.replica(at).is_available() {
        let text = format!("{} and executes nothing.", absence(evidence, at));
        builder.add(text, ClauseLink::Replica(at));
    }
    match evidence.instance(at, id) {
        None => {
            let text = format!("{at} does not know the command of {id}.");
            builder.add(text, ClauseLink::Replica(at));
            progress::explain_not_committed(builder, at, id);
        }
        Some(known) if !known.phase.is_committed() => {
            let phase = known.phase;
            let text = format!("At {at}, {id} is {phase} but not committed.");
            builder.add(text, ClauseLink::Instance(id, Some(at)));
            progress::explain_not_committed(builder, at, id);
        }
        Some(known) => blocked(builder, at, id, known),
    }
    format!("Why has {at} not executed {named}?")
}

/// Returns a replica that has not executed an instance. Prefers a running replica, then the most
/// advanced phase, then the command leader.
fn unexecuted_at(builder: &AnswerBuilder<'_>, id: InstanceId) -> ReplicaId {
    let evidence = builder.evidence;
    let observer = builder.observer(id);
    let misses = evidence.replicas().filter(|at| !evidence.is_executed(*at, id));
    let rank = |at: &ReplicaId| {
        let phase = evidence.instance(*at, id).map(|known| known.phase);
        (evidence.replica(*at).is_available(), phase, *at == id.replica, std::cmp::Reverse(*at))
    };
    misses.max_by_key(rank).unwrap_or(observer)
}

fn executed(builder: &mut AnswerBuilder<'_>, at: ReplicaId, id: InstanceId, known: &InstanceView) {
    let evidence = builder.evidence;
    let Some(order) = known.order else {
        let text = format!(
            "{at} had executed {id} before #{}, in a step that the monitor has not seen.",
            known.since
        );
        return builder.add(text, ClauseLink::Entry(known.since));
    };
    let place = match order {
        0 => "as its first instance".to_owned(),
        before => {
            format!("after {}", counted(before, "other instance"))
        }
    };
    let text = format!("{at} executed {id} at #{}, {place}.", known.since);
    builder.add(text, ClauseLink::Entry(known.since));
    let component = known.component.as_deref().unwrap_or_default();
    if component.len() > 1 {
        let others = component.iter().filter(|other| **other != id);
        let text = format!(
            "It was executed in one component with {}, because they depend on each other.",
            names(others)
        );
        builder.add(text, ClauseLink::Instance(id, Some(at)));
    }
    let Some(entry) = evidence.0.log.get(known.since) else {
        return builder.add("The log no longer keeps that step.".to_owned(), None);
    };
    let committed = |event: &Event| match event {
        Event::Status(change) if change.to == Phase::Committed => Some(change.instance),
        _ => None,
    };
    let decided = entry.events().find_map(committed);
    let commit = evidence.change(at, id, |change| change.to == Phase::Committed);
    let text = match (decided, commit) {
        _ if entry.step.input == StepInput::Restart => {
            format!("{at} had restarted and executed its log again.")
        }
        (Some(decided), _) if decided == id => {
            format!("{at} committed it in the same step.")
        }
        (Some(decided), Some(commit)) => format!(
            "{at} had committed it at #{} and then waited for the decision on {decided}.",
            commit.id()
        ),
        (Some(decided), None) => format!("{at} waited for the decision on {decided}."),
        (None, _) => return,
    };
    builder.add(text, commit.map(|commit| ClauseLink::Entry(commit.id())));
}

fn blocked(builder: &mut AnswerBuilder<'_>, at: ReplicaId, id: InstanceId, known: &InstanceView) {
    let evidence = builder.evidence;
    builder.add(format!("{at} has committed {id}."), ClauseLink::Entry(known.since));
    let Some(on) = evidence.replica(at).waits_for(id) else {
        if evidence.replica(at).is_available() {
            let text =
                format!("{at} has all decisions that it needs, as far as the monitor has seen.");
            builder.add(text, ClauseLink::Instance(id, Some(at)));
        }
        return;
    };
    let named = named(evidence, on);
    let last = known.attributes.deps.last(on.replica);
    let how = match route(evidence, at, id, on) {
        Some(path) if !path.is_empty() => {
            format!("Through {}, it depends on {named}", names(path))
        }
        Some(_) if last != Some(on.slot) => format!(
            "It depends on {}'s row up to {}, including {named}",
            on.replica,
            InstanceId::new(on.replica, last.unwrap_or_default())
        ),
        Some(_) => format!("It depends on {named}"),
        None => format!("It depends indirectly on {named}"),
    };
    builder.add(
        format!("{how}, whose decision {at} does not know."),
        ClauseLink::Instance(on, Some(at)),
    );
    let prefix = last.is_some_and(|last| on.slot < last);
    if prefix
        && let Some(carried) = builder.evidence.decision(on).map(|(_, known)| &known.payload)
        && !carried.interferes_with(&known.payload)
    {
        let text = format!("{at} needs that decision to learn that the two do not interfere.");
        builder.add(text, ClauseLink::Instance(on, None));
    }
    progress::explain_not_committed(builder, at, on);
}
