//! The script language: commands from the monitor's prompt, script files, scenarios and lessons.
//!
//! * [`grammar`] parses a line to a command, [`words`] its arguments, and [`why`] its questions.
//!   [`typed`] repairs a line or warns about it, and [`mod@file`] parses a whole script.
//! * [`session`] executes commands on any cluster with a control interface (`control`).
//! * [`load`] has the arguments and the output of the command `load`, and [`watch`] those of `watch`.
//! * [`stepping`] has the order in which `step` delivers messages.
//! * `conditions` converts network conditions to commands and back.
//!
//! This module has no clock and no I/O; the cluster provides both.

mod burst;
pub(crate) mod conditions;
pub mod file;
pub mod grammar;
pub mod load;
pub mod members;
pub mod session;
mod slow;
pub mod stepping;
pub mod topology;
pub mod typed;
pub mod watch;
pub mod why;
pub mod words;

mod faults;
mod operations;
