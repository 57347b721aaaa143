//! Simulated clusters. They use the same replicas as live clusters, a list of messages as the
//! network, and a number as the clock. Nothing happens without a call.
//!
//! The module has three simulators. [`cluster`] executes scripts and records everything in a view,
//! for people. [`simulation`] executes millions of random runs and checks every step. It writes a
//! run with a violation as a script for [`cluster`]. [`closed_loop`] measures latencies in virtual
//! time.

pub mod closed_loop; // Clients in a closed or an open loop, in virtual time
pub mod cluster; // A cluster of replicas in one thread
pub mod counter; // The counters of simulated runs
pub mod coverage; // Counts what simulated runs have covered
mod modes; // Counts the runs of each mode, and how often the rules of replicas in server mode have made a difference
pub mod plan; // The conditions of a simulated run: its cluster, load and faults
pub mod replicas; // The replicas of a simulated cluster, each with its host state
pub mod rule_pairs; // Counts pairs of a recovery rule and a way to forget
pub mod schedule; // The actions of a simulated run
pub mod shrink; // Reduces a run with a violation to the actions that are necessary for it
pub mod simulation; // One random run with faults, for `epaxos-tui sim`
pub mod steady_load; // Progress under a load that does not end

/// Advice for the user of a long search, if this build is not optimized.
pub const SLOW_BUILD: Option<&str> = if cfg!(unoptimized) {
    Some("this build is not optimized; 'cargo run --release' searches many times faster")
} else {
    None
};
