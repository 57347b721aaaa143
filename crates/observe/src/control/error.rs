//! The errors of the control interface.

use std::time::Duration;

use crate::control::pending_input::PendingInput;
use epaxos_protocol::host::HostError;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};

/// Why a cluster refuses an operation, or could not complete it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ControlError {
    /// The replica does not accept the operation in its present state.
    #[error(transparent)]
    Replica(#[from] HostError),
    /// The message is not in flight.
    #[error("no message {0} is on its way")]
    NotInFlight(MessageId),
    /// No gate holds the message.
    #[error("{0} is not held")]
    NotHeld(MessageId),
    /// The link has duplicated the message in the meantime, and the duplicate has this id.
    #[error("{0} already exists; try again")]
    DuplicateExists(MessageId),
    /// The proposal failed before the replica processed it.
    #[error("{reason}")]
    Proposal {
        /// The replica.
        replica: ReplicaId,
        /// The answer of the replica, as a sentence.
        reason: String,
    },
    /// The replica has not processed a proposal in time.
    #[error("{replica} has not processed the proposal within {limit:?}; it may still take effect")]
    ProposalTimeout {
        /// The replica.
        replica: ReplicaId,
        /// The time limit.
        limit: Duration,
    },
    /// The cluster did not become idle in time.
    #[error("the cluster is still active after {limit:?}: {activity}")]
    StillActive {
        /// The time limit.
        limit: Duration,
        /// The pending messages, proposals and answers.
        activity: String,
    },
    /// The operation failed because the process cannot open any more files or connections.
    #[error("{0}: this process has too many open files; raise the limit with 'ulimit -n'")]
    TooManyOpenFiles(Box<ControlError>),
    /// The replica panicked during the operation.
    #[error("{replica} has failed: {panic}")]
    Panic {
        /// The replica.
        replica: ReplicaId,
        /// The message of the panic.
        panic: String,
    },
    /// The durable state of the replica violates its invariants, as after a panic.
    #[error("{replica} cannot restart from its stored state: {violation}")]
    InvalidState {
        /// The replica.
        replica: ReplicaId,
        /// The violated invariant.
        violation: String,
    },
    /// The event loop of the replica has ended.
    #[error("{0} has stopped")]
    Stopped(ReplicaId),
    /// A replica in another process refused the operation or is unreachable.
    #[error("{reason}")]
    Remote {
        /// The replica.
        replica: ReplicaId,
        /// The reason, as a sentence.
        reason: String,
    },
    /// The replica has processed a request for data and sent none.
    #[error("{replica} did not {action}")]
    NoData {
        /// The replica.
        replica: ReplicaId,
        /// The missing action, such as `return a preview`.
        action: &'static str,
    },
    /// The program did not start the external replicas, so it sees none of their messages.
    #[error(
        "these replicas exchange messages directly, so grade cannot control them; start them with \
         --start"
    )]
    DirectMessages,
    /// The clock of an external replica.
    #[error("the clock of {0} is not controllable; use sleep to let time pass")]
    ExternalClock(ReplicaId),
    /// A preview of the next step of an external replica.
    #[error("external replicas do not support a preview of {0}")]
    ExternalPreview(PendingInput),
    /// The cluster does not implement [`set_load`](crate::control::cluster::Cluster::set_load).
    #[error("this cluster cannot run a load; use burst")]
    NoLoad,
    /// A signal has come, or the monitor has left.
    #[error("the run has ended")]
    Ended,
    /// The cluster does not implement [`change_members`](crate::control::cluster::Cluster::change_members).
    #[error("these replicas are another implementation, whose members cannot change")]
    FixedMembers,
    /// The cluster does not implement [`set_unreachable`](crate::control::cluster::Cluster::set_unreachable).
    #[error("{0} is another implementation, and finds out itself which replicas it reaches")]
    NoProbes(ReplicaId),
    /// The process of an external replica could not be started, reached or killed.
    #[error("{reason}")]
    Process {
        /// The replica.
        replica: ReplicaId,
        /// The reason, as a sentence.
        reason: String,
    },
}

/// For callers that report errors as text.
impl From<ControlError> for String {
    fn from(error: ControlError) -> Self {
        error.to_string()
    }
}
