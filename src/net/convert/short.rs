//! A shortcut for short messages of the fast and the slow path.
//!
//! Without batches, a command takes eight messages at N=5. The generated types allocate for each of
//! them, and compute the length of a field once for each enclosing message. This module reads and
//! writes the same bytes in one pass. It leaves all other messages, other valid encodings and all
//! errors to the generated types, with which the tests compare it.

use prost::encoding::WireType;

use crate::net::convert::stream_dictionary::{DictionaryDecoder, DictionaryEncoder};
use crate::net::convert::{MessageCodec, SLOT_LIMIT, path};
use crate::net::{batch, wire};
use epaxos_protocol::attributes::{Attributes, Dependencies};
use epaxos_protocol::command::Payload;
use epaxos_protocol::id::{Ballot, InstanceId, MessageId, ReplicaId};
use epaxos_protocol::message::{
    Accept, AcceptReply, Commit, Envelope, Message, PreAccept, PreAcceptReply,
};

/// Field numbers of the kinds of messages in `Envelope`.
const PRE_ACCEPT: u8 = 3;
const PRE_ACCEPT_REPLY: u8 = 4;
const ACCEPT: u8 = 5;
const ACCEPT_REPLY: u8 = 6;
const COMMIT: u8 = 7;

/// Field numbers of the kinds of `Payload`.
const BATCH: u8 = 2;
const EARLIER: u8 = 3;

/// The maximum size of the key and the value in a short message, in bytes.
const OPERATION_MAX: usize = 128;

impl MessageCodec {
    /// Appends a short message to `bytes`. Returns `None`, and changes nothing, for other messages.
    pub(in crate::net) fn write_short(
        self,
        Envelope { id, to, message }: &Envelope,
        dictionary: &mut DictionaryEncoder,
        bytes: &mut Vec<u8>,
    ) -> Option<()> {
        let (kind, path) = match message {
            Message::PreAccept(_) => (PRE_ACCEPT, None),
            Message::PreAcceptReply(_) => (PRE_ACCEPT_REPLY, None),
            Message::Accept(_) => (ACCEPT, None),
            Message::AcceptReply(_) => (ACCEPT_REPLY, None),
            Message::Commit(commit) => (COMMIT, Some(commit.path)),
            _ => return None,
        };
        let instance = message.instance();
        let payload = match message.payload() {
            None => None,
            Some(Payload::Commands(commands))
                if commands.len() == 1 && commands[0].operation.size() <= OPERATION_MAX =>
            {
                Some((dictionary.refer(instance, commands, kind == COMMIT), commands))
            }
            Some(_) => return None,
        };
        let mut envelope = FieldWriter { bytes, field: 1 };
        envelope.numbers([id.sender.0.into(), id.number, id.copy.into()]);
        envelope.number(to.0.into());
        envelope.at(kind).nested(|fields| {
            fields.numbers([instance.replica.0.into(), instance.slot]);
            if let Some(Ballot { round, replica }) = message.ballot() {
                fields.numbers([round.into(), replica.0.into()]);
            }
            if let Some((earlier, commands)) = payload {
                fields.nested(|payload| match earlier {
                    Some(since) => payload.at(EARLIER).explicit_number(since.into()),
                    None => payload.at(BATCH).nested(|it| batch::append(commands, it.bytes)),
                });
            }
            if let Some(Attributes { seq, deps }) = message.attributes() {
                fields.nested(|attributes| {
                    attributes.number(*seq);
                    attributes.nested(|packed| {
                        deps.last_slots(self.replicas).for_each(|last| packed.varint(zigzag(last)));
                    });
                });
            }
            if let Some(path) = path {
                fields.number(wire::Path::from(path) as u64);
            }
        });
        Some(())
    }

