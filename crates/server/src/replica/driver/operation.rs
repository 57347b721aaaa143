//! The control operations that an event loop executes for users and scripts.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot};

use crate::net::client::members::MemberState;
use crate::net::peers::handshake::history::Footprint;
use crate::net::service::not_ready::Trouble;
use crate::replica::event_throttle::Subscriber;
use crate::replica::stats::ReplicaStats;
use crate::replica::status::ReplicaStatus;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::events::cluster_event::Step;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::replica::{CopyOrder, ListOrder};
use epaxos_protocol::terms::command::{Page, RequestId};
use epaxos_protocol::terms::epoch::{ChangeRequest, Incarnation};
use epaxos_protocol::terms::id::MessageId;
use epaxos_protocol::terms::message::SnapshotContent;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// A control operation on a replica, from a user or a script.
#[derive(Debug)]
pub(crate) struct ControlRequest {
    /// The operation.
    pub operation: ControlOperation,
    /// Receives the result, after the replica has reported all events of the operation.
    pub done: oneshot::Sender<Result<(), ControlError>>,
}

/// A control operation on a replica or its gate.
#[derive(Clone, Debug)]
pub enum ControlOperation {
    /// An operation of a user or a script.
    User(UserOperation),
    /// An action of the monitor with this name, which runs in another process.
    Monitor(Arc<str>, MonitorAction),
    /// Stop taking part in the protocol, for this reason, because other replicas reject this one.
    /// `None` lets the replica take part again.
    SetRejection(Option<Trouble>),
    /// The links cannot reach exactly these replicas.
    SetUnreachable(ReplicaSet),
    /// Propose no more requests, and then end the links. Send whether the process may end now.
    Leave(mpsc::UnboundedSender<bool>),
    /// Copy the store during a later list.
    OrderCopy(CopyOrder),
    /// Send the next part of that copy, if there is one.
    ReadCopy(mpsc::UnboundedSender<Option<SnapshotContent>>),
    /// Pin the keys of a listing during a later list.
    PinList(ListOrder),
    /// Send the next page of the list with this moment, if there is one.
    ReadPinnedPage(RequestId, mpsc::UnboundedSender<Option<Page>>),
    /// Send the statistics.
    Stats(mpsc::UnboundedSender<ReplicaStats>),
    /// Send the state for health checks and metrics.
    Status(mpsc::UnboundedSender<ReplicaStatus>),
    /// Send the state for the Members service.
    Members(mpsc::UnboundedSender<MemberState>),
    /// Send the footprint of each replica in the durable state.
    Footprints(mpsc::UnboundedSender<Vec<Footprint>>),
    /// Send a hash of the replica's state.
    Fingerprint(mpsc::UnboundedSender<u64>),
    /// Report all events from now on to this subscriber too, after a snapshot of the replica. A new
    /// replica sends a snapshot only if the flag is set.
    /// Also send the last message from each replica that has arrived before the snapshot.
    Subscribe(Subscriber, bool, mpsc::UnboundedSender<Vec<MessageId>>),
    /// Report to all subscribers that the monitor with this name has set the network conditions.
    ReportChange(Arc<str>),
    /// Remove all breakpoints. The replica continues if one has stopped it, unless a monitor has
    /// paused the cluster since.
    RemoveBreakpoints,
    /// Send the time on the clock of the replica.
    Now(mpsc::UnboundedSender<Time>),
    /// Send the network conditions.
    Conditions(mpsc::UnboundedSender<NetworkConditions>),
    /// Send the step that an input would cause now, without executing it.
    Preview(PendingInput, mpsc::UnboundedSender<Step>),
}

/// What a monitor in another process does.
#[derive(Clone, Debug)]
pub enum MonitorAction {
    /// It opens a session.
    Attach,
    /// It executes an operation.
    Execute(UserOperation),
    /// One of its sessions is over. After the last one, its conditions and its crash end.
    Forget,
    /// It asks for the step that an input would cause now. A large replica refuses.
    Preview(PendingInput, mpsc::UnboundedSender<Step>),
}

/// An operation of a user or a script. Monitors in other processes send it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum UserOperation {
    /// Deliver a held message.
    Deliver(MessageId),
    /// Drop a held message.
    Drop(MessageId),
    /// Duplicate a held message. The second id is that of the duplicate.
    Duplicate(MessageId, MessageId),
    /// Fire the next timer, and set the clock forward to it.
    Wake,
    /// Change the network conditions.
    SetConditions(Box<NetworkConditions>),
    /// Stop the replica. It keeps only its durable state.
    Crash,
    /// Restart the replica from its durable state.
    Restart,
    /// Report that the links from these replicas work again.
    Reconnect(ReplicaSet),
    /// Report that exactly these replicas are unreachable.
    SetUnreachable(ReplicaSet),
    /// Set the clock forward.
    SetClock(Time),
    /// Arm the breakpoints again: the next matching step stops the replica.
    ArmBreakpoints,
    /// Continue after a breakpoint has stopped the replica.
    ClearBreakpoint,
    /// Discard the whole state of the replica. It then waits to join with this incarnation.
    Wipe(Incarnation),
    /// Begin a change of the members.
    ChangeMembers(ChangeRequest),
}

impl From<UserOperation> for ControlOperation {
    fn from(operation: UserOperation) -> Self {
        Self::User(operation)
    }
}
