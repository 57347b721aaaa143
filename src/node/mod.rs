//! Live clusters: replicas on a tokio runtime that communicate over gRPC.
//!
//! ```text
//!   clients ──Propose──┐                         ┌──► link ──Dispatch──► R1
//!                      ├─► queue ─► event loop ──┼──► link ──Dispatch──► R2
//!   peers ──Dispatch───┘            with a node  └──► storage, subscribers
//! ```
//!
//! Every input of a replica goes through one queue to one event loop ([`driver`]). Only this loop
//! accesses the [node](epaxos_protocol::node) and its clock, so no locks are necessary. Outgoing
//! messages go through one queue and one writer task per peer. Read [`driver`] first, then
//! [`cluster`] and [`live`].

pub mod breakpoints;
mod change;
pub mod client;
pub mod clock;
pub mod cluster;
pub mod driver;
pub mod event_throttle;
mod launch;
mod linker;
pub mod live;
pub mod metrics;
pub mod monitor;
mod options;
#[cfg(feature = "otlp")]
pub mod otlp;
mod quota;
mod replica_handle;
pub mod standalone;
mod starved;
pub mod stats;
pub mod status;
mod storage_stats;
pub mod storage_thread;
mod storage_writer;
mod subscribers;
mod tasks;
mod transfer_log;
