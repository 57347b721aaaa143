//! The script language: commands from the monitor's prompt, script files, scenarios and lessons.
//!
//! This module has no clock and no I/O; the cluster provides both.

pub mod command; // What a line of the script language means
pub(crate) mod conditions; // Converts network conditions to script commands and back, for recordings
pub mod file; // Parses a script file: one command per line
pub(crate) mod grammar; // Parses words to a command, and explains the commands
pub mod inspection; // The output of the commands that only print
mod load; // The command `load`: its arguments, and its output
mod members; // The commands `wipe`, `replace` and `resize`
pub mod service; // Serves the requests of a monitor, on any cluster: live, external, in a web page, or in a branch
pub mod session; // Executes script commands on a cluster
pub mod stepping; // The commands `step` and `round`, which deliver held messages in their order
pub mod topology; // Topologies as text
pub mod typed; // Lines as people type them, or copy them from a page
pub mod watch; // The command `watch`: the changes that one replica executes, derived from the observed log
mod why; // The arguments of `why`: the subject of a question, and the question about it
pub mod words; // The arguments of commands, except plain text: replicas, descriptions of messages, numbers and times

pub(crate) mod faults; // Applies the commands for faults of links to the network conditions
mod operations; // The commands that propose one operation
