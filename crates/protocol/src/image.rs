//! The state of a replica as plain data, for monitors and recordings.
//!
//! An image contains what determines the next steps of a replica, in the terms of the protocol. It
//! omits all that follows from the rest, such as the dependency graph. The replica may therefore
//! change its own data structures, and still read every stored image.
//!
//! The names of all fields and variants belong to the encoding of recordings. Never
//! rename one, and give each new field a default.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::event::{HeldFor, TimerKind};
use crate::rules::recovery::Validation;
use crate::state::journal::{LogProgress, StoredContents};
use crate::state::log_size::LogSize;
use crate::terms::attributes::{Attributes, Dependencies};
use crate::terms::command::{Command, Key, Outcome, Value};
use crate::terms::epoch::Epoch;
use crate::terms::id::{Ballot, InstanceId, ReplicaId};
use crate::terms::instance::{Instance, Path};
use crate::terms::message::{Commit, RecoverReply, SnapshotContent};
use crate::terms::quorum::ReplicaSet;
use crate::terms::stored_writes::StoredWrites;
use crate::terms::time::Time;

/// The state of a replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaImage {
    /// The durable state, apart from the instances.
    pub progress: LogProgress,
    /// The log, in order.
    pub instances: Vec<(InstanceId, Instance)>,
    /// The key-value store. `None` if a crash has lost it.
    pub store: Option<StoreImage>,
    /// What a crash loses. `None` if the replica is down.
    pub running: Option<Box<RunningImage>>,
    /// What a crash loses of a change of the members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<Box<ChangeImage>>,
    /// The state of the transfer, if the replica fetches a snapshot of a later epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub learner: Option<Box<RunningImage>>,
}

/// The key-value store of a replica, with the outcomes of requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreImage {
    /// The replica.
    pub replica: ReplicaId,
    /// The keys, the values, and the writes of named clients.
    pub contents: StoredContents,
    /// The latest reads of named clients, oldest first.
    pub reads: Vec<(Command, Outcome)>,
}

/// The state that a crash loses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunningImage {
    /// The conflict index.
    pub keys: KeysImage,
    /// Committed instances, each with the committed instance whose execution it waits for. The others
    /// wait for a gap in their own dependencies. Those that wait for the same one continue in this order.
    pub waiting: Vec<(InstanceId, InstanceId)>,
    /// The commands whose clients have asked this replica, and that are not executed.
    pub requests: Vec<RequestImage>,
    /// The instances that the replica tries to decide.
    pub attempts: Vec<AttemptImage>,
    /// The instances that it recovers unless they are decided in time.
    pub recoveries: Vec<RecoveryImage>,
    /// Until when recoveries begin sooner, after a restart.
    pub hurries_until: Time,
    /// The number of holders of each instance whose recovery waits at another replica.
    pub waiting_recoveries: BTreeMap<InstanceId, usize>,
    /// What the replica knows about each replica, R0 first.
    pub peers: Vec<PeerImage>,
    /// A planned truncation without lagging replicas: the prefixes to truncate, and the instances that
    /// must be decided first.
    pub pending_truncation: Option<(Dependencies, BTreeSet<InstanceId>)>,
    /// The requests for missed decisions, by row.
    pub fetches: BTreeMap<ReplicaId, FetchImage>,
    /// The replicas that have not answered a request for their progress.
    pub progress_requested: ReplicaSet,
    /// The blocking instances whose decisions it asks for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub asks: Vec<AskImage>,
    /// The snapshot that the replica fetches, if it lags.
    pub incoming: Option<IncomingImage>,
    /// The snapshot that other replicas fetch from it.
    pub outgoing: Option<OutgoingImage>,
    /// The number of snapshots that it has installed since it started.
    pub installed_snapshots: u64,
    /// Whether the last of them had several parts, until the replica has caught up.
    #[serde(default)]
    pub installed_parts: bool,
    /// The amount executed since the last progress report.
    pub unreported: LogSize,
    /// The own instances that count against the limit for holding commands back, by slot.
    #[serde(default)]
    pub counted: BTreeMap<u64, CountedImage>,
    /// The commands that the replica holds back.
    #[serde(default)]
    pub held: Vec<(HeldFor, HeldImage)>,
    /// The own instances that it has lost, if it backs off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub losses: Option<LossesImage>,
}

/// The backoff of a leader whose instances are decided as no-ops.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LossesImage {
    /// The number of losses since the last commit of an own command.
    pub count: u32,
    /// The number of own slots that were in use at the last loss.
    pub counted_slots: u64,
    /// The commands that wait, in the groups in which they were lost.
    pub groups: Vec<Vec<Command>>,
    /// When they are proposed again, and the instance of the first group.
    pub retry: Option<(Time, InstanceId)>,
}

