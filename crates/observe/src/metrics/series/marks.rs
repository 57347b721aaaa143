//! The marks on the time axis: faults, and changes of the load or the speed.

use crate::events::cluster_event::{Step, StepInput};
use crate::network::conditions::NetworkConditions;
use crate::network::links::{Delay, LinkId, PerLink};
use crate::network::load::LoadSettings;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Something that was done to the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Mark {
    /// A few words, mostly those of the command.
    pub label: String,
    /// Whether a fault begins.
    pub is_fault: bool,
}

impl Mark {
    fn fault(label: impl Into<String>) -> Self {
        Self { label: label.into(), is_fault: true }
    }

    fn plain(label: impl Into<String>) -> Self {
        Self { label: label.into(), is_fault: false }
    }

    pub(super) fn pause() -> Self {
        Self::plain("pause")
    }

    pub(super) fn of_step(step: &Step) -> Option<Self> {
        let id = step.replica;
        Some(match step.input {
            StepInput::Crash => Self::fault(format!("crash {id}")),
            StepInput::Panic(_) => Self::fault(format!("{id} panics")),
            StepInput::Restart => Self::plain(format!("restart {id}")),
            StepInput::Wipe(_) => Self::plain(format!("{id} starts empty")),
            StepInput::Change(_) => Self::plain("new members"),
            _ => return None,
        })
    }

    pub(super) fn of_load(load: Option<LoadSettings>) -> Self {
        Self::plain(load.map_or_else(|| "load off".to_owned(), |load| format!("load {load}")))
    }

    pub(crate) fn of_reachability(id: ReplicaId, is_reachable: bool) -> Self {
        if is_reachable {
            Self::plain(format!("{id} reachable"))
        } else {
            Self::fault(format!("{id} unreachable"))
        }
    }

    /// Returns a mark for each difference between two conditions.
    pub(crate) fn of_conditions(
        old: &NetworkConditions,
        new: &NetworkConditions,
        replicas: usize,
    ) -> Vec<Self> {
        let mut marks = Vec::new();
        if !new.cuts.is_subset(&old.cuts) {
            marks.push(Self::fault(if is_split(new, replicas) { "partition" } else { "cut" }));
        } else if new.cuts != old.cuts {
            marks.push(Self::plain("heal"));
        }
        if new.loss != old.loss {
            marks.push(Self::of_share("loss", &new.loss));
        }
        if new.duplicates != old.duplicates {
            marks.push(Self::of_share("dup", &new.duplicates));
        }
        if new.link_delays != old.link_delays || new.delays != old.delays {
            marks.push(Self::of_delays(new));
        }
        if new.holds.iter().any(|rule| !old.holds.contains(rule)) {
            marks.push(Self::fault("hold"));
        } else if new.holds != old.holds {
            marks.push(Self::plain("release"));
        }
        if new.topology != old.topology {
            marks.push(Self::plain(if new.topology.is_some() {
                "topology"
            } else {
                "topology off"
            }));
        }
        if new.slow != old.slow {
            marks.push(Self::plain(format!("slow {}", new.slow)));
        }
        if new.paused && !old.paused {
            marks.push(Self::pause());
        }
        marks
    }

    /// Names the highest percentage of any link.
    fn of_share(name: &str, shares: &PerLink<u32>) -> Self {
        let most = shares.exceptions().map(|(_, percent)| percent).fold(shares.all(), u32::max);
        if most == 0 {
            Self::plain(format!("no {name}"))
        } else {
            Self::fault(format!("{name} {most}%"))
        }
    }

    /// Names the longest delay of any message.
    fn of_delays(conditions: &NetworkConditions) -> Self {
        let of_links = conditions.link_delays.exceptions().map(|(_, delay)| delay);
        let of_rules = conditions.delays.iter().map(|(_, delay)| *delay);
        let all = of_links.chain(of_rules).map(|Delay { max, .. }| max);
        let longest = all.fold(conditions.link_delays.all().max, Ord::max);
        if longest.is_zero() {
            Self::plain("no delay")
        } else {
            Self::fault(format!("delay {longest:?}"))
        }
    }
}

/// Whether no chain of links, in either direction, joins R0 to some replica.
fn is_split(conditions: &NetworkConditions, replicas: usize) -> bool {
    let mut joined = ReplicaSet::from_iter([ReplicaId(0)]);
    while let Some(link) = LinkId::all(replicas).find(|link| {
        joined.contains(link.from) != joined.contains(link.to) && !conditions.cuts.contains(link)
    }) {
        joined.insert(link.from);
        joined.insert(link.to);
    }
    joined.len() < replicas
}
