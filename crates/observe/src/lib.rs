//! What any cluster of Egalitarian Paxos replicas reports and accepts, as plain data.
//!
//! A live, simulated or recorded cluster reports its steps as [`events`]. A monitor derives all that it shows from
//! them: the [`view`] of every replica, and the [`metrics`]. [`control`] is the interface through which it acts on a
//! cluster, for example on its [`network`]. Nothing here has side effects: the same events always give the same view.
//!
//! This package serves the other packages of `epaxos-tui`. Its names may change.

#![warn(unreachable_pub)]

// `causality` orders the steps, and `text` has words and numbers as people write them.
pub mod causality;
pub mod control;
pub mod events;
pub mod metrics;
pub mod network;
pub mod text;
pub mod view;
