//! Applies the commands for faults of links to the network conditions.

use std::collections::BTreeSet;

use crate::script::command::{NetworkChange, Scope};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::links::{Delay, LinkId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Returns the network conditions after a change, or the reason of its failure.
pub(crate) fn changed(
    change: &NetworkChange,
    conditions: &NetworkConditions,
    replicas: usize,
) -> Result<NetworkConditions, String> {
    let mut conditions = conditions.clone();
    match *change {
        NetworkChange::Partition(ref sides) => conditions.cuts = partition(sides, replicas),
        NetworkChange::Cut(link) => _ = conditions.cuts.insert(link),
        NetworkChange::Uncut(link) => uncut(&mut conditions, link)?,
        NetworkChange::Heal(link) => heal(&mut conditions, link),
        NetworkChange::Loss(percent, link) => conditions.loss.set(link, percent),
        NetworkChange::Dup(percent, link) => conditions.duplicates.set(link, percent),
        NetworkChange::Delay(delay, scope) => set_delay(&mut conditions, scope, delay)?,
        NetworkChange::Topology(ref sites) => conditions.topology.clone_from(sites),
        NetworkChange::Slow(motion) => conditions.slow = motion,
        NetworkChange::Seed(seed) => conditions.seed = seed,
    }
    Ok(conditions)
}

/// Returns the replicas with a link that could lose messages `before` but not `after`, each with
/// the senders of those links.
pub(super) fn healed(
    before: &NetworkConditions,
    after: &NetworkConditions,
    replicas: usize,
) -> Vec<(ReplicaId, ReplicaSet)> {
    let loses = |conditions: &NetworkConditions, link| {
        conditions.cuts.contains(&link) || conditions.loss.of(link) > 0
    };
    let healed = |to: ReplicaId| -> ReplicaSet {
        let links = to.successors(replicas).map(|from| LinkId { from, to });
        links
            .filter(|link| loses(before, *link) && !loses(after, *link))
            .map(|it| it.from)
            .collect()
    };
    let all = ReplicaId::all(replicas).map(|to| (to, healed(to)));
    all.filter(|(_, from)| !from.is_empty()).collect()
}

fn uncut(conditions: &mut NetworkConditions, link: LinkId) -> Result<(), String> {
    if conditions.cuts.remove(&link) { Ok(()) } else { Err(format!("{link} is not cut")) }
}

/// Removes all faults of one link, or of all links. Rules with a description of messages remain.
fn heal(conditions: &mut NetworkConditions, link: Option<LinkId>) {
    match link {
        Some(link) => drop(conditions.cuts.remove(&link)),
        None => conditions.cuts.clear(),
    }
    conditions.loss.set(link, 0);
    conditions.duplicates.set(link, 0);
    conditions.link_delays.set(link, Delay::default());
}

/// Sets a delay, or removes it if it is zero. A zero delay without a link or description removes
/// all delays.
fn set_delay(conditions: &mut NetworkConditions, scope: Scope, delay: Delay) -> Result<(), String> {
    match scope {
        Scope::Link(link) => {
            conditions.link_delays.set(link, delay);
            if link.is_none() && delay.is_none() {
                conditions.delays.clear();
            }
        }
        Scope::Messages(filter) => {
            let place = conditions.delays.iter().position(|(other, _)| *other == filter);
            match (place, delay.is_none()) {
                (Some(place), true) => drop(conditions.delays.remove(place)),
                (Some(place), false) => conditions.delays[place].1 = delay,
                (None, true) => {
                    return Err(format!("no delay \"{filter}\" is set"));
                }
                (None, false) => {
                    check_rule_count(conditions.delays.len())?;
                    conditions.delays.push((filter, delay));
                }
            }
        }
    }
    Ok(())
}

/// Returns the links between replicas on different sides, in both directions.
fn partition(sides: &[Vec<ReplicaId>], replicas: usize) -> BTreeSet<LinkId> {
    // All unnamed replicas together form one more side.
    let side = |replica: ReplicaId| sides.iter().position(|side| side.contains(&replica));
    LinkId::all(replicas).filter(|link| side(link.from) != side(link.to)).collect()
}

/// Fails if [`RULES_MAX`] rules of one kind exist already. The limit bounds two costs: a recording
/// repeats all rules after each change, and a gate compares each message with all rules.
pub(super) fn check_rule_count(rules: usize) -> Result<(), String> {
    if rules < RULES_MAX {
        return Ok(());
    }
    Err(format!("the maximum of {RULES_MAX} such rules is reached; remove one first"))
}

/// The maximum number of rules that hold messages, and of rules that delay messages.
pub(super) const RULES_MAX: usize = 100;
