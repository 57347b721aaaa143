//! The cluster of a monitor or a script.
//!
//! A live [`cluster`] controls real replicas through the same interface as the simulator. The replicas are
//! [`embedded`] in this process, or [`remote`] in others.

pub mod cluster;
pub mod embedded;
mod file_limit;
pub mod remote;
