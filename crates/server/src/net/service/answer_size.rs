//! Checks whether a client can receive the answers to a batch, before the replica proposes it.
//!
//! A gRPC client rejects messages above its own limit, which the server does not know; the default
//! is 4 MiB. The answers to a batch are one message, and the length of the values that its gets
//! return is unknown in advance. If the replica proposed the batch anyway, the writes would take
//! effect, but the client would only see an error about its own limit.

use tonic::metadata::MetadataMap;

use crate::net::formats::limits::VALUE_MAX;
use crate::net::wire;
use crate::net::wire::operation::Kind;
use epaxos_protocol::terms::command::{ANSWER_BYTES_MAX, PAGE_KEYS_MAX};

/// Metadata key: the size of the largest message that the client receives, in bytes. If it is
/// absent, the size is [`DEFAULT`].
pub(crate) const KEY: &str = "epaxos-answer-max";

/// Default size limit of gRPC clients for one message, in bytes.
const DEFAULT: usize = 4 << 20;

/// Bytes of an answer besides the identity of the client and the value: tags, lengths and a number.
pub(crate) const FRAME: usize = 32;

/// Why a replica does not propose a batch.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TooLarge {
    /// The answers may exceed the client's limit.
    #[error(
        "the answers to a batch with {gets} gets may take {bytes} bytes, but the client receives \
         at most {limit}; read fewer keys at once, or raise the limit of the client and send it \
         in the metadata, as {KEY}"
    )]
    Answers {
        /// Number of gets in the batch. A list, or a transaction with gets, counts as one.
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
pub(crate) fn check(
    metadata: &MetadataMap,
    proposals: &[wire::ProposeRequest],
) -> Result<(), TooLarge> {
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
    let reads = proposals.iter().filter_map(|request| read_max(request.operation.as_ref()?));
    let (gets, read) = (reads.clone().count(), reads.sum::<usize>());
    let own: usize = proposals.iter().map(|request| FRAME + request.identity.len()).sum();
    let bytes = own + read;
    if bytes > limit { Err(TooLarge::Answers { gets, bytes, limit }) } else { Ok(()) }
}

/// Returns the most bytes that an operation adds to its answer. `None` if it returns no value.
fn read_max(operation: &wire::Operation) -> Option<usize> {
    let branch_max = |operations: &[wire::Operation]| {
        let keys = operations.iter().filter_map(|operation| match &operation.kind {
            Some(Kind::Get(get)) => Some(ENTRY_FRAME + get.key.len()),
            _ => None,
        });
        let values = keys.clone().count() * VALUE_MAX;
        (values > 0).then(|| values.min(ANSWER_BYTES_MAX) + keys.sum::<usize>())
    };
    match operation.kind.as_ref()? {
        Kind::Put(_) | Kind::Delete(_) => None,
        Kind::Get(_) => Some(VALUE_MAX),
        Kind::Transaction(it) => branch_max(&it.success).max(branch_max(&it.failure)),
        Kind::List(_) => Some(ANSWER_BYTES_MAX + PAGE_KEYS_MAX * ENTRY_FRAME),
    }
}

/// Bytes of the tags and lengths of one key and its value in an answer.
const ENTRY_FRAME: usize = 16;

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;
    use epaxos_protocol::store::kv::Store;
    use epaxos_protocol::terms::command::{Listing, Operation, StateMachine, Transaction};

    #[test]
    fn the_largest_answers_stay_within_their_estimate_and_fit_a_client() {
        for length in [2090, VALUE_MAX] {
            let keys: Vec<_> =
                (0..1000.min((4 << 20) / length)).map(|it| format!("{it:04}")).collect();
            let contents = keys.iter().map(|key| (key.into(), vec![0; length].into()));
            let mut store = Store::from_contents(contents.collect());
            let gets = keys.iter().take(128).map(|key| Operation::get(key)).collect();
            let transaction = Transaction::new(Vec::new(), gets, Vec::new()).unwrap();
            for operation in [Operation::from(transaction), Listing::of("").into()] {
                let outcome = Some(store.apply(&operation).into());
                let answer = wire::ProposeResponse { outcome, ..Default::default() };
                let operation = wire::Operation::from(&operation);
                assert!(answer.encoded_len() <= FRAME + read_max(&operation).unwrap());
                let request =
                    wire::ProposeRequest { operation: Some(operation), ..Default::default() };
                let fits =
                    |count| check(&MetadataMap::new(), &vec![request.clone(); count]).is_ok();
                assert!(fits(1) && !fits(2));
            }
        }
    }
}
