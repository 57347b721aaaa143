//! The handshake between two replicas: each identifies itself before they exchange messages.
//!
//! The caller of `Dispatch` sends a [`Hello`] as request metadata, and the called replica answers
//! with its own as response metadata. Each of them checks the other with [`Hello::check`]. The
//! functions in this module have no state. `PeerAdmission` stores the
//! results of a process's handshakes, and [`Handshake`] is the interface for links and servers.

pub mod history;
pub mod membership;

use std::any::Any;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use futures::future::BoxFuture;
use tonic::Status;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};

use epaxos_protocol::terms::id::ReplicaId;

/// Metadata key: the id of the sender, such as `R2`.
pub(crate) const REPLICA: &str = "epaxos-replica";

/// Metadata key: the number of replicas in the sender's configuration.
const REPLICAS: &str = "epaxos-replicas";

/// Metadata key: the endpoints of all replicas in the sender's configuration, as `host:port`, R0
/// first, separated by one space.
const ENDPOINTS: &str = "epaxos-endpoints";

/// Metadata key: the sender's incarnation, as 32 hexadecimal digits.
const INCARNATION: &str = "epaxos-incarnation";

/// Metadata key: the features of the sender, separated by one space.
pub const SUPPORTS: &str = "epaxos-supports";

/// The features of this program. It refuses a peer that lacks one, so no replica has to ask what its peers can do.
const FEATURES: [&str; 7] =
    ["compaction", "fence", "forced-sweep", "history", "members", "sweep", "transactions"];

/// Metadata key of a request: the incarnation of the called replica that the caller knows. Absent
/// if it knows none.
pub(crate) const KNOWN_AS: &str = "epaxos-known-as";

/// Metadata key of a status that rejects a replica: `restarted`, `second`, `outdated`,
/// `removed`, `moved`, `copy`, `stranger` or `configuration`.
pub const REJECTION: &str = "epaxos-rejection";

/// Maximum length of the list of endpoints, in bytes: enough for nine host names of the maximum
/// length in DNS.
const ENDPOINTS_MAX: usize = 4 << 10;

/// The lifetime of a replica's log, from an empty log until its loss. A process that keeps its log
/// in memory chooses a random incarnation when it starts. A data folder contains the incarnation of
/// its log. A list of members names it as an [`epoch::Incarnation`](epaxos_protocol::terms::epoch::Incarnation), in which
/// all founders have the same value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LogIncarnation(pub u128);

impl LogIncarnation {
    /// Returns the number that a replica of this incarnation assigns to its first anonymous
    /// request. The numbers of two incarnations must differ; otherwise an answer could go to the
    /// wrong request. Numbers count up from here, so two incarnations that number a billion
    /// requests each have a number in common with a probability of 1 in 36 million.
    pub(crate) fn first_number(self) -> u64 {
        let number = u64::try_from(self.0 >> (u128::BITS - NUMBER_BITS));
        number.expect("56 bits fit")
    }
}

/// Number of bits of an incarnation in the number of a request: as many as fit eight bytes of the
/// wire format.
const NUMBER_BITS: u32 = 56;

impl fmt::Display for LogIncarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl FromStr for LogIncarnation {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let is_hex = text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let parsed = is_hex.then(|| u128::from_str_radix(text, 16).ok()).flatten();
        parsed.map(Self).ok_or(())
    }
}

/// The data with which a replica identifies itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hello {
    /// The id of the replica.
    pub replica: ReplicaId,
    /// The endpoints of its cluster, as `host:port`, R0 first.
    pub endpoints: Arc<[String]>,
    /// Its incarnation.
    pub incarnation: LogIncarnation,
}

