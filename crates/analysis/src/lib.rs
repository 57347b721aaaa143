//! What a run of Egalitarian Paxos means: checks, explanations and exports.
//!
//! This package serves the other packages of `epaxos-tui`. Its names may change.

#![warn(unreachable_pub)]

pub mod check; // Properties that every run must have, checked while the run happens
pub mod explain; // Answers to "why" questions about a run
pub mod export; // Exports of a run in formats of other programs
