//! Checks values that come from a file or from another process, before a replica uses them. The
//! replica trusts its own state and its messages, and would panic at an impossible value.

mod membership;

use crate::state::durable::Durable;
use crate::terms::attributes::{Attributes, Dependencies};
use crate::terms::command::{Client, Command, Payload};
use crate::terms::id::{Ballot, InstanceId, REPLICAS_MAX, ReplicaId};
use crate::terms::instance::{Instance, Phase, Proposal};
use crate::terms::message::{Commit, Envelope, Message, RecoverReply, SnapshotContent};
use crate::terms::quorum::ReplicaSet;
use crate::terms::stored_writes::StoredWrites;

pub use self::membership::{ENDPOINT_MAX, are_members};

/// Why a state is impossible.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidState(pub String);

/// Returns an [`InvalidState`] with this text unless the condition holds.
macro_rules! ensure {
    ($condition:expr, $($text:tt)+) => {{
        let holds: bool = $condition;
        if !holds {
            return Err($crate::state::validity::InvalidState(format!($($text)+)));
        }
    }};
}
pub(crate) use ensure;

/// No cluster reaches a higher slot or count. Sums of such numbers cannot overflow.
pub const COUNT_MAX: u64 = 1 << 56;

/// Tells whether values are possible in a cluster of this many replicas.
#[derive(Clone, Copy, Debug)]
pub struct ClusterRange(pub usize);

impl ClusterRange {
    /// Whether the cluster has this replica.
    pub fn replica(self, id: ReplicaId) -> bool {
        id.index() < self.0
    }

    /// Whether the cluster has all these replicas.
    pub(crate) fn replicas(self, set: ReplicaSet) -> bool {
        set.without(ReplicaSet::all(self.0)).is_empty()
    }

    /// Whether an instance can exist.
    pub(crate) fn id(self, id: InstanceId) -> bool {
        self.replica(id.replica) && id.slot < COUNT_MAX
    }

    /// Whether all instances in these prefixes can exist.
    pub(crate) fn prefixes(self, prefixes: &Dependencies) -> bool {
        prefixes.iter().all(|last| self.id(last))
    }

    /// Whether an instance can have these attributes.
    pub(crate) fn attributes(self, of: InstanceId, attributes: &Attributes) -> bool {
        self.id(of)
            && attributes.seq <= Attributes::SEQ_MAX
            && self.prefixes(&attributes.deps)
            && !attributes.deps.contains(of)
    }

    /// Whether a client can have sent this command.
    pub(crate) fn command(self, command: &Command) -> bool {
        match command.request.client {
            Client::Named(_) => true,
            Client::Anonymous(at) => self.replica(at) && command.request.number <= u64::MAX / 2,
        }
    }

    fn ballot(self, ballot: Ballot) -> bool {
        self.replica(ballot.replica) && ballot.round <= Ballot::ROUND_MAX
    }

    fn payload(self, payload: &Payload) -> bool {
        let commands = payload.commands();
        commands.is_empty() == (*payload == Payload::Noop)
            && commands.iter().all(|command| self.command(command))
    }

    /// Whether an instance can have this proposal.
    pub(crate) fn proposal(self, of: InstanceId, proposal: &Proposal) -> bool {
        proposal.payload != Payload::Noop
            && self.payload(&proposal.payload)
            && self.attributes(of, &proposal.attributes)
    }

    /// Whether a replica can have this record of an instance.
    fn instance(self, id: InstanceId, instance: &Instance) -> bool {
        let Instance { ballot, accepted_ballot, phase, payload, attributes, initial, path, .. } =
            instance;
        let is_pre_accepted = |initial: &Proposal| {
            attributes.covers(&initial.attributes) && accepted_ballot.is_initial()
        };
        self.ballot(*ballot)
            && self.ballot(*accepted_ballot)
            && accepted_ballot <= ballot
            && self.attributes(id, attributes)
            && payload.as_ref().map_or(*phase == Phase::Initial, |it| self.payload(it))
            && initial.as_ref().is_none_or(|it| self.proposal(id, it))
            && (*phase != Phase::PreAccepted || initial.as_ref().is_some_and(is_pre_accepted))
            && phase.is_committed() == path.is_some()
    }

    /// Whether a replica can send this reply.
    pub(crate) fn recover_reply(self, reply: &RecoverReply) -> bool {
        let RecoverReply { instance, ballot, phase, payload, attributes, initial, .. } = reply;
        self.ballot(*ballot)
            && self.ballot(reply.accepted_ballot)
            && self.attributes(*instance, attributes)
            && payload.as_ref().map_or(*phase == Phase::Initial, |it| self.payload(it))
            && initial.as_ref().is_none_or(|it| self.proposal(*instance, it))
    }

    pub(crate) fn decision(self, commit: &Commit) -> bool {
        self.payload(&commit.payload) && self.attributes(commit.instance, &commit.attributes)
    }

