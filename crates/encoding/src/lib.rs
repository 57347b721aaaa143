//! MessagePack, with the names of fields and variants.
//!
//! Serde generates megabytes of code for the state of a replica, in each package that encodes one. This package
//! generates it once, behind [`Encoded`], and the build profiles spend little time on optimizing it.

#![warn(unreachable_pub)]

use std::marker::PhantomData;

use serde::Serialize;
use serde::de::{DeserializeOwned, DeserializeSeed};

use epaxos_protocol::host::step::ShownState;
use epaxos_protocol::replica::StoredState;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::message::Envelope;

/// A large type whose encoding is compiled in this package.
pub trait Encoded: Sized {
    /// Like [`encode`].
    fn to_bytes(&self) -> Vec<u8>;

    /// Like [`try_decode`].
    fn from_bytes(bytes: &[u8]) -> Result<Self, String>;
}

// A generic or inlined function would be compiled by its caller.
macro_rules! encoded {
    ($($type:ty),*) => {
        $(impl Encoded for $type {
            #[inline(never)]
            fn to_bytes(&self) -> Vec<u8> {
                encode(self)
            }

            #[inline(never)]
            fn from_bytes(bytes: &[u8]) -> Result<Self, String> {
                try_decode(bytes)
            }
        })*
    };
}

encoded!(Envelope, ShownState, StoredState<Store>);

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

/// Like [`try_decode`], with a seed that reads the value.
pub fn decode_with<'a, S: DeserializeSeed<'a>>(
    seed: S,
    bytes: &'a [u8],
) -> Result<S::Value, String> {
    let mut decoder = rmp_serde::Deserializer::from_read_ref(bytes);
    decoder.set_max_depth(DEPTH_MAX);
    seed.deserialize(&mut decoder).map_err(|error| error.to_string())
}

/// How deep values may be nested. The decoder uses the stack for each level.
const DEPTH_MAX: usize = 64;
