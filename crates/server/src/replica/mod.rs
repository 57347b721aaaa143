//! One replica on a tokio runtime, which communicates over gRPC.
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
//! [`standalone`].

mod backpressure;
pub(crate) mod breakpoints;
pub(crate) mod clock;
pub mod driver;
pub mod event_throttle;
pub(crate) mod handle;
pub(crate) mod launch;
mod links;
mod locator;
mod membership_change;
mod memory;
mod metrics;
pub(crate) mod options;
#[cfg(feature = "otlp")]
pub mod otlp;
mod peer_health;
mod quota;
mod send_window;
pub(crate) mod sessions;
pub mod standalone;
pub mod stats;
pub mod status;
mod storage_stats;
pub mod storage_thread;
mod storage_writer;
mod subscribers;
pub(crate) mod tasks;
mod transfer_log;

pub use self::sessions::packing::{pack_events, unpack_events};
