//! States briefly why a client's request has no answer yet.

use crate::explain::evidence::Evidence;
use crate::explain::held;
use crate::observe::view::View;
use epaxos_protocol::command::RequestId;
use epaxos_protocol::id::{InstanceId, ReplicaId};

/// Returns what the answer to a request waits for, or `None` if no replica leads the request.
pub fn waits_for(view: &View, request: &RequestId) -> Option<String> {
    let evidence = Evidence(view);
    let held = |at| Some((at, held::action(evidence.replica(at).held_back.get(request)?)?));
    if let Some((at, action)) = evidence.replicas().find_map(held) {
        return Some(format!("{at} {action}"));
    }
    let (leader, id) = leader_of(evidence, request)?;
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
fn leader_of(evidence: Evidence<'_>, request: &RequestId) -> Option<(ReplicaId, InstanceId)> {
    let carries = |at: ReplicaId, id: InstanceId| {
        let known = evidence.instance(at, id);
        known.is_some_and(|it| it.payload.commands().iter().any(|it| it.request == *request))
    };
    let own = |at: ReplicaId| {
        let open = evidence.replica(at).open.iter().rev().filter(move |id| id.replica == at);
        open.take(SEARCHED).find(|id| carries(at, **id)).map(|id| (at, *id))
    };
    evidence.replicas().find_map(own)
}

/// The longest search for a request, in instances per replica.
const SEARCHED: usize = 10_000;
