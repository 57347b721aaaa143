//! The replica's end of the sessions of monitors in other processes.

pub(crate) mod messages;
pub(crate) mod packing;
mod presence;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::future::BoxFuture;
use tokio::sync::mpsc;
use tracing::info;

use crate::net::client::members::{MemberState, MembersError};
use crate::net::monitor::{MonitorHello, MonitorHost, MonitorStream};
use crate::net::service::diagnostics::Diagnosis;
use crate::replica::driver::{ControlOperation, MonitorAction, UserOperation};
use crate::replica::event_throttle::{EXCERPT_BYTES, Subscriber, WHOLE_BYTES};
use crate::replica::handle::ReplicaHandle;
use crate::replica::sessions::messages::{MonitorReport, MonitorRequest, Welcome};
use crate::replica::sessions::packing::pack;
use crate::replica::sessions::presence::Presence;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Effect};
use epaxos_observe::events::encoding::decode;
use epaxos_protocol::event::Event;
use epaxos_protocol::replica::{CopyOrder, ListOrder};
use epaxos_protocol::terms::command::shown;
use epaxos_protocol::terms::command::{Page, RequestId};
use epaxos_protocol::terms::epoch::{ChangeRequest, Membership};
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::message::SnapshotContent;

/// Serves the monitors of one replica.
#[derive(Clone)]
pub(in crate::replica) struct MonitorSessions {
    pub replica: ReplicaHandle,
    pub config: Arc<ClusterConfig>,
    /// A number that no other process has.
    pub process: u128,
    /// How long the conditions of a vanished monitor last.
    pub timeout: Duration,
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

    fn order_copy(&self, order: CopyOrder) -> BoxFuture<'_, ()> {
        // A replica that has stopped also refuses the list.
        Box::pin(async { drop(self.replica.control(ControlOperation::OrderCopy(order)).await) })
    }

    fn read_copy(&self) -> BoxFuture<'_, Option<SnapshotContent>> {
        Box::pin(async {
            let (sender, mut part) = mpsc::unbounded_channel();
            self.replica.control(ControlOperation::ReadCopy(sender)).await.ok()?;
            part.try_recv().ok()?
        })
    }

    fn pin_list(&self, order: ListOrder) -> BoxFuture<'_, ()> {
        Box::pin(async { drop(self.replica.control(ControlOperation::PinList(order)).await) })
    }

    fn read_pinned_page(&self, moment: RequestId) -> BoxFuture<'_, Option<Page>> {
        Box::pin(async {
            let (sender, mut page) = mpsc::unbounded_channel();
            self.replica.control(ControlOperation::ReadPinnedPage(moment, sender)).await.ok()?;
            page.try_recv().ok()?
        })
    }

    fn diagnose(&self) -> BoxFuture<'_, Diagnosis> {
        Box::pin(self.replica.diagnose())
    }

    fn describe_members(&self) -> BoxFuture<'_, Result<MemberState, MembersError>> {
        Box::pin(self.replica.member_state())
    }

    fn change_members(&self, request: ChangeRequest) -> BoxFuture<'_, Result<(), MembersError>> {
        if self.replica.admission.is_embedded() {
            let why = "this cluster runs in one process; use 'replace' and 'resize' in its monitor";
            return Box::pin(std::future::ready(Err(MembersError::Refused(why.to_owned()))));
        }
        Box::pin(self.replica.change_members(request))
    }

    fn serve(&self, hello: MonitorHello, stream: MonitorStream) -> BoxFuture<'static, ()> {
        let host = self.clone();
        Box::pin(async move {
            let (replica, name) = (&host.replica, printable(&hello.name));
            info!("monitor {name} attaches to {}", replica.id);
            let presence = Presence::new(replica, (!hello.read_only).then(|| name.clone()));
            presence.note_request().await;
            let mut end = SessionEnd::default();
            tokio::select! {
                biased;
                _ = host.run(&hello, stream, &presence, &mut end) => {}
                () = presence.watch_silence() => {}
            }
            host.remove_breakpoints(&hello, &mut end).await;
            info!("monitor {name} has left {}", replica.id);
            if !end.is_on_purpose {
                // Its connection may only be interrupted.
                tokio::time::sleep(host.timeout).await;
            }
            presence.set(false).await;
        })
    }
}

/// How a session has ended.
#[derive(Default)]
struct SessionEnd {
    /// Whether the monitor leaves breakpoints behind.
    has_breakpoints: bool,
    /// Whether it has said that it leaves.
    is_on_purpose: bool,
}

