//! Encodes and decodes batches, and decodes the requests on a stream.
//!
//! The generated types allocate for each key and each value. This module writes the same bytes
//! directly from the commands, and reads them directly if they have the usual form: known fields, each
//! at most once and in order. It leaves all other bytes, and all errors, to the generated types.
//! With 5,000 commands in flight, this gains 17 % in throughput.

use prost::bytes::Bytes;
use prost::{DecodeError, Message as _, decode_length_delimiter};

use crate::net::formats::convert::operations;
use crate::net::formats::convert::operations::Unchecked;
use crate::net::formats::invalid_message::InvalidMessage;
use crate::net::formats::limits::BATCH_MAX;
use crate::net::limited_list::LimitedList;
use crate::net::wire;
use crate::net::wire::command::Client as WireClient;
use epaxos_protocol::terms::command::{Client, Command, Operation, RequestId};

/// Encodes commands as the message `Batch`.
pub(crate) fn encode_batch(commands: &[Command]) -> Bytes {
    let room = commands.iter().map(|command| COMMAND_BYTES + command.operation.size()).sum();
    let mut bytes = Vec::with_capacity(room);
    for command in commands {
        write_command(command, &mut bytes);
    }
    bytes.into()
}

/// Makes a valid command from its client, its number and its operation.
pub(crate) trait Validate:
    Fn(Option<WireClient>, u64, Unchecked) -> Result<Command, InvalidMessage> + Copy
{
}

impl<F> Validate for F where
    F: Fn(Option<WireClient>, u64, Unchecked) -> Result<Command, InvalidMessage> + Copy
{
}

/// Returns an error if a batch cannot have this number of commands.
pub(crate) fn check_count(commands: usize) -> Result<(), InvalidMessage> {
    match commands {
        0 => Err(InvalidMessage::EmptyBatch),
        1..=BATCH_MAX => Ok(()),
        _ => Err(InvalidMessage::BatchLength(commands)),
    }
}

/// Decodes the message `Batch`.
pub(crate) fn decode_batch(
    validate: impl Validate,
    bytes: &[u8],
) -> Result<Vec<Command>, InvalidMessage> {
    read_batch(validate, bytes).map_or_else(|| decode_any_batch(validate, bytes), Ok)
}

/// The identity, the number and the operation of a request, not validated yet.
pub(crate) type RequestParts = (String, Option<u64>, Unchecked);

/// Decodes the message `ProposeRequest`.
#[inline]
pub(crate) fn decode_request(bytes: &[u8]) -> Result<RequestParts, DecodeError> {
    read_request(bytes).map_or_else(|| decode_any_request(bytes), Ok)
}

fn decode_any_batch(validate: impl Validate, bytes: &[u8]) -> Result<Vec<Command>, InvalidMessage> {
    let LimitedList(commands) =
        LimitedList::decode(bytes).map_err(InvalidMessage::MalformedBatch)?;
    check_count(commands.len())?;
    let convert = |wire::Command { client, number, operation }| {
        validate(client, number, operations::read_operation(operation))
    };
    commands.into_iter().map(convert).collect()
}

fn decode_any_request(bytes: &[u8]) -> Result<RequestParts, DecodeError> {
    let wire::ProposeRequest { identity, number, operation } = wire::ProposeRequest::decode(bytes)?;
    Ok((identity, number, operations::read_operation(operation)))
}

fn read_batch(validate: impl Validate, bytes: &[u8]) -> Option<Vec<Command>> {
    let mut commands = Vec::with_capacity((bytes.len() / COMMAND_BYTES).min(BATCH_MAX));
    let mut batch = FieldReader(bytes);
    while commands.len() < BATCH_MAX
        && let Some(mut fields) = batch.bytes(COMMANDS).map(FieldReader)
    {
        let client = match fields.number(ANONYMOUS_AT) {
            Some(replica) => WireClient::AnonymousAt(replica.try_into().ok()?),
            None => WireClient::Identity(str::from_utf8(fields.bytes(IDENTITY)?).ok()?.into()),
        };
        let number = fields.number(NUMBER).unwrap_or(0);
        let operation = read_operation(fields.bytes(OPERATION)?)?;
        fields.end()?;
        commands.push(validate(Some(client), number, Ok(operation)).ok()?);
    }
    batch.end().map(|()| commands)
}

#[inline]
fn read_request(bytes: &[u8]) -> Option<RequestParts> {
    let mut fields = FieldReader(bytes);
    let identity = match fields.bytes(IDENTITY) {
        Some(name) => str::from_utf8(name).ok()?.to_owned(),
        None => String::new(),
    };
    let number = fields.number(REQUEST_NUMBER);
    let operation = read_operation(fields.bytes(REQUEST_OPERATION)?)?;
    fields.end().map(|()| (identity, number, Ok(operation)))
}

