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

// `sim` simulates a cluster. `script` is the command language for any cluster. `timeline` records and replays runs, and
// creates branches.
pub mod script;
pub mod sim;
pub mod timeline;

// Teaching: `lesson` plays lessons, and `challenge` judges the moves of a learner.
pub mod challenge;
pub mod lesson;

pub use self::script::{command::ScriptCommand, file::Script, session::Session};
pub use self::sim::cluster::SimulatedCluster;
pub use self::sim::plan::Plan;
pub use self::sim::simulation::{Finding, SimulationRun, check_random_run};
pub use epaxos_analysis::check::{Checker, Property, Violation};
pub use epaxos_observe::control::cluster::Cluster;
pub use epaxos_observe::events::cluster_event::ClusterConfig;
pub use epaxos_observe::view::View;
