//! Finds the instance that keeps another one from the fast path.

use crate::explain::evidence::Evidence;
use crate::explain::known_conflicts::added;
use epaxos_observe::view::View;
use epaxos_observe::view::interference::AccessedKeys;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::message::Message;

/// Returns the dependency that an acceptor has added to the proposal of an instance, or will add when the
/// PreAccept arrives.
pub(super) fn of(view: &View, id: InstanceId) -> Option<InstanceId> {
    in_replies(view, id).or_else(|| awaiting(view, id))
}

fn in_replies(view: &View, id: InstanceId) -> Option<InstanceId> {
    let proposal = Evidence::of(view).proposal(id)?.fact;
    view.instance(id)
        .into_iter()
        .flatten()
        .find_map(|known| added(proposal, &known.attributes).next())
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
        let open = acceptor.open.iter().copied().filter(unlisted).take(OPEN_MAX);
        let conflicts = open.filter(|other| {
            acceptor.instance(*other).is_some_and(|it| keys.interference(&it.payload).is_some())
        });
        // A reply lists the last conflict of each row.
        conflicts.min_by_key(|other| (other.replica, std::cmp::Reverse(other.slot)))
    })
}

/// The most messages, and the most instances of each receiver, that a search looks at.
const FLIGHTS_MAX: usize = 200;
const OPEN_MAX: usize = 20;
