//! Events: what an observer learns about a step, besides the messages sent. They explain the step
//! without access to the replica. The protocol does not depend on them.

mod change;
mod reason;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use strum::{Display, EnumCount, IntoStaticStr, VariantArray};

use crate::state::snapshot::InstalledState;
use crate::store::component::Component;
use crate::terms::attributes::{Attributes, Dependencies};
use crate::terms::command::{Command, Key, Outcome, Payload, RequestId, SCANS, text};
use crate::terms::epoch::Membership;
use crate::terms::id::{Ballot, InstanceId, ReplicaId};
use crate::terms::instance::{Path, Phase};
use crate::terms::message::MessageKind;
use crate::terms::quorum::ReplicaSet;

pub use self::change::ChangeEvent;
pub use self::reason::Reason;

/// An event inside a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// This replica proposed client commands as a new instance.
    Proposed {
        /// The new instance.
        instance: InstanceId,
        /// The commands of the instance; several if the host batches them.
        commands: Arc<[Command]>,
        /// The attributes that this replica proposes.
        attributes: Attributes,
        /// The earlier instance of this replica that had these commands and was decided to be a
        /// no-op.
        instead_of: Option<InstanceId>,
    },
    /// This replica holds client commands back until earlier instances of its own are executed.
    HeldBack {
        /// The commands.
        commands: Arc<[Command]>,
        /// The cause.
        cause: HeldFor,
        /// The instances behind which the commands wait.
        behind: Vec<InstanceId>,
    },
    /// A client repeated a request, or may have done so. The request has no effect now. The client
    /// receives the outcome of the first one, or [`Outcome::Unknown`].
    Repeated {
        /// The request.
        request: RequestId,
    },
    /// An instance changed its phase, or its attributes within a phase.
    Status(StatusChange),
    /// This replica executed a committed instance.
    Executed {
        /// The instance.
        instance: InstanceId,
        /// Its commands, or a no-op.
        payload: Payload,
        /// The result of each command.
        results: Vec<CommandResult>,
        /// The number of instances that this replica had executed before.
        order: u64,
        /// The strongly connected component of the instance, and its position there.
        component: Component,
    },
    /// A committed instance cannot be executed until another one is committed here.
    Blocked {
        /// The committed instance.
        instance: InstanceId,
        /// The first uncommitted instance that it waits for.
        on: InstanceId,
        /// Whether this replica does not know the commands of `on`.
        unseen: bool,
        /// Whether the instance has already waited for another one.
        again: bool,
    },
    /// This replica searched the execution graph for instances that it can execute.
    Searched {
        /// The number of committed instances from which the search started.
        candidates: u64,
        /// The number of edges that the search followed.
        edges: u64,
    },
    /// This replica started to recover an instance in a higher ballot.
    Recovering {
        /// The instance.
        instance: InstanceId,
        /// The ballot.
        ballot: Ballot,
    },
    /// This replica joined the ballot of another replica.
    Joined {
        /// The instance.
        instance: InstanceId,
        /// The ballot.
        ballot: Ballot,
    },
    /// A recovery rule determined how this replica continues with an instance.
    RuleApplied {
        /// The instance.
        instance: InstanceId,
        /// The rule.
        rule: Rule,
    },
    /// This replica truncated its log: it removed instances that it had executed.
    Truncated {
        /// For each row, all slots truncated so far.
        up_to: Dependencies,
        /// The lagging replicas. They have not executed all truncated instances, and can no longer
        /// get them from this replica.
        lagging: ReplicaSet,
    },
    /// Another replica has truncated instances that this one has not executed. This replica stops
    /// leading commands and answering clients until another one sends the decisions that it lacks, or
    /// a snapshot.
    Lagging {
        /// The replica that reported the truncation.
        by: ReplicaId,
        /// The first truncated instance that this replica lacks.
        instance: InstanceId,
    },
    /// This replica lagged, and has now executed everything that it lacked.
    CaughtUp,
    /// This replica lagged, and has replaced its store and most of its log by a snapshot of another
    /// replica. It precedes all events of its step about instances.
    SnapshotInstalled {
        /// The replica that sent the snapshot.
        from: ReplicaId,
        /// The number of instances that the sender had executed at the time of the snapshot.
        number: u64,
        /// The new state of this replica.
        state: Arc<InstalledState>,
    },
    /// Another replica did not reply in time. From now on, this replica asks others first.
    Silent {
        /// The silent replica.
        peer: ReplicaId,
        /// The instance that it was asked about.
        instance: InstanceId,
    },
    /// A silent replica replied again.
    AnswersAgain {
        /// The replica.
        peer: ReplicaId,
    },
    /// A timer fired.
    TimerFired(Timer),
    /// This replica ignored a message.
    Ignored {
        /// The sender.
        from: ReplicaId,
        /// The kind of the message.
        kind: MessageKind,
        /// The instance of the message.
        instance: InstanceId,
        /// The reason.
        reason: Reason,
    },
    /// This replica took a step in a change of the members.
    Change(ChangeEvent),
    /// The state of this replica after a step that has changed it, once the members have begun to change.
    /// The trace omits it.
    Members {
        /// What the replica has stored about the members.
        membership: Arc<Membership>,
        /// Its silent peers. They include members that are replaced or have not started.
        silent: ReplicaSet,
    },
}

