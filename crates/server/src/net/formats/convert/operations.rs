//! Converts operations and their outcomes.

use std::sync::Arc;

use prost::bytes::Bytes;

use crate::net::formats::invalid_message::{InvalidMessage, present};
use crate::net::formats::limits::{BATCH_BYTES_MAX, KEY_MAX, VALUE_MAX};
use crate::net::wire;
use crate::net::wire::operation::Kind;
use crate::net::wire::propose_response::Outcome as WireOutcome;
use epaxos_protocol::terms::command::{
    Condition, Key, Listing, Operation, Outcome, PAGE_KEYS_MAX, Page, Transaction,
    TransactionResult, Value,
};

/// A decoded operation. The lengths of its keys and values are not validated yet.
pub(crate) type Unchecked = Result<Operation, InvalidMessage>;

/// Decodes an operation.
pub(crate) fn read_operation(operation: Option<wire::Operation>) -> Unchecked {
    Ok(match present(operation.and_then(|operation| operation.kind), "operation")? {
        Kind::Put(wire::Put { key, value }) => Operation::Put(key.into(), value[..].into()),
        Kind::Get(wire::Get { key }) => Operation::Get(key.into()),
        Kind::Delete(wire::Delete { key }) => Operation::Delete(key.into()),
        Kind::Transaction(transaction) => Transaction::try_from(transaction)?.into(),
        Kind::List(list) => Listing::from(list).into(),
    })
}

/// Validates the lengths of all keys and values.
#[inline]
pub(super) fn check_operation(operation: &Operation) -> Result<(), InvalidMessage> {
    match operation {
        Operation::Put(key, value) => check_key(key).and(check_value(value)),
        Operation::Get(key) | Operation::Delete(key) => check_key(key),
        Operation::Transaction(transaction) => {
            check_transaction(transaction).and(check_bytes([operation].into_iter()))
        }
        Operation::Sweep(_) => Ok(()),
        Operation::List(listing) => match listing.prefix.len() {
            0..=KEY_MAX => listing.after.as_deref().map_or(Ok(()), check_key),
            length => Err(InvalidMessage::KeyLength(length)),
        },
    }
}

pub(crate) fn check_bytes<'a>(
    operations: impl Iterator<Item = &'a Operation>,
) -> Result<(), InvalidMessage> {
    let bytes = operations.map(Operation::size).sum();
    if bytes > BATCH_BYTES_MAX { Err(InvalidMessage::BatchBytes(bytes)) } else { Ok(()) }
}

pub(super) fn check_key(key: &str) -> Result<(), InvalidMessage> {
    match key.len() {
        0 => Err(InvalidMessage::EmptyKey),
        1..=KEY_MAX => Ok(()),
        length => Err(InvalidMessage::KeyLength(length)),
    }
}

pub(super) fn check_value(value: &[u8]) -> Result<(), InvalidMessage> {
    if value.len() > VALUE_MAX { Err(InvalidMessage::ValueLength(value.len())) } else { Ok(()) }
}

fn check_transaction(transaction: &Transaction) -> Result<(), InvalidMessage> {
    for Condition { key, value, .. } in transaction.conditions() {
        check_key(key).and(check_value(value.as_deref().unwrap_or_default()))?;
    }
    transaction.operations().try_for_each(check_operation)
}

impl From<&Operation> for wire::Operation {
    fn from(operation: &Operation) -> Self {
        let kind = match operation {
            Operation::Put(key, value) => {
                Kind::Put(wire::Put { key: key.to_string(), value: Bytes::copy_from_slice(value) })
            }
            Operation::Get(key) => Kind::Get(wire::Get { key: key.to_string() }),
            Operation::Delete(key) => Kind::Delete(wire::Delete { key: key.to_string() }),
            Operation::Transaction(transaction) => Kind::Transaction((&**transaction).into()),
            Operation::List(listing) => Kind::List((&**listing).into()),
            Operation::Sweep(sweep) => return Self::from(&sweep.to_stored()),
        };
        Self { kind: Some(kind) }
    }
}

impl TryFrom<wire::Transaction> for Transaction {
    type Error = InvalidMessage;

