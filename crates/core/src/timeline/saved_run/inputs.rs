//! The own steps of a branch as its inputs. Unlike a recording, they have no digests, so saving them needs no
//! replay.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::script::conditions;
use crate::timeline::packed::Allowance;
use crate::timeline::reader::replay_step;
use crate::timeline::recorder::input_record;
use crate::timeline::recording::{Header, StepRecord};
use crate::timeline::tree::{Branch, BranchId, RunTree};
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_protocol::terms::id::{MessageId, REPLICAS_MAX};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Inputs {
    pub cluster: Header,
    /// The commands that set the network conditions, by the number of steps before the change.
    gates: BTreeMap<u64, Vec<String>>,
    steps: Vec<SavedStep>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(untagged)]
enum SavedStep {
    /// Nine of ten steps: the time, the receiver, the sender, and the number of the message.
    Delivery(u64, u8, u8, u64),
    Other(Box<StepRecord>),
}

impl Inputs {
    pub(crate) fn of(tree: &RunTree, branch: &Branch) -> Self {
        let gates = branch.settings.iter().filter_map(|(at, settings)| {
            Some((*at, conditions::to_commands(settings.conditions.as_ref()?)))
        });
        let steps = (branch.shared()..).zip(&branch.steps).map(|(at, step)| match step.input {
            ReplayInput::Deliver(MessageId { sender, number, copy: 0 })
                if step.unseen.is_none() =>
            {
                SavedStep::Delivery(step.now.0, step.replica.0, sender.0, number)
            }
            _ => SavedStep::Other(input_record(at, step).into()),
        });
        Self { cluster: Header::of(tree.config()), gates: gates.collect(), steps: steps.collect() }
    }

    /// Adds the steps to a branch that has none of its own yet.
    pub(crate) fn append_to(self, tree: &mut RunTree, id: BranchId) -> Result<(), String> {
        let founders = tree.config().replicas();
        let mut allowance = Allowance::of(self.steps.iter().map(SavedStep::packed_len).sum());
        let set_gates = |tree: &mut RunTree| {
            if let Some(lines) = tree.get(id).and_then(|branch| self.gates.get(&branch.len())) {
                tree.set_conditions(id, &conditions::from_commands(lines, REPLICAS_MAX)?);
            }
            Ok::<(), String>(())
        };
        for saved in self.steps {
            set_gates(tree)?;
            tree.add_step(id, saved.read(founders, &mut allowance)?);
        }
        set_gates(tree)
    }
}

impl SavedStep {
    /// Returns the length of the packed state and message.
    fn packed_len(&self) -> usize {
        let Self::Other(record) = self else { return 0 };
        record.state.iter().chain(&record.unseen).map(String::len).sum()
    }

    /// Validates the step as that of a recording.
    fn read(self, founders: usize, allowance: &mut Allowance) -> Result<ReplayStep, String> {
        let record = match self {
            Self::Delivery(t_us, receiver, sender, number) => StepRecord {
                t_us,
                replica: format!("R{receiver}"),
                event: "deliver".to_owned(),
                message: Some(format!("R{sender}-{number}")),
                ..StepRecord::default()
            },
            Self::Other(record) => *record,
        };
        let mut step = replay_step(&record, founders, REPLICAS_MAX, allowance)?;
        if record.silent {
            step.input = ReplayInput::Failed(step.input.into());
        }
        Ok(step)
    }
}
