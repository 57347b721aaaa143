//! Groups the violations of a search that continues after the first one.

use serde::{Deserialize, Serialize};

use epaxos_core::sim::simulation::SimulationRun;

/// The runs that violate one property after one recovery rule. Different bugs mostly differ in these.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViolationKind {
    /// The violated property.
    pub property: String,
    /// The last recovery rule that chose a value for the instance, if any did.
    pub rule: Option<String>,
    /// The number of runs.
    pub runs: u64,
    /// The lowest seed of these runs.
    pub seed: u64,
}

impl ViolationKind {
    /// Returns the kind of one run. `None` if it has no violation.
    pub(super) fn of(seed: u64, run: &SimulationRun) -> Option<Self> {
        let property = run.finding.as_ref()?.property.to_owned();
        Some(Self { property, rule: run.rule.map(|rule| rule.name().to_owned()), runs: 1, seed })
    }

    /// Adds these runs to a list that has each kind once, in the order of their seeds.
    pub(super) fn add_to(self, kinds: &mut Vec<Self>) {
        match kinds.iter_mut().find(|it| it.property == self.property && it.rule == self.rule) {
            Some(kind) => {
                kind.runs = kind.runs.saturating_add(self.runs);
                kind.seed = kind.seed.min(self.seed);
            }
            None => kinds.push(self),
        }
        kinds.sort_by_key(|kind| kind.seed);
    }
}
