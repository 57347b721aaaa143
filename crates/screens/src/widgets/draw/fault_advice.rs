//! A sentence about a fault that stops the cluster or a replica, or about a load without effect, with the way on.

use crate::cells::text;
use crate::cells::text::listed;
use crate::command::offer::Offer;
use crate::model::connectivity;
use crate::model::context::Context;
use crate::model::course::animation::Quiz;
use crate::model::player::Ahead;
use epaxos_core::script::stepping::next_to_wake;
use epaxos_observe::view::View;
use epaxos_observe::view::epochs::MemberState;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Returns the sentence, if the cluster needs one.
pub(crate) fn sentence(cx: &Context) -> Option<String> {
    if cx.showing().quiz() == Quiz::Open {
        return None;
    }
    let Some((cause, _)) = fault(cx) else {
        return lacks_overlap(cx).then(|| NO_OVERLAP.to_owned());
    };
    Some(
        remedy(cx)
            .map_or_else(|| format!("{cause}."), |it| format!("{cause}. Type {it} to go on.")),
    )
}

/// Returns the command that the sentence suggests.
pub(crate) fn remedy(cx: &Context) -> Option<String> {
    let is_allowed = |line: &String| match cx.challenge_in_force() {
        Some(active) => active.is_possible(line),
        None => !cx.is_read_only() && !cx.showing().is_lesson(),
    };
    match fault(cx) {
        Some((_, remedy)) => remedy.filter(is_allowed),
        None => lacks_overlap(cx).then(|| "slow".to_owned()),
    }
}

/// Returns the offer that the sentence makes.
pub(crate) fn offer(cx: &Context) -> Option<Offer> {
    remedy(cx).map(|line| Offer::typed(format!("Type {line}"), [line]))
}

fn fault(cx: &Context) -> Option<Fault> {
    let view = cx.view();
    no_majority(view)
        .or_else(|| cut_off(view))
        .or_else(|| empty_disks(view))
        .or_else(|| stopped_timer(cx))
}

/// Describes a pause in which only a timer can take a step. In a challenge, the learner finds that out.
fn stopped_timer(cx: &Context) -> Option<Fault> {
    let is_stuck =
        cx.view().conditions.paused && cx.view().in_flight.is_empty() && cx.ahead() == Ahead::Time;
    let replica = next_to_wake(cx.view()).filter(|_| is_stuck)?;
    let remedy = if cx.player().next_timer().is_some() {
        "step".to_owned()
    } else {
        format!("wake {replica}")
    };
    Some(("Only timers are left, and a pause stops them".to_owned(), Some(remedy)))
}

/// Whether a load asks for conflicts, but its messages are so fast that it has had no slow path.
fn lacks_overlap(cx: &Context) -> bool {
    let view = cx.view();
    view.load.is_some_and(|load| load.conflict > 0)
        && !cx.kind.is_attached()
        && !cx.is_stepping()
        && !view.conditions.delays_any()
        && view.replicas.iter().all(|replica| replica.counters.slows == 0)
}

/// What is wrong, and the command that mends it.
type Fault = (String, Option<String>);

fn no_majority(view: &View) -> Option<Fault> {
    if !connectivity::with_majority(view).is_empty() {
        return None;
    }
    let (needed, size) = (view.quorums().slow(), view.quorums().replicas());
    let left = connectivity::voters(view).len();
    if left >= needed {
        let cause = format!("No replica reaches {needed} of the {size}, so nothing can commit");
        return Some((cause, Some("heal".to_owned())));
    }
    let cause = format!("A commit needs {needed} of the {size} replicas, and only {left} can vote");
    let members = || ReplicaId::all(size).filter(|id| view.replica(*id).membership.is_member());
    if members().count() < needed && view.change_phase().is_none() {
        return Some((
            format!("{cause}. A majority has lost its disks, and cannot be replaced"),
            None,
        ));
    }
    let down = members().find(|id| !view.replica(*id).up);
    Some((cause, down.map(|id| format!("restart {id}"))))
}

/// Describes the first leader whose command waits for a majority.
fn cut_off(view: &View) -> Option<Fault> {
    connectivity::voters(view).without(connectivity::with_majority(view)).iter().find_map(|id| {
        let replica = view.replica(id);
        let own = replica.open.iter().filter(|it| it.replica == id);
        let mut known = own.filter_map(|it| replica.instance(*it));
        let command = known.find(|it| !it.phase.is_committed())?.payload.to_string();
        let (command, needed) = (text::cut(&command, COMMAND_MAX), view.quorums().slow());
        let reached = connectivity::reached_by(view, id).len();
        let cause = format!("{id} needs {needed} votes for {command}, and can get only {reached}");
        Some((cause, Some("heal".to_owned())))
    })
}

fn empty_disks(view: &View) -> Option<Fault> {
    let empty = awaiting_replacement(view);
    let verbs = if empty.len() == 1 {
        "has an empty disk, and takes"
    } else {
        "have empty disks, and take"
    };
    let cause = format!("{} {verbs} no part until the members change", listed(empty));
    (!empty.is_empty()).then(|| (cause, Some(format!("replace {}", spaced(empty)))))
}

/// Returns the replicas that stand in the place of a member with an empty disk, while no change runs.
fn awaiting_replacement(view: &View) -> ReplicaSet {
    let is_empty = |id: &ReplicaId| {
        let replica = view.replica(*id);
        let is_named = view.epoch().is_some_and(|it| it.names(*id, replica.membership.incarnation));
        replica.is_available() && view.member_state(*id) == Some(MemberState::Joining) && !is_named
    };
    let size = if view.change_phase().is_some() { 0 } else { view.quorums().replicas() };
    ReplicaId::all(size).filter(is_empty).collect()
}

/// Returns replicas as a command names them.
pub(crate) fn spaced(replicas: ReplicaSet) -> String {
    replicas.iter().map(|id| id.to_string()).collect::<Vec<_>>().join(" ")
}

/// The most columns of a command in the sentence.
const COMMAND_MAX: usize = 24;

const NO_OVERLAP: &str = "At full speed commands rarely overlap. Type slow to see slow paths.";
