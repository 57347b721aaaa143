//! Reduces a run with a violation to the actions that are necessary for it.
//!
//! The result is printed as a script. Over real gRPC, it is deterministic only until the faults end, so a later failure
//! may not reproduce. A script cannot lose writes, create anonymous clients, propose sweeps or put replicas in server
//! mode. `--record` omits these too, and uses the default of the threshold `remembered-writes`.

use crate::sim::plan::Plan;
use crate::sim::schedule::ScheduledAction;
use crate::sim::simulation::{Finding, SimulationRun, replay};

/// Returns the shortest run that this search finds with the same violation, written as a script.
/// The search ends early when `should_continue` returns false.
pub fn shrink(
    plan: &Plan,
    actions: &[ScheduledAction],
    finding: &Finding,
    should_continue: impl Fn() -> bool,
) -> SimulationRun {
    let check = |actions: &[ScheduledAction]| {
        if !should_continue() {
            return None;
        }
        let run = replay(plan, actions, false);
        run.finding.is_some_and(|found| is_same_violation(&found, finding)).then_some(run.actions)
    };
    replay(plan, &fewest(actions.to_vec(), check), true)
}

/// Returns the fewest of the given actions with which `check` still succeeds. This is delta
/// debugging (Zeller and Hildebrandt, 2002) without its second phase: the search tries to remove
/// halves, then quarters, down to single actions, until no single action can be removed. `check`
/// returns the executed actions, so actions that have become impossible are removed too.
pub(crate) fn fewest(
    mut actions: Vec<ScheduledAction>,
    check: impl Fn(&[ScheduledAction]) -> Option<Vec<ScheduledAction>>,
) -> Vec<ScheduledAction> {
    let mut size = actions.len().div_ceil(2).max(1);
    loop {
        let before = actions.len();
        let mut start = 0;
        while start < actions.len() {
            let end = (start + size).min(actions.len());
            let rest = [&actions[..start], &actions[end..]].concat();
            match check(&rest) {
                Some(done) => actions = done,
                None => start = end,
            }
        }
        if size == 1 && actions.len() == before {
            return actions;
        }
        size = (size / 2).max(1);
    }
}

fn is_same_violation(found: &Finding, wanted: &Finding) -> bool {
    found.property == wanted.property && found.after_faults == wanted.after_faults
}
