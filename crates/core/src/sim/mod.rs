//! Simulated clusters. They use the same replicas as live clusters, a list of messages as the
//! network, and a number as the clock. Nothing happens without a call.
//!
//! The module has three simulators. [`cluster`] executes scripts and records everything in a view,
//! for people. [`simulation`] executes millions of random runs and checks every step. It writes a
//! run with a violation as a script for [`cluster`]. [`closed_loop`] measures latencies in virtual
//! time.

pub mod closed_loop;
pub mod cluster;
pub mod counter;
pub mod coverage;
mod modes;
pub mod plan;
pub mod replicas;
pub mod rule_pairs;
pub mod schedule;
pub mod shrink;
pub mod simulation;
pub mod steady_load;

/// Advice for the user of a long search, if this build is not optimized.
pub const SLOW_BUILD: Option<&str> = if cfg!(unoptimized) {
    Some("this build is not optimized; 'cargo run --release' searches many times faster")
} else {
    None
};
