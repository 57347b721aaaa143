//! The background work on the displayed run.

use crate::context::feedback::Severity;
use crate::context::run_until::RunUntil;
use crate::context::schedule_search::ActiveSearch;
use crate::shell::timeline_command::TimelineCommand;
use epaxos_core::observe::count::counted;
use epaxos_core::observe::view::View;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::tree::Seek;
use epaxos_core::timeline::what_if::WhatIf;
use epaxos_protocol::time::Time;

/// Background work on the displayed run.
#[derive(Debug, Default)]
pub struct Jobs {
    /// The background job.
    pub(super) active: Option<BackgroundJob>,
    /// The running schedule search.
    pub search: Option<ActiveSearch>,
    /// The run of `until` on the live cluster.
    pub(super) until: Option<RunUntil>,
}

impl Jobs {
    /// Whether a job continues the branch.
    pub(super) fn advances_branch(&self) -> bool {
        matches!(self.active, Some(BackgroundJob::Advance(_)))
    }

    /// Refuses a change of the branch while a job continues it.
    pub(super) fn check_idle_for(&self, command: &ScriptCommand) -> Result<(), String> {
        match &self.active {
            Some(BackgroundJob::Advance(advance)) if !command.is_read_only() => {
                Err(format!("{} is still running; Esc stops it", advance.title))
            }
            _ => Ok(()),
        }
    }
}

/// A background job.
#[derive(Debug)]
pub(crate) enum BackgroundJob {
    /// Replays a branch to a distant position.
    Seek(Box<Seek>, AfterSeek),
    /// Replays a branch with one change, as a new branch.
    WhatIf(Box<WhatIf>),
    /// Continues a branch until it is idle or reaches a goal.
    Advance(BranchAdvance),
}

impl BackgroundJob {
    /// Describes its progress in the displayed run.
    pub(super) fn describe(&self, view: &View) -> String {
        match self {
            Self::Seek(seek, _) => {
                let last = seek.at().saturating_sub(1);
                format!("replaying to #{last}, {}% done", seek.percent())
            }
            Self::WhatIf(what_if) => {
                format!("replaying with the change, next is #{}", what_if.next())
            }
            Self::Advance(advance) => {
                format!("{}: {} so far", advance.title, counted(view.log.len(), "step"))
            }
        }
    }
}

/// The action after a seek.
#[derive(Clone, Debug)]
pub(crate) enum AfterSeek {
    /// Show the position.
    Show,
    /// Execute the command that needed the position.
    Execute(TimelineCommand),
}

/// The continuation of a branch until it is idle or reaches a goal.
#[derive(Clone, Debug)]
pub(crate) struct BranchAdvance {
    /// The command, as the title of its output.
    pub title: String,
    /// The output of the command, shown at the end.
    pub output: Vec<String>,
    /// The message above the prompt at the start. If it has changed at the end, an answer replaced
    /// it, and `suggest_sleep` must not overwrite that.
    pub message_before: Option<(String, Severity)>,
    /// The goal. None to continue until the branch is idle.
    pub goal: Option<Goal>,
    /// Whether to deliver delayed messages, too.
    pub delayed: bool,
    /// The end of the free run to the goal, up to which timers fire. Set at the first step.
    pub deadline: Option<Time>,
}
