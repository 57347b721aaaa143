//! A simulated cluster of Egalitarian Paxos replicas, and the analysis of its runs.
//!
//! Nothing in this package uses a clock, a thread, a file, a socket, or the order of a hash map, so
//! the same inputs always produce the same outputs. The package `epaxos-tui` connects it to the
//! world. The protocol is the package `epaxos-protocol`.
//!
//! A [`Session`] runs a [`Script`] on a [`SimulatedCluster`], whose [`View`] has the state and the trace. A
//! [`Checker`] verifies the steps.
//!
//! ```
//! use epaxos_core::*;
//!
//! let (mut cluster, mut session) = (SimulatedCluster::new(ClusterConfig::new(3)), Session::default());
//! for (_, command) in Script::parse("put x 1 @R0\nput x 2 @R2\nsettle").unwrap().commands {
//!     session.perform(&mut cluster, &command).unwrap();
//! }
//! let mut checker = Checker::for_options(&cluster.view().config.options);
//! cluster.view().log.iter().for_each(|entry| checker.step(&entry.step));
//! checker.finish();
//! assert!(checker.violations().is_empty());
//!
//! // A run with random commands and faults, which its seed determines.
//! assert!(check_random_run(&Plan::from_seed(7, Some(3))).finding.is_none());
//! ```
//!
//! The names in this introduction keep working in later releases. The rest may change.

#![warn(unreachable_pub)]

// A cluster: `sim` simulates one, and `observe` builds the view of any from its events.
pub mod observe;
pub mod sim;

// Analysis: `check` verifies the properties of a run, `explain` answers "why" questions, and `export` converts a run
// for other programs.
pub mod check;
pub mod explain;
pub mod export;

// Control: `control` is the interface of any cluster, and `script` the command language for it. `timeline` records and
// replays runs, and creates branches.
pub mod control;
pub mod script;
pub mod timeline;

// Teaching: `lesson` plays lessons, and `challenge` judges the moves of a learner.
pub mod challenge;
pub mod lesson;

pub use self::check::{Checker, Property, Violation};
pub use self::control::cluster::Cluster;
pub use self::observe::{cluster_event::ClusterConfig, view::View};
pub use self::script::{command::ScriptCommand, file::Script, session::Session};
pub use self::sim::cluster::SimulatedCluster;
pub use self::sim::plan::Plan;
pub use self::sim::simulation::{Finding, SimulationRun, check_random_run};
