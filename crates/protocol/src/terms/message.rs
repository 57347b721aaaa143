//! The messages between replicas.
//!
//! | message | from → to | reply | handled in |
//! |---|---|---|---|
//! | [`PreAccept`] | command leader → fast quorum | PreAcceptReply, Nack or Commit | `pre_accept` |
//! | [`PreAcceptReply`] | acceptor → command leader | – | `pre_accept` |
//! | [`Accept`] | ballot owner → slow quorum | AcceptReply, Nack or Commit | `accept` |
//! | [`AcceptReply`] | acceptor → ballot owner | – | `accept` |
//! | [`Commit`] | replica that knows the decision → all | – | `commit` |
//! | [`Recover`] | ballot owner → all | RecoverReply, Nack or Commit | `recovery` |
//! | [`RecoverReply`] | replica that joined → ballot owner | – | `recovery` |
//! | [`Validate`] | ballot owner → recovery quorum | ValidateReply, Nack or Commit | `validation` |
//! | [`ValidateReply`] | recovery quorum → ballot owner | – | `validation` |
//! | [`Waiting`] | ballot owner → all | – | `validation` |
//! | [`Nack`] | replica that joined a higher ballot → ballot owner | – | `recovery` |
//! | [`Executed`] | any replica → all | Executed, if the sender is catching up | `truncation` |
//! | [`Fetch`] | replica that lacks decisions → one that has them | Commits | `catch_up` |
//! | [`Truncated`] | any replica → lagging replica | Executed, if it does not lag | `lagging` |
//! | [`FetchSnapshot`] | lagging replica → any replica | SnapshotPart | `snapshot` |
//! | [`SnapshotPart`] | any replica → lagging replica | FetchSnapshot, for the next part | `snapshot` |
//!
//! The last column names modules of [`replica`](crate::replica). A replica replies to every
//! message of a lagging replica with Truncated, except Commit, Truncated and FetchSnapshot.
//!
//! Sources: PreAccept, Accept, their replies and Commit are in figure 2 of "There Is More Consensus
//! in Egalitarian Parliaments" (SOSP 2013), as phase 1, Paxos-Accept and commit. Recover, Validate,
//! their replies and Waiting are in figure 5 of EPaxos* (OPODIS 2025).
//!
//! Every message that lets its receiver vote carries the whole payload, so that an acceptor that
//! missed the PreAccept can still execute the instance.

mod change;
mod kind;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::terms::attributes::{Attributes, Dependencies};
use crate::terms::command::{Key, Payload, Value};
use crate::terms::id::{Ballot, InstanceId, MessageId, ReplicaId};
use crate::terms::instance::{Path, Phase, Proposal};
use crate::terms::stored_writes::StoredWrites;

pub use self::change::ChangeMessage;
pub use self::kind::MessageKind;

/// The proposal of a command leader. The receiver adds the interfering instances that it knows. The
/// leader has recorded the same attributes as its own vote.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct PreAccept {
    /// The instance, in the sender's row.
    pub instance: InstanceId,
    /// The sender's initial ballot.
    pub ballot: Ballot,
    /// The client commands.
    pub payload: Payload,
    /// The interfering instances that the leader knows, and a `seq` above theirs.
    pub attributes: Attributes,
}

/// The attributes with which the sender pre-accepted an instance. It reports the same ones to any
/// replica that recovers the instance.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct PreAcceptReply {
    /// The instance.
    pub instance: InstanceId,
    /// The ballot of the PreAccept.
    pub ballot: Ballot,
    /// The leader's attributes, merged with the interfering instances that the sender knew.
    pub attributes: Attributes,
}

/// A request to vote for a value. All Accepts of one instance and ballot carry the same payload and
/// attributes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Accept {
    /// The instance.
    pub instance: InstanceId,
    /// The ballot to vote in.
    pub ballot: Ballot,
    /// The commands, or a no-op.
    pub payload: Payload,
    /// The attributes to vote for.
    pub attributes: Attributes,
}

