//! A live cluster that scripts can control.
//!
//! The interface is synchronous, because scripts are. The replicas run on a separate runtime. Their
//! events, and the answers to proposals from this module, arrive in one inbox. An event always
//! arrives before its effects. Only these reports change the view.

mod burst;
mod idle_time;
mod load;
mod lockstep;
mod members;
mod quiescence;
mod replicas;
mod rerun;
mod serve;
mod start;
mod subscribers;

use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Runtime;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use crate::live::cluster::burst::BurstPace;
use crate::live::cluster::lockstep::Lockstep;
use crate::live::cluster::members::RoomCheck;
use crate::live::cluster::quiescence::Quiescence;
use crate::live::cluster::replicas::LiveReplicas;
use crate::live::cluster::subscribers::LiveSubscribers;
use crate::live::file_limit;
use crate::net::client::Connection;
use crate::net::service::batching::Batching;
use crate::replica::clock::Clock;
use crate::replica::driver::UserOperation;
use epaxos_observe::control::backlog::Backlog;
use epaxos_observe::control::burst::Writes;
use epaxos_observe::control::cluster::{Cluster, Proposer, requests};
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::load::LoadGenerator;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::control::proposals::{Answer, Proposals};
use epaxos_observe::control::request::ProposalResult;
use epaxos_observe::control::request::Report;
use epaxos_observe::control::stepwise::Stepwise;
use epaxos_observe::events::cluster_event::{ClusterEvent, Step};
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::load::LoadSettings;
use epaxos_observe::view::View;
use epaxos_observe::view::breakpoint::for_replicas;
use epaxos_protocol::feasibility::MemberReport;
use epaxos_protocol::host::HostError;
use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_protocol::terms::epoch::{ChangeRequest, Incarnation, Membership};
use epaxos_protocol::terms::id::{MessageId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

pub use crate::live::cluster::rerun::{Rerun, RerunError};
pub use crate::live::cluster::serve::{ClusterHandle, ShutdownReport, spawn};
pub use crate::live::cluster::start::own_name;

/// A cluster of replicas in this process that communicate over gRPC. Do not use or drop it on a
/// runtime.
#[derive(Debug)]
pub struct LiveCluster {
    runtime: Runtime,
    replicas: LiveReplicas,
    /// The name under which other monitors see the changes of this one.
    name: Arc<str>,
    connections: [Option<Connection>; REPLICAS_MAX],
    /// The highest incarnation that this monitor has given a replica.
    last_wipe: Incarnation,
    room_check: Option<RoomCheck>,
    inbox: mpsc::UnboundedReceiver<Report>,
    /// Sends the answers to our proposals to the inbox.
    answer_sender: mpsc::UnboundedSender<Report>,
    backlog: Arc<Backlog>,
    view: View,
    quiescence: Quiescence,
    /// Each answer with its position in the order of all answers.
    answers: Vec<(u64, Answer)>,
    proposals: Proposals,
    /// The proposals that a command waits to see accepted, and why a replica has refused them.
    awaited: Vec<RequestId>,
    refusal: Option<String>,
    burst: BurstPace,
    proposer: Proposer,
    /// Whether our proposals may share an instance.
    batching: Batching,
    load: LoadGenerator,
    load_clock: Clock,
    lockstep: Option<Lockstep>,
    subscribers: LiveSubscribers,
}

impl LiveCluster {
    /// Returns the backlog of unprocessed events. If the monitor sets a limit
    /// ([`Backlog::set_limit`]), the cluster sends no more events than the monitor can process.
    pub fn backlog(&self) -> Arc<Backlog> {
        self.backlog.clone()
    }

    /// Sets a callback for new trace lines.
    pub fn on_lines(&mut self, show: impl FnMut(&[TraceLine]) + Send + 'static) {
        self.subscribers.lines = Some(Box::new(show));
    }

    /// Sets a callback for events. It receives each event with the view that includes it, starting
    /// with the initial network conditions.
    pub fn on_events(&mut self, mut show: impl FnMut(&ClusterEvent, &View) + Send + 'static) {
        show(&ClusterEvent::Conditions(self.view.conditions.clone()), &self.view);
        self.subscribers.events = Some(Box::new(show));
    }

    /// Cancels all waiting when `ended` is cancelled: a command that waits returns at once.
    pub fn cancel_waits_with(&mut self, ended: CancellationToken) {
        self.subscribers.ended = ended;
    }

    /// Stops the cluster and waits for its end. A cluster in other processes continues, without the
    /// pause and the faults of this monitor. Returns the final view.
    pub fn shutdown(self) -> View {
        let Self { runtime, replicas, view, .. } = self;
        runtime.block_on(replicas.end());
        runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
        view
    }

    /// Processes one report.
    fn receive(&mut self, mut report: Report) {
        // Every replica reports a change of the conditions, also to the monitor that made it.
        if let Report::Event(ClusterEvent::ChangedBy { by, conditions }) = &report
            && (*by == self.name || *conditions == self.gate_conditions())
        {
            return;
        }
        let mut position = 0;
        if let Report::Answer(answer) = &report {
            position = self.quiescence.record_answer(answer);
            let is_refused = self.quiescence.take_rejected(&answer.request);
            if self.load.take_answer(&answer.request, &answer.result) {
                return;
            }
            if is_refused && self.awaited.contains(&answer.request) {
                self.refusal = self.refusal.take().or(answer.result.clone().err());
                report = Report::Refused(answer.request.clone());
            }
        }
        self.answers.extend(self.proposals.apply(&report).map(|answer| (position, answer)));
        if let Some(reports) = &self.subscribers.reports {
            // If the monitor has disconnected, its request channel closes next.
            reports.send(report.clone()).ok();
        }
        if let Report::Event(event) = report {
            self.follow(event);
        }
    }

    fn follow(&mut self, event: ClusterEvent) {
        self.quiescence.record(&event);
        let copy = self.subscribers.events.is_some().then(|| event.clone());
        let step = if let ClusterEvent::Step(step) = &event { Some(step.clone()) } else { None };
        let lines = self.view.apply(event);
        self.load_clock.set_slow(self.view.conditions.slow);
        if let (Some(show), Some(event)) = (&mut self.subscribers.events, copy) {
            show(&event, &self.view);
        }
        if let Some(show) = &mut self.subscribers.lines
            && !lines.is_empty()
        {
            show(&lines);
        }
        if let Some(step) = step {
            self.follow_members(&step);
        }
    }

    /// Processes the reports that are in the inbox now. Later reports must wait, because a busy
    /// cluster could send them without end.
    pub fn drain_inbox(&mut self) {
        for _ in 0..self.inbox.len() {
            if self.subscribers.is_disconnected() {
                return;
            }
            if let Ok(report) = self.inbox.try_recv() {
                self.receive(report);
            }
        }
    }

    /// Processes reports until `done` returns true, at most for `limit` and only while the monitor
    /// is connected. Returns whether `done` returned true.
    fn wait_until(&mut self, limit: Duration, done: impl Fn(&Self) -> bool) -> bool {
        let deadline = Instant::now() + limit;
        loop {
            self.drain_inbox();
            if done(self) {
                return true;
            }
            let LiveCluster { runtime, inbox, subscribers, .. } = self;
            let report = runtime.block_on(async {
                tokio::select! {
                    report = timeout_at(deadline, inbox.recv()) => report.ok().flatten(),
                    () = subscribers.disconnected() => None,
                }
            });
            match report {
                Some(report) => self.receive(report),
                None => return false,
            }
        }
    }

    /// Executes a control operation on a replica, and waits until its direct effects are visible.
    fn control(
        &mut self,
        replica: ReplicaId,
        operation: UserOperation,
    ) -> Result<(), ControlError> {
        let done = self.runtime.block_on(self.replicas.control(replica, operation));
        self.drain_inbox();
        done?;
        self.wait_for_gates()
    }

    /// If the cluster is paused, waits until every message has reached a gate.
    fn wait_for_gates(&mut self) -> Result<(), ControlError> {
        let is_done = |cluster: &Self| cluster.view.in_flight.in_transit() == 0;
        if !self.effective_conditions().paused || self.wait_until(RESPONSE_TIMEOUT, is_done) {
            return Ok(());
        }
        Err(self.activity_error(RESPONSE_TIMEOUT))
    }

    fn activity_error(&self, limit: Duration) -> ControlError {
        let activity = self.quiescence.describe(&self.view.in_flight);
        file_limit::explain(ControlError::StillActive { limit, activity })
    }

    /// Returns the conditions that the gates apply. In lockstep they are always paused.
    fn effective_conditions(&self) -> NetworkConditions {
        let conditions = self.view.conditions.clone();
        NetworkConditions { paused: conditions.paused || self.lockstep.is_some(), ..conditions }
    }

    /// Returns the conditions as the replicas receive them.
    fn gate_conditions(&self) -> NetworkConditions {
        let mut conditions = self.effective_conditions();
        conditions.breakpoints = for_replicas(&conditions.breakpoints, self.view.log.len());
        conditions
    }

    /// Returns the receiver of a message in flight.
    fn receiver(&self, id: MessageId) -> Result<ReplicaId, ControlError> {
        Ok(self.flight(id)?.envelope.to)
    }

    /// Sends proposals to a replica without waiting.
    fn submit(
        &mut self,
        at: ReplicaId,
        commands: Vec<Command>,
        batching: Batching,
    ) -> Vec<RequestId> {
        let requests = requests(&commands);
        self.quiescence.submit(at, requests.iter());
        if let Some(report) = self.load.submission(at, &commands) {
            self.receive(report);
        }
        self.send_proposals(at, commands, batching);
        requests
    }

    /// Sends proposals over gRPC. The answers arrive in the inbox.
    fn send_proposals(&self, at: ReplicaId, commands: Vec<Command>, batching: Batching) {
        let inbox = self.answer_sender.clone();
        let Some(connection) = &self.connections[at.index()] else {
            for Command { request, .. } in commands {
                let result = Err(HostError::Down(at).into());
                inbox.send(Report::Answer(ProposalResult { request, result })).ok();
            }
            return;
        };
        let connection = connection.with_batching(batching);
        self.runtime.spawn(async move {
            // No time limit: a user may keep the cluster paused for any time.
            for (request, result) in connection.propose_together(commands).await {
                inbox.send(Report::Answer(ProposalResult { request, result })).ok();
            }
        });
    }

    /// Waits until a replica has processed these proposals. If they fail before that, this call has their error.
    /// Later failures are answers.
    fn wait_for_proposals(
        &mut self,
        at: ReplicaId,
        requests: &[RequestId],
    ) -> Result<(), ControlError> {
        let is_done = |cluster: &Self| cluster.quiescence.are_processed(requests);
        self.awaited = requests.to_vec();
        let are_processed = self.wait_until(RESPONSE_TIMEOUT, is_done);
        self.awaited.clear();
        if let Some(reason) = self.refusal.take() {
            return Err(ControlError::Proposal { replica: at, reason });
        }
        if !are_processed {
            let (replica, limit) = (at, RESPONSE_TIMEOUT);
            return Err(file_limit::explain(ControlError::ProposalTimeout { replica, limit }));
        }
        self.wait_for_gates()
    }

    fn settle_limit(&self) -> Duration {
        self.view.conditions.slow.in_real_time(SETTLE_TIMEOUT).min(SLOW_SETTLE_TIMEOUT)
    }

    /// Waits until no activity remains.
    fn wait_until_quiet(&mut self) -> Result<(), ControlError> {
        let paused = self.effective_conditions().paused;
        let limit = self.settle_limit();
        let deadline = Instant::now() + limit;
        let last_hit = self.view.breakpoint_hit.clone();
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let done = |cluster: &Self| {
                cluster.quiescence.is_quiet(&cluster.view.in_flight, paused)
                    || cluster.view.breakpoint_hit != last_hit
            };
            if !self.wait_until(left, done) {
                return Err(self.activity_error(limit));
            }
            if self.view.breakpoint_hit != last_hit {
                return Ok(());
            }
            // Wait a moment longer, because other clients may send requests.
            let version = self.view.version;
            if paused || !self.wait_until(QUIET_TIME, |cluster| cluster.view.version != version) {
                return Ok(());
            }
        }
    }

    /// Waits for the steps that have sent the answers so far. From another process, they arrive on
    /// another connection, and a trace that ends before them would lack its answers.
    pub fn await_reports_of_answers(&mut self) {
        self.wait_until(RESPONSE_TIMEOUT, |cluster| cluster.quiescence.are_answers_reported());
    }
}

