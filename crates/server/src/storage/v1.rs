//! The messages of the storage format, generated from `proto/epaxos/storage/v1/storage.proto`.

#![allow(clippy::pedantic, missing_docs, unreachable_pub, reason = "generated code")]

include!("../../generated/epaxos.storage.v1.rs");
