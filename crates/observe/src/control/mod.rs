//! The control interface of a cluster, which scripts, the monitor and searches use.
//!
//! * [`cluster`] is the interface: every kind of cluster implements it, live, simulated, or of
//!   another implementation under test. [`error`] lists the reasons why a cluster refuses a command.
//! * [`pending_input`] names the deliveries and timers that a user can trigger.
//! * [`gate`] holds the messages that have reached a replica, and [`delays`] measures their delays.
//!   The rules are those of [`NetworkConditions`](crate::network::conditions::NetworkConditions).
//!   [`node_gate`] puts such a gate in front of a node.
//! * [`stepwise`] orders messages and timers in clusters that advance only on command. [`free_run`]
//!   lets such a cluster continue by itself.
//! * [`load`] generates the commands that a cluster proposes by itself, and [`burst`] those of a burst.
//! * [`proposals`] is the record of the user's open proposals.
//! * [`request`] contains the messages between a screen and a cluster, and [`backlog`] measures the
//!   delay of the screen.
//!
//! This module has no clock and no I/O; the cluster provides both.

pub mod backlog;
pub mod burst;
pub mod cluster;
pub mod delays;
pub mod error;
pub mod free_run;
pub mod gate;
pub mod load;
pub mod members;
pub mod node_gate;
pub mod pending_input;
pub mod proposals;
pub mod request;
pub mod serving;
pub mod stepwise;
