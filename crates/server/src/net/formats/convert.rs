//! Converts wire messages to protocol messages and back. Decoding also validates: it returns a
//! message that a replica of this cluster could have sent, or an error that explains the problem.

pub(crate) mod change;
pub(crate) mod commands;
mod operations;
mod recovery;
pub(crate) mod snapshot;
pub(crate) mod stream_dictionary;
#[cfg(test)]
mod tests;
mod truncation;
mod watch;

use std::sync::Arc;

use crate::net::formats::convert::commands::{check_count, decode_batch, encode_batch};
use crate::net::formats::convert::operations::{check_key, check_operation, check_value};
use crate::net::formats::convert::stream_dictionary::{DictionaryDecoder, DictionaryEncoder};
use crate::net::formats::invalid_message::{present, within};
use crate::net::formats::limits::{IDENTITY_MAX, ROUND_LIMIT, SLOT_LIMIT};
use crate::net::service::next_number;
use crate::net::wire;
use epaxos_protocol::state::durable::Durable;
use epaxos_protocol::state::validity::COUNT_MAX;
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::{Client, Command, Operation, Payload, RequestId};
use epaxos_protocol::terms::id::{Ballot, InstanceId, MessageId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::{
    Accept, AcceptReply, Commit, Envelope, Message, PreAccept, PreAcceptReply,
};

pub(crate) use crate::net::formats::convert::operations::{Unchecked, check_bytes, read_operation};
pub(crate) use crate::net::formats::convert::stream_dictionary::weigh_command;
pub use crate::net::formats::invalid_message::InvalidMessage;

/// Encodes and decodes the messages between the replicas of one cluster.
#[derive(Clone, Copy, Debug)]
pub struct MessageCodec {
    /// The replica that encodes or decodes.
    pub me: ReplicaId,
    /// The number of replicas in epoch 0, or 0 for any size.
    pub replicas: usize,
}

impl MessageCodec {
    /// Returns a codec that leaves it to the replica to check the size of the cluster. Every replica
    /// does so for later epochs, but for epoch 0 only after a change has reached it.
    pub(crate) const fn any_size(me: ReplicaId) -> Self {
        Self { me, replicas: 0 }
    }

    /// Returns the codec of a replica that starts with this state. Only a member of epoch 0 knows the
    /// size of that epoch.
    pub(crate) fn for_state(me: ReplicaId, durable: &Durable) -> Self {
        let own = durable.membership();
        if own.is_member() && own.epoch.is_none() {
            Self { me, replicas: durable.instances.rows() }
        } else {
            Self::any_size(me)
        }
    }

    fn is_sized(self) -> bool {
        self.replicas > 0
    }

    /// Returns how many replicas a message may name.
    fn size_max(self) -> usize {
        if self.is_sized() { self.replicas } else { REPLICAS_MAX }
    }

    /// Decodes a message to this replica. `dictionary` contains the earlier commands of its stream.
    pub(crate) fn read(
        mut self,
        envelope: wire::Envelope,
        dictionary: &mut DictionaryDecoder,
    ) -> Result<Envelope, InvalidMessage> {
        let epoch = within("epoch", envelope.epoch, COUNT_MAX)?;
        if epoch > 0 || matches!(envelope.message, Some(wire::envelope::Message::Change(_))) {
            self = Self::any_size(self.me);
        }
        let id = present(envelope.id, "message id")?;
        let sender = self.sender(id.sender, envelope.to)?;
        let message = self.message(present(envelope.message, "message")?, dictionary)?;
        if let Message::PreAccept(PreAccept { instance, .. }) = message
            && instance.replica != sender
        {
            return Err(InvalidMessage::NotLeader { instance, sender });
        }
        let id = MessageId { sender, number: id.number, copy: id.copy };
        Ok(Envelope { id, to: self.me, message, epoch })
    }

    /// Returns the sender of a message, which must go from another replica to this one.
    fn sender(self, sender: u32, to: u32) -> Result<ReplicaId, InvalidMessage> {
        let unknown = |_| InvalidMessage::UnknownSender { sender, replicas: self.size_max() };
        let sender = self.replica("", sender).map_err(unknown)?;
        if sender == self.me {
            return Err(InvalidMessage::OwnSender(sender));
        }
        if to != u32::from(self.me.0) {
            return Err(InvalidMessage::OtherReceiver { to, me: self.me });
        }
        Ok(sender)
    }

    fn message(
        self,
        message: wire::envelope::Message,
        dictionary: &mut DictionaryDecoder,
    ) -> Result<Message, InvalidMessage> {
        use wire::envelope::Message as Wire;
        Ok(match message {
            Wire::PreAccept(message) => {
                let instance = self.instance(message.instance)?;
                let ballot = self.ballot(message.ballot, instance)?;
                Message::PreAccept(PreAccept {
                    instance,
                    ballot,
                    payload: self.proposed(message.payload, instance, ballot, dictionary)?,
                    attributes: self.attributes(message.attributes, instance)?,
                })
            }
            Wire::PreAcceptReply(message) => {
                let instance = self.instance(message.instance)?;
                Message::PreAcceptReply(PreAcceptReply {
                    instance,
                    ballot: self.ballot(message.ballot, instance)?,
                    attributes: self.attributes(message.attributes, instance)?,
                })
            }
            Wire::Accept(message) => {
                let instance = self.instance(message.instance)?;
                let ballot = self.ballot(message.ballot, instance)?;
                Message::Accept(Accept {
                    instance,
                    ballot,
                    payload: self.proposed(message.payload, instance, ballot, dictionary)?,
                    attributes: self.attributes(message.attributes, instance)?,
                })
            }
            Wire::AcceptReply(message) => {
                let instance = self.instance(message.instance)?;
                let ballot = self.ballot(message.ballot, instance)?;
                Message::AcceptReply(AcceptReply { instance, ballot })
            }
            Wire::Commit(message) => {
                let instance = self.instance(message.instance)?;
                Message::Commit(Commit {
                    instance,
                    payload: dictionary
                        .decision(instance, message.payload, |full| self.payload(full))?,
                    attributes: self.attributes(message.attributes, instance)?,
                    path: path(message.path)?,
                })
            }
            Wire::Recover(message) => Message::Recover(self.recover(message)?),
            Wire::RecoverReply(message) => {
                Message::RecoverReply(Box::new(self.recover_reply(message)?))
            }
            Wire::Validate(message) => Message::Validate(self.validate(message)?),
            Wire::ValidateReply(message) => Message::ValidateReply(self.validate_reply(message)?),
            Wire::Waiting(message) => Message::Waiting(self.waiting(message)?),
            Wire::Nack(message) => Message::Nack(self.nack(message)?),
            Wire::Executed(message) => Message::Executed(Box::new(self.executed(&message)?)),
            Wire::Fetch(message) => Message::Fetch(self.fetch(message)?),
            Wire::Truncated(message) => Message::Truncated(self.truncated(&message)?),
            Wire::FetchSnapshot(message) => Message::FetchSnapshot(self.fetch_snapshot(message)?),
            Wire::Change(message) => Message::Change(Box::new((*message).try_into()?)),
            Wire::SnapshotPart(message) => {
                Message::SnapshotPart(Box::new(self.snapshot_part(message)?))
            }
        })
    }

    fn replica(self, what: &'static str, replica: u32) -> Result<ReplicaId, InvalidMessage> {
        let replicas = self.size_max();
        let known = u8::try_from(replica).ok().filter(|id| usize::from(*id) < replicas);
        known.map(ReplicaId).ok_or(InvalidMessage::UnknownReplica { what, replica, replicas })
    }

    fn instance(self, instance: Option<wire::Instance>) -> Result<InstanceId, InvalidMessage> {
        let instance = present(instance, "instance")?;
        let replica = self.replica("instance", instance.replica)?;
        Ok(InstanceId::new(replica, within("slot", instance.slot, SLOT_LIMIT)?))
    }

    fn any_ballot(self, named: Option<wire::Ballot>) -> Result<Ballot, InvalidMessage> {
        let wire::Ballot { round, replica } = present(named, "ballot")?;
        within("round", u64::from(round), u64::from(ROUND_LIMIT))?;
        Ok(Ballot { round, replica: self.replica("ballot", replica)? })
    }

    fn ballot(self, named: Option<wire::Ballot>, of: InstanceId) -> Result<Ballot, InvalidMessage> {
        let ballot = self.any_ballot(named)?;
        if ballot.is_initial() && ballot.replica != of.replica {
            // It would look like a recovery: it would end the leader's attempt and recover nothing.
            return Err(InvalidMessage::InitialBallot { instance: of, replica: ballot.replica });
        }
        Ok(ballot)
    }

    fn attributes(
        self,
        attributes: Option<wire::Attributes>,
        of: InstanceId,
    ) -> Result<Attributes, InvalidMessage> {
        let wire::Attributes { seq, deps } = present(attributes, "seq and deps")?;
        let deps = self.prefixes(&deps)?;
        if deps.contains(of) {
            return Err(InvalidMessage::OwnDependency(of));
        }
        Ok(Attributes { seq: within("seq", seq, Attributes::SEQ_MAX + 1)?, deps })
    }

    /// Decodes the last slot of each row. -1 stands for none.
    #[inline]
    fn prefixes(self, deps: &[i64]) -> Result<Dependencies, InvalidMessage> {
        if deps.len() != self.replicas && (self.is_sized() || deps.len() > REPLICAS_MAX) {
            let (found, replicas) = (deps.len(), self.size_max());
            return Err(InvalidMessage::DependencyCount { found, replicas });
        }
        for last in deps {
            match u64::try_from(*last) {
                Ok(slot) => within("dependency", slot, SLOT_LIMIT)?,
                Err(_) if *last == -1 => continue,
                Err(_) => return Err(InvalidMessage::Dependency(*last)),
            };
        }
        Ok(Dependencies::from_vector(deps).expect("the length and the entries are valid"))
    }

    /// Decodes the payload that a ballot owner proposes. An undecided no-op counts as interfering
    /// with every command, so only recovering replicas may propose one.
    fn proposed(
        self,
        payload: Option<wire::Payload>,
        of: InstanceId,
        ballot: Ballot,
        dictionary: &mut DictionaryDecoder,
    ) -> Result<Payload, InvalidMessage> {
        match dictionary.payload(of, payload, |full| self.payload(full))? {
            Payload::Noop if ballot.is_initial() => Err(InvalidMessage::LeaderNoop(of)),
            payload => Ok(payload),
        }
    }

    fn payload(self, payload: Option<wire::Payload>) -> Result<Payload, InvalidMessage> {
        match present(payload.and_then(|payload| payload.kind), "payload")? {
            wire::payload::Kind::Noop(wire::Noop {}) => Ok(Payload::Noop),
            wire::payload::Kind::Earlier(_) => Err(InvalidMessage::Missing("payload")),
            wire::payload::Kind::Batch(bytes) => {
                let commands = self.batch(&bytes)?;
                check_count(commands.len())?;
                check_bytes(commands.iter().map(|command| &command.operation))?;
                Ok(Payload::Commands(commands.into()))
            }
        }
    }

    /// Decodes the message `Batch`, and validates each command.
    pub(crate) fn batch(self, bytes: &[u8]) -> Result<Vec<Command>, InvalidMessage> {
        decode_batch(|client, number, operation| self.command(client, number, operation), bytes)
    }

    #[inline]
    fn command(
        self,
        client: Option<wire::command::Client>,
        number: u64,
        unchecked: Unchecked,
    ) -> Result<Command, InvalidMessage> {
        let client = match present(client, "client")? {
            wire::command::Client::Identity(name) => {
                Client::Named(identity(name)?.ok_or(InvalidMessage::EmptyIdentity)?)
            }
            wire::command::Client::AnonymousAt(replica) => {
                Client::Anonymous(self.replica("client", replica)?)
            }
        };
        let request = RequestId { client, number };
        let command = Command::from_stored(request, unchecked?);
        check_operation(&command.operation)?;
        Ok(command)
    }

    /// Encodes a message of this replica. `dictionary` contains the earlier commands of its stream.
    pub(crate) fn write(
        self,
        envelope: Envelope,
        dictionary: &mut DictionaryEncoder,
    ) -> wire::Envelope {
        let Envelope { id: MessageId { sender, number, copy }, to, message, epoch } = envelope;
        let codec = if epoch == 0 { self } else { Self::any_size(self.me) };
        let id = Some(wire::MessageId { sender: sender.0.into(), number, copy });
        wire::Envelope {
            id,
            to: to.0.into(),
            message: Some(codec.write_message(message, dictionary)),
            epoch,
        }
    }

    #[inline]
    fn write_message(
        self,
        message: Message,
        dictionary: &mut DictionaryEncoder,
    ) -> wire::envelope::Message {
        use wire::envelope::Message as Wire;
        match message {
            Message::PreAccept(message) => Wire::PreAccept(wire::PreAccept {
                instance: Some(message.instance.into()),
                ballot: Some(message.ballot.into()),
                payload: Some(dictionary.payload(message.instance, &message.payload)),
                attributes: Some(self.write_attributes(&message.attributes)),
            }),
            Message::PreAcceptReply(message) => Wire::PreAcceptReply(wire::PreAcceptReply {
                instance: Some(message.instance.into()),
                ballot: Some(message.ballot.into()),
                attributes: Some(self.write_attributes(&message.attributes)),
            }),
            Message::Accept(message) => Wire::Accept(wire::Accept {
                instance: Some(message.instance.into()),
                ballot: Some(message.ballot.into()),
                payload: Some(dictionary.payload(message.instance, &message.payload)),
                attributes: Some(self.write_attributes(&message.attributes)),
            }),
            Message::AcceptReply(message) => Wire::AcceptReply(wire::AcceptReply {
                instance: Some(message.instance.into()),
                ballot: Some(message.ballot.into()),
            }),
            Message::Commit(message) => Wire::Commit(wire::Commit {
                instance: Some(message.instance.into()),
                payload: Some(dictionary.decision(message.instance, &message.payload)),
                attributes: Some(self.write_attributes(&message.attributes)),
                path: wire::Path::from(message.path).into(),
            }),
            Message::Recover(message) => Wire::Recover(wire::Recover {
                instance: Some(message.instance.into()),
                ballot: Some(message.ballot.into()),
            }),
            Message::RecoverReply(message) => {
                Wire::RecoverReply(self.write_recover_reply(&message))
            }
            Message::Validate(message) => Wire::Validate(wire::Validate {
                instance: Some(message.instance.into()),
                ballot: Some(message.ballot.into()),
                proposal: Some(self.write_proposal(&message.proposal)),
            }),
            Message::ValidateReply(message) => Wire::ValidateReply((&message).into()),
            Message::Waiting(message) => Wire::Waiting((&message).into()),
            Message::Nack(message) => Wire::Nack(wire::Nack {
                instance: Some(message.instance.into()),
                ballot: Some(message.ballot.into()),
            }),
            Message::Executed(message) => Wire::Executed(self.write_executed(&message)),
            Message::Fetch(message) => Wire::Fetch(message.into()),
            Message::Truncated(message) => Wire::Truncated(self.write_truncated(&message)),
            Message::FetchSnapshot(message) => Wire::FetchSnapshot(message.into()),
            Message::SnapshotPart(message) => {
                Wire::SnapshotPart(self.write_snapshot_part(*message))
            }
            Message::Change(message) => Wire::Change(Box::new((&*message).into())),
        }
    }

    /// Encodes the last slot of each row.
    #[inline]
    fn vector(self, prefixes: &Dependencies) -> Vec<i64> {
        let used = || prefixes.iter().last().map_or(0, |last| last.replica.index() + 1);
        prefixes.vector(if self.is_sized() { self.replicas } else { used() })
    }

    fn write_attributes(self, attributes: &Attributes) -> wire::Attributes {
        wire::Attributes { seq: attributes.seq, deps: self.vector(&attributes.deps) }
    }
}

/// A client's request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClientRequest {
    /// Identity and number. `None` if the client cannot repeat the request; the replica then
    /// numbers it.
    pub id: Option<RequestId>,
    /// The operation.
    pub operation: Operation,
}

