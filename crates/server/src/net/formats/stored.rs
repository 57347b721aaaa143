//! Commands, members and the contents of a store as bytes, for the [storage](crate::storage). The formats are
//! those of the messages `Batch`, `Membership`, `KeyValue` and `KeyWrites`, in which replicas send them, so that each
//! has one encoding.

use std::sync::Arc;

use prost::Message;
use prost::bytes::Bytes;

use crate::net::formats::convert::MessageCodec;
use crate::net::formats::convert::commands::encode_batch;
use crate::net::formats::convert::snapshot::{key_value, key_writes};
use crate::net::wire;
use epaxos_protocol::terms::command::{Command, Key, Value};
use epaxos_protocol::terms::epoch::Membership;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::stored_writes::StoredWrites;

/// Encodes the commands of an instance.
pub(crate) fn encode_commands(commands: &[Command]) -> Bytes {
    encode_batch(commands)
}

/// Decodes commands. Returns `None` if they are invalid.
pub(crate) fn decode_commands(bytes: &[u8]) -> Option<Arc<[Command]>> {
    let codec = MessageCodec { me: ReplicaId(0), replicas: REPLICAS_MAX };
    codec.batch(bytes).ok().map(Arc::from)
}

/// Encodes a key and its value.
pub(crate) fn encode_value(key: &Key, value: &Value) -> Vec<u8> {
    wire::KeyValue::from((key, value)).encode_to_vec()
}

/// Decodes a key and its value. Returns `None` if they are invalid.
pub(crate) fn decode_value(bytes: &[u8]) -> Option<(Key, Value)> {
    key_value(wire::KeyValue::decode(bytes).ok()?).ok()
}

/// Encodes the writes of a key by named clients.
pub(crate) fn encode_writes(writes: StoredWrites) -> Vec<u8> {
    wire::KeyWrites::from(writes).encode_to_vec()
}

/// Decodes the writes of a key. Returns `None` if they are invalid.
pub(crate) fn decode_writes(bytes: &[u8]) -> Option<StoredWrites> {
    key_writes(wire::KeyWrites::decode(bytes).ok()?).ok()
}

/// Encodes what a replica stores about the members.
pub(crate) fn encode_membership(membership: &Membership) -> Vec<u8> {
    wire::Membership::from(membership).encode_to_vec()
}

/// Decodes what a replica stores about the members. Returns `None` if a part is invalid.
pub(crate) fn decode_membership(bytes: &[u8]) -> Option<Membership> {
    wire::Membership::decode(bytes).ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use epaxos_protocol::terms::command::{
        Operation, Outcome, RequestId, Sweep, TransactionResult,
    };
    use epaxos_protocol::terms::stored_writes::{ClientNumbers, RecentWrite};

    use super::*;

    #[test]
    fn only_a_sweep_has_the_empty_key() {
        let passes = |it: Command| {
            decode_commands(&encode_commands(std::slice::from_ref(&it))) == Some([it].into())
        };
        let sweep = Command::sweep(ReplicaId(1), 7, Sweep::Ordinary);
        assert!(passes(sweep.clone()) && passes(Command::sweep(ReplicaId(1), 7, Sweep::Forced)));
        assert!(passes(Command::sweep(ReplicaId(1), 7, Sweep::Compaction(2))));
        assert!(!passes(Command { request: RequestId::named("ann", 7), ..sweep.clone() }));
        assert!(!passes(Command { operation: Operation::get(""), ..sweep.clone() }));
        assert!(!passes(Command { operation: Operation::put("", "1"), ..sweep }));
    }

    #[test]
    fn transactions_and_lists_keep_their_form() {
        let lines = [
            "cas x 1 2",
            "cas --absent x ",
            "cas --delete x ",
            "txn if a != 1 and b exists and c absent then put a 2 and get b else del c and get a",
            "list",
            "list jobs/ after jobs/7 limit 3",
            "put x 1",
        ];
        let commands = lines.map(|line| Command {
            request: RequestId::named("ann", 7),
            operation: Operation::from_words(&line.split(' ').collect::<Vec<_>>()).unwrap(),
        });
        assert_eq!(decode_commands(&encode_commands(&commands)), Some(commands.into()));
    }

    #[test]
    fn a_record_keeps_the_results_of_transactions() {
        let outcomes = [Outcome::Found(b"".into()), Outcome::NotFound, Outcome::Unknown];
        let reads = outcomes.map(|outcome| ("y".into(), outcome)).to_vec();
        let write = |(number, succeeded, reads)| {
            let result = Some(Arc::new(TransactionResult { succeeded, reads }));
            RecentWrite { client: "ann".into(), number, digest: 1, result }
        };
        let recent = [(1, false, Vec::new()), (2, true, reads)].map(write).to_vec();
        let writes = StoredWrites { key: "x".into(), recent, ..StoredWrites::default() };
        assert_eq!(decode_writes(&encode_writes(writes.clone())), Some(writes));
    }

    #[test]
    fn only_swept_numbers_have_the_empty_key() {
        let passes = |it: StoredWrites| decode_writes(&encode_writes(it.clone())) == Some(it);
        let older = vec![ClientNumbers { client: "ann".into(), ranges: vec![(1, 5)], since: 5 }];
        let swept = StoredWrites { older, count: 5, ..StoredWrites::default() };
        let recent =
            vec![RecentWrite { client: "ann".into(), number: 6, digest: 0, result: None }; 2];
        assert!(passes(swept.clone()));
        assert!(passes(StoredWrites { key: "x".into(), recent: recent.clone(), ..swept.clone() }));
        assert!(!passes(StoredWrites { recent, ..swept }));
        assert!(!passes(StoredWrites::default()));
    }
}