    /// Decodes a valid short message whose fields are in order. Returns `None`, and changes nothing,
    /// for other bytes.
    pub(in crate::net) fn read_short(
        self,
        bytes: &[u8],
        dictionary: &mut DictionaryDecoder,
    ) -> Option<Envelope> {
        let mut envelope = FieldReader { bytes, field: 1 };
        let [sender, number, copy] = envelope.numbers()?;
        let sender = self.sender(sender.try_into().ok()?, envelope.number()?.try_into().ok()?);
        let id = MessageId { sender: sender.ok()?, number, copy: copy.try_into().ok()? };
        let kind = envelope.choice()?;
        let mut fields = envelope.nested()?;
        envelope.end()?;
        let [replica, slot] = fields.numbers()?;
        let instance = wire::Instance { replica: replica.try_into().ok()?, slot };
        let instance = self.instance(Some(instance)).ok()?;
        let mut message = ShortMessage { codec: self, instance, fields, is_full: false };
        let read = match kind {
            PRE_ACCEPT if instance.replica == id.sender => Message::PreAccept(PreAccept {
                instance,
                ballot: message.ballot()?,
                payload: message.payload(dictionary)?,
                attributes: message.attributes()?,
            }),
            PRE_ACCEPT_REPLY => Message::PreAcceptReply(PreAcceptReply {
                instance,
                ballot: message.ballot()?,
                attributes: message.attributes()?,
            }),
            ACCEPT => Message::Accept(Accept {
                instance,
                ballot: message.ballot()?,
                payload: message.payload(dictionary)?,
                attributes: message.attributes()?,
            }),
            ACCEPT_REPLY => {
                Message::AcceptReply(AcceptReply { instance, ballot: message.ballot()? })
            }
            COMMIT => Message::Commit(Commit {
                instance,
                payload: message.payload(dictionary)?,
                attributes: message.attributes()?,
                path: path(message.fields.number()?.try_into().ok()?).ok()?,
            }),
            _ => return None,
        };
        message.fields.end()?;
        if message.is_full {
            dictionary.remember(instance, read.payload()?);
        }
        Some(Envelope { id, to: self.me, message: read })
    }
}

/// The fields of a message after its instance. Each method reads and validates the next one.
struct ShortMessage<'a> {
    codec: MessageCodec,
    instance: InstanceId,
    fields: FieldReader<'a>,
    /// Whether the message has contained a command in full.
    is_full: bool,
}

impl ShortMessage<'_> {
    fn ballot(&mut self) -> Option<Ballot> {
        let [round, replica] = self.fields.numbers()?.map(|number| number.try_into().ok());
        let ballot = wire::Ballot { round: round?, replica: replica? };
        self.codec.ballot(Some(ballot), self.instance).ok()
    }

    fn payload(&mut self, dictionary: &DictionaryDecoder) -> Option<Payload> {
        let mut fields = self.fields.nested()?;
        let payload = match fields.choice()? {
            EARLIER => dictionary.earlier(self.instance, fields.number()?.try_into().ok()?).ok()?,
            BATCH => {
                self.is_full = true;
                let command = batch::read_single(fields.nested()?.bytes)?;
                Payload::one(self.codec.command(command).ok()?)
            }
            _ => return None,
        };
        fields.end().map(|()| payload)
    }

    fn attributes(&mut self) -> Option<Attributes> {
        let mut fields = self.fields.nested()?;
        let (seq, mut packed) = (fields.number()?, fields.nested()?);
        let mut deps = Dependencies::NONE;
        for row in ReplicaId::all(self.codec.replicas) {
            match from_zigzag(packed.varint()?) {
                -1 => {}
                last => deps.add(InstanceId::new(
                    row,
                    last.try_into().ok().filter(|slot| *slot < SLOT_LIMIT)?,
                )),
            }
        }
        packed.end().and(fields.end())?;
        (seq <= Attributes::SEQ_MAX && !deps.contains(self.instance))
            .then_some(Attributes { seq, deps })
    }
}

/// Writes the fields of a protobuf message, with consecutive numbers below 16.
struct FieldWriter<'a> {
    bytes: &'a mut Vec<u8>,
    /// The number of the next field.
    field: u8,
}

