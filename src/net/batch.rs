//! The wire format of the commands of one instance.
//!
//! Commands are most of the traffic between replicas. The type that prost generates for `Batch`
//! would copy every command for each receiver, and would compute the length of the commands once
//! for each enclosing message. This module writes the same bytes directly from the commands.

use prost::bytes::{Buf, BufMut, Bytes};
use prost::encoding::{
    DecodeContext, WireType, check_wire_type, decode_varint, encode_key, encode_varint,
    encoded_len_varint, key_len, message, skip_field,
};
use prost::{DecodeError, Message};

use crate::net::limits::BATCH_MAX;
use crate::net::operation;
use crate::net::wire;
use epaxos_protocol::command::{Client, Command};

/// The message `Batch` of `dispatch.proto`.
#[derive(Clone, Debug, PartialEq)]
pub enum Batch {
    /// An outgoing batch: its encoded bytes.
    Encoded(Bytes),
    /// An incoming batch, not validated yet.
    Decoded(Vec<wire::Command>),
}

impl Default for Batch {
    fn default() -> Self {
        Self::Decoded(Vec::new())
    }
}

/// Field number of the commands in `Batch`.
const COMMANDS: u32 = 1;

/// Field numbers of `Command`.
const IDENTITY: u32 = 1;
const ANONYMOUS_AT: u32 = 2;
const NUMBER: u32 = 3;
const OPERATION: u32 = 4;

impl Batch {
    /// Encodes `commands`.
    pub fn from_commands(commands: &[Command]) -> Self {
        Self::Encoded(encode_batch(commands, encoded_batch_len(commands)))
    }
}

/// Returns the encoded length of a batch, in bytes.
pub fn encoded_batch_len(commands: &[Command]) -> usize {
    let field = |command| {
        let len = command_len(command);
        key_len(COMMANDS) + encoded_len_varint(len as u64) + len
    };
    commands.iter().map(field).sum()
}

/// Encodes a batch of commands, which takes `len` bytes.
pub fn encode_batch(commands: &[Command], len: usize) -> Bytes {
    let mut bytes = Vec::with_capacity(len);
    append(commands, &mut bytes);
    bytes.into()
}

/// Appends the encoding of a batch to `bytes`.
pub fn append(commands: &[Command], bytes: &mut Vec<u8>) {
    for command in commands {
        encode_key(COMMANDS, WireType::LengthDelimited, bytes);
        encode_varint(command_len(command) as u64, bytes);
        encode_command(command, bytes);
    }
}

impl Message for Batch {
    fn encode_raw(&self, buffer: &mut impl BufMut) {
        match self {
            Self::Encoded(bytes) => buffer.put_slice(bytes),
            Self::Decoded(commands) => message::encode_repeated(COMMANDS, commands, buffer),
        }
    }

    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        buffer: &mut impl Buf,
        context: DecodeContext,
    ) -> Result<(), DecodeError> {
        match self {
            Self::Decoded(commands) if tag == COMMANDS => {
                if commands.is_empty() {
                    let room = buffer.remaining() / COMMAND_BYTES;
                    commands.reserve(room.min(BATCH_MAX));
                }
                check_wire_type(WireType::LengthDelimited, wire_type)?;
                check_count(commands.len())?;
                if let Some((command, len)) = read_short(buffer.chunk()) {
                    buffer.advance(len);
                    commands.push(command);
                    return Ok(());
                }
                message::merge_repeated(wire_type, commands, buffer, context)
            }
            _ => skip_field(wire_type, tag, buffer, context),
        }
    }

    fn encoded_len(&self) -> usize {
        match self {
            Self::Encoded(bytes) => bytes.len(),
            Self::Decoded(commands) => message::encoded_len_repeated(COMMANDS, commands),
        }
    }

    fn clear(&mut self) {
        *self = Self::default();
    }
}

/// The message `ProposeBatchRequest` of `replica.proto`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Proposals {
    /// The requests, not validated yet.
    pub proposals: Vec<wire::ProposeRequest>,
}

/// Field number of the proposals in `ProposeBatchRequest`.
const PROPOSALS: u32 = 1;

