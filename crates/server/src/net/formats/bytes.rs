//! The two ends of a stream between replicas, which convert messages to bytes and back.

use prost::Message as _;

use crate::net::formats::convert::stream_dictionary::{DictionaryDecoder, DictionaryEncoder};
use crate::net::formats::convert::{InvalidMessage, MessageCodec};
use crate::net::wire;
use epaxos_protocol::terms::message::Envelope;

/// Why bytes cannot be decoded to a message.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum DecodeError {
    /// The bytes are not a message of the wire protocol.
    #[error("{0}")]
    Malformed(#[from] prost::DecodeError),
    /// No replica of this cluster could have sent the message.
    #[error("{0}")]
    Invalid(#[from] InvalidMessage),
}

/// The sending end of a stream. It encodes messages to bytes.
#[derive(Debug)]
pub struct StreamEncoder {
    codec: MessageCodec,
    dictionary: DictionaryEncoder,
}

impl StreamEncoder {
    /// Returns the encoder of a new stream.
    pub fn new(codec: MessageCodec) -> Self {
        Self::with_dictionary(codec, DictionaryEncoder::default())
    }

    /// Returns the encoder of a new stream that uses this empty dictionary.
    pub(crate) fn with_dictionary(codec: MessageCodec, dictionary: DictionaryEncoder) -> Self {
        Self { codec, dictionary }
    }

    /// Encodes the next message, without the five-byte prefix of gRPC.
    pub fn encode(&mut self, envelope: &Envelope) -> Vec<u8> {
        self.write(envelope.clone()).encode_to_vec()
    }

    /// Uses the dictionary of a bulk stream. Call this before the first message.
    pub(crate) fn make_bulk(&mut self) {
        self.dictionary.make_bulk();
    }

    /// Converts the next message.
    pub(crate) fn write(&mut self, envelope: Envelope) -> wire::Envelope {
        self.codec.write(envelope, &mut self.dictionary)
    }
}

/// The receiving end of a stream. It decodes messages from bytes.
#[derive(Debug)]
pub struct StreamDecoder {
    codec: MessageCodec,
    dictionary: DictionaryDecoder,
}

impl StreamDecoder {
    /// Returns the decoder of a new stream.
    pub fn new(codec: MessageCodec) -> Self {
        Self { codec, dictionary: DictionaryDecoder::default() }
    }

    /// Uses the dictionary of a bulk stream. Call this before the first message.
    pub(crate) fn make_bulk(&mut self) {
        self.dictionary.make_bulk();
    }

    /// Decodes the next message.
    #[inline]
    pub fn decode(&mut self, bytes: &[u8]) -> Result<Envelope, DecodeError> {
        match self.codec.read(wire::Envelope::decode(bytes)?, &mut self.dictionary) {
            Err(InvalidMessage::MalformedBatch(error)) => Err(error.into()),
            read => Ok(read?),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::terms::id::{Ballot, InstanceId, MessageId, ReplicaId};
    use epaxos_protocol::terms::message::{AcceptReply, Message};

    const WRITER: MessageCodec = MessageCodec { me: ReplicaId(1), replicas: 3 };
    const READER: MessageCodec = MessageCodec { me: ReplicaId(0), replicas: 3 };

    #[test]
    fn a_message_survives_encoding_and_decoding() {
        let instance = InstanceId::new(READER.me, 7);
        let reply = AcceptReply { instance, ballot: Ballot::initial(READER.me) };
        let id = MessageId { sender: WRITER.me, number: 300, copy: 0 };
        let envelope =
            Envelope { id, to: READER.me, message: Message::AcceptReply(reply), epoch: 0 };
        let bytes = StreamEncoder::new(WRITER).encode(&envelope);
        let mut decoder = StreamDecoder::new(READER);
        assert_eq!(decoder.decode(&bytes), Ok(envelope));
        let error = DecodeError::Invalid(InvalidMessage::OwnSender(WRITER.me));
        assert_eq!(StreamDecoder::new(WRITER).decode(&bytes), Err(error));
        assert!(matches!(decoder.decode(&bytes[1..]), Err(DecodeError::Malformed(_))));
    }
}