/// A vote. The sender has recorded it, and joins no lower ballot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct AcceptReply {
    /// The instance.
    pub instance: InstanceId,
    /// The ballot of the vote.
    pub ballot: Ballot,
}

/// A decision. It is final.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Commit {
    /// The instance.
    pub instance: InstanceId,
    /// The commands, or a no-op.
    pub payload: Payload,
    /// The decided attributes.
    pub attributes: Attributes,
    /// How the instance was committed. For observers only: the protocol does not use it.
    pub path: Path,
}

/// A request to join a higher ballot and to report the record of an instance. Starts a recovery.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Recover {
    /// The instance.
    pub instance: InstanceId,
    /// The ballot to join. The sender owns it.
    pub ballot: Ballot,
}

/// The record of an instance at a replica that joined a ballot. The sender acts on no lower ballot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RecoverReply {
    /// The instance.
    pub instance: InstanceId,
    /// The ballot joined.
    pub ballot: Ballot,
    /// The phase at the sender. Never committed: the sender replies with the decision instead.
    pub phase: Phase,
    /// The ballot of the sender's last vote; the initial ballot before any vote.
    pub accepted_ballot: Ballot,
    /// The recorded payload.
    pub payload: Option<Payload>,
    /// The recorded attributes.
    pub attributes: Attributes,
    /// The command leader's proposal, if the sender knows it.
    pub initial: Option<Proposal>,
}

/// A request to record a proposal that the leader may have committed fast, and to report the
/// conflicts that exclude it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Validate {
    /// The instance.
    pub instance: InstanceId,
    /// The ballot of the recovery.
    pub ballot: Ballot,
    /// The command leader's proposal.
    pub proposal: Proposal,
}

/// The conflicts that the sender knows.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ValidateReply {
    /// The instance.
    pub instance: InstanceId,
    /// The ballot of the recovery.
    pub ballot: Ballot,
    /// The interfering instances that the proposal does not depend on, and that do not depend on
    /// the proposal. Committed ones count with their decided dependencies, others with those that
    /// their leaders proposed.
    pub conflicts: Vec<Conflict>,
}

/// An interfering instance that may exclude the fast commit of another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Conflict {
    /// The conflicting instance.
    pub instance: InstanceId,
    /// Whether it is committed. Then it proves that there was no fast commit.
    pub committed: bool,
}

/// A report that the sender's recovery of an instance waits for conflicting ones. The number of
/// holders no longer changes, so the receiver may store it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Waiting {
    /// The instance.
    pub instance: InstanceId,
    /// The number of replicas in the recovery quorum that have the leader's proposal unchanged.
    pub holders: usize,
}

/// A report that the sender has joined a higher ballot. The receiver gives up its own ballot, and
/// learns which one it must exceed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Nack {
    /// The instance.
    pub instance: InstanceId,
    /// The ballot that the sender has joined.
    pub ballot: Ballot,
}

/// A report of what the sender has executed. Replicas send it at intervals, so that all can
/// truncate what all have executed. A replica that may have missed messages also sends it, to ask
/// whether the receiver knows more.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Executed {
    /// An instance for the trace, usually the one executed last. The protocol does not use it.
    pub instance: InstanceId,
    /// For each row, the slots executed without a gap.
    pub executed: Dependencies,
    /// For each row, the slots up to the last one that the sender knows to be decided. Some of them
    /// may be undecided.
    pub decided: Dependencies,
    /// For each row, the slots that the sender has truncated.
    pub truncated: Dependencies,
    /// Whether the sender may have missed decisions. A receiver that may know more replies with its
    /// own report.
    pub catching_up: bool,
}

/// A request for the decisions of one row, from `instance` to the slot `until`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Fetch {
    /// The first requested instance.
    pub instance: InstanceId,
    /// The last requested slot.
    pub until: u64,
}