/// Why metadata does not contain a valid [`Hello`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HelloError {
    /// A key is missing.
    #[error(
        "the metadata has no {0}; a replica must identify itself when it calls Dispatch \
         (see dispatch.proto)"
    )]
    Missing(&'static str),
    /// A key occurs more than once.
    #[error("the metadata has {0} twice")]
    Twice(&'static str),
    /// A value has the wrong format.
    #[error("{key} is {value}, not {expected}")]
    Malformed {
        /// The key.
        key: &'static str,
        /// The value, quoted and shortened.
        value: String,
        /// The expected format.
        expected: &'static str,
    },
    /// The list of endpoints is too long.
    #[error("{ENDPOINTS} has {0} bytes, more than {ENDPOINTS_MAX}")]
    TooLong(usize),
    /// The number of endpoints differs from the number of replicas.
    #[error("{ENDPOINTS} lists {endpoints} endpoints, and {REPLICAS} is {replicas}")]
    Count {
        /// Number of endpoints.
        endpoints: usize,
        /// Number of replicas.
        replicas: usize,
    },
    /// The replica does not belong to its own cluster.
    #[error("{REPLICA} is {replica}, and {REPLICAS} is {replicas}")]
    NoSuchReplica {
        /// The replica.
        replica: ReplicaId,
        /// Number of replicas.
        replicas: usize,
    },
}

/// Why two replicas cannot belong to the same cluster. The messages name both replicas, so each of
/// them can print the same text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Rejection {
    /// The configurations have different numbers of replicas.
    #[error(
        "the configuration of {them} lists {theirs} replicas, and that of {us} lists {ours}; \
         start all replicas with the same configuration"
    )]
    Replicas {
        /// The rejected replica.
        them: ReplicaId,
        /// Number of replicas in its configuration.
        theirs: usize,
        /// The rejecting replica.
        us: ReplicaId,
        /// Number of replicas in its configuration.
        ours: usize,
    },
    /// The configurations have different endpoints.
    #[error(
        "the configuration of {them} has {replica} at {theirs}, and that of {us} has it at {ours}; \
         start all replicas with the same configuration"
    )]
    Endpoint {
        /// The rejected replica.
        them: ReplicaId,
        /// The replica whose endpoints differ.
        replica: ReplicaId,
        /// The endpoint in the configuration of the rejected replica.
        theirs: String,
        /// The rejecting replica.
        us: ReplicaId,
        /// The endpoint in its configuration.
        ours: String,
    },
    /// Both processes have the same replica id.
    #[error("two processes run as {0}; stop one, or give it another --id")]
    SameReplica(ReplicaId),
    /// A different replica than the dialled one has answered.
    #[error("{found} answered instead of {expected}; check the endpoints")]
    Misdirected {
        /// The dialled replica.
        expected: ReplicaId,
        /// The replica that answered.
        found: ReplicaId,
    },
    /// The replica has lost its log: an earlier incarnation is known.
    #[error(
        "{0} came back without its data; it could contradict its own votes. \
         Start it with its own data directory (--data), or replace it: start it with --join and an empty \
         directory, and run 'epaxos-tui members replace {0}'."
    )]
    Restarted(ReplicaId),
    /// Another incarnation of the replica is connected.
    #[error("another process already runs as {0}; stop one, or give it another --id")]
    Second(ReplicaId),
    /// The two replicas have different clusters behind them.
    #[error(
        "{0} and {1} have the data of different clusters; check the data directory (--data) of the one \
         that the other replicas reject"
    )]
    Stranger(ReplicaId, ReplicaId),
    /// The stores of the two replicas began differently: each with the backup of this ID, or empty.
    #[error(
        "{}, and {}; restore all replicas of a cluster from the same file, and stop those of the old cluster. \
         A replica that has lost its data returns with --join and 'epaxos-tui members replace'",
        beginning(.0[0]),
        beginning(.0[1])
    )]
    Origin([(ReplicaId, Option<u64>); 2]),
    /// The data of the replica is older than what another replica knows about it.
    #[error(
        "{0} has a stale copy of its data: {1}. It could contradict its own votes, and takes no part. \
         Start it with its latest data directory, or replace it: start it with --join and an empty \
         directory, and run 'epaxos-tui members replace {0}'."
    )]
    Outdated(ReplicaId, String),
    /// This epoch is established without the replica.
    #[error(
        "{0} is no longer a member: epoch {1} has replaced or removed it. Stop this process. To add it \
         again, start it with --join and an empty directory."
    )]
    Removed(ReplicaId, u64),
    /// A member runs at an endpoint that the cluster does not know yet.
    #[error(
        "the configuration of {replica} has it at {to}, and the cluster has it at {from}; to move it, run \
         'epaxos-tui members apply' with that configuration"
    )]
    Moved {
        /// The member.
        replica: ReplicaId,
        /// Its endpoint in the cluster.
        from: String,
        /// Its endpoint in its own configuration.
        to: String,
    },
    /// A larger cluster knows another founder in the place of this one.
    #[error(
        "{0} lacks the data of its cluster, which {1} knows with more members. Start it with its own data \
         directory, or with --join and an empty one, and run 'epaxos-tui members replace {0}'. If {1} belongs \
         to a former cluster, stop that, and restart {0}."
    )]
    Displaced(ReplicaId, ReplicaId),
    /// Another process with the same data is connected.
    #[error(
        "another process runs as {0} with a copy of the same data directory; stop this one, and delete its copy"
    )]
    Copy(ReplicaId),
    /// The replica lacks these features.
    #[error(
        "{0} runs an earlier release, without these features: {lacking}. Upgrade {0}. For a rolling upgrade, first \
         bring every replica to release e264324a",
        lacking = .1.join(", ")
    )]
    Earlier(ReplicaId, Vec<&'static str>),
}