    /// Whether a snapshot can have this content.
    pub(crate) fn snapshot(self, content: &SnapshotContent) -> bool {
        let has_valid_progress = content.progress.iter().all(|progress| {
            progress.executed_by.len() == self.0
                && progress.executed_by.iter().all(|it| self.prefixes(it))
                && self.prefixes(&progress.truncated)
        });
        has_valid_progress
            && content.executed.iter().all(|commit| self.decision(commit))
            && content.writes.iter().all(StoredWrites::is_valid)
    }

    /// Returns the range for the content of a message. A snapshot of a later epoch states its own size.
    fn sized_for(self, message: &Message, epoch: u64) -> Self {
        let Message::SnapshotPart(part) = message else { return self };
        let progress = part.content.progress.as_ref().filter(|_| epoch > 0);
        progress.map_or(self, |it| Self(it.executed_by.len().min(self.0)))
    }

    /// Whether one replica can send this envelope to another.
    pub fn envelope(self, envelope: &Envelope) -> bool {
        let Envelope { id, to, message, epoch } = envelope;
        // Only the receiver knows the size of a later epoch, and changes cross epochs.
        let valid =
            if *epoch > 0 || message.change().is_some() { Self(REPLICAS_MAX) } else { self };
        valid.replica(id.sender)
            && valid.replica(*to)
            && *epoch < COUNT_MAX
            && id.sender != *to
            && id.number < COUNT_MAX
            && id.copy < u32::MAX / 2
            && valid.sized_for(message, *epoch).message(message)
    }

    /// Whether a replica can send this message.
    pub(crate) fn message(self, message: &Message) -> bool {
        let id = message.instance();
        let is_valid = match message {
            Message::Change(it) => return self.change(it),
            Message::PreAccept(it) => it.payload != Payload::Noop,
            Message::RecoverReply(it) => self.recover_reply(it),
            Message::Validate(it) => self.proposal(id, &it.proposal),
            Message::ValidateReply(it) => it.conflicts.iter().all(|it| self.id(it.instance)),
            Message::Executed(it) => {
                [it.executed, it.decided, it.truncated].iter().all(|it| self.prefixes(it))
            }
            Message::Truncated(it) => self.prefixes(&it.truncated),
            Message::FetchSnapshot(it) => it.number < COUNT_MAX,
            Message::SnapshotPart(it) => {
                it.number < COUNT_MAX && it.part < it.parts && self.snapshot(&it.content)
            }
            Message::Recover(it) => !it.ballot.is_initial(),
            Message::PreAcceptReply(_)
            | Message::Accept(_)
            | Message::AcceptReply(_)
            | Message::Commit(_)
            | Message::Waiting(_)
            | Message::Nack(_)
            | Message::Fetch(_) => true,
        };
        is_valid
            && self.id(id)
            && message.ballot().is_none_or(|ballot| self.ballot(ballot))
            && message.payload().is_none_or(|payload| self.payload(payload))
            && message.attributes().is_none_or(|attributes| self.attributes(id, attributes))
    }
}

impl Durable {
    /// Checks that the replica `own` can restart from this state. `executed` is the number of instances
    /// in its store, if the store has survived. `reserved` are its reserved slots.
    pub fn check(
        &self,
        own: ReplicaId,
        executed: Option<u64>,
        reserved: u64,
    ) -> Result<(), InvalidState> {
        let Self { instances, next_slot, truncated, fence, executed_by, installed, .. } = self;
        let valid = ClusterRange(instances.rows().min(REPLICAS_MAX));
        ensure!(valid.replica(own), "the cluster has no {own}");
        ensure!(valid.membership(own, self.membership()), "the members are impossible");
        let mut prefixes = [truncated, fence, installed].into_iter().chain(executed_by);
        ensure!(
            executed_by.len() == valid.0 && prefixes.all(|it| valid.prefixes(it)),
            "the progress of the log is impossible"
        );
        let mut count = truncated.slots_beyond(&Dependencies::NONE);
        for (id, instance) in instances.iter() {
            let is_unproposed = instance.phase == Phase::Initial && instance.ballot.is_initial();
            ensure!(
                valid.instance(id, instance) && !(id.replica == own && is_unproposed),
                "the record of {id} is impossible"
            );
            ensure!(!truncated.contains(id), "{id} is truncated but still in the log");
            count += u64::from(instance.phase == Phase::Executed);
        }
        ensure!(
            executed.map_or(*truncated == Dependencies::NONE, |executed| executed == count),
            "the store does not match the {count} executed instances of the log"
        );
        let last = instances.row(own).next_back();
        let first = truncated.prefix(own).max(self.membership().base().prefix(own));
        let used = last.map_or(first, |(slot, _)| slot + 1);
        let next_slot = reserved.max(*next_slot);
        ensure!(used <= next_slot, "the next slot is below {used}, which is in use");
        ensure!(
            next_slot - used <= UNUSED_SLOTS_MAX,
            "the next slot is far beyond {used}, where the log ends"
        );
        Ok(())
    }
}

/// A replica recovers all slots between the end of its row and its next slot. It reserves far fewer.
const UNUSED_SLOTS_MAX: u64 = 1 << 10;
