//! Functions that several test binaries share.

#![allow(dead_code, reason = "each binary uses a part")]

pub mod documents;
pub mod process_cluster;
pub mod processes;
pub mod terminal;

/// The code that a client in any language would generate from the same files.
pub mod wire {
    #![allow(missing_docs, clippy::all, clippy::pedantic)]
    tonic::include_proto!("epaxos.v1");
}
