//! Grading: runs external replicas through scenarios, and judges what they do.
//!
//! `grade` needs only that a replica implements `epaxos.v1`, and observes it from outside. The
//! `proxies` stand between the replicas, so all messages pass through this program, which can hold,
//! duplicate and drop them. `inferred_events` infers the state of a replica from its messages; its
//! other state stays invisible. [`external_cluster`] makes a cluster of this, which accepts the same
//! commands as every other cluster, and checks the `rules` and the `calls` of clients. `processes`
//! starts and kills the replicas, as the `setup` says, and a [`supervisor`] ends them if this program dies.
//!
//! A `scenario` is one of the built-in `suites`, or a `lesson`, of which `outside_view` says what can
//! be seen. Its result is the `marks`, with for each `finding` the `evidence`
//! and a `saved_failure`.
//!
//! A [`class`] runs every [`submission`] through the same scenarios, and a [`gradebook`] contains the
//! points. The [`inbox`] unpacks archives and mails, within limits of its own. A [`sandbox`] confines
//! each submission to its `rights`. `starter` has the files with which a student begins.
//!
//! This package serves the program `epaxos-tui`. Its names may change.

#![warn(unreachable_pub)]
#![allow(missing_docs, reason = "only the program uses the public items")]

mod calls;
pub mod class;
mod evidence;
pub mod external_cluster;
mod finding;
pub mod gradebook;
pub mod inbox;
mod inferred_events;
mod lesson;
pub mod marks;
mod outside_view;
mod permissions;
mod processes;
mod proxies;
pub mod rules;
pub mod sandbox;
pub mod saved_failure;
pub mod scenario;
mod setup;
pub mod starter;
pub mod submission;
pub mod suites;
pub mod supervisor;

pub use crate::processes::{StartCommand, kill_all};
pub use crate::setup::Setup;