fn beginning((replica, origin): (ReplicaId, Option<u64>)) -> String {
    match origin {
        Some(backup) => format!("{replica} began with backup {backup:016x}"),
        None => format!("{replica} began without a backup"),
    }
}

impl Rejection {
    /// Returns the kind of rejection, as the value of [`REJECTION`].
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::Restarted(_) => RESTARTED,
            Self::Second(_) => SECOND,
            Self::Outdated(..) => OUTDATED,
            Self::Removed(..) => REMOVED,
            Self::Moved { .. } => MOVED,
            Self::Copy(_) => COPY,
            Self::Stranger(..) | Self::Origin(_) => "stranger",
            _ => "configuration",
        }
    }
}

/// The kind of [`Rejection::Restarted`].
pub(crate) const RESTARTED: &str = "restarted";

/// Why a replica sends no messages to a peer that has answered its call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AnswerError {
    /// The peer has not identified itself.
    #[error(transparent)]
    Malformed(#[from] HelloError),
    /// The peer does not belong to the same cluster.
    #[error(transparent)]
    Rejected(#[from] Rejection),
    /// One of the two waits for the other members of a new cluster.
    #[error("not all members of the new cluster have met")]
    Founding,
}

/// The kind of [`Rejection::Outdated`].
pub(crate) const OUTDATED: &str = "outdated";

/// The kind of [`Rejection::Removed`].
pub(crate) const REMOVED: &str = "removed";

/// The kind of [`Rejection::Copy`].
pub(crate) const COPY: &str = "copy";

/// The kind of [`Rejection::Moved`].
pub(crate) const MOVED: &str = "moved";

/// The kind of [`Rejection::Second`].
pub(crate) const SECOND: &str = "second";

/// The result of earlier handshakes with a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KnownPeer {
    /// The first known incarnation.
    pub incarnation: LogIncarnation,
    /// Whether a stream from that incarnation is open.
    pub connected: bool,
}

impl Hello {
    /// Writes the data to metadata, with the features of this program.
    pub fn write(&self, metadata: &mut MetadataMap) {
        insert(metadata, SUPPORTS, &FEATURES.join(" "));
        insert(metadata, REPLICA, &self.replica.to_string());
        insert(metadata, REPLICAS, &self.endpoints.len().to_string());
        insert(metadata, ENDPOINTS, &self.endpoints.join(" "));
        insert(metadata, INCARNATION, &self.incarnation.to_string());
    }

    /// Reads the data from metadata.
    pub fn parse(metadata: &MetadataMap) -> Result<Self, HelloError> {
        let replica =
            single_value(metadata, REPLICA, "a replica such as R2", |text| text.parse().ok())?;
        let replicas = single_value(metadata, REPLICAS, "a number", |text| text.parse().ok())?;
        let list = single_value(metadata, ENDPOINTS, "text", |text| Some(text.to_owned()))?;
        if list.len() > ENDPOINTS_MAX {
            return Err(HelloError::TooLong(list.len()));
        }
        let endpoints: Arc<[String]> = list.split(' ').map(str::to_owned).collect();
        if endpoints.len() != replicas {
            return Err(HelloError::Count { endpoints: endpoints.len(), replicas });
        }
        let replica: ReplicaId = replica;
        if replica.index() >= replicas {
            return Err(HelloError::NoSuchReplica { replica, replicas });
        }
        let incarnation = single_value(metadata, INCARNATION, HEX, |text| text.parse().ok())?;
        Ok(Self { replica, endpoints, incarnation })
    }

    /// Checks whether `them` may belong to the cluster of this replica. `known` is the result of
    /// earlier handshakes with that peer, if any.
    pub fn check(&self, them: &Hello, known: Option<KnownPeer>) -> Result<(), Rejection> {
        let (us, ours, theirs) = (self.replica, &self.endpoints, &them.endpoints);
        let rejected = them.replica;
        if ours.len() != theirs.len() {
            let (ours, theirs) = (ours.len(), theirs.len());
            return Err(Rejection::Replicas { them: rejected, theirs, us, ours });
        }
        let mut pairs = ours.iter().zip(theirs.iter());
        if let Some(index) = pairs.position(|(ours, theirs)| ours != theirs) {
            let replica = ReplicaId::from_index(index);
            let (theirs, ours) = (theirs[index].clone(), ours[index].clone());
            return Err(Rejection::Endpoint { them: rejected, replica, theirs, us, ours });
        }
        if rejected == us {
            return Err(Rejection::SameReplica(us));
        }
        match known {
            Some(KnownPeer { incarnation, .. }) if incarnation == them.incarnation => Ok(()),
            Some(KnownPeer { connected: true, .. }) => Err(Rejection::Second(rejected)),
            Some(_) => Err(Rejection::Restarted(rejected)),
            None => Ok(()),
        }
    }
}

