//! Conversion of epochs, and of the messages that change the members.

use std::sync::Arc;

use crate::net::formats::convert::MessageCodec;
use crate::net::formats::invalid_message::{InvalidMessage, present};
use crate::net::wire;
use crate::net::wire::change::Kind;
use crate::net::wire::membership::Absence;
use epaxos_protocol::state::validity::ENDPOINT_MAX;
use epaxos_protocol::terms::epoch::{Epoch, Incarnation, Member, Membership, Seal, Standing};
use epaxos_protocol::terms::id::{Ballot, ReplicaId};
use epaxos_protocol::terms::message::ChangeMessage;
use epaxos_protocol::terms::quorum::{CLUSTER_SIZES, ReplicaSet};

/// A change crosses epochs, so its parts belong to no size and to no replica.
const CODEC: MessageCodec = MessageCodec::any_size(ReplicaId(0));

impl TryFrom<wire::Change> for ChangeMessage {
    type Error = InvalidMessage;

    fn try_from(message: wire::Change) -> Result<Self, InvalidMessage> {
        Ok(match present(message.kind, "message")? {
            Kind::Seal(it) => Self::Seal {
                ballot: CODEC.any_ballot(it.ballot)?,
                wanted: read_members(it.wanted)?,
            },
            Kind::SealReply(it) => Self::SealReply {
                ballot: CODEC.any_ballot(it.ballot)?,
                limit: CODEC.prefixes(&it.limit)?,
                vote: it.vote.map(read_vote).transpose()?,
            },
            Kind::Close(it) => read_vote(it).map(|(ballot, next)| Self::Close { ballot, next })?,
            Kind::CloseReply(it) => Self::CloseReply { ballot: CODEC.any_ballot(it.ballot)? },
            Kind::Closed(it) => Self::Closed { next: read_epoch(present(it.next, "epoch")?)? },
            Kind::Started(it) => {
                let epoch = read_epoch(present(it.epoch, "epoch")?)?;
                let codec = MessageCodec { replicas: epoch.members.len(), ..CODEC };
                Self::Started { started: read_started(codec, &it.started)?, epoch }
            }
            Kind::FetchEpoch(wire::FetchEpoch {}) => Self::FetchEpoch,
        })
    }
}

impl From<&ChangeMessage> for wire::Change {
    fn from(message: &ChangeMessage) -> Self {
        let ballot = message.ballot().map(Into::into);
        let write = |epoch: &Epoch| Some(epoch.into());
        let kind = match message {
            ChangeMessage::Seal { wanted, .. } => {
                Kind::Seal(wire::Seal { ballot, wanted: wanted.iter().map(Into::into).collect() })
            }
            ChangeMessage::SealReply { limit, vote, .. } => Kind::SealReply(wire::SealReply {
                ballot,
                limit: CODEC.vector(limit),
                vote: vote.as_ref().map(write_vote),
            }),
            ChangeMessage::Close { next, .. } => {
                Kind::Close(wire::Close { ballot, next: write(next) })
            }
            ChangeMessage::CloseReply { .. } => Kind::CloseReply(wire::CloseReply { ballot }),
            ChangeMessage::Closed { next } => Kind::Closed(wire::Closed { next: write(next) }),
            ChangeMessage::Started { epoch, started } => {
                Kind::Started(wire::Started { epoch: write(epoch), started: numbers(*started) })
            }
            ChangeMessage::FetchEpoch => Kind::FetchEpoch(wire::FetchEpoch {}),
        };
        Self { kind: Some(kind) }
    }
}

impl TryFrom<wire::Member> for Member {
    type Error = InvalidMessage;

    fn try_from(member: wire::Member) -> Result<Self, InvalidMessage> {
        let wire::Member { endpoint, incarnation } = member;
        if endpoint.len() > ENDPOINT_MAX {
            return Err(InvalidMessage::EndpointLength(endpoint.len()));
        }
        Ok(Self { endpoint, incarnation: read_incarnation(incarnation)? })
    }
}

impl From<&Member> for wire::Member {
    fn from(Member { endpoint, incarnation }: &Member) -> Self {
        Self { endpoint: endpoint.clone(), incarnation: incarnation.to_string() }
    }
}

impl TryFrom<wire::Epoch> for Epoch {
    type Error = InvalidMessage;

