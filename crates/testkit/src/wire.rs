//! The code that a client in any language would generate from `proto/`.

#![allow(clippy::all, clippy::pedantic, reason = "generated")]

include!("../../server/generated/plain/epaxos.v1.rs");