impl MonitorSessions {
    /// Serves one monitor. Returns `None` when the monitor leaves or the replica stops.
    async fn run(
        &self,
        hello: &MonitorHello,
        mut stream: MonitorStream,
        presence: &Presence<'_>,
        end: &mut SessionEnd,
    ) -> Option<()> {
        let (reports, mut events) = mpsc::unbounded_channel();
        let subscriber = Subscriber { is_remote: true, ..reports.into() };
        let backlog = subscriber.backlog.clone();
        backlog.set_limit(BACKLOG_MAX);
        let (sender, mut conditions) = mpsc::unbounded_channel();
        self.replica.control(ControlOperation::Conditions(sender)).await.ok()?;
        let conditions = conditions.recv().await?;
        let (id, process, config) = (self.replica.id, self.process, (*self.config).clone());
        let causes = self.replica.subscribe(subscriber, hello.resumes).await.ok()?;
        let welcome = Welcome { id, process, config, conditions, causes };
        let welcome = vec![MonitorReport::Welcome(Box::new(welcome))];
        stream.outgoing.send(pack(welcome)).await.ok()?;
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
                request = stream.incoming.next() => {
                    let request = decode(&request?.ok()?)?;
                    if !end.is_on_purpose {
                        presence.note_request().await;
                    }
                    if let MonitorRequest::Acknowledge { weight, limit } = request {
                        backlog.acknowledge(weight);
                        backlog.set_limit(limit.unwrap_or(BACKLOG_MAX).min(BACKLOG_MAX));
                        continue;
                    }
                    // Its session no longer counts, so nothing would end what it sets.
                    if end.is_on_purpose {
                        return None;
                    }
                    if let MonitorRequest::Execute(_, UserOperation::SetConditions(new)) = &request
                        && !hello.read_only
                    {
                        end.has_breakpoints = !new.breakpoints.is_empty();
                    }
                    end.is_on_purpose = matches!(request, MonitorRequest::Leave(_));
                    if end.is_on_purpose {
                        // Before the answer, so that the user's next monitor cannot meet them.
                        self.remove_breakpoints(hello, end).await;
                        presence.set(false).await;
                    }
                    let result = self.execute(request, hello).await;
                    // All events of the operation are in the channel now.
                    let waiting = std::iter::from_fn(|| events.try_recv().ok());
                    let mut batch = to_messages(waiting);
                    batch.push(result);
                    stream.outgoing.send(pack(batch)).await.ok()?;
                }
            }
        }
    }

    /// Removes the breakpoints of a monitor that leaves. No other monitor would resume the replica.
    async fn remove_breakpoints(&self, hello: &MonitorHello, end: &mut SessionEnd) {
        if std::mem::take(&mut end.has_breakpoints) {
            let report = ControlOperation::ReportChange(hello.name.as_str().into());
            // The replica may stop at any time.
            self.replica.control(ControlOperation::RemoveBreakpoints).await.ok();
            self.replica.control(report).await.ok();
        }
    }

    /// Returns a replica in the operation that the cluster cannot have.
    async fn unknown_replica(&self, operation: &UserOperation) -> Option<ReplicaId> {
        let (UserOperation::Reconnect(peers) | UserOperation::SetUnreachable(peers)) = operation
        else {
            return None;
        };
        let state = self.replica.member_state().await.ok()?;
        let size = if *state.membership == Membership::FOUNDER {
            state.endpoints.len()
        } else {
            REPLICAS_MAX
        };
        peers.iter().find(|id| id.index() >= size)
    }

    async fn act(&self, hello: &MonitorHello, action: MonitorAction) -> Result<(), ControlError> {
        self.replica.control(ControlOperation::Monitor(printable(&hello.name), action)).await
    }

    async fn execute(&self, request: MonitorRequest, hello: &MonitorHello) -> MonitorReport {
        let id = self.replica.id;
        let (number, operation) = match request {
            MonitorRequest::Preview(number, next) => {
                let (sender, mut step) = mpsc::unbounded_channel();
                let done = self.act(hello, MonitorAction::Preview(next, sender)).await;
                let step = done.map(|()| step.try_recv().ok().map(Box::new));
                return MonitorReport::Result(number, step.map_err(|error| error.to_string()));
            }
            MonitorRequest::Leave(number) => return MonitorReport::Result(number, Ok(None)),
            MonitorRequest::Execute(number, operation) => (number, operation),
            MonitorRequest::Acknowledge { .. } => unreachable!("the caller handles it"),
        };
        let result = if hello.read_only {
            Err(format!("{id} refuses the operation: this monitor is attached with --read-only"))
        } else if let UserOperation::ChangeMembers(request) = operation {
            info!("monitor {} asks {id} to change the members", printable(&hello.name));
            self.change_members(request).await.map_err(|error| error.to_string())
        } else if let Some(unknown) = self.unknown_replica(&operation).await {
            Err(format!("unknown replica {unknown}"))
        } else {
            let changes_conditions = matches!(operation, UserOperation::SetConditions(_));
            let done = self.act(hello, MonitorAction::Execute(operation)).await;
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

/// Returns the name of a monitor in a form that fits into a log line, a label and a status.
fn printable(name: &str) -> Arc<str> {
    let is_plain = |c: char| !shown::is_control(c) && !['"', '\\'].contains(&c);
    let name = name.chars().take(NAME_MAX).map(|c| if is_plain(c) { c } else { '?' });
    name.collect::<String>().into()
}

/// Leaves out most of a large snapshot that the replica has installed.
fn shorten(mut event: ClusterEvent) -> ClusterEvent {
    let installs = |it: &Effect| matches!(it.event(), Some(Event::SnapshotInstalled { .. }));
    if let ClusterEvent::Step(step) = &mut event
        && step.effects.iter().any(installs)
    {
        for effect in &mut Arc::make_mut(step).effects {
            if let Effect::Event(event) = effect
                && let Event::SnapshotInstalled { state, .. } = &mut **event
            {
                let whole = Some(state.excerpt(WHOLE_BYTES)).filter(|it| it.omitted.is_nothing());
                *state = Arc::new(whole.unwrap_or_else(|| state.excerpt(EXCERPT_BYTES)));
            }
        }
    }
    event
}

fn to_messages(reports: impl IntoIterator<Item = Report>) -> Vec<MonitorReport> {
    let events = reports.into_iter().filter_map(|report| match report {
        Report::Event(event) => Some(MonitorReport::Event(shorten(event))),
        // Replicas report only events.
        _ => None,
    });
    events.collect()
}

/// The largest backlog of a monitor, in [`weight`](epaxos_observe::events::cluster_event::ClusterEvent::weight).
/// The events of a backlog take memory in the process of the replica.
const BACKLOG_MAX: u64 = 1 << 20;

/// From this backlog on, the replica collects events for [`BUSY_INTERVAL`]. Fewer messages wake the
/// monitor less often, and more steps share their batches.
const BUSY_BACKLOG: u64 = 500;
const BUSY_INTERVAL: Duration = Duration::from_millis(20);

/// The maximum number of events in a message.
const BATCH_MAX: usize = 256;

/// The maximum number of characters in the name of a monitor.
const NAME_MAX: usize = 100;

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_core::timeline::digest::Digests;
    use epaxos_observe::events::cluster_event::{Step, StepInput};
    use epaxos_protocol::state::snapshot::InstalledState;
    use epaxos_protocol::terms::time::Time;

    /// The digest stays the same, so a recording that has all parts of the snapshot still replays.
    #[test]
    fn a_monitor_receives_a_part_of_a_large_installed_snapshot() {
        for (keys, bytes_max) in [(3_000, WHOLE_BYTES), (30_000, 2 * EXCERPT_BYTES)] {
            let values = (0..keys).map(|key| (format!("k{key:05}").into(), vec![1; 1000].into()));
            let state = InstalledState { values: values.collect(), ..Default::default() }.into();
            let event = Event::SnapshotInstalled { from: ReplicaId(1), number: 1, state };
            let (input, effects) = (StepInput::Wake, vec![Effect::Event(event.into())]);
            let step = Step { replica: ReplicaId(0), now: Time(0), input, effects, timer: None };
            let digest = Digests::new(3).add(&step);
            let messages = to_messages([Report::Event(ClusterEvent::Step(step.into()))]);
            let [MonitorReport::Event(ClusterEvent::Step(sent))] = &messages[..] else { panic!() };
            assert_eq!(Digests::new(3).add(sent), digest);
            let Some(Event::SnapshotInstalled { state, .. }) = sent.effects[0].event() else {
                panic!()
            };
            assert_eq!((state.keys(), state.omitted.is_nothing()), (keys, keys == 3_000));
            assert!((pack(messages).len() as u64) < bytes_max);
        }
    }

    #[test]
    fn a_name_cannot_break_a_line_or_a_label() {
        assert_eq!(&*printable("a\"\n\\ü (process 1)"), "a???ü (process 1)");
        assert_eq!(printable(&"a".repeat(10_000)).len(), NAME_MAX);
    }
}
