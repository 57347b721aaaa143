//! The parts of a client's wait, and their causes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::causality::EntryId;
use crate::metrics::series::RequestKey;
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
    /// The leader holds the command back, because its earlier ones wait in a conflict.
    HeldBack,
    /// The leader holds the command back until the next epoch.
    Change,
    /// The monitor has skipped or forgotten these steps.
    Unknown,
}

/// A period of a client's wait with one cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WaitPart {
    /// Its duration.
    pub took: Duration,
    /// The instance whose decision the replica has waited for.
    pub awaited: Option<InstanceId>,
    /// Whether the command depends on that instance. Otherwise the instance carries the command.
    pub is_dependency: bool,
    /// How many more dependencies have come before that one, all without a fault.
    pub more: usize,
    /// The cause.
    pub cause: WaitCause,
    /// The step that has ended it. `None` if it lasts, or if that is unknown.
    pub end: Option<EntryId>,
}

impl WaitPart {
    /// Returns the step that shows its cause best.
    pub fn evidence(&self) -> Option<EntryId> {
        match self.cause {
            WaitCause::Lost { step: Some(loss), .. } => Some(loss),
            _ => self.end,
        }
    }

    /// Whether every command has such a part, also without a fault or a conflict.
    pub fn is_usual(&self) -> bool {
        !self.is_dependency && matches!(self.cause, WaitCause::Travel(_) | WaitCause::Paused)
    }
}

/// Returns the index of the part that explains a wait best: the longest one, or of equal ones the last. A
/// [usual](WaitPart::is_usual) part counts only if the usual ones make up more than half of the wait.
pub fn main_part(parts: &[WaitPart]) -> Option<usize> {
    let whole: Duration = parts.iter().map(|part| part.took).sum();
    let usual: Duration = parts.iter().filter(|part| part.is_usual()).map(|part| part.took).sum();
    let is_mostly_usual = usual > whole / 2;
    let counts = |part: &WaitPart| is_mostly_usual || !part.is_usual();
    (0..parts.len()).max_by_key(|index| (counts(&parts[*index]), parts[*index].took))
}

/// The paths of the slowest requests. They outlast the steps and the instances from which they follow.
pub(super) type KeptPaths = BTreeMap<RequestKey, Arc<[WaitPart]>>;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_round_trips_are_the_main_part_only_of_a_short_wait() {
        let part = |millis, is_dependency, cause| WaitPart {
            took: Duration::from_millis(millis),
            awaited: None,
            is_dependency,
            more: 0,
            cause,
            end: None,
        };
        let travel = WaitCause::Travel(MessageKind::PreAccept);
        let own = part(200, false, travel);
        let outage = part(190, true, WaitCause::Down(ReplicaId(1)));
        let conflict = part(170, true, travel);
        assert_eq!(main_part(&[own, outage]), Some(0));
        assert_eq!(main_part(&[own, outage, conflict]), Some(1));
        assert_eq!(main_part(&[own]), Some(0));
        assert_eq!(main_part(&[]), None);
    }
}
