//! The commands `step` and `round`, which deliver held messages in their order.

use crate::script::command::StepCount;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::control::request::ScriptResult;
use epaxos_observe::control::stepwise::deliver_with_faults;
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::view::View;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::terms::id::ReplicaId;

/// Returns the messages that `step` delivers, in its order. Rules and delays hold the others. Slow
/// motion holds none: a user who steps sets the pace.
pub fn steppable(view: &View) -> impl Iterator<Item = &Flight> {
    view.in_flight.held().filter(|flight| match flight.held {
        Some(HeldBy::Pause) => true,
        Some(HeldBy::Delay(_)) => view.conditions.is_only_slowed(&flight.envelope),
        Some(HeldBy::Rule) | None => false,
    })
}

/// Returns the replica whose timer is due first.
pub fn next_to_wake(view: &View) -> Option<ReplicaId> {
    let running = view.ids().filter(|id| view.replica(*id).up);
    let timers = running.filter_map(|id| view.replica(id).timer.map(|(due, _)| (due, id)));
    timers.min().map(|(_, id)| id)
}

/// Returns what a step of a monitor's player triggers: the oldest message that nothing but a pause holds, or else in a
/// pause the oldest delayed one, since all are between distant sites. If `fires_timers` and no message can move, this is
/// the next timer.
pub fn next_input(view: &View, fires_timers: bool) -> Option<PendingInput> {
    let is_delayed = |flight: &&Flight| matches!(flight.held, Some(HeldBy::Delay(_)));
    let delayed = || view.in_flight.held().find(is_delayed).filter(|_| view.conditions.paused);
    if let Some(flight) = steppable(view).next().or_else(delayed) {
        return Some(PendingInput::Deliver(flight.envelope.id));
    }
    let is_idle = view.in_flight.iter().all(|flight| flight.held == Some(HeldBy::Rule));
    if fires_timers && is_idle { next_to_wake(view).map(PendingInput::Wake) } else { None }
}

/// Takes a step of a monitor's player. Returns whether it has delivered a message.
pub(super) fn step_of_player(
    cluster: &mut impl Cluster,
    fires_timers: bool,
) -> Result<bool, String> {
    let is_steppable = steppable(cluster.view()).next().is_some();
    match next_input(cluster.view(), fires_timers) {
        Some(PendingInput::Deliver(id)) if is_steppable => deliver_with_faults(cluster, id)?,
        Some(PendingInput::Deliver(id)) => cluster.deliver(id)?,
        Some(PendingInput::Wake(replica)) => return fire_timer(cluster, replica).map(|()| false),
        None => return Err(nothing_to_deliver(cluster)),
    }
    Ok(true)
}

/// The time until the timer passes for all replicas, so that their timers keep their order.
fn fire_timer(cluster: &mut impl Cluster, replica: ReplicaId) -> Result<(), String> {
    let view = cluster.view();
    let due = view.replica(replica).timer.map(|(due, _)| due).unwrap_or_default();
    let members: Vec<_> = view.ids().filter(|id| !view.replica(*id).is_removed()).collect();
    members.into_iter().try_for_each(|id| cluster.set_clock(id, due))?;
    Ok(cluster.wake(replica)?)
}

/// Delivers the oldest messages that no rule or delay holds. Each message takes full effect before the
/// next one moves.
pub(super) fn step(cluster: &mut impl Cluster, count: StepCount) -> ScriptResult {
    let most = match count {
        StepCount::Some(count) => u64::from(count),
        StepCount::All => u64::MAX,
    };
    match (deliver_oldest(cluster, most)?, count) {
        (0, StepCount::Some(1..)) => Err(nothing_to_deliver(cluster)),
        _ => Ok(vec![]),
    }
}

/// Like [`step`], up to a breakpoint or the `most` messages. Returns their number.
pub(super) fn deliver_oldest(cluster: &mut impl Cluster, most: u64) -> Result<u64, String> {
    let mut delivered = 0;
    let broke = cluster.view().breakpoint_hit.clone();
    let next = |view: &View| steppable(view).next().map(|flight| flight.envelope.id);
    while delivered < most
        && cluster.view().breakpoint_hit == broke
        && let Some(id) = next(cluster.view())
    {
        deliver_with_faults(cluster, id)?;
        delivered += 1;
    }
    Ok(delivered)
}

/// Delivers every message that is held now and not held by a rule. Later messages stay held.
pub(super) fn round(cluster: &mut impl Cluster) -> ScriptResult {
    let ids: Vec<_> = steppable(cluster.view()).map(|flight| flight.envelope.id).collect();
    if ids.is_empty() {
        return Err(nothing_to_deliver(cluster));
    }
    let broke = cluster.view().breakpoint_hit.clone();
    for id in ids {
        // In slow motion, a message may have arrived by itself meanwhile.
        if cluster.view().breakpoint_hit == broke && cluster.in_flight().get(id).is_some() {
            deliver_with_faults(cluster, id)?;
        }
    }
    Ok(vec![])
}

fn nothing_to_deliver(cluster: &impl Cluster) -> String {
    if cluster.in_flight().delayed() > 0 {
        "the remaining messages are delayed; deliver one by name, or run the cluster".to_owned()
    } else if cluster.in_flight().held().next().is_some() {
        "rules hold all remaining messages; deliver one by name, or release the rule".to_owned()
    } else if !cluster.view().conditions.paused {
        "no message is held; pause first, then propose".to_owned()
    } else if let Some(replica) = next_to_wake(cluster.view()) {
        format!(
            "no message is held; wake {replica} fires the next timer, and run resumes the clocks"
        )
    } else {
        "no message is held; propose a command, such as put x 1".to_owned()
    }
}