impl ClientRequest {
    /// Decodes a request to any of the services.
    pub(crate) fn read(
        name: String,
        number: Option<u64>,
        unchecked: Unchecked,
    ) -> Result<Self, InvalidMessage> {
        let request = match (identity(name)?, number) {
            (Some(client), Some(number)) => {
                Some(RequestId { client: Client::Named(client), number })
            }
            _ => None,
        };
        let operation = operation(unchecked)?;
        match &request {
            Some(id) if operation.is_write() && !next_number::is_permitted(id.number) => {
                Err(InvalidMessage::TooLarge { what: "number of the request", found: id.number })
            }
            _ => Ok(Self { id: request, operation }),
        }
    }
}

/// Returns the bytes of an operation that count towards the size limit of a batch.
pub(crate) fn size(operation: &Operation) -> usize {
    operation.size()
}

/// Returns the name of a client. `None` if it is anonymous.
fn identity(name: String) -> Result<Option<Arc<str>>, InvalidMessage> {
    if name.len() > IDENTITY_MAX {
        return Err(InvalidMessage::IdentityLength(name.len()));
    }
    Ok((!name.is_empty()).then(|| name.into()))
}

#[inline]
fn operation(operation: Unchecked) -> Result<Operation, InvalidMessage> {
    let operation = operation?;
    check_operation(&operation)?;
    Ok(operation)
}