/// A report that the sender has truncated instances that the receiver has not executed. Other
/// replicas may have truncated them, too. The receiver takes no part until another replica sends it
/// the decisions or a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Truncated {
    /// The first instance that the receiver lacks.
    pub instance: InstanceId,
    /// For each row, the slots that the sender has truncated.
    pub truncated: Dependencies,
}

/// A request for one part of a snapshot. The sender lags: others have truncated instances that it
/// has not executed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FetchSnapshot {
    /// The first instance that the sender lacks, for the trace.
    pub instance: InstanceId,
    /// The requested snapshot; see [`SnapshotPart::number`]. 0 in the first request, which accepts
    /// any snapshot.
    pub number: u64,
    /// The requested part, counted from 0.
    pub part: u32,
}

/// One part of a snapshot: of the state that results from the instances that the sender has
/// executed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SnapshotPart {
    /// The first instance that the receiver lacks, for the trace.
    pub instance: InstanceId,
    /// The number of instances that the sender had executed at the time of the snapshot. It
    /// identifies the snapshot among those of the sender.
    pub number: u64,
    /// The position of this part, counted from 0.
    pub part: u32,
    /// The number of parts. After epoch 0 it may be an estimate, which is `part + 1` only in the last part.
    pub parts: u32,
    /// What this part contains.
    pub content: SnapshotContent,
}

/// The content of a part. A snapshot is the concatenation of its parts.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SnapshotContent {
    /// The progress of the sender. In the first part only.
    pub progress: Option<SnapshotProgress>,
    /// The executed instances that are still in the sender's log.
    pub executed: Vec<Commit>,
    /// The keys and their values, in key order.
    pub values: Vec<(Key, Value)>,
    /// The remembered writes of named clients, in key order.
    pub writes: Vec<StoredWrites>,
}

/// What the sender of a snapshot knows about the progress of the replicas.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SnapshotProgress {
    /// For each row, the slots that the sender has truncated. It has executed them.
    pub truncated: Dependencies,
    /// For each replica, the prefixes that it has reported to the sender as executed.
    pub executed_by: Vec<Dependencies>,
}

impl SnapshotContent {
    /// Returns the bytes of all keys, values and client names.
    pub fn bytes(&self) -> u64 {
        let executed: u64 = self.executed.iter().map(|commit| commit.payload.bytes()).sum();
        let values: usize = self.values.iter().map(|(key, value)| key.len() + value.len()).sum();
        let writes: u64 = self.writes.iter().map(StoredWrites::bytes).sum();
        executed + values as u64 + writes
    }
}

/// Any of these messages.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Message {
    /// See [`PreAccept`].
    PreAccept(PreAccept),
    /// See [`PreAcceptReply`].
    PreAcceptReply(PreAcceptReply),
    /// See [`Accept`].
    Accept(Accept),
    /// See [`AcceptReply`].
    AcceptReply(AcceptReply),
    /// See [`Commit`].
    Commit(Commit),
    /// See [`Recover`].
    Recover(Recover),
    /// See [`RecoverReply`].
    RecoverReply(Box<RecoverReply>),
    /// See [`Validate`].
    Validate(Validate),
    /// See [`ValidateReply`].
    ValidateReply(ValidateReply),
    /// See [`Waiting`].
    Waiting(Waiting),
    /// See [`Nack`].
    Nack(Nack),
    /// See [`Executed`].
    Executed(Box<Executed>),
    /// See [`Fetch`].
    Fetch(Fetch),
    /// See [`Truncated`].
    Truncated(Truncated),
    /// See [`FetchSnapshot`].
    FetchSnapshot(FetchSnapshot),
    /// See [`SnapshotPart`].
    SnapshotPart(Box<SnapshotPart>),
    /// See [`ChangeMessage`].
    Change(Box<ChangeMessage>),
}

