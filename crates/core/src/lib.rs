//! A simulator of Egalitarian Paxos, with its scripts, recordings, lessons and challenges.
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

pub mod script; // The script language: commands from the monitor's prompt, script files, scenarios and lessons
pub mod sim; // The simulators: of scripts, of random runs with faults, and of latencies
pub mod timeline; // The tree of runs: the run itself, alternative runs, and the cluster at any step of either

pub mod challenge; // Challenges: a start, a goal, and the moves with which a learner may reach it
pub mod lesson; // Lessons: runs with explanations, and questions about the next step

pub use self::script::{command::ScriptCommand, file::Script, session::Session};
pub use self::sim::cluster::SimulatedCluster;
pub use self::sim::plan::Plan;
pub use self::sim::simulation::{Finding, SimulationRun, check_random_run};
pub use epaxos_analysis::check::{Checker, Property, Violation};
pub use epaxos_observe::control::cluster::Cluster;
pub use epaxos_observe::events::cluster_event::ClusterConfig;
pub use epaxos_observe::view::View;
