//! What a run of Egalitarian Paxos means: checks, explanations and exports.
//!
//! This package serves the other packages of `epaxos-tui`. Its names may change.

#![warn(unreachable_pub)]

pub mod check; // Properties that every run must have, checked while the run happens
pub mod diagram; // The layout of the space-time diagram
pub mod difference; // How the attributes at a replica differ from the leader's proposal
pub mod explain; // Answers to "why" questions about a run
pub mod export; // Exports of a run in formats of other programs

mod text; // Readable text for one line of a file or a label