impl Message {
    /// Returns the kind of the message.
    pub fn kind(&self) -> MessageKind {
        match self {
            Self::PreAccept(_) => MessageKind::PreAccept,
            Self::PreAcceptReply(_) => MessageKind::PreAcceptReply,
            Self::Accept(_) => MessageKind::Accept,
            Self::AcceptReply(_) => MessageKind::AcceptReply,
            Self::Commit(_) => MessageKind::Commit,
            Self::Recover(_) => MessageKind::Recover,
            Self::RecoverReply(_) => MessageKind::RecoverReply,
            Self::Validate(_) => MessageKind::Validate,
            Self::ValidateReply(_) => MessageKind::ValidateReply,
            Self::Waiting(_) => MessageKind::Waiting,
            Self::Nack(_) => MessageKind::Nack,
            Self::Executed(_) => MessageKind::Executed,
            Self::Fetch(_) => MessageKind::Fetch,
            Self::Truncated(_) => MessageKind::Truncated,
            Self::FetchSnapshot(_) => MessageKind::FetchSnapshot,
            Self::SnapshotPart(_) => MessageKind::SnapshotPart,
            Self::Change(message) => message.kind(),
        }
    }

    /// Returns the message if it changes the members.
    pub fn change(&self) -> Option<&ChangeMessage> {
        if let Self::Change(message) = self { Some(message) } else { None }
    }

    /// Returns the instance of the message, or [`InstanceId::NONE`] if it changes the members.
    pub fn instance(&self) -> InstanceId {
        match self {
            Self::PreAccept(message) => message.instance,
            Self::PreAcceptReply(message) => message.instance,
            Self::Accept(message) => message.instance,
            Self::AcceptReply(message) => message.instance,
            Self::Commit(message) => message.instance,
            Self::Recover(message) => message.instance,
            Self::RecoverReply(message) => message.instance,
            Self::Validate(message) => message.instance,
            Self::ValidateReply(message) => message.instance,
            Self::Waiting(message) => message.instance,
            Self::Nack(message) => message.instance,
            Self::Executed(message) => message.instance,
            Self::Fetch(message) => message.instance,
            Self::Truncated(message) => message.instance,
            Self::FetchSnapshot(message) => message.instance,
            Self::SnapshotPart(message) => message.instance,
            Self::Change(_) => InstanceId::NONE,
        }
    }

    /// Returns the ballot of the message; `None` if it is valid in every ballot, such as a Commit.
    pub fn ballot(&self) -> Option<Ballot> {
        match self {
            Self::PreAccept(message) => Some(message.ballot),
            Self::PreAcceptReply(message) => Some(message.ballot),
            Self::Accept(message) => Some(message.ballot),
            Self::AcceptReply(message) => Some(message.ballot),
            Self::Recover(message) => Some(message.ballot),
            Self::RecoverReply(message) => Some(message.ballot),
            Self::Validate(message) => Some(message.ballot),
            Self::ValidateReply(message) => Some(message.ballot),
            Self::Nack(message) => Some(message.ballot),
            Self::Commit(_)
            | Self::Waiting(_)
            | Self::Executed(_)
            | Self::Fetch(_)
            | Self::Truncated(_)
            | Self::FetchSnapshot(_)
            | Self::SnapshotPart(_) => None,
            Self::Change(message) => message.ballot(),
        }
    }

    /// Returns the attributes in the message.
    pub fn attributes(&self) -> Option<&Attributes> {
        match self {
            Self::PreAccept(message) => Some(&message.attributes),
            Self::PreAcceptReply(message) => Some(&message.attributes),
            Self::Accept(message) => Some(&message.attributes),
            Self::Commit(message) => Some(&message.attributes),
            Self::RecoverReply(message) => message.payload.as_ref().map(|_| &message.attributes),
            Self::Validate(message) => Some(&message.proposal.attributes),
            Self::AcceptReply(_)
            | Self::Recover(_)
            | Self::ValidateReply(_)
            | Self::Waiting(_)
            | Self::Nack(_)
            | Self::Executed(_)
            | Self::Fetch(_)
            | Self::Truncated(_)
            | Self::FetchSnapshot(_)
            | Self::SnapshotPart(_)
            | Self::Change(_) => None,
        }
    }

