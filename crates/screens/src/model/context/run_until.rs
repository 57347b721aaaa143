//! The state of the command `until`.

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::timeline::goal::Goal;
use epaxos_observe::view::BreakpointHit;

/// A run of the live cluster until it reaches a goal.
#[derive(Clone, Debug)]
pub(crate) struct RunUntil {
    pub(crate) goal: Goal,
    /// The command that removes the breakpoint for the goal. None if the user had already set this
    /// breakpoint.
    pub(crate) unbreak: Option<ScriptCommand>,
    /// The last breakpoint hit before the start.
    pub(crate) last_hit: Option<BreakpointHit>,
    /// How many log entries were checked for the goal, and how many violations the run had at the
    /// start.
    pub(crate) checked: u64,
    pub(crate) violations: usize,
    /// The number of the pending step request, if the cluster is paused and runs step by step.
    pub(crate) step: Option<u64>,
    /// The length of the log at the last tick, if the cluster was idle then.
    pub(crate) idle_at: Option<u64>,
    /// Whether it has ended a pause of the user.
    pub(crate) has_resumed: bool,
}
