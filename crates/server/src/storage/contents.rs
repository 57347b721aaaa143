//! Converts the contents of a key-value store to the messages of the storage format, and back.

use crate::net::formats::stored::{decode_value, decode_writes, encode_value, encode_writes};
use crate::storage::invalid_part::InvalidPart;
use crate::storage::v1;
use epaxos_protocol::state::journal::StoredContents;
use epaxos_protocol::state::validity::COUNT_MAX;
use epaxos_protocol::terms::command::{Key, Value};
use epaxos_protocol::terms::stored_writes::StoredWrites;

/// Converts the contents of a store.
pub(crate) fn to_contents(contents: &StoredContents) -> v1::StoreContents {
    let StoredContents { executed, values, writes } = contents;
    v1::StoreContents {
        executed: *executed,
        values: values.iter().map(|(key, value)| encode_value(key, value)).collect(),
        writes: writes.iter().cloned().map(encode_writes).collect(),
    }
}

/// Converts the contents of a store back.
pub(crate) fn from_contents(stored: &v1::StoreContents) -> Result<StoredContents, InvalidPart> {
    let v1::StoreContents { executed, values, writes } = stored;
    Ok(StoredContents {
        executed: from_count(*executed)?,
        values: from_values(values)?,
        writes: from_writes(writes)?,
    })
}

/// Checks a slot, or a number of instances.
pub(super) fn from_count(stored: u64) -> Result<u64, InvalidPart> {
    if stored < COUNT_MAX { Ok(stored) } else { Err(InvalidPart("a number of instances")) }
}

/// Converts keys and their values back.
pub(crate) fn from_values(stored: &[Vec<u8>]) -> Result<Vec<(Key, Value)>, InvalidPart> {
    let values = stored.iter().map(|value| decode_value(value).ok_or(InvalidPart("a value")));
    values.collect()
}

/// Converts the writes of keys back.
pub(crate) fn from_writes(stored: &[Vec<u8>]) -> Result<Vec<StoredWrites>, InvalidPart> {
    let invalid = InvalidPart("the record of the writes of a key");
    stored.iter().map(|writes| decode_writes(writes).ok_or(invalid)).collect()
}
