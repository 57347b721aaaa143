//! Breakpoints belong to the user, and not to a position of the run. They come along into the past, into branches, and
//! back to the live cluster. Only a lesson has those of its script.

use crate::model::context::Context;
use crate::model::observed::Origin;
use crate::model::reports::follow_replay;
use crate::model::requests::send::request_live;
use epaxos_core::Cluster;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::query::Query;

impl Context {
    /// Returns the user's breakpoints, without that of a running `until`.
    pub(in crate::model) fn breakpoints(&self) -> Vec<Query> {
        if self.kind.is_course() {
            return Vec::new();
        }
        let until = self.jobs.until();
        let is_of_user = |query: &&Query| !until.is_some_and(|until| until.has_set(query));
        self.view().conditions.breakpoints.iter().filter(is_of_user).cloned().collect()
    }
}

/// Replaces the breakpoints that a replay has from its recorded steps.
pub(in crate::model) fn set_breakpoints(cluster: &mut SimulatedCluster, breakpoints: Vec<Query>) {
    let conditions = &cluster.view().conditions;
    if conditions.breakpoints != breakpoints {
        let conditions = NetworkConditions { breakpoints, ..conditions.clone() };
        cluster.set_conditions(conditions).expect("a simulated cluster accepts all");
    }
}

/// Removes a breakpoint that was to stop the displayed replay only once, and has done so.
pub(in crate::model) fn remove_spent_breakpoint(cx: &mut Context) {
    let Some(hit) = cx.view().breakpoint_hit.clone() else { return };
    let mut left = cx.breakpoints();
    left.retain(|breakpoint| !hit.spends(breakpoint));
    if let Some(replay) = cx.timeline.replay_mut().filter(|_replay| hit.at.is_once()) {
        set_breakpoints(&mut replay.cluster, left);
        follow_replay(cx, Origin::Past);
    }
}

/// Gives the displayed live cluster the breakpoints that the user had in a replay.
pub(in crate::model) fn bring_breakpoints(cx: &mut Context, wanted: &[Query]) {
    // Those of a cluster in other processes stop other people's clients too.
    if cx.is_elsewhere() {
        return;
    }
    let present = cx.breakpoints();
    for surplus in present.iter().filter(|at| !wanted.contains(at)) {
        request_live(cx, ScriptCommand::Unbreak(surplus.clone()));
    }
    for missing in wanted.iter().filter(|at| !present.contains(at)) {
        request_live(cx, ScriptCommand::Break(missing.clone()));
    }
}