impl Event {
    /// Returns the name of the event in the trace.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Proposed { .. } => "propose",
            Self::HeldBack { .. } => "hold-back",
            Self::Repeated { .. } => "repeat",
            Self::Status(_) => "status",
            Self::Executed { .. } => "execute",
            Self::Blocked { .. } => "blocked",
            Self::Searched { .. } => "search",
            Self::Recovering { .. } => "recovering",
            Self::Joined { .. } => "join",
            Self::RuleApplied { .. } => "rule",
            Self::Truncated { .. } => "truncate",
            Self::Lagging { .. } => "lagging",
            Self::CaughtUp => "caught-up",
            Self::SnapshotInstalled { .. } => "install",
            Self::Silent { .. } => "silent",
            Self::AnswersAgain { .. } => "answers",
            Self::TimerFired(_) => "timer",
            Self::Ignored { .. } => "ignored",
            Self::Change(event) => event.name(),
            Self::Members { .. } => "members",
        }
    }

    /// Returns the instance of the event, if it refers to a single one.
    pub fn instance(&self) -> Option<InstanceId> {
        match self {
            Self::Status(change) => Some(change.instance),
            Self::TimerFired(timer) => timer.instance.real(),
            Self::Proposed { instance, .. }
            | Self::Executed { instance, .. }
            | Self::Blocked { instance, .. }
            | Self::Recovering { instance, .. }
            | Self::Joined { instance, .. }
            | Self::RuleApplied { instance, .. }
            | Self::Lagging { instance, .. }
            | Self::Silent { instance, .. }
            | Self::Ignored { instance, .. } => instance.real(),
            Self::Repeated { .. }
            | Self::HeldBack { .. }
            | Self::Searched { .. }
            | Self::Truncated { .. }
            | Self::CaughtUp
            | Self::Change(_)
            | Self::Members { .. }
            | Self::SnapshotInstalled { .. }
            | Self::AnswersAgain { .. } => None,
        }
    }
}

/// Why a leader holds commands back; see [`Options::hold_after`](crate::replica::Options::hold_after).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum HeldFor {
    /// Enough of its instances of this key wait in a conflict.
    Key(Key),
    /// The commands have several keys, and such a batch of the leader has waited too long in a conflict.
    Batches,
    /// The replica is sealed, and waits for the next epoch.
    Change,
}

impl fmt::Display for HeldFor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key(key) if *key == SCANS => f.write_str("lists"),
            Self::Key(key) => write!(f, "key {}", text(key.as_bytes())),
            Self::Batches => f.write_str("batches"),
            Self::Change => f.write_str("change of members"),
        }
    }
}

/// The result of an executed command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandResult {
    /// The outcome of the operation.
    pub outcome: Outcome,
    /// Whether the command had no effect now, since its request took effect earlier, or may have.
    pub repeated: bool,
    /// The time from the proposal to the execution; `None` unless a client waits for it at this
    /// replica.
    pub latency: Option<Duration>,
}

/// A change of an instance at one replica, with its cause.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusChange {
    /// The instance.
    pub instance: InstanceId,
    /// The phase before the change.
    pub from: Phase,
    /// The phase after the change.
    pub to: Phase,
    /// The highest ballot joined, after the change.
    pub ballot: Ballot,
    /// The payload after the change.
    pub payload: Payload,
    /// The attributes before the change.
    pub before: Attributes,
    /// The attributes after the change.
    pub after: Attributes,
    /// The cause of the change.
    pub cause: Cause,
}

impl StatusChange {
    /// Returns how the instance was committed, if this change commits it.
    pub fn path(&self) -> Option<Path> {
        match self.cause {
            Cause::FastQuorum { .. } | Cause::SingleAcceptor { .. } => Some(Path::Fast),
            Cause::SlowQuorum { .. } => Some(Path::Slow),
            Cause::Committed { path, .. } => Some(path),
            Cause::RecoveryQuorum { .. } | Cause::BeyondCut => Some(Path::Recovery),
            Cause::Proposed
            | Cause::PreAccept { .. }
            | Cause::SlowPath { .. }
            | Cause::Accept { .. }
            | Cause::Recovery(_) => None,
        }
    }
}

