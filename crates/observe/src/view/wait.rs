//! The parts of a client's wait, and their causes.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use crate::causality::EntryId;
use crate::network::links::LinkId;
use epaxos_protocol::event::TimerKind;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::MessageKind;

/// What keeps a replica from learning a decision, or from proposing a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaitCause {
    /// This replica, which waits, reaches no majority.
    NoMajority(ReplicaId),
    /// This replica is down, or its process is unreachable.
    Down(ReplicaId),
    /// This leader reaches no majority.
    CutOff(ReplicaId),
    /// A rule holds a message of this kind.
    HoldRule(MessageKind),
    /// This replica recovers the instance.
    Recovery(ReplicaId),
    /// A message is lost.
    Lost {
        /// Its kind.
        kind: MessageKind,
        /// Its receiver.
        to: ReplicaId,
        /// The step that has lost it, if the monitor has seen one.
        step: Option<EntryId>,
    },
    /// No message is on its way, and the monitor has seen no loss.
    MissingReplies,
    /// Only the pause holds the messages.
    Paused,
    /// A message of this kind is on its way. This is the usual course.
    Travel(MessageKind),
    /// A message of this kind is on its way, on a link that is slower for it than the others.
    Delayed(MessageKind, LinkId),
    /// The leader holds the command back, because its earlier ones wait in a conflict.
    HeldBack,
    /// The leader holds the command back until the next epoch.
    Change,
    /// The monitor has skipped or forgotten these steps.
    Unknown,
}

/// The kind of trouble at the root of a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Root {
    /// A working link has lost a message.
    Loss,
    /// Some messages take longer than the others.
    SlowLink,
    /// A replica is down.
    Crash,
    /// Links are cut.
    Partition,
    /// A rule holds a message.
    Hold,
    /// A timer has ended the wait for replies, although the monitor has seen no fault.
    Timeout,
    /// The members change.
    Change,
    /// The round trips of other instances, and the second one of the slow path.
    Conflict,
    /// The monitor has skipped or forgotten the steps.
    Unknown,
    /// The round trip that every command needs.
    RoundTrip,
}

impl Root {
    /// Returns its name as one word.
    pub fn name(self) -> &'static str {
        match self {
            Self::Loss => "loss",
            Self::SlowLink => "slow-link",
            Self::Crash => "crash",
            Self::Partition => "partition",
            Self::Hold => "hold",
            Self::Timeout => "timeout",
            Self::Change => "membership",
            Self::Conflict => "conflict",
            Self::Unknown => "unknown",
            Self::RoundTrip => "round-trip",
        }
    }

    /// Whether a cluster on a sound network does not have it.
    pub fn is_fault(self) -> bool {
        !matches!(self, Self::Change | Self::Conflict | Self::Unknown | Self::RoundTrip)
    }
}

/// What ends the wait for a message that does not come. Its delay is the price of the fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Repair {
    /// This timer fires.
    Timer(TimerKind),
    /// The blocked replica asks a peer for the decision.
    Ask,
}

/// Why a command must wait for the decision on another instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tie {
    /// The two interfere.
    Conflict,
    /// The other one interferes with a dependency of the command.
    Chain,
    /// A dependency stands for all earlier slots of its leader, and the other instance has one of these.
    Prefix,
}

/// Another instance, whose decision a command needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blocker {
    /// Its command. `None` if that is unknown, a no-op, or too large to keep.
    pub operation: Option<Operation>,
    /// Why it blocks. `None` if its command is unknown, or a no-op.
    pub tie: Option<Tie>,
}

/// A period of a client's wait with one cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WaitPart {
    /// Its duration.
    pub took: Duration,
    /// The instance whose decision the replica has waited for.
    pub awaited: Option<InstanceId>,
    /// That instance, unless it carries the command.
    pub blocker: Option<Blocker>,
    /// How many more dependencies have come before that one, all without a fault.
    pub more: usize,
    /// What has happened.
    pub cause: WaitCause,
    /// Why it has happened.
    pub root: Root,
    /// What has ended a fault.
    pub repair: Option<Repair>,
    /// The step that has ended it. `None` if it lasts, or if that is unknown.
    pub end: Option<EntryId>,
}

impl WaitPart {
    /// Returns a part without a duration, an instance or an end.
    pub(super) fn of(cause: WaitCause, root: Root) -> Self {
        Self {
            took: Duration::ZERO,
            awaited: None,
            blocker: None,
            more: 0,
            cause,
            root,
            repair: None,
            end: None,
        }
    }

    /// Returns the step that shows its cause best.
    pub fn evidence(&self) -> Option<EntryId> {
        match self.cause {
            WaitCause::Lost { step: Some(loss), .. } => Some(loss),
            _ => self.end,
        }
    }
}

/// Sums parts by their roots, the largest sum first.
pub fn sums<'a>(parts: impl IntoIterator<Item = &'a WaitPart>) -> Vec<(Root, Duration)> {
    let mut sums: BTreeMap<Root, Duration> = BTreeMap::new();
    for part in parts {
        *sums.entry(part.root).or_default() += part.took;
    }
    let mut sums = Vec::from_iter(sums);
    sums.sort_by_key(|(_, sum)| Reverse(*sum));
    sums
}

/// Returns the index of the part that explains a wait best: the longest one of the root with the largest sum, or of
/// equal ones the last. The command's own round trip counts only if it makes up more than half of the wait.
pub fn main_part(parts: &[WaitPart]) -> Option<usize> {
    let whole: Duration = parts.iter().map(|part| part.took).sum();
    let sums = sums(parts);
    let counts = |(root, sum): &&(Root, Duration)| *root != Root::RoundTrip || *sum > whole / 2;
    let (root, _) = sums.iter().find(counts).or(sums.first())?;
    let of_root = (0..parts.len()).filter(|index| parts[*index].root == *root);
    of_root.max_by_key(|index| parts[*index].took)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(millis: u64, root: Root) -> WaitPart {
        WaitPart { took: Duration::from_millis(millis), ..WaitPart::of(WaitCause::Unknown, root) }
    }

    #[test]
    fn the_own_round_trip_is_the_main_part_only_of_a_short_wait() {
        let parts = [part(200, Root::RoundTrip), part(190, Root::Crash), part(170, Root::Conflict)];
        assert_eq!(main_part(&parts), Some(1));
        assert_eq!(main_part(&parts[..2]), Some(0));
        assert_eq!(main_part(&[part(0, Root::RoundTrip)]), Some(0));
        assert_eq!(main_part(&[]), None);
    }

    #[test]
    fn several_short_parts_outweigh_a_long_one() {
        let parts = [part(300, Root::Loss), part(500, Root::Conflict), part(310, Root::Loss)];
        assert_eq!(main_part(&parts), Some(2));
    }
}