fn path(path: i32) -> Result<Path, InvalidMessage> {
    match wire::Path::try_from(path) {
        Ok(wire::Path::Fast) => Ok(Path::Fast),
        Ok(wire::Path::Slow) => Ok(Path::Slow),
        Ok(wire::Path::Recovery) => Ok(Path::Recovery),
        Ok(wire::Path::Unspecified) | Err(_) => Err(InvalidMessage::Path(path)),
    }
}

impl From<InstanceId> for wire::Instance {
    fn from(instance: InstanceId) -> Self {
        Self { replica: instance.replica.0.into(), slot: instance.slot }
    }
}

impl From<Ballot> for wire::Ballot {
    fn from(ballot: Ballot) -> Self {
        Self { round: ballot.round, replica: ballot.replica.0.into() }
    }
}

impl From<Path> for wire::Path {
    fn from(path: Path) -> Self {
        match path {
            Path::Fast => Self::Fast,
            Path::Slow => Self::Slow,
            Path::Recovery => Self::Recovery,
        }
    }
}

impl From<&Payload> for wire::Payload {
    fn from(payload: &Payload) -> Self {
        let kind = match payload {
            Payload::Noop => wire::payload::Kind::Noop(wire::Noop {}),
            Payload::Commands(batch) => wire::payload::Kind::Batch(encode_batch(batch)),
        };
        Self { kind: Some(kind) }
    }
}
