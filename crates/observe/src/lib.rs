//! What any cluster of Egalitarian Paxos replicas reports and accepts, as plain data.
//!
//! A live, simulated or recorded cluster reports its steps as [`events`]. A monitor derives all that it shows from
//! them: the [`view`] of every replica, and the [`metrics`]. [`control`] is the interface through which it acts on a
//! cluster, for example on its [`network`]. Nothing here has side effects: the same events always give the same view.
//!
//! This package serves the other packages of `epaxos-tui`. Its names may change.

#![warn(unreachable_pub)]

pub mod causality; // The happened-before order of log entries, as vector clocks (Fidge; Mattern, 1988)
pub mod control; // The control interface of a cluster, which scripts, the monitor and searches use
pub mod events; // What a cluster reports, and the log and the trace that follow from it
pub mod metrics; // The counters, rates and latencies of a run
pub mod network; // What a user sets for a cluster: faults of links, load, speed, and filters for messages
pub mod text; // Words and numbers as people read and write them
pub mod view; // The state of a cluster as the monitor sees it, derived from the cluster's events
