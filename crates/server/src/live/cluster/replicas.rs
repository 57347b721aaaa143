//! The replicas of a live cluster: in this process, or in others.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;

use crate::live::embedded::EmbeddedCluster;
use crate::live::remote::RemoteCluster;
use crate::net::client::Connection;
use crate::net::client::members::{MemberState, MembersError};
use crate::net::peers::liveness::Distance;
use crate::replica::driver::{ControlOperation, UserOperation};
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::events::cluster_event::{ClusterConfig, Step};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The replicas of a live cluster.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "a process has only one")]
pub(super) enum LiveReplicas {
    /// They run in this process.
    Embedded(EmbeddedCluster),
    /// They run in other processes, to which this one is attached.
    Remote(RemoteCluster),
}

impl LiveReplicas {
    pub(crate) fn config(&self) -> &ClusterConfig {
        match self {
            Self::Embedded(cluster) => cluster.config(),
            Self::Remote(cluster) => cluster.config(),
        }
    }

    /// Returns the replicas that take operations, members or not.
    pub(crate) fn ids(&self) -> ReplicaSet {
        match self {
            Self::Embedded(cluster) => cluster.replicas().keys().copied().collect(),
            Self::Remote(cluster) => cluster.ids(),
        }
    }

    /// Returns a client of one of them. `None` if its address is invalid. Call this on a runtime.
    pub(crate) fn connect(&self, replica: ReplicaId) -> Option<Connection> {
        match self {
            Self::Embedded(cluster) => {
                Connection::at_distance(cluster.endpoint(replica), Distance::SameProcess)
            }
            Self::Remote(cluster) => cluster.connect(replica),
        }
    }

    /// Returns what a replica says about its members. `None` if the ID is unknown.
    pub(crate) async fn member_state(
        &self,
        replica: ReplicaId,
    ) -> Option<Result<MemberState, MembersError>> {
        match self {
            Self::Embedded(cluster) => Some(cluster.replicas().get(&replica)?.member_state().await),
            Self::Remote(cluster) => cluster.member_state(replica).await,
        }
    }

    /// Returns an error if this process must not change the cluster. The replicas also refuse the
    /// operations of such a monitor, but a proposal comes from a separate client.
    pub(crate) fn check_access(&self, replica: ReplicaId) -> Result<(), ControlError> {
        match self {
            Self::Remote(cluster) if cluster.is_read_only() => {
                let reason = "this monitor is attached with --read-only".to_owned();
                Err(ControlError::Remote { replica, reason })
            }
            Self::Remote(_) | Self::Embedded(_) => Ok(()),
        }
    }

    /// Executes an operation on a replica or its gate. Returns after the replica has reported all
    /// events of the operation.
    pub(crate) async fn control(
        &self,
        replica: ReplicaId,
        operation: UserOperation,
    ) -> Result<(), ControlError> {
        match self {
            Self::Embedded(cluster) => cluster.control(replica, operation).await,
            Self::Remote(cluster) => cluster.control(replica, operation).await,
        }
    }

    /// Returns the step that an input of the replica would cause now.
    pub(crate) async fn preview(
        &self,
        replica: ReplicaId,
        next: PendingInput,
    ) -> Result<Step, ControlError> {
        match self {
            Self::Embedded(cluster) => {
                let preview = |sender| ControlOperation::Preview(next, sender);
                read(cluster, replica, preview, "return a preview").await
            }
            Self::Remote(cluster) => cluster.preview(replica, next).await,
        }
    }

    /// Returns a hash of the replica's state.
    pub(crate) async fn fingerprint(&self, replica: ReplicaId) -> Result<u64, ControlError> {
        let action = "report its state";
        match self {
            Self::Embedded(cluster) => {
                read(cluster, replica, ControlOperation::Fingerprint, action).await
            }
            // Only reruns need it, and they start their own cluster.
            Self::Remote(_) => Err(ControlError::NoData { replica, action }),
        }
    }

    /// Sets the clocks of this process forward. Other processes keep theirs.
    pub(crate) async fn advance_clocks(&self, time: Duration) {
        let Self::Embedded(cluster) = self else { return };
        let operations = self.ids().iter().map(async |replica| {
            let now = read(cluster, replica, ControlOperation::Now, "tell the time").await?;
            cluster.control(replica, UserOperation::SetClock(now + time)).await
        });
        // A replica that has stopped has no timers.
        futures::future::join_all(operations).await;
    }

    /// Arms the breakpoints for the next command, which begins in a `paused` cluster or not.
    pub(crate) fn arm_breakpoints(&self, paused: bool) {
        match self {
            Self::Embedded(cluster) => cluster.stop_signal().arm(paused),
            Self::Remote(cluster) => cluster.send_to_all(&UserOperation::ArmBreakpoints),
        }
    }

    /// Lets the replicas continue if a breakpoint has stopped them.
    pub(crate) fn clear_breakpoint(&self) {
        match self {
            Self::Embedded(cluster) => cluster.stop_signal().clear(),
            Self::Remote(cluster) => cluster.send_to_all(&UserOperation::ClearBreakpoint),
        }
    }

    /// Returns whether a breakpoint has stopped the replicas. For replicas in other processes, only
    /// their reports say so.
    pub(crate) fn is_stopped(&self) -> bool {
        match self {
            Self::Embedded(cluster) => cluster.stop_signal().is_raised(),
            Self::Remote(_) => false,
        }
    }

    /// Tells the other monitors of a replica who has set its network conditions.
    pub(crate) async fn report_change(&self, replica: ReplicaId, by: &Arc<str>) {
        // The sessions of a remote cluster do this themselves.
        if let Self::Embedded(cluster) = self {
            // A replica that has stopped has no monitors.
            cluster.control(replica, ControlOperation::ReportChange(by.clone())).await.ok();
        }
    }

    /// Stops the replicas of this process, or leaves those of others.
    pub(crate) async fn end(&self) {
        match self {
            Self::Embedded(cluster) => cluster.shutdown().await,
            Self::Remote(cluster) => cluster.leave().await,
        }
    }
}

/// Asks a replica of this process for data. The `action` names the request in an error.
async fn read<T>(
    cluster: &EmbeddedCluster,
    replica: ReplicaId,
    request: impl FnOnce(mpsc::UnboundedSender<T>) -> ControlOperation,
    action: &'static str,
) -> Result<T, ControlError> {
    let (sender, mut received) = mpsc::unbounded_channel();
    cluster.control(replica, request(sender)).await?;
    received.try_recv().map_err(|_| ControlError::NoData { replica, action })
}