#[inline]
fn read_operation(bytes: &[u8]) -> Option<Operation> {
    let (kind, mut outer) = (bytes.first()? >> 3, FieldReader(bytes));
    let mut fields = FieldReader(outer.bytes(kind)?);
    let key = str::from_utf8(fields.bytes(KEY)?).ok()?.into();
    let operation = match kind {
        PUT => Operation::Put(key, fields.bytes(VALUE).unwrap_or_default().into()),
        GET => Operation::Get(key),
        DELETE => Operation::Delete(key),
        _ => return None,
    };
    outer.end().and(fields.end()).map(|()| operation)
}

/// The unread fields of a message. Each method reads the next field if it has the given number and is
/// complete. Otherwise it reads nothing.
struct FieldReader<'a>(&'a [u8]);

impl<'a> FieldReader<'a> {
    #[inline]
    fn number(&mut self, field: u8) -> Option<u64> {
        let (number, rest) = read_varint(self.0.strip_prefix(&[field << 3])?)?;
        self.0 = rest;
        Some(number as u64)
    }

    #[inline]
    fn bytes(&mut self, field: u8) -> Option<&'a [u8]> {
        let (len, rest) = read_varint(self.0.strip_prefix(&[field << 3 | DELIMITED])?)?;
        let (bytes, rest) = rest.split_at_checked(len)?;
        self.0 = rest;
        Some(bytes)
    }

    /// Returns `None` if bytes remain.
    fn end(&self) -> Option<()> {
        self.0.is_empty().then_some(())
    }
}

/// Returns the number at the start of `bytes`, and the bytes after it.
#[inline]
fn read_varint(mut bytes: &[u8]) -> Option<(usize, &[u8])> {
    if let [number @ ..0x80, rest @ ..] = bytes {
        return Some(((*number).into(), rest));
    }
    Some((decode_length_delimiter(&mut bytes).ok()?, bytes))
}

/// Appends a field of a batch. Protobuf omits empty strings and the number 0, except in a `oneof`.
fn write_command(Command { request, operation }: &Command, bytes: &mut Vec<u8>) {
    let (kind, key, value): (_, _, &[u8]) = match operation {
        Operation::Put(key, value) => (PUT, key.as_bytes(), value),
        Operation::Get(key) => (GET, key.as_bytes(), &[]),
        Operation::Delete(key) => (DELETE, key.as_bytes(), &[]),
        Operation::Transaction(_) | Operation::List(_) | Operation::Sweep(_) => {
            return write_any_command(request, operation, bytes);
        }
    };
    let part_len = |part: &[u8]| if part.is_empty() { 0 } else { delimited_len(part.len()) };
    let inner_len = part_len(key) + part_len(value);
    let operation_len = delimited_len(inner_len);
    let client_len = match &request.client {
        Client::Named(name) => delimited_len(name.len()),
        Client::Anonymous(replica) => head_len(replica.0.into()),
    };
    let number_len = if request.number == 0 { 0 } else { head_len(request.number) };

    write_length(COMMANDS, client_len + number_len + delimited_len(operation_len), bytes);
    match &request.client {
        Client::Named(name) => write_bytes(IDENTITY, name.as_bytes(), bytes),
        Client::Anonymous(replica) => write_head(ANONYMOUS_AT << 3, replica.0.into(), bytes),
    }
    if request.number != 0 {
        write_head(NUMBER << 3, request.number, bytes);
    }
    write_length(OPERATION, operation_len, bytes);
    write_length(kind, inner_len, bytes);
    for (field, part) in [(KEY, key), (VALUE, value)] {
        if !part.is_empty() {
            write_bytes(field, part, bytes);
        }
    }
}

fn write_any_command(request: &RequestId, operation: &Operation, bytes: &mut Vec<u8>) {
    let client = Some(match &request.client {
        Client::Named(name) => WireClient::Identity(name.to_string()),
        Client::Anonymous(replica) => WireClient::AnonymousAt(replica.0.into()),
    });
    let command =
        wire::Command { client, number: request.number, operation: Some(operation.into()) };
    write_bytes(COMMANDS, &command.encode_to_vec(), bytes);
}

#[inline]
fn write_bytes(field: u8, content: &[u8], bytes: &mut Vec<u8>) {
    write_length(field, content.len(), bytes);
    bytes.extend_from_slice(content);
}

#[inline]
fn write_length(field: u8, len: usize, bytes: &mut Vec<u8>) {
    write_head(field << 3 | DELIMITED, len as u64, bytes);
}

/// Appends the tag of a field, and the value or the length that follows it.
#[expect(clippy::cast_possible_truncation, reason = "each byte takes the lowest seven bits")]
#[inline]
fn write_head(tag: u8, mut number: u64, bytes: &mut Vec<u8>) {
    bytes.push(tag);
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}

/// Returns the number of bytes that [`write_head`] appends.
fn head_len(number: u64) -> usize {
    2 + (number | 1).ilog2() as usize / 7
}