    fn try_from(epoch: wire::Epoch) -> Result<Self, InvalidMessage> {
        let epoch = Self {
            number: epoch.number,
            members: read_members(epoch.members)?,
            previous_size: epoch.previous_size as usize,
            earlier: CODEC.prefixes(&epoch.earlier)?,
        };
        if epoch.is_valid() { Ok(epoch) } else { Err(InvalidMessage::Epoch(epoch.number)) }
    }
}

impl From<&Epoch> for wire::Epoch {
    fn from(epoch: &Epoch) -> Self {
        Self {
            number: epoch.number,
            members: epoch.members.iter().map(Into::into).collect(),
            previous_size: u32::try_from(epoch.previous_size).expect("a cluster is small"),
            earlier: CODEC.vector(&epoch.earlier),
        }
    }
}

/// Checks each part. Whether they fit each other depends on the replica that has stored them.
impl TryFrom<wire::Membership> for Membership {
    type Error = InvalidMessage;

    fn try_from(own: wire::Membership) -> Result<Self, InvalidMessage> {
        let read_seal = |seal: wire::SealState| -> Result<_, InvalidMessage> {
            Ok(Box::new(Seal {
                limit: CODEC.prefixes(&seal.limit)?,
                promised: CODEC.any_ballot(seal.promised)?,
                wanted: read_members(seal.wanted)?,
                vote: seal.vote.map(read_vote).transpose()?,
                decision: seal.decision.map(read_epoch).transpose()?,
            }))
        };
        Ok(Self {
            incarnation: read_incarnation(own.incarnation)?,
            standing: match own.absence {
                None => Standing::Member,
                Some(Absence::Joining(wire::Joining {})) => Standing::Joining,
                Some(Absence::RemovedBy(epoch)) => Standing::Removed(read_epoch(epoch)?),
            },
            epoch: own.epoch.map(read_epoch).transpose()?,
            started: read_started(CODEC, &own.started)?,
            seal: own.seal.map(read_seal).transpose()?,
        })
    }
}

impl From<&Membership> for wire::Membership {
    fn from(Membership { incarnation, standing, epoch, started, seal }: &Membership) -> Self {
        let write_seal =
            |Seal { limit, promised, wanted, vote, decision }: &Seal| wire::SealState {
                limit: CODEC.vector(limit),
                promised: Some((*promised).into()),
                wanted: wanted.iter().map(Into::into).collect(),
                vote: vote.as_ref().map(write_vote),
                decision: decision.as_deref().map(Into::into),
            };
        Self {
            incarnation: incarnation.to_string(),
            absence: match standing {
                Standing::Member => None,
                Standing::Joining => Some(Absence::Joining(wire::Joining {})),
                Standing::Removed(by) => Some(Absence::RemovedBy((&**by).into())),
            },
            epoch: epoch.as_deref().map(Into::into),
            started: numbers(*started),
            seal: seal.as_deref().map(write_seal),
        }
    }
}

/// Decodes all members of an epoch.
pub(in crate::net) fn read_members(list: Vec<wire::Member>) -> Result<Vec<Member>, InvalidMessage> {
    if !CLUSTER_SIZES.contains(&list.len()) {
        return Err(InvalidMessage::ClusterSize(list.len()));
    }
    list.into_iter().map(TryInto::try_into).collect()
}

fn read_incarnation(text: String) -> Result<Incarnation, InvalidMessage> {
    text.try_into().map_err(|_| InvalidMessage::Incarnation)
}

fn read_epoch(epoch: wire::Epoch) -> Result<Arc<Epoch>, InvalidMessage> {
    epoch.try_into().map(Arc::new)
}

fn read_vote(vote: wire::Close) -> Result<(Ballot, Arc<Epoch>), InvalidMessage> {
    Ok((CODEC.any_ballot(vote.ballot)?, read_epoch(present(vote.next, "epoch")?)?))
}

fn write_vote((ballot, next): &(Ballot, Arc<Epoch>)) -> wire::Close {
    wire::Close { ballot: Some((*ballot).into()), next: Some((&**next).into()) }
}

fn read_started(codec: MessageCodec, started: &[u32]) -> Result<ReplicaSet, InvalidMessage> {
    started.iter().map(|id| codec.replica("list of starts", *id)).collect()
}

fn numbers(replicas: ReplicaSet) -> Vec<u32> {
    replicas.iter().map(|id| id.0.into()).collect()
}
