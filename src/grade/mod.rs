//! Grading: runs external replicas through scenarios, and judges what they do.
//!
//! `grade` needs only that a replica implements `epaxos.v1`, and observes it from outside. The
//! `proxies` stand between the replicas, so all messages pass through this program, which can hold,
//! duplicate and drop them. `inferred_events` infers the state of a replica from its messages; its
//! other state stays invisible. [`external_cluster`] makes a cluster of this, which accepts the same
//! commands as every other cluster, and checks the `rules` and the `calls` of clients. `processes`
//! starts and kills the replicas.
//!
//! A `scenario` is one of the built-in `suites`, or a `lesson`, of which `outside_view` says what can
//! be seen. Its result is the `marks`, with for each `finding` the `evidence`
//! and a `saved_failure`.
//!
//! A [`class`] runs every [`submission`] through the same scenarios, and a [`gradebook`] contains the
//! points. A [`sandbox`] confines each one. `starter` has the files with which a student begins.

mod calls;
pub(crate) mod class;
mod evidence;
pub(crate) mod external_cluster;
mod finding;
pub(crate) mod gradebook;
mod inferred_events;
mod lesson;
pub(crate) mod marks;
mod outside_view;
mod processes;
mod proxies;
mod rights;
pub(crate) mod rules;
pub(crate) mod sandbox;
pub(crate) mod saved_failure;
pub(crate) mod scenario;
mod setup;
pub(crate) mod starter;
pub(crate) mod submission;
pub(crate) mod suites;
pub(crate) mod supervisor;

pub(crate) use crate::grade::processes::{StartCommand, kill_all};
pub(crate) use crate::grade::setup::Setup;
