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

// The documentation shows only what a user needs. The other public items serve the packages of this project,
// and those of a release keep working.
//
// The modules in reading order:
//
// * The observer: `observe` builds the view of a cluster from its events.
// * The simulated cluster: `sim`.
// * Analysis: `check` verifies the properties of a run, `explain` answers "why" questions, and
//   `export` converts a run for other programs.
// * Control: `control` is the interface of any cluster, and `script` the command language for
//   it. `timeline` records and replays runs, and creates branches. `lesson` plays lessons, and
//   `challenge` judges the moves of a learner.

#[cfg_attr(doc, doc(hidden))]
pub mod challenge;
#[cfg_attr(doc, doc(hidden))]
pub mod check;
#[cfg_attr(doc, doc(hidden))]
pub mod control;
#[cfg_attr(doc, doc(hidden))]
pub mod explain;
#[cfg_attr(doc, doc(hidden))]
pub mod export;
#[cfg_attr(doc, doc(hidden))]
pub mod lesson;
#[cfg_attr(doc, doc(hidden))]
pub mod observe;
#[cfg_attr(doc, doc(hidden))]
pub mod script;
#[cfg_attr(doc, doc(hidden))]
pub mod sim;
#[cfg_attr(doc, doc(hidden))]
pub mod timeline;

#[doc(inline)]
pub use self::check::{Checker, Property, Violation};
#[doc(inline)]
pub use self::control::cluster::Cluster;
#[doc(inline)]
pub use self::observe::{cluster_event::ClusterConfig, view::View};
#[doc(inline)]
pub use self::script::{file::Script, grammar::ScriptCommand, session::Session};
#[doc(inline)]
pub use self::sim::cluster::SimulatedCluster;
#[doc(inline)]
pub use self::sim::plan::Plan;
#[doc(inline)]
pub use self::sim::simulation::{Finding, SimulationRun, check_random_run};
