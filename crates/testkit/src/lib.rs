//! What the tests of several packages share.

#![allow(missing_docs, reason = "only tests use the public items")]

pub mod actions;
pub mod limits;
pub mod mutations;
pub mod scenario;
pub mod size;
pub mod small_cluster;
pub mod waiting;
pub mod workloads;

#[cfg(feature = "screens")]
pub mod monitor;

#[cfg(feature = "server")]
pub mod faulty_disk;
#[cfg(feature = "server")]
pub mod live;
#[cfg(feature = "server")]
pub mod ports;
#[cfg(feature = "server")]
pub mod stored_history;
#[cfg(feature = "server")]
pub mod wire;
