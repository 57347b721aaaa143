//! The state of the command `until`.

pub(crate) mod actions;

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::timeline::goal::Goal;
use epaxos_observe::network::query::Query;
use epaxos_observe::view::BreakpointHit;

/// A run of the live cluster until it reaches a goal.
#[derive(Clone, Debug)]
pub(crate) struct RunUntil {
    pub(super) goal: Goal,
    /// The command that removes the breakpoint for the goal. None if the user had already set this
    /// breakpoint.
    pub(super) unbreak: Option<ScriptCommand>,
    /// The last breakpoint hit before the start.
    pub(super) last_hit: Option<BreakpointHit>,
    /// How many log entries were checked for the goal, and how many violations the run had at the
    /// start.
    pub(super) checked: u64,
    pub(super) violations: usize,
    /// The number of the pending step request, if the cluster is paused and runs step by step.
    pub(super) step: Option<u64>,
    /// The length of the log at the last tick, if the cluster was idle then.
    pub(super) idle_at: Option<u64>,
    /// Whether it has ended a pause of the user.
    pub(super) has_resumed: bool,
}

impl RunUntil {
    pub(in crate::model) fn goal(&self) -> &Goal {
        &self.goal
    }

    /// Whether a breakpoint is only the means to its goal.
    pub(in crate::model) fn has_set(&self, breakpoint: &Query) -> bool {
        matches!(&self.unbreak, Some(ScriptCommand::Unbreak(own)) if own == breakpoint)
    }
}
