//! The replica's end of the sessions.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::future::BoxFuture;
use tokio::sync::mpsc;
use tracing::info;

use crate::net::monitor::{MonitorHello, MonitorHost, MonitorStream};
use crate::node::driver::{ControlOperation, UserOperation};
use crate::node::event_throttle::Subscriber;
use crate::node::monitor::messages;
use crate::node::monitor::messages::{MonitorReport, MonitorRequest, Welcome};
use crate::node::monitor::packing::pack;
use crate::node::replica_handle::ReplicaHandle;
use epaxos_core::control::request::Report;
use epaxos_core::observe::cluster_event::ClusterConfig;
use epaxos_core::observe::encoding::decode;
use epaxos_protocol::id::ReplicaId;

/// Serves the monitors of one replica.
#[derive(Clone)]
pub(in crate::node) struct MonitorSessions {
    pub replica: ReplicaHandle,
    pub config: Arc<ClusterConfig>,
    /// A number that no other process has.
    pub process: u128,
}

impl fmt::Debug for MonitorSessions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MonitorSessions").field("replica", &self.replica.id).finish_non_exhaustive()
    }
}

impl MonitorHost for MonitorSessions {
    fn format(&self) -> String {
        messages::format()
    }

    fn serve(&self, hello: MonitorHello, stream: MonitorStream) -> BoxFuture<'static, ()> {
        let host = self.clone();
        Box::pin(async move {
            let (id, name) = (host.replica.id, hello.name.clone());
            info!("monitor {name} attaches to {id}");
            let (replica, mut has_breakpoints) = (host.replica.clone(), false);
            // The session ends when the monitor leaves or the replica stops.
            host.run(hello, stream, &mut has_breakpoints).await;
            if has_breakpoints {
                // No other monitor would resume the replica. It may have stopped.
                replica.control(ControlOperation::RemoveBreakpoints).await.ok();
                replica.control(ControlOperation::ReportChange(name.as_str().into())).await.ok();
            }
            info!("monitor {name} has left {id}");
        })
    }
}

impl MonitorSessions {
    /// Serves one monitor. Returns `None` when the session ends. `has_breakpoints` then says whether
    /// the monitor leaves breakpoints behind.
    async fn run(
        self,
        hello: MonitorHello,
        mut stream: MonitorStream,
        has_breakpoints: &mut bool,
    ) -> Option<()> {
        let (reports, mut events) = mpsc::unbounded_channel();
        let subscriber = Subscriber { is_remote: true, ..reports.into() };
        let backlog = subscriber.backlog.clone();
        backlog.set_limit(BACKLOG_MAX);
        let (sender, mut conditions) = mpsc::unbounded_channel();
        self.replica.control(ControlOperation::Conditions(sender)).await.ok()?;
        let conditions = conditions.recv().await?;
        let (id, process, config) = (self.replica.id, self.process, (*self.config).clone());
        let welcome = Welcome { id, process, config, conditions };
        let welcome = vec![MonitorReport::Welcome(Box::new(welcome))];
        stream.outgoing.send(pack(welcome)).await.ok()?;
        self.replica.subscribe(subscriber, hello.resumes).await.ok()?;
        let mut state = to_messages(std::iter::from_fn(|| events.try_recv().ok()));
        state.push(MonitorReport::Begin);
        stream.outgoing.send(pack(state)).await.ok()?;
        loop {
            tokio::select! {
                report = events.recv() => {
                    let mut batch = vec![report?];
                    if backlog.len() >= BUSY_BACKLOG && events.len() < BATCH_MAX {
                        tokio::time::sleep(BUSY_INTERVAL).await;
                    }
                    while batch.len() < BATCH_MAX && let Ok(report) = events.try_recv() {
                        batch.push(report);
                    }
                    stream.outgoing.send(pack(to_messages(batch))).await.ok()?;
                    // Encoding takes long, and the replica shares its threads with this session.
                    tokio::task::yield_now().await;
                }
                request = stream.incoming.next() => match decode(&request?.ok()?)? {
                    MonitorRequest::Acknowledge { weight, limit } => {
                        backlog.acknowledge(weight);
                        backlog.set_limit(limit.unwrap_or(BACKLOG_MAX).min(BACKLOG_MAX));
                    }
                    request => {
                        if let MonitorRequest::Execute(_, UserOperation::SetConditions(new)) = &request
                            && !hello.read_only
                        {
                            *has_breakpoints = !new.breakpoints.is_empty();
                        }
                        let result = self.execute(request, &hello).await;
                        // All events of the operation are in the channel now.
                        let waiting = std::iter::from_fn(|| events.try_recv().ok());
                        let mut batch = to_messages(waiting);
                        batch.push(result);
                        stream.outgoing.send(pack(batch)).await.ok()?;
                    }
                },
            }
        }
    }

    async fn execute(&self, request: MonitorRequest, hello: &MonitorHello) -> MonitorReport {
        let id = self.replica.id;
        let (number, operation) = match request {
            MonitorRequest::Preview(number, next) => {
                let (sender, mut step) = mpsc::unbounded_channel();
                let done = self.replica.control(ControlOperation::Preview(next, sender)).await;
                let step = done.map(|()| step.try_recv().ok().map(Box::new));
                return MonitorReport::Result(number, step.map_err(|error| error.to_string()));
            }
            MonitorRequest::Execute(number, operation) => (number, operation),
            MonitorRequest::Acknowledge { .. } => unreachable!("the caller handles it"),
        };
        let result = if hello.read_only {
            Err(format!("{id} refuses the operation: this monitor is attached with --read-only"))
        } else if let Some(unknown) = unknown_replica(&operation, self.config.replicas()) {
            Err(format!("unknown replica {unknown}"))
        } else {
            let changes_conditions = matches!(operation, UserOperation::SetConditions(_));
            let done = self.replica.control(operation).await;
            if changes_conditions && done.is_ok() {
                let report = ControlOperation::ReportChange(hello.name.as_str().into());
                // The replica may stop at any time.
                self.replica.control(report).await.ok();
            }
            done.map_err(|error| error.to_string())
        };
        MonitorReport::Result(number, result.map(|()| None))
    }
}

/// Returns a replica in the operation that the cluster does not have.
fn unknown_replica(operation: &UserOperation, replicas: usize) -> Option<ReplicaId> {
    match operation {
        UserOperation::Reconnect(peers) | UserOperation::SetUnreachable(peers) => {
            peers.iter().find(|id| id.index() >= replicas)
        }
        _ => None,
    }
}

fn to_messages(reports: impl IntoIterator<Item = Report>) -> Vec<MonitorReport> {
    let events = reports.into_iter().filter_map(|report| match report {
        Report::Event(event) => Some(MonitorReport::Event(event)),
        // Replicas report only events.
        Report::CommandOutput { .. } | Report::Answer(_) => None,
    });
    events.collect()
}

/// The largest backlog of a monitor, in [`weight`](epaxos_core::observe::cluster_event::ClusterEvent::weight).
/// The events of a backlog take memory in the process of the replica.
const BACKLOG_MAX: u64 = 1 << 20;

/// From this backlog on, the replica collects events for [`BUSY_INTERVAL`]. Fewer messages wake the
/// monitor less often, and more steps share their batches.
const BUSY_BACKLOG: u64 = 500;
const BUSY_INTERVAL: Duration = Duration::from_millis(20);

/// The maximum number of events in a message.
const BATCH_MAX: usize = 256;