/// The commands that a leader holds back for one cause.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct HeldImage {
    /// The last own slot that counted when the first of them arrived.
    pub behind: u64,
    /// The commands, in the groups in which they arrived.
    pub groups: Vec<Vec<Command>>,
}

/// An own instance behind which a leader may hold commands back.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CountedImage {
    /// Its keys, in order.
    pub keys: Vec<Key>,
    /// Whether it has depended on an unexecuted instance of another leader.
    pub has_conflict: bool,
    /// The key whose limit it reaches alone.
    pub fills: Option<Key>,
    /// From when batches wait behind it, if they do.
    pub overdue: Option<Time>,
}

/// The keys that a replica knows. They have the numbers from 0, without gaps apart from the free ones.
/// The execution follows the conflicts of a batch in this order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeysImage {
    /// The keys, in alphabetical order.
    pub known: Vec<KeyImage>,
    /// The numbers of forgotten keys. The next new key gets the last one.
    pub free: Vec<usize>,
    /// The number of keys after the last search for keys to forget.
    pub left: usize,
}

/// A key in the conflict index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyImage {
    /// The key.
    pub key: Key,
    /// Its number.
    pub number: usize,
    /// The last instance of each row that writes the key, with the largest `seq` of these writes.
    pub writes: Vec<(InstanceId, u64)>,
    /// The same for reads.
    pub reads: Vec<(InstanceId, u64)>,
}

/// A command whose client has asked this replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestImage {
    /// The command.
    pub command: Command,
    /// When it arrived.
    pub proposed: Time,
    /// How long the replica has held it back.
    #[serde(default)]
    pub held: Duration,
    /// When and how it was committed.
    pub committed: Option<(Time, Path)>,
    /// The answer, if the client has received it before the execution.
    pub answered: Option<Outcome>,
}

/// An attempt to decide an instance, in the ballot that the replica has joined.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttemptImage {
    /// The instance.
    pub instance: InstanceId,
    /// The stage.
    pub stage: StageImage,
    /// How often the request of this stage was repeated or postponed.
    pub resends: u32,
    /// When its timer is due.
    pub due: Time,
    /// The kind of this timer.
    pub timer: TimerKind,
}

/// The stage of an attempt, with the replies so far.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StageImage {
    /// The leader waits for replies to PreAccept.
    PreAccepting {
        /// The replicas that were asked.
        asked: ReplicaSet,
        /// The proposal of the leader, and then the replies in order of arrival.
        votes: Vec<(ReplicaId, Attributes)>,
    },
    /// The replica waits for votes.
    Accepting {
        /// The replicas that were asked.
        asked: ReplicaSet,
        /// The replicas that have voted.
        voters: ReplicaSet,
    },
    /// The replica waits for others to join its ballot.
    Recovering(BTreeMap<ReplicaId, RecoverReply>),
    /// The replica waits for the conflicts that its quorum knows.
    Validating(Validation),
    /// The replica waits for the decisions of these conflicts.
    Waiting(Validation),
}

/// A possible recovery of an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryImage {
    /// The instance.
    pub instance: InstanceId,
    /// When the next recovery begins. `None` during one.
    pub due: Option<Time>,
    /// How often the timer was set.
    pub tries: u32,
}

/// The next request for a decision that blocks an execution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AskImage {
    /// The instance.
    pub instance: InstanceId,
    /// The first step from this time on sends the request.
    pub due: Time,
    /// The number of earlier requests.
    pub tries: u32,
}

/// What a replica knows about another one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerImage {
    /// When its last message arrived while this replica was loaded. 0 if none has.
    pub last_received: Time,
    /// If it is silent: when it was last asked, and the deadline for a reply that ends the silence.
    pub silent: Option<(Time, Time)>,
    /// Whether the host has reported it as unreachable.
    #[serde(default)]
    pub is_unreachable: bool,
    /// Its distance.
    pub distance: DistanceImage,
    /// The prefixes that it has reported as truncated.
    pub truncated: Dependencies,
}

/// The measured distance of a replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DistanceImage {
    /// The smoothed round-trip time, and when it was last measured.
    pub estimate: Option<(Duration, Time)>,
    /// The last timed request: its slot, and when it left.
    pub request: Option<(u64, Time)>,
    /// Whether this request has no reply yet.
    pub is_open: bool,
    /// Whether a request has had no reply for too long.
    pub is_unresponsive: bool,
}