impl Cluster for LiveCluster {
    fn view(&self) -> &View {
        &self.view
    }

    fn make_commands(&mut self, operations: Vec<Operation>) -> Vec<Command> {
        self.proposer.commands(operations)
    }

    fn propose_commands(
        &mut self,
        at: ReplicaId,
        commands: Vec<Command>,
    ) -> Result<(), ControlError> {
        self.replicas.check_access(at)?;
        self.drain_inbox();
        let requests = self.submit(at, commands, self.batching);
        let is_own_script = self.subscribers.reports.is_none()
            && matches!(self.replicas, LiveReplicas::Embedded(_));
        let forms_batches = self.view.config.batch && self.batching == Batching::Allowed;
        if is_own_script && forms_batches && !self.effective_conditions().paused {
            // The script has asked for batches. They form only if it does not wait for each proposal.
            self.drain_inbox();
            return Ok(());
        }
        self.wait_for_proposals(at, &requests)
    }

    fn propose_some(&mut self, writes: &mut Writes) -> Result<(), ControlError> {
        self.continue_burst(writes)
    }

    fn proposals(&self) -> &Proposals {
        &self.proposals
    }

    fn set_load(&mut self, load: Option<LoadSettings>) -> Result<(), ControlError> {
        self.replicas.check_access(ReplicaId(0))?;
        self.load.begin(self.load_time());
        self.receive(Report::Event(ClusterEvent::Load(load)));
        Ok(())
    }

