//! The configuration of a replica.

use std::num::NonZeroU64;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::round_trips::QuorumOrder;
use crate::rules::Rules;
use crate::state::retention::Retention;
use crate::terms::id::ReplicaId;
use crate::terms::quorum::Quorums;
use crate::util::thresholds::Thresholds;

/// When the replica answers a client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ReplyOn {
    /// After it has executed the command. This is linearizable.
    #[default]
    Execute,
    /// A write after its commit, a read after its execution. Under conflicts, clients get answers
    /// earlier.
    ///
    /// This is not linearizable: replicas may execute two writes that do not overlap in time in
    /// either order if a third write ties them into one component. It also promises less: the
    /// replica does not yet know whether the write takes effect. A client may get the answer
    /// "written" for a write whose outcome is unknown at execution, since many later
    /// writes of its key were executed first.
    Commit,
}

/// Delays before a replica tries again. On loopback a reply takes well under a millisecond.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Timeouts {
    /// How long a leader waits for a fast quorum after a slow quorum has replied to its PreAccept.
    pub fast_path: Duration,
    /// The delay before the first repetition of a request. It doubles with each repetition.
    pub resend: Duration,
    /// The longest delay between two repetitions.
    pub resend_max: Duration,
    /// The delay before a replica recovers another replica's undecided instance. Each delay is
    /// random, between this value and twice this value, and doubles with each attempt, up to
    /// eightfold. `None` disables recovery. See [`Timeouts::patient`].
    pub recover: Option<Duration>,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            fast_path: Duration::from_millis(50),
            resend: Duration::from_millis(300),
            resend_max: Duration::from_secs(5),
            recover: Some(Duration::from_secs(3)),
        }
    }
}

impl Timeouts {
    /// Raises `recover` to at least twice `resend`. A thrifty leader whose first quorum has lost a
    /// member asks the other replicas only when it repeats its request. If a recovery started
    /// before that, it would turn the command into a no-op, and likewise every instance that the
    /// leader proposes in its place.
    #[must_use]
    pub fn patient(self) -> Self {
        Self { recover: self.recover.map(|recover| recover.max(self.recover_min())), ..self }
    }

    /// Raises the timeouts so that none ends before a reply over this round trip can arrive.
    #[must_use]
    pub(crate) fn for_round_trip(self, round_trip: Duration) -> Self {
        let resend = self.resend.max(2 * round_trip);
        let (fast_path, resend_max) = (self.fast_path.max(round_trip), self.resend_max.max(resend));
        Self { fast_path, resend, resend_max, ..self }.patient()
    }

    /// Returns the shortest delay before a recovery that [`Timeouts::patient`] permits.
    pub(super) fn recover_min(&self) -> Duration {
        2 * self.resend
    }

    /// Returns how long a repair waits for a congested peer.
    pub(crate) fn congestion_max(&self) -> Duration {
        12 * self.resend_max
    }
}

/// The value of [`Options::hold_after`] in servers and benchmarks. Lower values end a chain no sooner, and
/// delay commands under conflicts that would have ended by themselves.
pub const HOLD_AFTER: NonZeroU64 = NonZeroU64::new(12).unwrap();

/// The default of [`Options::ask_after`].
pub const ASK_AFTER: Duration = Duration::from_millis(300);

/// The highest value of [`Options::hold_after`].
pub const HOLD_AFTER_MAX: u64 = 1_000_000;

