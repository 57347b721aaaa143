//! States briefly why a client's request has no answer yet.

use std::collections::BTreeSet;

use crate::explain::attempt::Reachability;
use crate::explain::evidence::Evidence;
use crate::explain::held;
use crate::explain::question::{About, Question};
use crate::explain::standing::Standing;
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::view::{ReplicaView, View};
use epaxos_protocol::terms::command::RequestId;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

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

/// What the client that has waited longest waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Obstacle {
    /// A few words, such as `R1.7 (R1 is down)`.
    pub brief: String,
    /// The question whose answer has the details.
    pub question: Question,
}

impl Obstacle {
    /// Returns `None` if no client waits, or if only slow motion keeps it waiting.
    pub fn of(view: &View) -> Option<Self> {
        let (at, request) = view.series.oldest_call()?;
        let evidence = Evidence::of_replica(view, *at);
        let replica = view.replica(*at);
        // The oldest request is in one of the first open instances.
        let mut open = replica.open.range(InstanceId::new(*at, 0)..InstanceId::new(*at, u64::MAX));
        let own = match (replica.held_back.get(request), view.member_state(*at)) {
            (None, _) => *open.find(|id| carries(replica, **id, request))?,
            (Some(_), Some(state)) => {
                let question = Question::new(About::Replica(*at));
                return Some(Self { brief: format!("{at}, which is {state}"), question });
            }
            (Some(event), None) => {
                held::first_open(evidence, *at, event).or(open.next().copied())?
            }
        };
        let id = replica.waits_for(own).or_else(|| first_uncommitted(evidence, *at, own))?;
        // The others know a decision that this replica lacks.
        let observer = evidence.decision(id).is_some().then_some(*at);
        Some(Self {
            brief: format!("{id} ({})", cause(evidence, id, *at)?),
            question: Question { about: About::Instance(id), observer },
        })
    }
}

/// Searches from an instance along its dependencies. Under contention, a replica does not report what each
/// of its instances waits for.
fn first_uncommitted(evidence: Evidence<'_>, at: ReplicaId, own: InstanceId) -> Option<InstanceId> {
    let committed = |id| evidence.instance(at, id).filter(|known| known.phase.is_committed());
    let mut seen = BTreeSet::from([own]);
    let mut front = vec![own];
    while let Some(id) = front.pop() {
        let Some(known) = committed(id) else { return Some(id) };
        let matters = |next: &InstanceId| {
            !evidence.is_executed(at, *next)
                && committed(*next).is_none_or(|next| next.payload.interferes_with(&known.payload))
        };
        for last in known.attributes.deps.iter() {
            let slots = (0..=last.slot).rev().take(ROW_SEARCHED);
            let row = slots.map(|slot| InstanceId::new(last.replica, slot));
            front.extend(row.filter(|next| matters(next) && seen.insert(*next)));
        }
    }
    None
}

/// Says why a replica has not learned the decision on an instance. The most lasting cause comes first.
fn cause(evidence: Evidence<'_>, id: InstanceId, at: ReplicaId) -> Option<String> {
    let view = evidence.0;
    let is_available = |id: ReplicaId| evidence.has(id) && view.replica(id).is_available();
    let lacks_majority = |id: ReplicaId| {
        let peers = Reachability::of(evidence, id).up.into_iter();
        peers.filter(|peer| is_available(*peer)).count() + 1 < view.quorums().slow()
    };
    let leader = id.replica;
    let proposer = Standing::of(evidence, id).ballot.replica;
    let is_decided = evidence.decision(id).is_some();
    let matters = |to: ReplicaId| if is_decided { to == at } else { is_available(to) };
    let flights: Vec<_> =
        evidence.flights(id).filter(|flight| matters(flight.envelope.to)).collect();
    let is_slowed = flights.iter().all(|flight| view.conditions.is_only_slowed(&flight.envelope));
    Some(match () {
        () if lacks_majority(at) => "no majority".into(),
        () if !is_decided && !is_available(leader) => format!("{leader} is down"),
        () if !is_decided && lacks_majority(leader) => format!("{leader} is cut off"),
        () if flights.iter().any(|flight| flight.held == Some(HeldBy::Rule)) => {
            "a hold rule".into()
        }
        () if view.conditions.paused => "paused".into(),
        () if !is_decided && proposer != leader => format!("{proposer} recovers it"),
        () if flights.is_empty() && is_decided => "lost Commit".into(),
        () if flights.is_empty() => "missing replies".into(),
        () if is_slowed => return None,
        () if is_decided => "late Commit".into(),
        () => "late messages".into(),
    })
}

/// Returns the replica that leads a request, and the instance. Returns the newest instance if a
/// no-op replaced an earlier one.
fn leader_of(view: &View, request: &RequestId) -> Option<(ReplicaId, InstanceId)> {
    let own = |at: ReplicaId| {
        let open = view.replica(at).open.iter().rev().filter(move |id| id.replica == at);
        open.take(SEARCHED).find(|id| carries(view.replica(at), **id, request)).map(|id| (at, *id))
    };
    view.ids().find_map(own)
}

fn carries(replica: &ReplicaView, id: InstanceId, request: &RequestId) -> bool {
    let commands = replica.instance(id).map(|known| known.payload.commands());
    commands.unwrap_or_default().iter().any(|command| command.request == *request)
}

/// The most instances of a row that are searched for a dependency.
const ROW_SEARCHED: usize = 50;

/// The longest search for a request, in instances per replica.
const SEARCHED: usize = 10_000;
