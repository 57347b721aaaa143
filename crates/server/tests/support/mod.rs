//! The functions that these tests share with those of the program.

#![allow(dead_code, reason = "each binary uses a part")]

/// The code that a client in any language would generate from `proto/`.
pub mod wire {
    #![allow(missing_docs, clippy::all, clippy::pedantic)]
    include!("../../generated/plain/epaxos.v1.rs");
}
