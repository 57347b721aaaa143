//! The encoding of events and of the states of replicas, for other processes and for recordings.
//!
//! A value is MessagePack, with the names of its fields and variants. A replica is encoded as its
//! [image](epaxos_protocol::image). `docs/reference/formats.md` describes the encoding.

pub use epaxos_encoding::{decode, encode, try_decode};

/// The version of the encoding. A new field with a default, or a new variant, does not change it.
pub const FORMAT: &str = "2";