    fn load_generator(&self) -> Option<&LoadGenerator> {
        Some(&self.load)
    }

    fn arm_breakpoints(&mut self) {
        self.replicas.arm_breakpoints(self.effective_conditions().paused);
        self.receive(Report::Event(ClusterEvent::Armed));
    }

    fn deliver(&mut self, id: MessageId) -> Result<(), ControlError> {
        self.control(self.receiver(id)?, UserOperation::Deliver(id))
    }

    fn drop(&mut self, id: MessageId) -> Result<(), ControlError> {
        self.control(self.receiver(id)?, UserOperation::Drop(id))
    }

    fn duplicate(&mut self, id: MessageId) -> Result<(), ControlError> {
        let copy = self.view.in_flight.next_copy_id(id);
        self.control(self.receiver(id)?, UserOperation::Duplicate(id, copy))
    }

    fn wake(&mut self, replica: ReplicaId) -> Result<(), ControlError> {
        self.control(replica, UserOperation::Wake)
    }

    fn set_clock(&mut self, replica: ReplicaId, time: Time) -> Result<(), ControlError> {
        self.control(replica, UserOperation::SetClock(time))
    }

    fn preview(&mut self, next: PendingInput) -> Result<Step, ControlError> {
        let replica = match next {
            PendingInput::Deliver(id) => self.receiver(id)?,
            PendingInput::Wake(replica) => replica,
        };
        self.runtime.block_on(self.replicas.preview(replica, next))
    }

