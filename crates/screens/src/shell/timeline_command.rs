//! The commands for time travel and branches: going to another step, branching, what-if.

use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::what_if::StepChange;

/// A command for time travel or branches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TimelineCommand {
    /// Go to another step.
    GoTo(Destination),
    /// Start a branch at this step, with this name or a default one.
    Branch(Option<String>),
    /// List all branches.
    Branches,
    /// Go to the end of a branch.
    Switch(String),
    /// Delete a branch.
    Delete(String),
    /// Rename a branch, or the current one if the first name is missing.
    Rename(Option<String>, String),
    /// Change a step in a new branch. Without a number, this is the selected step. The last field
    /// is the name of the branch.
    WhatIf(Option<u64>, StepChange, Option<String>),
    /// Repeat the current branch on a new cluster.
    RunLive,
    /// Compare two branches. The default of the first is the parent of the current branch, and the
    /// default of the second is the current branch.
    Compare(Option<String>, Option<String>),
    /// Search for a schedule that reaches a goal.
    Find(Goal),
    /// Stop the search, or the run until a condition.
    Cancel,
    /// Copy the current branch as one line.
    Token,
    /// Copy a link to the displayed position.
    Share,
    /// Bookmark this step, with this name or a default one.
    Bookmark(Option<String>),
}

/// A destination of `goto` in the current branch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Destination {
    /// Before the first step.
    Start,
    /// After the last step.
    End,
    /// The current state of the live cluster.
    Now,
    /// After the step with this number.
    Step(u64),
    /// A bookmark.
    Bookmark(String),
}