impl FieldWriter<'_> {
    /// Continues at a field of a `oneof`.
    fn at(&mut self, field: u8) -> &mut Self {
        self.field = field;
        self
    }

    /// Writes a number. Protobuf omits 0.
    fn number(&mut self, number: u64) {
        if number == 0 { self.field += 1 } else { self.explicit_number(number) }
    }

    /// Writes a number even if it is 0, as a `oneof` requires.
    fn explicit_number(&mut self, number: u64) {
        self.bytes.push(key(self.field, WireType::Varint));
        self.field += 1;
        self.varint(number);
    }

    /// Writes a message that consists of numbers.
    fn numbers<const N: usize>(&mut self, numbers: [u64; N]) {
        self.nested(|fields| numbers.into_iter().for_each(|number| fields.number(number)));
    }

    /// Writes a message or a packed list, and then its length before it.
    fn nested(&mut self, write: impl FnOnce(&mut FieldWriter<'_>)) {
        self.bytes.extend_from_slice(&[key(self.field, WireType::LengthDelimited), 0]);
        self.field += 1;
        let start = self.bytes.len();
        write(&mut FieldWriter { bytes: self.bytes, field: 1 });
        match u8::try_from(self.bytes.len() - start) {
            Ok(len @ ..0x80) => self.bytes[start - 1] = len,
            _ => self.insert_long_length(start),
        }
    }

    /// Replaces the byte before `start` by the number of bytes from there on.
    #[cold]
    fn insert_long_length(&mut self, start: usize) {
        let len = self.bytes.len() - start;
        self.bytes.remove(start - 1);
        self.varint(len as u64);
        self.bytes[start - 1..].rotate_left(len);
    }

    #[expect(clippy::cast_possible_truncation, reason = "each byte takes the lowest seven bits")]
    fn varint(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.bytes.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.bytes.push(number as u8);
    }
}

/// Reads what a [`FieldWriter`] writes.
struct FieldReader<'a> {
    bytes: &'a [u8],
    /// The number of the next field.
    field: u8,
}

impl FieldReader<'_> {
    /// Continues at the field of a `oneof` that follows. Returns its number.
    fn choice(&mut self) -> Option<u8> {
        self.field = self.bytes.first()? >> 3;
        Some(self.field)
    }

    /// Reads the key of the next field. Returns `None` if the field is omitted.
    #[inline]
    fn key(&mut self, kind: WireType) -> Option<()> {
        let expected = key(self.field, kind);
        self.field += 1;
        self.bytes = self.bytes.strip_prefix(&[expected])?;
        Some(())
    }

    #[inline]
    fn number(&mut self) -> Option<u64> {
        self.key(WireType::Varint).map_or(Some(0), |()| self.varint())
    }

    #[inline]
    fn numbers<const N: usize>(&mut self) -> Option<[u64; N]> {
        let (mut fields, mut numbers) = (self.nested()?, [0; N]);
        for number in &mut numbers {
            *number = fields.number()?;
        }
        fields.end().map(|()| numbers)
    }

    #[inline]
    fn nested(&mut self) -> Option<Self> {
        self.key(WireType::LengthDelimited)?;
        let len = usize::try_from(self.varint()?).ok()?;
        Some(Self { bytes: self.bytes.split_off(..len)?, field: 1 })
    }

    #[inline]
    fn varint(&mut self) -> Option<u64> {
        let [number @ ..0x80, rest @ ..] = self.bytes else { return self.long_varint() };
        self.bytes = rest;
        Some((*number).into())
    }

    #[inline(never)]
    fn long_varint(&mut self) -> Option<u64> {
        let mut number = 0;
        // Numbers of ten bytes can overflow. The generated types check them.
        for index in 0..9 {
            let byte = *self.bytes.get(index)?;
            number |= u64::from(byte & 0x7f) << (7 * index);
            if byte < 0x80 {
                self.bytes = &self.bytes[index + 1..];
                return Some(number);
            }
        }
        None
    }

    /// Returns `None` if bytes remain.
    fn end(&self) -> Option<()> {
        self.bytes.is_empty().then_some(())
    }
}

fn key(field: u8, kind: WireType) -> u8 {
    field << 3 | kind as u8
}

/// Encodes an `sint64`: the lowest bit is the sign.
fn zigzag(number: i64) -> u64 {
    (number << 1 ^ number >> 63).cast_unsigned()
}

fn from_zigzag(number: u64) -> i64 {
    (number >> 1).cast_signed() ^ -(number & 1).cast_signed()
}