    /// Returns the approximate memory of the message in bytes, with its keys and values.
    pub fn bytes(&self) -> u64 {
        let content = match self {
            Self::SnapshotPart(part) => part.content.bytes(),
            _ => self.payload().map_or(0, Payload::bytes),
        };
        size_of::<Self>() as u64 + content
    }

    /// Returns the payload in the message.
    pub fn payload(&self) -> Option<&Payload> {
        match self {
            Self::PreAccept(message) => Some(&message.payload),
            Self::Accept(message) => Some(&message.payload),
            Self::Commit(message) => Some(&message.payload),
            Self::RecoverReply(message) => message.payload.as_ref(),
            Self::Validate(message) => Some(&message.proposal.payload),
            Self::PreAcceptReply(_)
            | Self::AcceptReply(_)
            | Self::Recover(_)
            | Self::ValidateReply(_)
            | Self::Waiting(_)
            | Self::Nack(_)
            | Self::Executed(_)
            | Self::Fetch(_)
            | Self::Truncated(_)
            | Self::FetchSnapshot(_)
            | Self::SnapshotPart(_)
            | Self::Change(_) => None,
        }
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Self::Change(message) = self {
            return message.fmt(f);
        }
        write!(f, "{} {}", self.kind(), self.instance())?;
        if let Some(ballot) = self.ballot().filter(|ballot| !ballot.is_initial()) {
            write!(f, " {ballot}")?;
        }
        if let Self::RecoverReply(reply) = self {
            write!(f, " {}", reply.phase)?;
        }
        match (self.payload(), self.attributes()) {
            (Some(Payload::Noop), _) => f.write_str(" no-op")?,
            (_, Some(attributes)) => write!(f, " {attributes}")?,
            (_, None) => {}
        }
        match self {
            Self::ValidateReply(reply) => {
                f.write_str(" conflicts={")?;
                for (index, conflict) in reply.conflicts.iter().take(CONFLICTS_SHOWN).enumerate() {
                    let separator = if index > 0 { " " } else { "" };
                    let committed = if conflict.committed { "!" } else { "" };
                    write!(f, "{separator}{}{committed}", conflict.instance)?;
                }
                match reply.conflicts.len().saturating_sub(CONFLICTS_SHOWN) {
                    0 => f.write_str("}"),
                    more => write!(f, " and {more} more}}"),
                }
            }
            Self::Waiting(waiting) => write!(f, " holders={}", waiting.holders),
            Self::Executed(message) => {
                write!(f, " executed={}", message.executed)?;
                if message.decided != message.executed {
                    write!(f, " decided={}", message.decided)?;
                }
                f.write_str(if message.catching_up { " catching-up" } else { "" })
            }
            Self::Fetch(message) => write!(f, " until={}", message.until),
            Self::Truncated(message) => write!(f, " truncated={}", message.truncated),
            Self::FetchSnapshot(FetchSnapshot { number, part, .. }) => {
                write!(f, " number={number} part={part}")
            }
            Self::SnapshotPart(part) => {
                let SnapshotPart { number, part, parts, content, .. } = &**part;
                write!(f, " number={number} part={part} parts={parts}")?;
                let (instances, keys) = (content.executed.len(), content.values.len());
                write!(f, " instances={instances} keys={keys} writes={}", content.writes.len())
            }
            _ => Ok(()),
        }
    }
}

/// The number of conflicts that the text of a message lists. Under load, a recovery can have as
/// many conflicts as there are commands, and so can every other recovery.
const CONFLICTS_SHOWN: usize = 8;

/// A message between two replicas, with its addresses.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Envelope {
    /// The id of the message. `id.sender` is the sender.
    pub id: MessageId,
    /// The receiver.
    pub to: ReplicaId,
    /// The content.
    pub message: Message,
    /// The [epoch](crate::terms::epoch) to which the message belongs.
    #[serde(default, skip_serializing_if = "is_default")]
    pub epoch: u64,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl fmt::Display for Envelope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}→{} {}", self.id, self.id.sender, self.to, self.message)
    }
}
