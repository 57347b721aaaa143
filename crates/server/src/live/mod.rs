//! The cluster of a monitor or a script.
//!
//! A live [`cluster`] controls real replicas through the same interface as the simulator. The replicas are
//! [`embedded`] in this process, or [`remote`] in others.

pub mod cluster; // A live cluster that scripts can control
pub mod embedded; // A cluster in one process
mod file_limit; // Detects that the process has no free file descriptors, which can stall a cluster
pub mod remote; // A cluster whose replicas run in other processes
