//! The control interface of a cluster, which scripts, the monitor and searches use.
//!
//! This module has no clock and no I/O; the cluster provides both.

pub mod backlog; // Measures how far the monitor lags behind the reports of a cluster
pub mod burst; // The writes of a burst
pub mod cluster; // The interface of a cluster that scripts can control, live or simulated
pub mod delays; // The delays of the messages at a gate
pub mod error; // The errors of the control interface
pub mod free_run; // Lets a stepped cluster run by itself for a while
pub mod gate; // Holds, delays, drops and duplicates the messages that reach a replica
pub mod load; // Generates the commands of a load
pub mod members; // Turns `replace` and `resize` into the steps that a cluster takes
pub mod node_gate; // The gate of a node under the control of a user
pub mod pending_input; // The inputs that a user can trigger: deliveries and timers
pub mod proposals; // The record of the user's open proposals
pub mod request; // The messages between a user interface and its cluster: requests to the cluster, and reports from it
pub mod serving; // What a live cluster needs from the executor of a monitor's requests, whose language it does not know
pub mod stepwise; // Clusters in which messages move and time passes only on command