/// A request for missed decisions of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchImage {
    /// The replica that was asked.
    pub from: ReplicaId,
    /// The slot after the requested ones.
    pub asked: u64,
    /// The slot after all missed ones.
    pub end: u64,
    /// The committed prefix of the row at the last check.
    pub committed: u64,
    /// The bytes of the keys and values received so far.
    pub bytes: u64,
}

/// A snapshot that a lagging replica fetches.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct IncomingImage {
    /// The prefixes that another replica has truncated.
    pub missing: Dependencies,
    /// The replica to ask.
    pub from: ReplicaId,
    /// Whether the request has left.
    pub is_requested: bool,
    /// The number of the snapshot.
    pub number: u64,
    /// For each replica whose snapshot was unusable, the number that its next one must exceed. Before the first
    /// seal it is empty, and `number` applies to all.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub rejected: BTreeMap<ReplicaId, u64>,
    /// The number of its parts.
    pub parts: u32,
    /// The number of parts that have arrived.
    pub received: u32,
    /// The number of parts that the replica has requested.
    #[serde(default)]
    pub requested: u32,
    /// The content of the parts that have arrived.
    pub content: SnapshotContent,
    /// How often the request was repeated since the last part.
    pub resends: u32,
    /// The number of executed instances when the timer was set.
    pub executed: u64,
    /// When the timer is due.
    pub due: Time,
    /// The missing instance that the timer names.
    pub instance: InstanceId,
}

/// A snapshot that other replicas fetch.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct OutgoingImage {
    /// The number of instances that were executed at its time.
    pub number: u64,
    /// The executed prefixes at that time. Once the receivers have installed it, their prefixes.
    pub executed: Dependencies,
    /// The parts. None once the receivers have installed it.
    pub parts: Vec<SnapshotContent>,
    /// What the parts still lack.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub draft: Option<DraftImage>,
    /// The replicas that have requested a part.
    pub receivers: ReplicaSet,
    /// The number of parts that have left.
    #[serde(default)]
    pub sent: u32,
    /// Their approximate size.
    #[serde(default)]
    pub sent_bytes: u64,
}

/// The items of a snapshot that are in no part yet, in their order.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct DraftImage {
    /// The number of items in the whole snapshot.
    pub items: u64,
    /// The values.
    pub values: UnreadKeys<Value>,
    /// What remains of the records that sweeps have dropped.
    pub swept: VecDeque<StoredWrites>,
    /// The records of named writes.
    pub writes: UnreadKeys<StoredWrites>,
    /// The executed instances of the log.
    pub executed: VecDeque<Commit>,
}

/// The entries of a snapshot after some key, as their difference from the present store.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct UnreadKeys<T> {
    /// The last key that was read.
    pub after: Option<Key>,
    /// The later keys that may have changed, each with its content at the time of the snapshot.
    pub former: BTreeMap<Key, Option<T>>,
}

/// What a crash loses of a [change of the members](crate::membership).
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ChangeImage {
    /// The ballot of the change that the replica owns.
    pub attempt: Option<ChangeAttempt>,
    /// When the timer of the change is due.
    pub due: Option<Time>,
    /// How often it has fired.
    pub tries: u32,
    /// A later epoch that names the replica.
    pub later: Option<LaterEpoch>,
    /// The last reported epoch that does not name it, or 0.
    pub foreign: u64,
    /// The decisions of the previous epoch, in order, for the replicas that still drain it.
    pub previous: Arc<[Commit]>,
}

/// An attempt to decide the next epoch.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ChangeAttempt {
    /// The ballot.
    pub ballot: Ballot,
    /// The replicas that have replied in this stage, and the owner.
    pub replied: ReplicaSet,
    /// The stage.
    pub stage: ChangeStage,
}

/// The stage of a [`ChangeAttempt`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ChangeStage {
    /// The replica waits for promises.
    Sealing {
        /// The union of the limits so far.
        cut: Dependencies,
        /// The vote in the highest ballot so far.
        vote: Option<(Ballot, Arc<Epoch>)>,
    },
    /// The replica waits for votes for this epoch.
    Closing(Arc<Epoch>),
}

/// An epoch that other replicas have started before this one.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LaterEpoch {
    /// The epoch.
    pub epoch: Arc<Epoch>,
    /// The last replica that has reported it.
    pub from: ReplicaId,
    /// The replicas that have started it.
    pub started: ReplicaSet,
    /// The number of instances that this replica had executed when the timer was set.
    pub executed: u64,
    /// How often the timer has fired since the last message of the epoch.
    pub unheard: u8,
}
