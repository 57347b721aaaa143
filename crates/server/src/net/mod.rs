//! gRPC between replicas, and from clients to replicas. This module converts wire messages to the
//! types of the protocol and back. The generated types never leave it.
//!
//! Each replica connects to every other replica and sends only on the streams that it opened
//! (`link`). Messages that arrive on the streams of other replicas, and requests of clients, go
//! to the replica's single input queue ([`server`]). This module makes no protocol decisions.

mod access;
mod answer_size;
pub mod backup;
pub mod backup_file;
pub(crate) mod batching;
pub mod bounds;
mod bulk;
mod busy;
pub mod bytes;
pub(crate) mod claims;
pub mod client;
mod codec;
mod conformance;
pub mod convert;
mod deadline;
pub mod diagnostics;
pub mod echo;
mod flag;
mod framing;
pub mod handshake;
pub mod health;
mod heartbeat;
pub(crate) mod http;
mod invalid_message;
mod limited_list;
pub mod limits;
pub(crate) mod link;
pub mod list_all;
pub mod listen;
pub mod liveness;
pub mod members;
pub(crate) mod monitor;
pub(crate) mod next_number;
mod own_process;
pub(crate) mod pulse;
pub(crate) mod reachability;
pub mod reserved_port;
pub mod server;
pub(crate) mod stored;
pub(crate) mod throttle;
mod tls;
pub(crate) mod trouble;

/// The code that `build.rs` generates from `proto/`.
mod wire {
    #![allow(dead_code, missing_docs, unreachable_pub, clippy::all, clippy::pedantic)]

    pub(super) use crate::net::limited_list::LimitedTransaction as Transaction;

    include!("../../generated/epaxos.v1.rs");

    /// The descriptors of the same files, for the gRPC reflection service.
    pub(crate) const FILES: &[u8] = include_bytes!("../../generated/epaxos.v1.bin");
}
