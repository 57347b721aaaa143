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
            marks.push(Self::of_share("loss", &old.loss, &new.loss));
        }
        if new.duplicates != old.duplicates {
            marks.push(Self::of_share("dup", &old.duplicates, &new.duplicates));
        }
        if new.link_delays != old.link_delays || new.delays != old.delays {
            marks.push(Self::of_delays(old, new));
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

    /// Names the new percentage, and its link if only one has changed.
    fn of_share(name: &str, old: &PerLink<u32>, new: &PerLink<u32>) -> Self {
        match new.change_since(old) {
            (0, link) => Self::plain(format!("no {name}{}", on_link(link))),
            (percent, link) => Self::fault(format!("{name} {percent}%{}", on_link(link))),
        }
    }

    /// Names the new delay as the command does.
    fn of_delays(old: &NetworkConditions, new: &NetworkConditions) -> Self {
        let (delay, scope) = match new.delays.iter().find(|rule| !old.delays.contains(rule)) {
            Some((filter, delay)) => (*delay, format!(" {filter}")),
            None if new.link_delays != old.link_delays => {
                let (delay, link) = new.link_delays.change_since(&old.link_delays);
                (delay, on_link(link))
            }
            None => {
                let removed = old.delays.iter().find(|rule| !new.delays.contains(rule));
                (
                    Delay::default(),
                    removed.map(|(filter, _)| format!(" {filter}")).unwrap_or_default(),
                )
            }
        };
        if delay.is_none() {
            Self::plain(format!("no delay{scope}"))
        } else {
            Self::fault(format!("delay {delay}{scope}"))
        }
    }
}

fn on_link(link: Option<LinkId>) -> String {
    link.map(|link| format!(" {link}")).unwrap_or_default()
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
