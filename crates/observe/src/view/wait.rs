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
}

/// The paths of the slowest requests. They outlast the steps and the instances from which they follow.
pub(super) type KeptPaths = BTreeMap<RequestKey, Arc<[WaitPart]>>;
