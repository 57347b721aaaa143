//! Checks whether a client can receive the answers to a batch, before the replica proposes it.
//!
//! A gRPC client rejects messages above its own limit, which the server does not know; the default
//! is 4 MiB. The answers to a batch are one message, and the length of the values that its gets
//! return is unknown in advance. If the replica proposed the batch anyway, the writes would take
//! effect, but the client would only see an error about its own limit.

use tonic::metadata::MetadataMap;

use crate::net::limits::VALUE_MAX;
use crate::net::wire;

/// Metadata key: the size of the largest message that the client receives, in bytes. If it is
/// absent, the size is [`DEFAULT`].
pub const KEY: &str = "epaxos-answer-max";

/// Default size limit of gRPC clients for one message, in bytes.
pub const DEFAULT: usize = 4 << 20;

/// Bytes of an answer besides the identity of the client and the value: tags, lengths and a number.
pub const FRAME: usize = 32;

/// Why a replica does not propose a batch.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TooLarge {
    /// The answers may exceed the client's limit.
    #[error(
        "the answers to a batch with {gets} gets may take {bytes} bytes, but the client receives \
         at most {limit}; read fewer keys at once, or raise the limit of the client and send it \
         in the metadata, as {KEY}"
    )]
    Answers {
        /// Number of gets in the batch.
        gets: usize,
        /// Maximum size of the answers, in bytes.
        bytes: usize,
        /// The client's limit, in bytes.
        limit: usize,
    },
    /// The limit in the metadata is not a number.
    #[error("{KEY} is {0:?}, not a number of bytes")]
    Limit(String),
}

/// Returns an error if the answers to a batch may be larger than the client's limit.
pub fn check(metadata: &MetadataMap, proposals: &[wire::ProposeRequest]) -> Result<(), TooLarge> {
    let limit = match metadata.get(KEY) {
        None => DEFAULT,
        Some(value) => {
            let number = value.to_str().ok().and_then(|text| text.parse().ok());
            number.ok_or_else(|| {
                let text = String::from_utf8_lossy(value.as_encoded_bytes());
                TooLarge::Limit(text.chars().take(64).collect())
            })?
        }
    };
    let is_get = |request: &&wire::ProposeRequest| {
        let kind = request.operation.as_ref().and_then(|operation| operation.kind.as_ref());
        matches!(kind, Some(wire::operation::Kind::Get(_)))
    };
    let gets = proposals.iter().filter(is_get).count();
    let own: usize = proposals.iter().map(|request| FRAME + request.identity.len()).sum();
    let bytes = own + gets * VALUE_MAX;
    if bytes > limit { Err(TooLarge::Answers { gets, bytes, limit }) } else { Ok(()) }
}