    fn crash(&mut self, replica: ReplicaId) -> Result<(), ControlError> {
        self.control(replica, UserOperation::Crash)
    }

    fn restart(&mut self, replica: ReplicaId) -> Result<(), ControlError> {
        self.control(replica, UserOperation::Restart)
    }

    fn reconnect(&mut self, replica: ReplicaId, peers: ReplicaSet) -> Result<(), ControlError> {
        // A process refuses the IDs that wait to join, until a change has reached it.
        let is_founder = *self.view.replica(replica).membership == Membership::FOUNDER;
        let peers = match self.replicas {
            LiveReplicas::Remote(_) if is_founder => {
                peers & ReplicaSet::all(self.view.config.replicas())
            }
            _ => peers,
        };
        self.control(replica, UserOperation::Reconnect(peers))
    }

    fn set_unreachable(
        &mut self,
        replica: ReplicaId,
        peers: ReplicaSet,
    ) -> Result<(), ControlError> {
        self.control(replica, UserOperation::SetUnreachable(peers))
    }

    fn fresh_incarnation(&self, counted: Incarnation) -> Result<Incarnation, String> {
        self.unused_incarnation(counted)
    }

    fn check_room(&self, replicas: usize) -> Result<(), String> {
        self.room_check.as_ref().map_or(Ok(()), |RoomCheck(check)| check(replicas))
    }