/// Returns the incarnation of the called replica that the caller knows, if any.
pub(crate) fn known_as(metadata: &MetadataMap) -> Result<Option<LogIncarnation>, HelloError> {
    match single_value(metadata, KNOWN_AS, HEX, |text| text.parse().ok()) {
        Err(HelloError::Missing(_)) => Ok(None),
        read => read.map(Some),
    }
}

/// Returns the features of this program that the sender does not name. It may name further ones.
pub(crate) fn lacking_features(metadata: &MetadataMap) -> Result<Vec<&'static str>, HelloError> {
    let named = match single_value(metadata, SUPPORTS, "words", |text| Some(text.to_owned())) {
        Err(HelloError::Missing(_)) => String::new(),
        read => read?,
    };
    let is_named = |feature: &str| named.split(' ').any(|name| name == feature);
    Ok(FEATURES.into_iter().filter(|feature| !is_named(feature)).collect())
}

/// Returns whether metadata contains no handshake. The sender may be a replica that supports none.
pub fn is_absent(metadata: &MetadataMap) -> bool {
    [REPLICA, REPLICAS, ENDPOINTS, INCARNATION].iter().all(|key| !metadata.contains_key(*key))
}

const HEX: &str = "32 hexadecimal digits";

pub(crate) fn insert(metadata: &mut MetadataMap, key: &'static str, value: &str) {
    // A non-ASCII endpoint is not a valid URI, and was rejected earlier.
    if let Ok(value) = value.parse::<MetadataValue<Ascii>>() {
        metadata.insert(key, value);
    }
}

/// Returns the value of a key that must occur exactly once.
fn single_value<T>(
    metadata: &MetadataMap,
    key: &'static str,
    expected: &'static str,
    parse: impl FnOnce(&str) -> Option<T>,
) -> Result<T, HelloError> {
    let mut values = metadata.get_all(key).iter();
    let value = values.next().ok_or(HelloError::Missing(key))?;
    if values.next().is_some() {
        return Err(HelloError::Twice(key));
    }
    let malformed = || {
        let text = String::from_utf8_lossy(value.as_encoded_bytes());
        let value = format!("{:?}", text.chars().take(QUOTED_MAX).collect::<String>());
        HelloError::Malformed { key, value, expected }
    };
    value.to_str().ok().and_then(parse).ok_or_else(malformed)
}

/// Maximum number of characters of a quoted value.
const QUOTED_MAX: usize = 64;

/// An admitted caller of `Dispatch`.
pub struct Admitted {
    /// The replica that must be the sender of all messages on the stream. `None` if the caller did
    /// not identify itself and does not have to.
    pub from: Option<ReplicaId>,
    /// The response metadata, with which the called replica identifies itself.
    pub answer: MetadataMap,
    /// Completes when the stream must end, normally or with a status.
    pub ends: BoxFuture<'static, Result<(), Status>>,
    /// Dropped when the stream ends.
    pub open: Box<dyn Any + Send>,
}

impl fmt::Debug for Admitted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Admitted").field("from", &self.from).finish_non_exhaustive()
    }
}

/// How a replica, or a proxy in its place, identifies itself and admits other replicas. Its server
/// and its links share this object.
#[tonic::async_trait]
pub trait Handshake: fmt::Debug + Send + Sync {
    /// Decides on a call to `Dispatch` with this metadata.
    async fn admit(&self, metadata: &MetadataMap) -> Result<Admitted, Status>;

    /// Returns the metadata for a call to `to`.
    async fn introduce(&self, to: ReplicaId) -> MetadataMap;

    /// Returns whether messages wait until the answer of the called replica is checked.
    fn waits_for_answer(&self) -> bool {
        true
    }

    /// Checks the metadata with which `to` has answered. The error says why no message may be sent.
    fn check_answer(&self, to: ReplicaId, answer: &MetadataMap) -> Result<(), AnswerError>;

    /// Records that the call to `to` has ended with this status.
    fn ended(&self, to: ReplicaId, status: &Status);

    /// Returns why the other replicas reject this one. `None` if it takes part in the cluster.
    fn rejection(&self) -> Option<Arc<str>>;
}

#[cfg(test)]
mod tests;