/// The protocol rule that changed an instance, with its evidence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    /// This replica leads the instance and recorded its own proposal.
    Proposed,
    /// The command leader sent a PreAccept.
    PreAccept {
        /// The command leader.
        from: ReplicaId,
        /// The attributes that the leader proposed. [`StatusChange::after`] also contains the
        /// interfering instances that this replica knew.
        proposal: Attributes,
    },
    /// A fast quorum holds exactly the leader's proposal.
    FastQuorum {
        /// The replicas that hold it, including the leader.
        equal: ReplicaSet,
    },
    /// The only acceptor that a leader of three replicas has asked holds these attributes.
    SingleAcceptor {
        /// The acceptor.
        acceptor: ReplicaId,
    },
    /// The leader gave up the fast path.
    SlowPath {
        /// All votes in order of arrival, the leader's own first. Empty if the leader is another
        /// implementation whose messages do not show its reason.
        votes: Vec<(ReplicaId, Attributes)>,
        /// Whether a fast quorum was still possible when the leader stopped waiting for it.
        timed_out: bool,
    },
    /// The owner of a ballot asked for a vote.
    Accept {
        /// The owner of the ballot.
        from: ReplicaId,
    },
    /// A slow quorum voted.
    SlowQuorum {
        /// The replicas that voted, including the leader.
        accepted: ReplicaSet,
    },
    /// This replica recovers the instance, and a rule selected the value to vote for.
    Recovery(Rule),
    /// A slow quorum voted for the value of a recovery.
    RecoveryQuorum {
        /// The replicas that voted, including the one that recovers.
        accepted: ReplicaSet,
    },
    /// Another replica sent the decision.
    Committed {
        /// The sender.
        from: ReplicaId,
        /// How the instance was committed.
        path: Path,
    },
    /// The instance lies beyond the cut of its epoch, where only a no-op is possible.
    BeyondCut,
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Proposed => f.write_str("proposed"),
            Self::BeyondCut => f.write_str("beyond the cut"),
            Self::PreAccept { from, .. } => write!(f, "PreAccept from {from}"),
            Self::SingleAcceptor { acceptor } => {
                write!(f, "fast path: {acceptor} is the only acceptor")
            }
            Self::FastQuorum { equal } => write!(f, "fast path: {equal} have the proposal"),
            Self::SlowPath { votes, .. } if votes.is_empty() => {
                f.write_str("slow path: reason unknown")
            }
            Self::SlowPath { votes, timed_out } => {
                f.write_str(match SlowPathReason::of(votes, *timed_out) {
                    SlowPathReason::Differ => "slow path: attributes differ",
                    SlowPathReason::TimedOut => "slow path: no fast quorum in time",
                    SlowPathReason::TooFew => "slow path: too few replies for a fast quorum",
                })
            }
            Self::Accept { from } => write!(f, "Accept from {from}"),
            Self::SlowQuorum { accepted } => write!(f, "slow path: {accepted} accepted"),
            Self::Recovery(rule) => write!(f, "recovery: {rule}"),
            Self::RecoveryQuorum { accepted } => write!(f, "recovery: {accepted} accepted"),
            Self::Committed { from, path } => write!(f, "Commit from {from}, {path} path"),
        }
    }
}

/// Why a leader gives up the fast path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SlowPathReason {
    /// Too many replies differ from the proposal for a fast quorum to hold it.
    Differ,
    /// A fast quorum was still possible when the leader stopped waiting for it.
    TimedOut,
    /// All replies equal the proposal, and the leader expects no more: the other replicas are
    /// silent.
    TooFew,
}

impl SlowPathReason {
    /// Returns the reason, from the fields of [`Cause::SlowPath`].
    pub fn of(votes: &[(ReplicaId, Attributes)], timed_out: bool) -> Self {
        match votes {
            _ if timed_out => Self::TimedOut,
            [(_, proposal), replies @ ..] if replies.iter().all(|(_, vote)| vote == proposal) => {
                Self::TooFew
            }
            _ => Self::Differ,
        }
    }
}

