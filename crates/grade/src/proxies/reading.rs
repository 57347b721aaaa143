//! Decodes the messages of one stream, and says what is wrong with an invalid one.

use prost::Message as _;
use prost::bytes::Bytes;

use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{Ballot, InstanceId, MessageId};
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::{
    Accept, AcceptReply, Commit, Envelope, Message, MessageKind, PreAccept, PreAcceptReply,
};
use epaxos_server::net::formats::bytes::{DecodeError, StreamDecoder, StreamEncoder};
use epaxos_server::net::formats::convert::{InvalidMessage, MessageCodec};
use epaxos_server::net::formats::limits::SLOT_LIMIT;

/// What a replica has sent to another one.
#[derive(Debug)]
pub(crate) struct Sent {
    /// The sender and the receiver.
    pub link: LinkId,
    /// The bytes for the receiver, with any fields that the replicas have added to `epaxos.v1`.
    pub bytes: Bytes,
    /// The meaning of the bytes.
    pub content: Content,
}

/// The meaning of a message.
#[derive(Debug)]
pub(crate) enum Content {
    /// A valid message.
    Valid(Envelope),
    /// An invalid message.
    Invalid {
        /// A sentence that names the sender, the message and the field.
        problem: String,
        /// An empty message of the same kind, if that kind belongs to the fast or the slow path.
        stand_in: Option<Envelope>,
    },
    /// No message that `epaxos.v1` defines: a greeting, for example.
    Foreign,
}

/// The reader of one stream.
pub(crate) struct StreamReader {
    link: LinkId,
    codec: MessageCodec,
    decoder: StreamDecoder,
}

impl StreamReader {
    /// Returns the reader of a new stream.
    pub(crate) fn new(link: LinkId, replicas: usize) -> Self {
        let codec = MessageCodec { me: link.to, replicas };
        Self { link, codec, decoder: StreamDecoder::new(codec) }
    }

    /// Reads the next message.
    pub(crate) fn read(&mut self, mut bytes: Bytes) -> Sent {
        let content = match self.decoder.decode(&bytes) {
            Ok(envelope) if envelope.id.sender == self.link.from => {
                // It refers to an earlier message of its stream, which the network may yet lose.
                if StreamDecoder::new(self.codec).decode(&bytes).is_err() {
                    bytes = StreamEncoder::new(self.codec).encode(&envelope).into();
                }
                Content::Valid(envelope)
            }
            Ok(envelope) => {
                let claimed = envelope.id.sender;
                self.invalid(&bytes, &format!("in the field id.sender: it names {claimed}"))
            }
            Err(DecodeError::Invalid(InvalidMessage::Missing("message"))) => Content::Foreign,
            Err(DecodeError::Invalid(_)) if Outline::decode(&*bytes) == Ok(Outline::default()) => {
                Content::Foreign
            }
            Err(error) => self.invalid(&bytes, &describe(&error)),
        };
        Sent { link: self.link, bytes, content }
    }

    fn invalid(&self, bytes: &[u8], flaw: &str) -> Content {
        let LinkId { from, to } = self.link;
        let outline = Outline::decode(bytes).ok().and_then(|outline| outline.message);
        let head = outline.as_ref().map(OutlinedMessage::head);
        let kind = head.map_or_else(|| "message".to_owned(), |(kind, _)| kind.to_string());
        let problem = format!("{from} sent {to} an invalid {kind}, {flaw}");
        let stand_in = head.and_then(|(kind, head)| self.stand_in(kind, head));
        Content::Invalid { problem, stand_in }
    }

    fn stand_in(&self, kind: MessageKind, head: &Head) -> Option<Envelope> {
        let LinkId { from, to } = self.link;
        let is_reply = matches!(kind, MessageKind::PreAcceptReply | MessageKind::AcceptReply);
        let leader = if is_reply { to } else { from };
        let slot = head.instance.as_ref().map_or(0, |instance| instance.slot % SLOT_LIMIT);
        let instance = InstanceId::new(leader, slot);
        let ballot = Ballot::initial(leader);
        let payload = Payload::Noop;
        let attributes = Attributes::NONE;
        let message = match kind {
            MessageKind::PreAccept => {
                Message::PreAccept(PreAccept { instance, ballot, payload, attributes })
            }
            MessageKind::PreAcceptReply => {
                Message::PreAcceptReply(PreAcceptReply { instance, ballot, attributes })
            }
            MessageKind::Accept => {
                Message::Accept(Accept { instance, ballot, payload, attributes })
            }
            MessageKind::AcceptReply => Message::AcceptReply(AcceptReply { instance, ballot }),
            MessageKind::Commit => {
                Message::Commit(Commit { instance, payload, attributes, path: Path::Fast })
            }
            _ => return None,
        };
        let id = MessageId { sender: from, number: 0, copy: 0 };
        Some(Envelope { id, to, message, epoch: 0 })
    }
}