/// Returns the size of a field whose content has `len` bytes.
fn delimited_len(len: usize) -> usize {
    head_len(len as u64) + len
}

/// The wire type of strings, bytes and messages. That of numbers is 0.
const DELIMITED: u8 = 2;

/// Field number in `Batch`.
const COMMANDS: u8 = 1;

/// Field numbers in `Command`.
const IDENTITY: u8 = 1;
const ANONYMOUS_AT: u8 = 2;
const NUMBER: u8 = 3;
const OPERATION: u8 = 4;

/// Field numbers in `ProposeRequest`, after [`IDENTITY`].
const REQUEST_NUMBER: u8 = 2;
const REQUEST_OPERATION: u8 = 3;

/// Field numbers in `Operation`.
const PUT: u8 = 1;
const GET: u8 = 2;
const DELETE: u8 = 3;

/// Field numbers in `Put`, `Get` and `Delete`.
const KEY: u8 = 1;
const VALUE: u8 = 2;

/// The usual size of an encoded command, in bytes. It determines the capacities of buffers.
const COMMAND_BYTES: usize = 32;

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::Index;

    use super::*;
    use crate::net::formats::convert::MessageCodec;
    use epaxos_protocol::terms::id::ReplicaId;

    const CODEC: MessageCodec = MessageCodec { me: ReplicaId(0), replicas: 9 };

    fn codec() -> impl Validate {
        |client, number, operation| CODEC.command(client, number, operation)
    }

    fn command() -> impl Strategy<Value = Command> {
        let client = prop_oneof![
            ".{1,60}".prop_map(|name| Client::Named(name.into())),
            (0..9_u8).prop_map(|replica| Client::Anonymous(ReplicaId(replica))),
        ];
        let number = prop_oneof![Just(0), 0..300_u64, any::<u64>()];
        let value = prop_oneof![vec(any::<u8>(), 0..3), vec(any::<u8>(), 0..200)];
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

    fn generated(Command { request, operation }: &Command) -> wire::Command {
        let client = Some(match &request.client {
            Client::Named(name) => WireClient::Identity(name.to_string()),
            Client::Anonymous(replica) => WireClient::AnonymousAt(replica.0.into()),
        });
        wire::Command { client, number: request.number, operation: Some(operation.into()) }
    }

    /// Returns the bytes cut off, repeated and with a flipped bit, each at every place.
    fn damaged(bytes: &[u8], bit: Index) -> impl Iterator<Item = Vec<u8>> {
        (0..bytes.len()).flat_map(move |place| {
            let mut flipped = bytes.to_vec();
            flipped[place] ^= 1_u8 << bit.index(8);
            [flipped, bytes[..place].to_vec(), [bytes, &bytes[place..]].concat()]
        })
    }

    #[test]
    fn a_batch_has_a_limited_number_of_commands() {
        let request = RequestId::anonymous(CODEC.me, 1);
        let one = encode_batch(&[Command { request, operation: Operation::get("k") }]);
        let decode = |count| decode_batch(codec(), &one.repeat(count)).map(|batch| batch.len());
        assert_eq!(decode(BATCH_MAX), Ok(BATCH_MAX));
        assert_eq!(decode(BATCH_MAX + 1), Err(InvalidMessage::BatchLength(BATCH_MAX + 1)));
        let too_many = "failed to decode Protobuf message: the batch has more than 1024 commands";
        assert_eq!(decode(BATCH_MAX + 2).unwrap_err().to_string(), too_many);
    }

    proptest! {
        #[test]
        fn batches_agree_with_the_generated_types(
            commands in vec(command(), 1..3),
            bit in any::<Index>(),
        ) {
            let bytes = encode_batch(&commands);
            let batch = wire::Batch { commands: commands.iter().map(generated).collect() };
            prop_assert_eq!(&bytes, &batch.encode_to_vec());
            let is_valid = commands.iter().all(|command| !command.operation.key().is_empty());
            prop_assert_eq!(read_batch(codec(), &bytes), is_valid.then_some(commands));
            for bytes in damaged(&bytes, bit).filter(|bytes| !bytes.is_empty()) {
                prop_assert_eq!(decode_batch(codec(), &bytes), decode_any_batch(codec(), &bytes));
            }
        }

        #[test]
        fn requests_agree_with_the_generated_types(
            Command { operation, .. } in command(),
            (identity, number, bit) in (".{0,3}", any::<Option<u64>>(), any::<Index>()),
        ) {
            let written = Some((&operation).into());
            let request = wire::ProposeRequest { identity, number, operation: written };
            let bytes = request.encode_to_vec();
            let is_usual = !operation.key().is_empty();
            let parts = (request.identity, number, Ok(operation));
            prop_assert_eq!(read_request(&bytes), is_usual.then_some(parts));
            for bytes in damaged(&bytes, bit) {
                prop_assert_eq!(decode_request(&bytes), decode_any_request(&bytes));
            }
        }
    }
}
