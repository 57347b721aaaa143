//! What another cluster must do when it repeats a branch.

use std::collections::BTreeMap;

use crate::timeline::tree::{Branch, BranchId, Divergence, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::replay_step::ExpectedStep;

impl RunTree {
    /// Replays a branch, and returns each step with its effects.
    ///
    /// The first steps also have the state of their replica, and so has the last step of each replica. In between, the
    /// gaps grow with the run as the states do, so that their cost for each step stays the same.
    pub fn expected(&self, id: BranchId) -> Result<Vec<ExpectedStep>, Divergence> {
        let mut cluster = self.start();
        let len = self.get(id).map_or(0, Branch::len);
        let mut expected = Vec::new();
        let mut state_due = BTreeMap::new();
        let mut last_steps = BTreeMap::new();
        for at in 0..len {
            self.replay_step(id, at, &mut cluster)?;
            let step = cluster.view().log.get(at).expect("the latest is kept").step.clone();
            let mut state = None;
            // The replica takes no part in the loss of its message.
            if !matches!(step.input, StepInput::Lose(_)) {
                last_steps.insert(step.replica, expected.len());
                let due = state_due.entry(step.replica).or_insert(0);
                if at < STEPS_WITH_STATE || at >= *due {
                    *due = at + at / GAP_DIVISOR;
                    state = Some(cluster.host(step.replica).fingerprint());
                }
            }
            expected.push(ExpectedStep { step, state });
        }
        for (replica, index) in last_steps {
            expected[index].state = Some(cluster.host(replica).fingerprint());
        }
        Ok(expected)
    }
}

const STEPS_WITH_STATE: u64 = 500;

/// A later gap is this part of the run so far.
const GAP_DIVISOR: u64 = 8;
