//! gRPC between replicas, and from clients to replicas. This module converts wire messages to the
//! types of the protocol and back. The generated types never leave it.
//!
//! Each replica connects to every other replica and sends only on the streams that it opened
//! (`link`). Messages that arrive on the streams of other replicas, and requests of clients, go
//! to the replica's single input queue ([`server`]). This module makes no protocol decisions.

pub mod client;
mod codec;
pub mod formats;
mod limited_list;
pub mod listen;
pub(crate) mod monitor;
pub mod peers;
pub mod reserved_port;
pub mod server;
pub mod service;

/// The code that `build.rs` generates from `proto/`.
mod wire {
    #![allow(dead_code, missing_docs, unreachable_pub, clippy::all, clippy::pedantic)]

    pub(super) use crate::net::limited_list::LimitedTransaction as Transaction;

    include!("../../generated/epaxos.v1.rs");

    /// The descriptors of the same files, for the gRPC reflection service.
    pub(crate) const FILES: &[u8] = include_bytes!("../../generated/epaxos.v1.bin");
}
