//! States briefly why a client's request has no answer yet.

use crate::explain::evidence::Evidence;
use crate::explain::held;
use crate::observe::view::View;
use epaxos_protocol::command::RequestId;
use epaxos_protocol::id::{InstanceId, ReplicaId};

/// Returns what the answer to a request waits for, or `None` if no replica leads the request.
pub fn waits_for(view: &View, request: &RequestId) -> Option<String> {
    let held = |at| Some((at, held::action(view.replica(at).held_back.get(request)?)?));
    if let Some((at, action)) = view.ids().find_map(held) {
        let state = view.member_state(at).map(|state| format!(" is {state}, and"));
        return Some(format!("{at}{} {action}", state.unwrap_or_default()));
    }
    let (leader, id) = leader_of(view, request)?;
    let evidence = Evidence::of_replica(view, leader);
    let replica = evidence.replica(leader);
    if !replica.up {
        return Some(format!("{leader} is down"));
    }
    let known = evidence.instance(leader, id)?;
    if known.phase.is_committed() {
        let on = replica.waits_for(id);
        return on.map(|on| format!("{id} is committed and waits for {on}"));
    }
    let held = evidence.flights(id).filter(|flight| flight.held.is_some()).count();
    Some(match held {
        0 if view.config.external => format!("{id} is {}", known.phase),
        0 => format!("{id} is {}, and {leader} will ask again after a timeout", known.phase),
        1 => format!("{id} is {}, and 1 message about it is held", known.phase),
        held => format!("{id} is {}, and {held} messages about it are held", known.phase),
    })
}

/// Returns the replica that leads a request, and the instance. Returns the newest instance if a
/// no-op replaced an earlier one.
fn leader_of(view: &View, request: &RequestId) -> Option<(ReplicaId, InstanceId)> {
    let carries = |at: ReplicaId, id: InstanceId| {
        let known = view.replica(at).instance(id);
        known.is_some_and(|it| it.payload.commands().iter().any(|it| it.request == *request))
    };
    let own = |at: ReplicaId| {
        let open = view.replica(at).open.iter().rev().filter(move |id| id.replica == at);
        open.take(SEARCHED).find(|id| carries(at, **id)).map(|id| (at, *id))
    };
    view.ids().find_map(own)
}

/// The longest search for a request, in instances per replica.
const SEARCHED: usize = 10_000;
