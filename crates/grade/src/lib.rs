//! Grading: runs external replicas through scenarios, and judges what they do.
//!
//! `grade` needs only that a replica implements `epaxos.v1`, and observes it from outside. Proxies stand between the
//! replicas, so all messages pass through this program, which can hold, duplicate and drop them. The messages show a
//! part of each replica's state, and the rest stays invisible.
//!
//! This package serves the program `epaxos-tui`. Its names may change.

#![warn(unreachable_pub)]
#![allow(missing_docs, reason = "only the program uses the public items")]

mod calls; // The history of client calls
pub mod class; // Runs several submissions through the same scenarios in parallel
mod evidence; // What a student needs to find the bug behind a failure
pub mod external_cluster; // A cluster of external replicas, which scripts control like any other cluster
mod finding; // A mistake that `grade` has found in a run
pub mod gradebook; // The gradebook: the points of every submission in every scenario
pub mod inbox; // Reads the work of a class as it arrives, for `grade` and for `learn --check`
mod inferred_events; // Infers the events of external replicas from their messages
mod lesson; // Runs external replicas through a lesson, and checks its expectations
pub mod marks; // The result of one scenario, with its points and the evidence of its failures
mod outside_view; // What can be seen of a lesson from outside its replicas
mod permissions; // What the processes of one confined submission may use
mod processes; // Runs external replicas as processes, started by a command of the user
mod proxies; // The proxies between the replicas: each replica connects to them as if they were the other replicas
pub mod rules; // The rules that every correct replica follows, whichever choices its author has made
pub mod sandbox; // Confines the submissions of a class
pub mod saved_failure; // A failed run in a file
pub mod scenario; // A scenario: a lesson or a suite
mod setup; // How `grade` gets the replicas for a scenario
pub mod starter; // The starters, with which a student begins
pub mod submission; // Submissions: replicas of several authors, which `grade` runs through the same scenarios
pub mod suites; // The built-in suites of a course
pub mod supervisor; // A supervisor process: it ends a command when the program that started it ends

pub use crate::processes::{StartCommand, kill_all};
pub use crate::setup::Setup;
