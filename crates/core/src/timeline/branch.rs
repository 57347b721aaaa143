//! Branches: the steps of a run, and the settings that people changed between them.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use epaxos_observe::events::cluster_event::{Step, StepInput};
use epaxos_observe::events::log::Entry;
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_observe::metrics::series::Change;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::terms::id::ReplicaId;

/// The identifier of a branch. The tree never reuses it, not even after the branch is deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BranchId(pub(super) u32);

impl BranchId {
    /// The run itself. Every other branch forks, directly or not, from it.
    pub const MAIN: Self = Self(0);
}

/// A run: the steps that it shares with its parent branch, followed by its own.
#[derive(Clone, Debug)]
pub struct Branch {
    /// The name that people use.
    pub name: String,
    /// The parent branch, and how many steps the two share. None for the run itself.
    pub fork: Option<(BranchId, u64)>,
    /// The branch from which it was made. That is not its parent if the fork lies before all own steps of that one.
    pub(super) origin: Option<BranchId>,
    /// The steps after the fork.
    pub(super) steps: Vec<ReplayStep>,
    /// The same steps with their effects, if these are inferred: no replay could compute them.
    pub(super) inferred: Vec<Arc<Step>>,
    /// The settings that people changed, by the number of steps before the change.
    pub(super) settings: BTreeMap<u64, Settings>,
    /// Why the branch lacks its later steps. None if it is complete.
    pub ended: Option<Ended>,
    /// For each replica, the index of its last step, if that step reached the replica and had no
    /// effects.
    silent: BTreeMap<ReplicaId, usize>,
}

/// Settings that people changed between two steps.
#[derive(Clone, Debug, Default)]
pub(super) struct Settings {
    pub(super) conditions: Option<NetworkConditions>,
    pub(super) armed: bool,
    /// What the charts know about these changes and those of the load. No file has it.
    pub(super) changes: Vec<Change>,
}

/// Why a branch ends although the run continued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ended {
    /// The monitor fell behind, and the replicas stopped sending their events.
    Skipped,
    /// The branch has reached the largest number of steps that it may have.
    Full,
    /// A replica has shown only a part of its state, from which no replay can continue.
    Excerpt,
}

impl Ended {
    /// Returns why a run cannot be recorded from this step on.
    pub(super) fn at(step: &Step) -> Option<Self> {
        matches!(&step.input, StepInput::Show(shown) if shown.excerpt.is_some())
            .then_some(Self::Excerpt)
    }
}

impl fmt::Display for Ended {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Skipped => "the monitor skipped the events that follow",
            Self::Full => "a branch has at most 1,000,000 steps",
            Self::Excerpt => "the monitor has only a part of the state of a large replica",
        })
    }
}

impl Branch {
    pub(super) fn new(name: String, fork: Option<(BranchId, u64)>) -> Self {
        let (steps, settings, silent) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
        Self {
            name,
            fork,
            origin: None,
            steps,
            inferred: Vec::new(),
            settings,
            ended: None,
            silent,
        }
    }

    /// Returns how many steps the branch shares with its parent.
    pub(crate) fn shared(&self) -> u64 {
        self.fork.map_or(0, |(_, at)| at)
    }

    /// Returns how many steps lead from the start of the run to the end of the branch.
    pub fn len(&self) -> u64 {
        self.shared() + self.steps.len() as u64
    }

    /// Whether the branch has no steps.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(super) fn record(&mut self, entry: &Entry) {
        let step = &entry.step;
        if let Some(ended) = Ended::at(step) {
            self.ended = Some(ended);
            return;
        }
        let silent = step.effects.is_empty() && step.input.input().is_some();
        self.push(ReplayStep::of_entry(entry), silent);
        if entry.inferred {
            self.inferred.push(step.clone());
        }
    }

    /// Adds a step. `silent` says that the step reached the replica and had no effects.
    pub(super) fn push(&mut self, step: ReplayStep, silent: bool) {
        if self.steps.len() >= STEPS_MAX {
            self.ended = Some(Ended::Full);
            return;
        }
        // A replica that panics reports the input, without effects, and then the panic. The input
        // is marked as failed, because replaying it would panic again.
        if let ReplayInput::Panic(_) = step.input
            && let Some(index) = self.silent.get(&step.replica)
        {
            let input = &mut self.steps[*index].input;
            let failed = std::mem::replace(input, ReplayInput::Wake);
            *input = ReplayInput::Failed(Box::new(failed));
        }
        self.silent.remove(&step.replica);
        if silent {
            self.silent.insert(step.replica, self.steps.len());
        }
        self.steps.push(step);
    }

    pub(super) fn settings_at_end(&mut self) -> &mut Settings {
        self.settings.entry(self.len()).or_default()
    }
}

/// How many own steps a branch may have. Each takes some hundred bytes.
const STEPS_MAX: usize = 1_000_000;