    fn try_from(transaction: wire::Transaction) -> Result<Self, InvalidMessage> {
        let wire::Transaction { conditions, success, failure } = transaction;
        let condition = |wire::Condition { key, value, differs }| Condition {
            key: key.into(),
            value: value.map(Value::from),
            is_equal: !differs,
        };
        let branch = |operations: Vec<_>| -> Result<_, _> {
            operations.into_iter().map(Some).map(read_operation).collect()
        };
        let conditions = conditions.into_iter().map(condition).collect();
        Ok(Self::new(conditions, branch(success)?, branch(failure)?)?)
    }
}

impl From<&Transaction> for wire::Transaction {
    fn from(transaction: &Transaction) -> Self {
        let condition = |Condition { key, value, is_equal }: &Condition| wire::Condition {
            key: key.to_string(),
            value: value.as_deref().map(<[u8]>::to_vec),
            differs: !is_equal,
        };
        let branch = |succeeded| transaction.branch(succeeded).iter().map(Into::into).collect();
        let conditions = transaction.conditions().iter().map(condition).collect();
        Self { conditions, success: branch(true), failure: branch(false) }
    }
}

impl From<wire::List> for Listing {
    fn from(wire::List { prefix, after, limit }: wire::List) -> Self {
        let limit = if limit == 0 { PAGE_KEYS_MAX } else { PAGE_KEYS_MAX.min(limit as usize) };
        Self { prefix: prefix.into(), after: (!after.is_empty()).then(|| after.into()), limit }
    }
}

impl From<&Listing> for wire::List {
    fn from(Listing { prefix, after, limit }: &Listing) -> Self {
        let after = after.as_deref().unwrap_or_default().to_owned();
        Self { prefix: prefix.to_string(), after, limit: (*limit).max(1).try_into().unwrap_or(0) }
    }
}

impl From<&TransactionResult> for wire::TransactionResult {
    fn from(TransactionResult { succeeded, reads }: &TransactionResult) -> Self {
        let read = |(key, outcome): &(Key, Outcome)| wire::Read {
            key: key.to_string(),
            value: outcome.value().map(|value| value.to_vec()),
            omitted: *outcome == Outcome::Unknown,
        };
        Self { succeeded: *succeeded, reads: reads.iter().map(read).collect() }
    }
}

impl From<wire::TransactionResult> for TransactionResult {
    fn from(wire::TransactionResult { succeeded, reads }: wire::TransactionResult) -> Self {
        let read = |wire::Read { key, value, omitted }| match value {
            Some(value) => (key.into(), Outcome::Found(value.into())),
            None => (key.into(), if omitted { Outcome::Unknown } else { Outcome::NotFound }),
        };
        Self { succeeded, reads: reads.into_iter().map(read).collect() }
    }
}

impl From<&Page> for wire::Page {
    fn from(Page { entries, has_more }: &Page) -> Self {
        let entry = |(key, value): &(Key, Value)| wire::Entry {
            key: key.to_string(),
            value: value.to_vec(),
        };
        Self { entries: entries.iter().map(entry).collect(), more: *has_more }
    }
}

impl From<wire::Page> for Page {
    fn from(wire::Page { entries, more }: wire::Page) -> Self {
        let entry = |wire::Entry { key, value }| (key.into(), value.into());
        Self { entries: entries.into_iter().map(entry).collect(), has_more: more }
    }
}

impl From<Outcome> for WireOutcome {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Written => Self::Written(wire::Written {}),
            Outcome::Found(value) => Self::Found(value.to_vec()),
            Outcome::NotFound => Self::NotFound(wire::NotFound {}),
            Outcome::Unknown => Self::Unknown(wire::Unknown {}),
            Outcome::Transacted(result) => Self::Transacted((&*result).into()),
            Outcome::Listed(page) => Self::Page((&*page).into()),
        }
    }
}

impl From<WireOutcome> for Outcome {
    fn from(outcome: WireOutcome) -> Self {
        match outcome {
            WireOutcome::Written(wire::Written {}) => Self::Written,
            WireOutcome::Found(value) => Self::Found(value.into()),
            WireOutcome::NotFound(wire::NotFound {}) => Self::NotFound,
            WireOutcome::Unknown(wire::Unknown {}) => Self::Unknown,
            WireOutcome::Transacted(result) => Self::Transacted(Arc::new(result.into())),
            WireOutcome::Page(page) => Self::Listed(Arc::new(page.into())),
        }
    }
}
