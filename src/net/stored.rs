//! Commands and the contents of a store as bytes, for the [storage](crate::storage). The formats are
//! those of the messages `Batch`, `KeyValue` and `KeyWrites`, in which replicas send them, so that each
//! has one encoding.

use std::sync::Arc;

use prost::Message;
use prost::bytes::Bytes;

use crate::net::convert::MessageCodec;
use crate::net::convert::commands::encode_batch;
use crate::net::convert::snapshot::{key_value, key_writes};
use crate::net::wire;
use epaxos_protocol::command::{Command, Key, Value};
use epaxos_protocol::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::stored_writes::StoredWrites;

/// Encodes the commands of an instance.
pub fn encode_commands(commands: &[Command]) -> Bytes {
    encode_batch(commands)
}

/// Decodes commands. Returns `None` if they are invalid.
pub fn decode_commands(bytes: &[u8]) -> Option<Arc<[Command]>> {
    let codec = MessageCodec { me: ReplicaId(0), replicas: REPLICAS_MAX };
    codec.batch(bytes).ok().map(Arc::from)
}

/// Encodes a key and its value.
pub fn encode_value(key: &Key, value: &Value) -> Vec<u8> {
    wire::KeyValue::from((key, value)).encode_to_vec()
}

/// Decodes a key and its value. Returns `None` if they are invalid.
pub fn decode_value(bytes: &[u8]) -> Option<(Key, Value)> {
    key_value(wire::KeyValue::decode(bytes).ok()?).ok()
}

/// Encodes the writes of a key by named clients.
pub fn encode_writes(writes: StoredWrites) -> Vec<u8> {
    wire::KeyWrites::from(writes).encode_to_vec()
}

/// Decodes the writes of a key. Returns `None` if they are invalid.
pub fn decode_writes(bytes: &[u8]) -> Option<StoredWrites> {
    key_writes(wire::KeyWrites::decode(bytes).ok()?).ok()
}
