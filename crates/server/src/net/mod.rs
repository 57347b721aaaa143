//! gRPC between replicas, and from clients to replicas. This module converts wire messages to the
//! types of the protocol and back. The generated types never leave it.
//!
//! Each replica connects to every other replica and sends only on the streams that it opened
//! (`link`). Messages that arrive on the streams of other replicas, and requests of clients, go
//! to the replica's single input queue ([`server`]). This module makes no protocol decisions.

pub mod client; // A client's connection to one replica
mod codec; // The gRPC codec
pub mod formats; // The encodings of messages, stored commands and backups
mod limited_list; // Stops decoding a batch that has too many commands, and a transaction that has too many parts
pub mod listen; // The addresses at which a process accepts connections
pub(crate) mod monitor; // Sessions of monitors in other processes: the Monitor service, and its client
pub mod peers; // The streams between replicas, and whether they work
pub mod reserved_port; // Reserves a loopback port for a server that starts later, perhaps in another process
pub mod server; // The gRPC services of a replica
pub mod service; // Access control, limits, deadlines and health of the gRPC services

/// The code that `build.rs` generates from `proto/`.
mod wire {
    #![allow(dead_code, missing_docs, unreachable_pub, clippy::all, clippy::pedantic)]

    pub(super) use crate::net::limited_list::LimitedTransaction as Transaction;

    include!("../../generated/epaxos.v1.rs");

    /// The descriptors of the same files, for the gRPC reflection service.
    pub(crate) const FILES: &[u8] = include_bytes!("../../generated/epaxos.v1.bin");
}