/// A recovery rule. The first rule that applies determines how a recovery continues.
///
/// Q is the recovery quorum: the N−f replicas whose replies the recovery uses. The *proposal* is
/// what the command leader first proposed. The *holders* are the replicas of Q that have
/// pre-accepted the instance exactly as proposed. A *conflict* is an interfering instance that the
/// proposal does not depend on, and that does not depend on the recovered instance.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    EnumCount,
    VariantArray,
    IntoStaticStr,
    Serialize,
    Deserialize,
)]
pub enum Rule {
    /// A replica knows the decision. The recovery is complete.
    Q1,
    /// A replica has voted. The vote in the highest ballot may have been chosen, so the recovery
    /// proposes its value again.
    Q2,
    /// The command leader is in Q and has not committed. It no longer can, so there is no fast
    /// commit, and the recovery proposes a no-op.
    Q3,
    /// Enough holders for a fast commit: the recovery validates the proposal.
    Q4,
    /// Too few holders for a fast commit: the recovery proposes a no-op.
    Q5,
    /// Only with the option `single_acceptor`. One acceptor has pre-accepted the instance, and has
    /// changed the attributes: the recovery proposes these.
    Q6,
    /// Q knows no conflict: the recovery proposes what the command leader proposed.
    V1,
    /// A conflict is committed, which excludes a fast commit: the recovery proposes a no-op.
    V2,
    /// A fast commit would require that all replicas outside Q have the proposal. One of them leads
    /// a conflict and cannot hold it: the recovery proposes a no-op.
    V3,
    /// All conflicts are undecided: the recovery waits for their decisions.
    V4,
    /// A conflict was committed without a dependency on this instance: the recovery proposes a
    /// no-op.
    W1,
    /// All conflicts were committed, each as a no-op or with a dependency on this instance: the
    /// recovery proposes what the command leader proposed.
    W2,
    /// The recovery of a conflict waits, too. It has so many holders that this instance cannot have
    /// been committed fast: the recovery proposes a no-op.
    W3,
    /// A replica outside Q replied late. It has voted, or it is the command leader: the recovery
    /// proposes the value of the vote, or a no-op.
    W4,
}

impl Rule {
    /// All rules, in order.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().unwrap();

    /// Returns the name used in output and scripts.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns what the rule found, as a clause.
    pub fn finding(self) -> &'static str {
        match self {
            Self::Q1 => "a replica knows the decision",
            Self::Q2 => "a replica has voted",
            Self::Q3 => "the command leader has not committed",
            Self::Q4 => "enough replicas have the proposal",
            Self::Q5 => "too few replicas have the proposal",
            Self::Q6 => "the leader may have committed the reply of its only acceptor",
            Self::V1 => "no instance conflicts with the proposal",
            Self::V2 => "a conflicting instance is committed",
            Self::V3 => "the leader of a conflict is outside the quorum",
            Self::V4 => "all conflicting instances are undecided",
            Self::W1 => "a committed conflict does not depend on it",
            Self::W2 => "all conflicts are no-ops or depend on it",
            Self::W3 => "too many replicas have a conflicting proposal",
            Self::W4 => "a late reply settles the recovery",
        }
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}", self.name(), self.finding())
    }
}

/// A timer of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Timer {
    /// The instance that the timer belongs to.
    pub instance: InstanceId,
    /// The purpose of the timer.
    pub kind: TimerKind,
}

impl Timer {
    /// The timer of a change of the members.
    pub const CHANGE: Self = Self { instance: InstanceId::NONE, kind: TimerKind::Change };
}

impl fmt::Display for Timer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.kind)?;
        self.instance.real().map_or(Ok(()), |instance| write!(f, " {instance}"))
    }
}

/// The purpose of a timer.
#[derive(EnumCount, VariantArray, IntoStaticStr, Display)]
#[strum(serialize_all = "kebab-case")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum TimerKind {
    /// A slow quorum has replied to the PreAccept: stop waiting for a fast quorum.
    FastPath,
    /// Too few replicas have replied: ask all that have not.
    Resend,
    /// An instance is still undecided: recover it.
    Recover,
    /// A change of the members has not ended: take it over, or ask again.
    Change,
}

impl TimerKind {
    /// All purposes.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().unwrap();

    /// Returns the name used in output and scripts.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The answer to a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reply {
    /// The answered command.
    pub command: Command,
    /// The outcome of the command.
    pub outcome: Outcome,
    /// The time from the proposal to the commit at this replica; `None` if this repeats an earlier
    /// answer.
    pub commit_latency: Option<Duration>,
    /// The time from the arrival to the execution at this replica, which includes the time for which it
    /// has held the command back; `None` if the client is
    /// answered before the execution, or if this repeats an earlier answer.
    pub execute_latency: Option<Duration>,
    /// How the command was committed; `None` if this repeats an earlier answer.
    pub path: Option<Path>,
}
