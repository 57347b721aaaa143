//! States briefly why a client's request has no answer yet.

use crate::explain::evidence::Evidence;
use crate::explain::question::{About, Question};
use crate::explain::{deferred, wait};
use epaxos_observe::metrics::series::Request;
use epaxos_observe::view::View;
use epaxos_observe::view::wait::WaitCause;
use epaxos_protocol::terms::command::RequestId;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// Returns what the answer to a request waits for, or `None` if no replica leads the request.
pub fn waits_for(view: &View, request: &RequestId) -> Option<String> {
    let held = |at| Some((at, deferred::action(view.replica(at).held_back.get(request)?)?));
    if let Some((at, action)) = view.ids().find_map(held) {
        let state = view.member_state(at).map(|state| format!(" is {state}, and"));
        return Some(format!("{at}{} {action}", state.unwrap_or_default()));
    }
    let own = view.ids().find_map(|at| instance_of(view, at, request))?;
    let leader = view.replica(own.replica);
    if !leader.up {
        return Some(wait::clause(WaitCause::Down(own.replica), true));
    }
    let phase = leader.instance(own)?.phase;
    let cause = |id| wait::clause(view.wait_cause(own.replica, id), true);
    Some(match phase {
        _ if phase.is_committed() => {
            let on = leader.waits_for(own)?;
            format!("{own} is committed and waits for {on}: {}", cause(on))
        }
        // The timers of another implementation are unknown.
        _ if view.config.external => format!("{own} is {phase}"),
        _ => format!("{own} is {phase}, and {}", cause(own)),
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
        let Request { at, command, instance, .. } = view.series.open_requests().next()?;
        let at = *at;
        let evidence = Evidence::of_replica(view, at);
        let replica = view.replica(at);
        let own = match (replica.held_back.get(&command.request), view.member_state(at)) {
            (None, _) => instance.map(|(own, _)| own)?,
            (Some(_), Some(state)) => {
                let question = Question::new(About::Replica(at));
                return Some(Self { brief: format!("{at}, which is {state}"), question });
            }
            (Some(event), None) => {
                let mut open = replica.open.iter().filter(|id| id.replica == at);
                deferred::first_open(evidence, at, event).or_else(|| open.next().copied())?
            }
        };
        let is_committed = replica.instance(own)?.phase.is_committed();
        let id = if is_committed { replica.waits_for(own)? } else { own };
        let cause = view.wait_cause(at, id);
        let is_slowed =
            || evidence.flights(id).all(|it| view.conditions.is_only_slowed(&it.envelope));
        if matches!(cause, WaitCause::Travel(_)) && is_slowed() {
            return None;
        }
        // The others know a decision that this replica lacks.
        let observer = evidence.decision(id).is_some().then_some(at);
        Some(Self {
            brief: format!("{id} ({})", wait::brief(cause)),
            question: Question { about: About::Instance(id), observer },
        })
    }
}

/// Returns the open instance in which a replica leads a request. Returns the newest one if a no-op replaced an earlier
/// one.
fn instance_of(view: &View, at: ReplicaId, request: &RequestId) -> Option<InstanceId> {
    let replica = view.replica(at);
    let carries = |id: &InstanceId| {
        let commands = replica.instance(*id).map(|known| known.payload.commands());
        commands.unwrap_or_default().iter().any(|command| command.request == *request)
    };
    let open = replica.open.iter().rev().filter(|id| id.replica == at);
    open.take(SEARCHED).copied().find(carries)
}

/// The longest search for a request, in instances per replica.
const SEARCHED: usize = 10_000;