impl Message for Proposals {
    fn encode_raw(&self, buffer: &mut impl BufMut) {
        message::encode_repeated(PROPOSALS, &self.proposals, buffer);
    }

    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        buffer: &mut impl Buf,
        context: DecodeContext,
    ) -> Result<(), DecodeError> {
        if tag != PROPOSALS {
            return skip_field(wire_type, tag, buffer, context);
        }
        check_count(self.proposals.len())?;
        message::merge_repeated(wire_type, &mut self.proposals, buffer, context)
    }

    fn encoded_len(&self) -> usize {
        message::encoded_len_repeated(PROPOSALS, &self.proposals)
    }

    fn clear(&mut self) {
        self.proposals.clear();
    }
}

/// Returns an error if a batch already has too many commands to decode another one. An empty
/// command takes 2 bytes on the wire and about 100 bytes in memory, so an oversized batch must not
/// be decoded to its end. Decoding accepts one command above the limit, so that validation can
/// report the error of a batch.
fn check_count(commands: usize) -> Result<(), DecodeError> {
    if commands > BATCH_MAX {
        return Err(operation::decode_error("the batch has more than 1024 commands"));
    }
    Ok(())
}

/// Returns the encoded length of a command without its length prefix, in bytes.
fn command_len(command: &Command) -> usize {
    let client = match &command.request.client {
        Client::Named(name) => {
            key_len(IDENTITY) + encoded_len_varint(name.len() as u64) + name.len()
        }
        Client::Anonymous(replica) => key_len(ANONYMOUS_AT) + encoded_len_varint(replica.0.into()),
    };
    let number = match command.request.number {
        0 => 0,
        number => key_len(NUMBER) + encoded_len_varint(number),
    };
    let operation = operation::encoded_len(&command.operation);
    client + number + key_len(OPERATION) + encoded_len_varint(operation as u64) + operation
}

fn encode_command(command: &Command, buffer: &mut impl BufMut) {
    match &command.request.client {
        Client::Named(name) => {
            encode_key(IDENTITY, WireType::LengthDelimited, buffer);
            encode_varint(name.len() as u64, buffer);
            buffer.put_slice(name.as_bytes());
        }
        Client::Anonymous(replica) => {
            encode_key(ANONYMOUS_AT, WireType::Varint, buffer);
            encode_varint(replica.0.into(), buffer);
        }
    }
    if command.request.number != 0 {
        encode_key(NUMBER, WireType::Varint, buffer);
        encode_varint(command.request.number, buffer);
    }
    encode_key(OPERATION, WireType::LengthDelimited, buffer);
    encode_varint(operation::encoded_len(&command.operation) as u64, buffer);
    operation::encode(&command.operation, buffer);
}

/// Decodes a command of an anonymous client, and returns it with its encoded length. Returns `None`
/// for other clients, and for operations that [`operation::read_short`] does not support.
fn read_short(bytes: &[u8]) -> Option<(wire::Command, usize)> {
    let inside = operation::read_delimited(bytes)?;
    let (at, rest) = number(ANONYMOUS_AT, inside)?;
    let client = wire::command::Client::AnonymousAt(u32::try_from(at).ok()?);
    let (number, rest) = number(NUMBER, rest).unwrap_or((0, rest));
    let (key, rest) = rest.split_first()?;
    let (kind, parts) = operation::read_delimited(rest)?.split_first()?;
    let (operation, len) = operation::read_short(u32::from(kind >> 3), parts)?;
    let is_plain = u32::from(*key) == operation::delimited(OPERATION)
        && u32::from(*kind) == operation::delimited(u32::from(kind >> 3));
    // No bytes remain inside the operation or after it.
    let is_all = (len, parts.len() + 2) == (parts.len(), rest.len());
    let operation = Some(operation::WireOperation { kind: Some(operation) });
    let command = wire::Command { client: Some(client), number, operation };
    (is_plain && is_all).then_some((command, 1 + inside.len()))
}

/// Decodes a numeric field. Returns its value and the bytes after it.
fn number(tag: u32, bytes: &[u8]) -> Option<(u64, &[u8])> {
    let (key, mut rest) = bytes.split_first()?;
    let is_number = u32::from(*key) == tag << 3 | WireType::Varint as u32;
    Some((is_number.then(|| decode_varint(&mut rest).ok())??, rest))
}

