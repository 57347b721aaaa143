//! What a run of Egalitarian Paxos means. [`check`] verifies its properties, [`explain`] answers "why" questions, and
//! [`export`] converts it for other programs.
//!
//! This package serves the other packages of `epaxos-tui`. Its names may change.

#![warn(unreachable_pub)]

pub mod check;
pub mod explain;
pub mod export;