/// Describes an error, with the name that its field has in `dispatch.proto`.
fn describe(error: &DecodeError) -> String {
    use InvalidMessage as Invalid;
    let DecodeError::Invalid(invalid) = error else { return format!("in its encoding: {error}") };
    let field = match invalid {
        Invalid::Missing("message id") => "id",
        Invalid::Missing("seq and deps") => return "in the field attributes: it is not set".into(),
        Invalid::Missing("client") | Invalid::EmptyIdentity => "payload.batch.commands.identity",
        Invalid::Missing("operation") | Invalid::EmptyKey => "payload.batch.commands.operation",
        Invalid::Missing(what)
        | Invalid::TooLarge { what, .. }
        | Invalid::UnknownReplica { what, .. } => what,
        Invalid::UnknownSender { .. } => "id.sender",
        Invalid::OwnSender(named) => return format!("in the field id.sender: it names {named}"),
        Invalid::OtherReceiver { to, .. } => return format!("in the field to: it names R{to}"),
        Invalid::DependencyCount { .. } | Invalid::Dependency(_) | Invalid::OwnDependency(_) => {
            "attributes.deps"
        }
        Invalid::NotLeader { .. } => "instance.replica",
        Invalid::InitialBallot { .. } => "ballot.replica",
        Invalid::Path(0) => return "in the field path: it is not set".into(),
        Invalid::Path(_) => "path",
        Invalid::Phase(_) => "phase",
        Invalid::Vote { .. } => "accepted_ballot",
        Invalid::LeaderNoop(_) | Invalid::NotInDictionary(_) => "payload",
        Invalid::EmptyBatch | Invalid::MalformedBatch(_) => "payload.batch",
        _ => return format!("in its content: {invalid}"),
    };
    format!("in the field {field}: {invalid}")
}

/// The part of an `Envelope` that is readable whatever else it lacks.
#[derive(PartialEq, prost::Message)]
struct Outline {
    #[prost(oneof = "OutlinedMessage", tags = "3, 4, 5, 6, 7, 8, 9, 10, 11")]
    message: Option<OutlinedMessage>,
}

#[derive(PartialEq, prost::Oneof)]
enum OutlinedMessage {
    #[prost(message, tag = "3")]
    PreAccept(Head),
    #[prost(message, tag = "4")]
    PreAcceptReply(Head),
    #[prost(message, tag = "5")]
    Accept(Head),
    #[prost(message, tag = "6")]
    AcceptReply(Head),
    #[prost(message, tag = "7")]
    Commit(Head),
    #[prost(message, tag = "8")]
    Recover(Head),
    #[prost(message, tag = "9")]
    RecoverReply(Head),
    #[prost(message, tag = "10")]
    Validate(Head),
    #[prost(message, tag = "11")]
    ValidateReply(Head),
}

impl OutlinedMessage {
    fn head(&self) -> (MessageKind, &Head) {
        match self {
            Self::PreAccept(head) => (MessageKind::PreAccept, head),
            Self::PreAcceptReply(head) => (MessageKind::PreAcceptReply, head),
            Self::Accept(head) => (MessageKind::Accept, head),
            Self::AcceptReply(head) => (MessageKind::AcceptReply, head),
            Self::Commit(head) => (MessageKind::Commit, head),
            Self::Recover(head) => (MessageKind::Recover, head),
            Self::RecoverReply(head) => (MessageKind::RecoverReply, head),
            Self::Validate(head) => (MessageKind::Validate, head),
            Self::ValidateReply(head) => (MessageKind::ValidateReply, head),
        }
    }
}

/// The first field of each of these messages.
#[derive(PartialEq, prost::Message)]
struct Head {
    #[prost(message, optional, tag = "1")]
    instance: Option<Slot>,
}

#[derive(PartialEq, prost::Message)]
struct Slot {
    #[prost(uint64, tag = "2")]
    slot: u64,
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::terms::id::ReplicaId;

    const LINK: LinkId = LinkId { from: ReplicaId(1), to: ReplicaId(2) };

    /// `id { sender: 1 }, to: 2`
    const ADDRESS: &[u8] = &[0x0a, 2, 0x08, 1, 0x10, 2];

    /// `accept_reply { instance { replica: 2, slot: 7 }, ballot { replica: 2 } }`
    const VOTE: &[u8] = &[0x32, 10, 0x0a, 4, 0x08, 2, 0x10, 7, 0x12, 2, 0x10, 2];

    fn read(parts: &[&[u8]]) -> Sent {
        StreamReader::new(LINK, 3).read(parts.concat().into())
    }

    #[test]
    fn a_problem_names_the_sender_the_message_and_the_field() {
        let vote_without_ballot: &[u8] = &[0x32, 6, 0x0a, 4, 0x08, 2, 0x10, 7];
        let empty_commit: &[u8] = &[0x3a, 0];
        for (parts, expected, instance) in [
            (
                [ADDRESS, vote_without_ballot],
                "AcceptReply, in the field ballot: the ballot is missing",
                "R2.7",
            ),
            (
                [&[0x0a, 0, 0x10, 2], VOTE],
                "AcceptReply, in the field id.sender: it names R0",
                "R2.7",
            ),
            ([&ADDRESS[..4], VOTE], "AcceptReply, in the field to: it names R0", "R2.7"),
            ([&[], empty_commit], "Commit, in the field id: the message id is missing", "R1.0"),
        ] {
            let Content::Invalid { problem, stand_in } = read(&parts).content else { panic!() };
            assert_eq!(problem, format!("R1 sent R2 an invalid {expected}"));
            assert_eq!(stand_in.unwrap().message.instance().to_string(), instance);
        }
    }

    #[test]
    fn what_the_replicas_have_added_passes_unchanged() {
        let field_100: &[u8] = &[0xa0, 0x06, 1];
        let extended = read(&[ADDRESS, VOTE, field_100]);
        assert!(matches!(extended.content, Content::Valid(_)));
        assert!(extended.bytes.ends_with(field_100));
        for parts in [&[][..], &[ADDRESS], &[ADDRESS, field_100]] {
            assert!(matches!(read(parts).content, Content::Foreign), "{parts:?}");
        }
    }
}