    fn has_lasting_data(&self) -> bool {
        match &self.replicas {
            LiveReplicas::Embedded(cluster) => cluster.has_folder(),
            LiveReplicas::Remote(_) => true,
        }
    }

    fn wipe(&mut self, replica: ReplicaId, incarnation: Incarnation) -> Result<(), ControlError> {
        self.wipe_at(replica, incarnation, self.lockstep.is_some().then(|| self.now()))
    }

    fn member_report(&self, replica: ReplicaId) -> Option<MemberReport> {
        self.ask_member(replica)
    }

    fn change_members(
        &mut self,
        at: ReplicaId,
        request: ChangeRequest,
    ) -> Result<(), ControlError> {
        self.begin_change(at, request)
    }

    fn set_conditions(&mut self, new: NetworkConditions) -> Result<(), ControlError> {
        self.replicas.check_access(ReplicaId(0))?;
        self.drain_inbox();
        let resumes = self.effective_conditions().paused && !new.paused;
        self.receive(Report::Event(ClusterEvent::Conditions(new)));
        let conditions = self.gate_conditions();
        if resumes {
            self.replicas.clear_breakpoint();
        }
        let replicas = self.replicas.ids();
        let operations = replicas.iter().map(async |id| {
            let operation = UserOperation::SetConditions(conditions.clone().into());
            let done = self.replicas.control(id, operation).await;
            self.replicas.report_change(id, &self.name).await;
            done
        });
        // Update all gates concurrently, so that few messages pass between the first update and the
        // last.
        let done = self.runtime.block_on(futures::future::join_all(operations));
        self.drain_inbox();
        // An unreachable replica receives the conditions when it returns.
        let reached = replicas.iter().zip(done).filter(|(id, _)| self.is_reachable(*id));
        reached.map(|(_, done)| done).try_for_each(|done| done)?;
        self.wait_for_gates()?;
        self.note_delays();
        Ok(())
    }

    fn settle(&mut self) -> Result<(), ControlError> {
        if self.lockstep.is_some() && !self.view.conditions.paused {
            self.deliver_everything()?;
        }
        self.wait_until_quiet()
    }

    fn is_settling(&self, waited: Duration) -> Result<bool, ControlError> {
        let is_quiet = self.quiescence.is_quiet(&self.view.in_flight, self.view.conditions.paused);
        if !is_quiet && waited >= self.settle_limit() {
            return Err(self.activity_error(self.settle_limit()));
        }
        Ok(!is_quiet)
    }

    fn sleep(&mut self, duration: Duration) -> Result<(), ControlError> {
        if self.lockstep.is_some() {
            return self.pass_time(duration);
        }
        self.sleep_with_load(duration);
        Ok(())
    }

    fn take_answers(&mut self) -> Vec<Answer> {
        self.drain_inbox();
        let mut answers = std::mem::take(&mut self.answers);
        answers.sort_by_key(|(position, _)| *position);
        answers.into_iter().map(|(_, answer)| answer).collect()
    }
}

/// The time limit for anything that only crosses the loopback interface.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// The time limit for a cluster to settle.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(30);

/// The most to which slow motion stretches this limit.
const SLOW_SETTLE_TIMEOUT: Duration = Duration::from_mins(5);

/// If no report arrives for this time, a cluster with other clients counts as quiet.
const QUIET_TIME: Duration = Duration::from_millis(3);

/// The time limit for the tasks to end.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);
