//! Says why the story of an instance does not go on.

use crate::story::name;
use epaxos_core::observe::network::HeldBy;
use epaxos_core::observe::view::View;
use epaxos_protocol::id::InstanceId;

/// Returns the reason in one short sentence.
pub fn reason(view: &View, id: InstanceId) -> String {
    let at = view.best_informed(id).unwrap_or(id.replica);
    if let Some(awaited) = view.replica(at).waits_for(id) {
        let command = view.payload(awaited).map(|it| format!(", {},", name(it.commands())));
        return format!("{at} waits until {awaited}{} is committed.", command.unwrap_or_default());
    }
    let flights: Vec<_> = view.in_flight.iter().take(FLIGHTS_MAX).collect();
    let mut own = flights.iter().filter(|it| it.envelope.message.instance() == id);
    if let Some(held) = own.clone().find(|it| it.held == Some(HeldBy::Rule)) {
        return format!("A hold rule keeps its {} back.", held.envelope.message.kind());
    }
    let ballots = view.instance(id).into_iter().flatten().map(|it| it.ballot);
    let proposer = ballots.max().map_or(id.replica, |ballot| ballot.replica);
    if !view.replica(proposer).is_available() {
        let mut others = view.replicas.iter().filter(|it| it.is_available());
        return if others.any(|it| it.instance(id).is_some()) {
            "The others wait for a timeout, and will then recover it.".to_owned()
        } else {
            "No running replica knows it.".to_owned()
        };
    }
    match own.find(|it| matches!(it.held, Some(HeldBy::Delay(_)))) {
        Some(late) if !view.conditions.is_only_slowed(&late.envelope) => {
            format!("Its {} is still on its way.", late.envelope.message.kind())
        }
        _ => format!("{proposer} gets too few replies, and keeps asking."),
    }
}

/// The most messages that are searched.
const FLIGHTS_MAX: usize = 2_000;
