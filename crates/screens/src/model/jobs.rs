//! All that takes long in a run. A job says how far it is, and `cancel` ends it. A cluster executes its own long
//! commands, such as `burst`, and reports the same about them.
//!
//! A replay advances in slices between two events. A search or an export is a task, which a terminal takes to a thread.
//! A cluster advances its commands in slices too, between which `pause` and `cancel` overtake them.

pub(crate) mod actions;
pub(crate) mod comparing;
pub(crate) mod schedule_search;
pub(crate) mod task;
pub(crate) mod until;

use crate::command::action::Action;
use crate::model::jobs::comparing::Comparing;
use crate::model::jobs::task::Task;
use crate::model::jobs::task::Ticket;
use crate::model::jobs::until::RunUntil;
use epaxos_core::timeline::experiment::Experiment;
use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::tree::BranchId;
use epaxos_core::timeline::tree::Seek;
use epaxos_core::timeline::what_if::WhatIf;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_protocol::terms::time::Time;
use std::time::Duration;

/// The jobs of a run, the oldest first.
#[derive(Default)]
pub(crate) struct Jobs(Vec<Job>);

pub(crate) enum Job {
    /// Replays a branch to a distant position.
    Seek(Box<Seek>, AfterSeek),
    /// Replays a branch with one change, as a new branch.
    WhatIf(Box<WhatIf>),
    /// Repeats the proposals of a branch under a changed condition, as a new branch.
    Experiment(Box<Experiment>),
    /// Replays two branches, to compare them.
    Compare(Box<Comparing>),
    /// Continues a branch until it is idle or reaches a goal.
    Advance(BranchAdvance),
    /// Waits until the live cluster reaches a goal.
    Until(RunUntil),
    Task(TaskJob),
}

/// A job whose work needs nothing of the monitor.
pub(crate) struct TaskJob {
    /// What it does, such as "exporting html".
    title: String,
    ticket: Ticket,
    /// `None` while a thread of the front end has it.
    task: Option<Task>,
    search: Option<SearchStart>,
    /// The first tick that has found it running.
    since: Option<Duration>,
    /// The last message about its progress.
    announced: Option<String>,
}

/// Where a search for a schedule has started.
pub(crate) struct SearchStart {
    goal: Goal,
    from: (BranchId, u64),
    /// Whether this was the live cluster.
    is_live: bool,
}

impl Jobs {
    pub(crate) fn start(&mut self, job: Job) {
        self.0.push(job);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Removes the newest job of a kind.
    pub(crate) fn take(&mut self, is_meant: impl Fn(&Job) -> bool) -> Option<Job> {
        Some(self.0.remove(self.0.iter().rposition(is_meant)?))
    }

    /// Returns the job that replays steps. There is at most one.
    pub(crate) fn replay(&self) -> Option<&Job> {
        self.0.iter().find(|job| job.replays())
    }

    pub(crate) fn until(&self) -> Option<&RunUntil> {
        self.0.iter().find_map(|job| if let Job::Until(until) = job { Some(until) } else { None })
    }

    pub(crate) fn until_mut(&mut self) -> Option<&mut RunUntil> {
        self.0
            .iter_mut()
            .find_map(|job| if let Job::Until(until) = job { Some(until) } else { None })
    }

    pub(crate) fn take_until(&mut self) -> Option<Job> {
        self.take(|job| matches!(job, Job::Until(_)))
    }

    fn tasks(&self) -> impl Iterator<Item = &TaskJob> {
        self.0.iter().filter_map(|job| if let Job::Task(task) = job { Some(task) } else { None })
    }

    fn tasks_mut(&mut self) -> impl Iterator<Item = &mut TaskJob> {
        self.0
            .iter_mut()
            .filter_map(|job| if let Job::Task(task) = job { Some(task) } else { None })
    }

    pub(crate) fn search(&self) -> Option<&SearchStart> {
        self.tasks().find_map(|job| job.search.as_ref())
    }

    /// Returns the goal of the search, if it has started in a branch.
    pub(crate) fn search_from(&self, branch: BranchId) -> Option<&Goal> {
        self.search().filter(|search| search.from.0 == branch).map(|search| &search.goal)
    }

    /// Takes a task that no thread has yet.
    pub(super) fn take_task(&mut self) -> Option<Task> {
        self.tasks_mut().find_map(|job| job.task.take())
    }

    pub(super) fn has_ticket(&self, ticket: &Ticket) -> bool {
        self.0.iter().any(|job| job.has_ticket(ticket))
    }

    /// Names a task that has lasted, for the header.
    pub(crate) fn activity(&self) -> Option<String> {
        let lasting = self.tasks().find(|job| job.since.is_some())?;
        Some(format!("busy: {}", lasting.title))
    }

    /// Whether a job will change the run or its displayed position. An export has its own copy.
    pub(crate) fn changes_run(&self) -> bool {
        self.0.iter().any(|job| !matches!(job, Job::Task(TaskJob { search: None, .. })))
    }
}

impl Job {
    /// Whether it replays steps, and ends when the user goes to another position.
    pub(crate) fn replays(&self) -> bool {
        matches!(
            self,
            Self::Seek(..)
                | Self::WhatIf(_)
                | Self::Experiment(_)
                | Self::Compare(_)
                | Self::Advance(_)
        )
    }

    /// Describes its progress in the displayed run.
    pub(crate) fn describe(&self, view: &View) -> String {
        match self {
            Self::Seek(seek, _) => {
                let last = seek.at().saturating_sub(1);
                format!("replaying to #{last}, {}% done", seek.percent())
            }
            Self::WhatIf(what_if) => {
                format!("replaying with the change, next is #{}", what_if.next())
            }
            Self::Experiment(experiment) => {
                format!("replaying with {}, {}% done", experiment.change(), experiment.percent())
            }
            Self::Compare(comparing) => {
                format!("replaying to compare, {}% done", comparing.percent())
            }
            Self::Advance(advance) => {
                format!("{}: {} so far", advance.title, counted(view.log.len(), "step"))
            }
            Self::Until(until) => format!("running until {}", until.goal),
            Self::Task(job) => job.title.clone(),
        }
    }

    pub(crate) fn has_ticket(&self, ticket: &Ticket) -> bool {
        matches!(self, Self::Task(job) if job.ticket.is(ticket))
    }
}

/// The action after a seek.
#[derive(Clone, Debug)]
pub(crate) enum AfterSeek {
    /// Show the position.
    Show,
    /// Execute the command that needed the position.
    Perform(Action),
}

/// The continuation of a branch until it is idle or reaches a goal.
#[derive(Clone, Debug)]
pub(crate) struct BranchAdvance {
    /// The command, as the title of its output.
    pub title: String,
    /// The output of the command, shown at the end.
    pub output: Vec<String>,
    /// The number of answers at the start. No advice must hide a later one.
    pub answered_before: u64,
    /// The goal. None to continue until the branch is idle.
    pub goal: Option<Goal>,
    /// Whether to deliver delayed messages, too.
    pub delayed: bool,
    /// The end of the free run to the goal, up to which timers fire. Set at the first step.
    pub deadline: Option<Time>,
    /// The position at which it ends, if it only shows recorded steps.
    pub last: Option<u64>,
}

/// The number of steps in one slice of a replay.
pub(in crate::model) const STEPS_PER_SLICE: u64 = 1_000;
