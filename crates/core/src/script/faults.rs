//! Applies the commands for faults of links to the network conditions.

use std::collections::{BTreeMap, BTreeSet};

use crate::observe::links::{Delay, LinkId};
use crate::observe::network::NetworkConditions;
use crate::observe::slow_motion::SlowMotion;
use crate::script::grammar::ScriptCommand;
use crate::script::topology;
use crate::script::words::{Duplication, PartitionWord, Scope, link};
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::quorum::ReplicaSet;

/// Returns the network conditions after a command, or the reason of its failure. Other commands
/// than those for faults change nothing.
pub(super) fn changed(
    command: &ScriptCommand,
    conditions: &NetworkConditions,
    replicas: usize,
) -> Result<NetworkConditions, String> {
    let mut conditions = conditions.clone();
    match command {
        ScriptCommand::Partition { groups } => conditions.cuts = partition(groups, replicas)?,
        ScriptCommand::Cut { from, to } => conditions.cuts.extend(link(Some(*from), Some(*to))?),
        ScriptCommand::Uncut { from, to } => {
            uncut(&mut conditions, LinkId { from: *from, to: *to })?;
        }
        ScriptCommand::Heal { from, to } => heal(&mut conditions, link(*from, *to)?),
        ScriptCommand::Loss { percent, from, to } => {
            conditions.loss.set(link(*from, *to)?, *percent);
        }
        ScriptCommand::Dup { first, rest } => {
            if let Duplication::Share(percent, link) = Duplication::from_words(*first, rest)? {
                conditions.duplicates.set(link, percent);
            }
        }
        ScriptCommand::Delay { delay, on } => {
            set_delay(&mut conditions, Scope::from_words(on)?, *delay)?;
        }
        ScriptCommand::Topology { sites } => {
            conditions.topology = topology::from_words(sites)?.map(Into::into);
        }
        ScriptCommand::Slow { duration } => conditions.slow = duration.unwrap_or(SlowMotion::USUAL),
        ScriptCommand::Seed { seed } => conditions.seed = *seed,
        _ => {}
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

/// Returns the replicas named in a command for faults.
pub(super) fn named(command: &ScriptCommand) -> Vec<ReplicaId> {
    let of_scope = |scope| match scope {
        Ok(Scope::Link(Some(LinkId { from, to }))) => vec![from, to],
        Ok(Scope::Messages(filter)) => [filter.from, filter.to].into_iter().flatten().collect(),
        Ok(Scope::Link(None)) | Err(_) => vec![],
    };
    match command {
        ScriptCommand::Partition { groups } => {
            let replica = |side: &PartitionWord| match side {
                PartitionWord::Replica(replica) => Some(*replica),
                PartitionWord::Separator => None,
            };
            groups.iter().filter_map(replica).collect()
        }
        ScriptCommand::Cut { from, to } | ScriptCommand::Uncut { from, to } => vec![*from, *to],
        ScriptCommand::Heal { from, to } | ScriptCommand::Loss { from, to, .. } => {
            [*from, *to].into_iter().flatten().collect()
        }
        ScriptCommand::Dup { first, rest } => match Duplication::from_words(*first, rest) {
            Ok(Duplication::Share(_, Some(LinkId { from, to }))) => vec![from, to],
            _ => vec![],
        },
        ScriptCommand::Delay { on, .. } => of_scope(Scope::from_words(on)),
        _ => vec![],
    }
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
fn partition(groups: &[PartitionWord], replicas: usize) -> Result<BTreeSet<LinkId>, String> {
    let mut group = 0;
    let mut groups_of = BTreeMap::new();
    for side in groups {
        match side {
            PartitionWord::Separator => group += 1,
            PartitionWord::Replica(replica) => {
                if groups_of.insert(*replica, group).is_some() {
                    return Err(format!("{replica} can be on one side only"));
                }
            }
        }
    }
    // All unnamed replicas together form one more side.
    let side = |replica: ReplicaId| groups_of.get(&replica).copied().unwrap_or(group + 1);
    Ok(LinkId::all(replicas).filter(|link| side(link.from) != side(link.to)).collect())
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
