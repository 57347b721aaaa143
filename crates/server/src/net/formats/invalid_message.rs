//! The reasons why a message or a request is invalid.

use crate::net::formats::limits::{
    BATCH_BYTES_MAX, BATCH_MAX, CONFLICTS_MAX, IDENTITY_MAX, KEY_MAX, VALUE_MAX,
};
use epaxos_protocol::state::validity::ENDPOINT_MAX;
use epaxos_protocol::terms::command::InvalidTransaction;
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// Why a message or a request is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidMessage {
    /// A required part is missing.
    #[error("the {0} is missing")]
    Missing(&'static str),
    /// The sender is not a replica of the cluster.
    #[error("the sender is replica {sender}, but the last replica is R{}", .replicas - 1)]
    UnknownSender {
        /// The sender.
        sender: u32,
        /// Number of replicas.
        replicas: usize,
    },
    /// The sender claims to be the receiver.
    #[error("the message claims to come from {0}, which is this replica")]
    OwnSender(ReplicaId),
    /// The message is addressed to another replica.
    #[error("the message is addressed to replica {to}, but this is {me}")]
    OtherReceiver {
        /// The addressed replica.
        to: u32,
        /// The receiver.
        me: ReplicaId,
    },
    /// The message names a replica that the cluster does not have.
    #[error("the {what} names replica {replica}, but the last replica is R{}", .replicas - 1)]
    UnknownReplica {
        /// The part that names it.
        what: &'static str,
        /// The named replica.
        replica: u32,
        /// Number of replicas.
        replicas: usize,
    },
    /// The number of dependencies differs from the number of replicas.
    #[error("the message has {found} dependencies, but the cluster has {replicas} replicas")]
    DependencyCount {
        /// Number of dependencies.
        found: usize,
        /// Number of replicas.
        replicas: usize,
    },
    /// A dependency is neither a slot nor -1.
    #[error("the dependency {0} is neither a slot nor -1")]
    Dependency(i64),
    /// A number is larger than this cluster can ever reach.
    #[error("the {what} {found} is too large")]
    TooLarge {
        /// The meaning of the number.
        what: &'static str,
        /// The number.
        found: u64,
    },
    /// The sender of a PreAccept is not the command leader.
    #[error("{sender} sent a PreAccept for {instance}, but is not its command leader")]
    NotLeader {
        /// The instance.
        instance: InstanceId,
        /// The sender.
        sender: ReplicaId,
    },
    /// An instance depends on itself.
    #[error("{0} depends on itself")]
    OwnDependency(InstanceId),
    /// A command leader proposes a no-op. Only recovering replicas do that.
    #[error("the command leader of {0} proposes a no-op, which only recovery may do")]
    LeaderNoop(InstanceId),
    /// An initial ballot names a replica that is not the command leader.
    #[error("the initial ballot of {instance} names {replica}, which is not its command leader")]
    InitialBallot {
        /// The instance.
        instance: InstanceId,
        /// The replica in the ballot.
        replica: ReplicaId,
    },
    /// A reply reports an impossible vote.
    #[error("a vote on {instance} in {vote} contradicts the phase {phase} in {ballot}")]
    Vote {
        /// The instance.
        instance: InstanceId,
        /// The ballot of the vote.
        vote: Ballot,
        /// The phase that the sender reports.
        phase: Phase,
        /// The ballot that the sender has joined.
        ballot: Ballot,
    },
    /// The parts of a transaction do not fit.
    #[error(transparent)]
    Transaction(#[from] InvalidTransaction),
    /// The path has an unknown value.
    #[error("the path {0} is unknown")]
    Path(i32),
    /// An undecided instance cannot be in this phase.
    #[error("the phase {0} is impossible for an undecided instance")]
    Phase(i32),
    /// A reply lists too many conflicts.
    #[error("the reply lists {0} conflicts, more than {CONFLICTS_MAX}")]
    Conflicts(usize),
    /// A recovery reports more holders of the leader's proposal, i.e. replicas that have pre-accepted it
    /// unchanged, than the cluster has replicas.
    #[error("the message reports {0} holders, more than the cluster has replicas")]
    Holders(u32),
    /// The position of a part is not below the number of parts, or the first part has no progress.
    #[error("part {part} of a snapshot of {parts} parts is invalid")]
    SnapshotPart {
        /// The position.
        part: u32,
        /// The number of parts.
        parts: u32,
    },
    /// A snapshot contains an impossible record of the writes of a key.
    #[error("the snapshot contains an impossible record of the writes of a key")]
    Writes,
    /// The message refers to commands that the stream has not sent for this instance.
    #[error("the commands of {0} are not in the dictionary of this stream")]
    NotInDictionary(InstanceId),
    /// The bytes of a batch are not a message of the wire protocol.
    #[error("{0}")]
    MalformedBatch(prost::DecodeError),
    /// The batch is empty.
    #[error("the batch is empty")]
    EmptyBatch,
    /// The batch has too many commands.
    #[error("the batch has {0} commands, more than {BATCH_MAX}")]
    BatchLength(usize),
    /// The keys and values of the batch are too large.
    #[error("the batch has {0} bytes of keys and values, more than {BATCH_BYTES_MAX}")]
    BatchBytes(usize),
    /// The key is empty.
    #[error("the key is empty")]
    EmptyKey,
    /// The key is too long.
    #[error("the key has {0} bytes, more than {KEY_MAX}")]
    KeyLength(usize),
    /// The value is too long.
    #[error("the value has {0} bytes, more than {VALUE_MAX}")]
    ValueLength(usize),
    /// The client name is empty, but required.
    #[error("the client name is empty")]
    EmptyIdentity,
    /// The client name is too long.
    #[error("the client name has {0} bytes, more than {IDENTITY_MAX}")]
    IdentityLength(usize),
    /// No cluster has this size.
    #[error("a cluster has 3, 5, 7 or 9 replicas, not {0}")]
    ClusterSize(usize),
    /// The endpoint of a member is too long.
    #[error("the endpoint has {0} bytes, more than {ENDPOINT_MAX}")]
    EndpointLength(usize),
    /// The incarnation of a member is malformed.
    #[error("the incarnation is not a hexadecimal number of at most 32 digits")]
    Incarnation,
    /// No change leads to an epoch with this number, previous size and cut.
    #[error("the description of epoch {0} is impossible")]
    Epoch(u64),
}

/// Returns a part of a message. Fails if the part is missing.
pub(crate) fn present<T>(part: Option<T>, what: &'static str) -> Result<T, InvalidMessage> {
    part.ok_or(InvalidMessage::Missing(what))
}

/// Returns a number of a message. Fails if it reaches its limit.
pub(crate) fn within(what: &'static str, found: u64, limit: u64) -> Result<u64, InvalidMessage> {
    if found < limit { Ok(found) } else { Err(InvalidMessage::TooLarge { what, found }) }
}
