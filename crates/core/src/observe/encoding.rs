//! The encoding of events and of the states of replicas, for other processes and for recordings.
//!
//! A value is MessagePack, with the names of its fields and variants. A replica is encoded as its
//! [image](epaxos_protocol::image). `docs/recording.md` describes the encoding, and `docs/stability.md`
//! says how it may change.

use std::marker::PhantomData;

use serde::Serialize;
use serde::de::{DeserializeOwned, DeserializeSeed};

/// The version of the encoding. A new field with a default, or a new variant, does not change it.
pub const FORMAT: &str = "2";

/// Encodes a value.
pub fn encode(value: &impl Serialize) -> Vec<u8> {
    rmp_serde::to_vec_named(value).expect("a value in memory has an encoding")
}

/// Decodes a value. Returns `None` if the bytes do not begin with a valid one.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    try_decode(bytes).ok()
}

/// Like [`decode`], with the reason for a failure.
pub fn try_decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    decode_with(PhantomData, bytes)
}

pub(crate) fn decode_with<'a, S: DeserializeSeed<'a>>(
    seed: S,
    bytes: &'a [u8],
) -> Result<S::Value, String> {
    let mut decoder = rmp_serde::Deserializer::from_read_ref(bytes);
    decoder.set_max_depth(DEPTH_MAX);
    seed.deserialize(&mut decoder).map_err(|error| error.to_string())
}

/// How deep values may be nested. The decoder uses the stack for each level.
const DEPTH_MAX: usize = 64;
