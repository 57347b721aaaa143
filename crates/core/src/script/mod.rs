//! The script language: commands from the monitor's prompt, script files, scenarios and lessons.
//!
//! * [`grammar`] parses a line to its meaning, a [`command`]. [`typed`] repairs or refuses a line that has a slip, and
//!   [`mod@file`] parses a whole script.
//! * [`session`] executes commands on any cluster with a control interface (`control`), and [`service`] executes
//!   those of a monitor, the long ones in slices.
//! * [`stepping`] has the order in which `step` delivers messages.
//! * `conditions` converts network conditions to commands and back.
//!
//! This module has no clock and no I/O; the cluster provides both.

pub mod command;
pub(crate) mod conditions;
pub mod file;
pub(crate) mod grammar;
pub mod inspection;
mod load;
mod members;
pub mod service;
pub mod session;
pub mod stepping;
pub mod topology;
pub mod typed;
pub mod watch;
mod why;
pub mod words;

mod faults;
mod operations;
