//! Finds the instance that keeps another one from the fast path.

use epaxos_core::explain::proposal;
use epaxos_core::observe::interference::AccessedKeys;
use epaxos_core::observe::view::View;
use epaxos_protocol::attributes::Attributes;
use epaxos_protocol::id::InstanceId;
use epaxos_protocol::message::Message;

/// Returns the dependency that an acceptor has added to the proposal of an instance, or will add when the
/// PreAccept arrives.
pub fn of(view: &View, id: InstanceId) -> Option<InstanceId> {
    added(view, id).or_else(|| awaiting(view, id))
}

/// Returns the first dependency of a reply that the proposal lacks.
pub fn in_reply(proposal: &Attributes, reply: &Attributes) -> Option<InstanceId> {
    reply.deps.iter().find(|it| !proposal.deps.contains(*it))
}

fn added(view: &View, id: InstanceId) -> Option<InstanceId> {
    let proposal = proposal(view, id)?;
    view.instance(id).into_iter().flatten().find_map(|it| in_reply(proposal, &it.attributes))
}

fn awaiting(view: &View, id: InstanceId) -> Option<InstanceId> {
    let own = view.best_known(id).filter(|it| !it.phase.is_committed())?;
    let keys = AccessedKeys::of(&own.payload);
    let mut flights = view.in_flight.iter().rev().take(FLIGHTS_MAX).map(|it| &it.envelope);
    flights.find_map(|envelope| {
        let Message::PreAccept(request) = &envelope.message else { return None };
        let acceptor = view.replicas.get(envelope.to.index()).filter(|_| request.instance == id)?;
        let unlisted =
            |other: &InstanceId| *other != id && !request.attributes.deps.contains(*other);
        let mut open = acceptor.open.iter().copied().filter(unlisted).take(OPEN_MAX);
        open.find(|other| {
            acceptor.instance(*other).is_some_and(|it| keys.interference(&it.payload).is_some())
        })
    })
}

/// The most messages, and the most instances of each receiver, that a search looks at.
const FLIGHTS_MAX: usize = 200;
const OPEN_MAX: usize = 20;