/// The configuration of a replica.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "the options are independent")]
pub struct Options {
    /// The ID of the replica.
    pub id: ReplicaId,
    /// The number of replicas and the quorum sizes.
    pub quorums: Quorums,
    /// Whether the replica first asks only as many replicas as a quorum needs. It asks the others
    /// if these do not reply.
    pub thrifty: bool,
    /// The replicas that a thrifty replica prefers.
    pub quorum_order: QuorumOrder,
    /// Whether the timeouts grow with the round-trip times in ring order too.
    pub adaptive_timeouts: bool,
    /// Whether a leader of three replicas commits the attributes of its only acceptor in one round
    /// trip, even after a conflict. All replicas of a cluster must agree on this for its whole life,
    /// because their recoveries must follow rule Q6.
    pub single_acceptor: bool,
    /// The number of own instances of a key that may wait in a conflict. The leader holds further
    /// commands of this key back. Without a limit, steady conflicts can keep them from ever executing.
    #[serde(default)]
    pub hold_after: Option<NonZeroU64>,
    /// Whether the transfer of a snapshot outlasts late parts, and the writes during it.
    #[serde(default)]
    pub resumes_snapshots: bool,
    /// How long an instance may block the execution before the replica asks a peer for its decision. The replica
    /// waits at least one retransmission delay. With `None`, only a recovery brings a lost decision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ask_after: Option<Duration>,
    /// When the replica answers clients.
    pub reply_on: ReplyOn,
    /// Delays before the replica tries again.
    pub timeouts: Timeouts,
    /// The random seed for delays that should differ between replicas.
    pub seed: u64,
    /// How much of its log the replica retains.
    pub retention: Retention,
    /// The other sizes and counts at which the replica changes what it does. Like the rules, they
    /// belong to the cluster, and are no part of an encoded replica.
    #[serde(skip)]
    pub thresholds: Thresholds,
    /// Whether the replica creates events. Events cost time, so a host without subscribers turns
    /// them off.
    pub observed: bool,
    /// Whether the replica collects the changes of its durable state for the
    /// [journal](crate::state::journal) of its host.
    pub journaled: bool,
    /// Whether no script or recording fixes the steps of the replica. It then keeps the ballot of a recovery that has
    /// no quorum yet or waits for a conflict, allows for congested peers, marks peers silent when it loses an
    /// instance to a recovery, and follows rule D6 before the first membership change too. It leaves the work of a
    /// large sweep to [`Node::continue_sweep`](crate::node::Node::continue_sweep).
    #[doc(hidden)]
    #[serde(skip)]
    pub is_in_server_mode: bool,
    /// The rules of the protocol.
    #[serde(skip, default = "Rules::standard")]
    pub rules: &'static Rules,
}

impl Options {
    /// Returns the options with the rules of the first release, which had no limits in bytes.
    #[must_use]
    pub fn as_in_first_release(self) -> Self {
        let (gossip_bytes, retain_bytes, max_lag_bytes) = (u64::MAX, u64::MAX, u64::MAX);
        let retention = Retention { gossip_bytes, retain_bytes, max_lag_bytes, ..self.retention };
        Self { retention, rules: &Rules::FIRST_RELEASE, ..self }
    }

    /// Returns the options of the replica `id`. If the cluster lacks this ID, they have the next size with it.
    #[must_use]
    pub fn of_replica(&self, id: ReplicaId) -> Self {
        let size = self.quorums.replicas().max((id.index() + 1) | 1);
        Self {
            id,
            quorums: Quorums::new(size),
            single_acceptor: self.single_acceptor && size == 3,
            ..self.clone()
        }
    }

    /// Whether a cluster with these options can have this many replicas.
    pub(crate) fn permits_size(&self, replicas: usize) -> bool {
        replicas == 3 || !self.single_acceptor
    }

    /// Returns whether the replica measures round-trip times, and adapts its timeouts to them.
    pub fn measures_round_trips(&self) -> bool {
        self.adaptive_timeouts || self.quorum_order == QuorumOrder::Nearest
    }

    /// Returns all other replicas in ring order.
    pub(super) fn others(&self) -> impl Iterator<Item = ReplicaId> + use<> {
        self.id.successors(self.quorums.replicas())
    }

    /// Returns the options of a server, for replica `id` in a cluster of `replicas`.
    pub fn new(id: ReplicaId, replicas: usize) -> Self {
        Self {
            hold_after: Some(HOLD_AFTER),
            resumes_snapshots: true,
            ..Self::textbook(id, replicas)
        }
    }

    /// Returns the options of the monitor, whose replicas hold no commands back and resume no
    /// snapshots, as in the papers.
    pub fn textbook(id: ReplicaId, replicas: usize) -> Self {
        Self {
            id,
            quorums: Quorums::new(replicas),
            thrifty: true,
            quorum_order: QuorumOrder::Ring,
            adaptive_timeouts: false,
            single_acceptor: false,
            hold_after: None,
            resumes_snapshots: false,
            ask_after: Some(ASK_AFTER),
            reply_on: ReplyOn::default(),
            timeouts: Timeouts::default(),
            seed: 0,
            retention: Retention::default(),
            thresholds: Thresholds::default(),
            observed: true,
            journaled: false,
            is_in_server_mode: false,
            rules: &Rules::STANDARD,
        }
    }
}