/// Typical minimum length of an encoded command, in bytes. It determines the capacity that decoding
/// reserves for a batch.
const COMMAND_BYTES: usize = 32;

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::command::{Operation, RequestId};
    use epaxos_protocol::id::ReplicaId;
    use proptest::prelude::*;

    /// The types that prost generates from the same files.
    #[allow(dead_code, missing_docs, clippy::all, clippy::pedantic)]
    mod derived {
        tonic::include_proto!("epaxos.v1");
    }

    fn command() -> impl Strategy<Value = Command> {
        let client = prop_oneof![
            ".{1,200}".prop_map(|name| Client::Named(name.into())),
            (0..9u8).prop_map(|replica| Client::Anonymous(ReplicaId(replica))),
        ];
        let number = prop_oneof![Just(0), 0..300u64, any::<u64>()];
        let size = prop_oneof![0..20usize, 0..200usize];
        let value = size.prop_flat_map(|size| proptest::collection::vec(any::<u8>(), size));
        let operation = (0..3, ".{0,40}", value).prop_map(|(kind, key, value)| match kind {
            0 => Operation::Put(key.into(), value.into()),
            1 => Operation::Get(key.into()),
            _ => Operation::Delete(key.into()),
        });
        (client, number, operation).prop_map(|(client, number, operation)| Command {
            request: RequestId { client, number },
            operation,
        })
    }

    /// Returns almost valid batches: some bytes are changed, some are cut off.
    fn nearly() -> impl Strategy<Value = Vec<u8>> {
        let changes = proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..3);
        let commands = proptest::collection::vec(command(), 1..3);
        (commands, any::<prop::sample::Index>(), any::<bool>(), changes).prop_map(
            |(commands, cut, is_cut, changes)| {
                let mut bytes = Batch::from_commands(&commands).encode_to_vec();
                if is_cut {
                    bytes.truncate(cut.index(bytes.len()));
                }
                for (place, byte) in changes {
                    if !bytes.is_empty() {
                        let place = place.index(bytes.len());
                        bytes[place] = byte;
                    }
                }
                bytes
            },
        )
    }

    #[test]
    fn decoding_stops_at_too_many_commands() {
        let empty = |count| [u8::try_from(COMMANDS << 3 | 2).unwrap(), 0].repeat(count);
        let read = |count| {
            Batch::decode(&empty(count)[..]).map(|batch| match batch {
                Batch::Decoded(commands) => commands.len(),
                Batch::Encoded(_) => unreachable!("decoding returns no encoded batch"),
            })
        };
        assert_eq!(read(BATCH_MAX + 1), Ok(BATCH_MAX + 1));
        let too_many = "failed to decode Protobuf message: the batch has more than 1024 commands";
        assert_eq!(read(BATCH_MAX + 2).unwrap_err().to_string(), too_many);
        let proposals = Proposals::decode(&empty(8 << 20)[..]);
        assert_eq!(proposals.unwrap_err().to_string(), too_many);
        assert_eq!(Proposals::decode(&empty(3)[..]).unwrap().proposals.len(), 3);
    }

    proptest! {
        #[test]
        fn decoding_agrees_with_prost(bytes in nearly()) {
            let derived = derived::Batch::decode(&bytes[..]).ok();
            let derived = derived.map(|batch| batch.encode_to_vec());
            let read = Batch::decode(&bytes[..]).ok().map(|batch| batch.encode_to_vec());
            prop_assert_eq!(&read, &derived);
            // The same bytes in two chunks.
            let (front, back) = bytes.split_at(bytes.len() / 2);
            let pieces = Batch::decode(front.chain(back)).ok().map(|batch| batch.encode_to_vec());
            prop_assert_eq!(pieces, derived);
        }

        #[test]
        fn encoding_agrees_with_prost(
            commands in proptest::collection::vec(command(), 0..5),
        ) {
            let encoded = Batch::from_commands(&commands);
            let written = encoded.encode_to_vec();
            prop_assert_eq!(written.len(), encoded.encoded_len());
            let read = derived::Batch::decode(&written[..]).unwrap();
            prop_assert_eq!(&read.encode_to_vec(), &written);
            prop_assert_eq!(read.commands.len(), commands.len());
            let decoded = Batch::decode(&written[..]).unwrap();
            prop_assert_eq!(decoded.encoded_len(), written.len());
            prop_assert_eq!(decoded.encode_to_vec(), written);
        }
    }
}
