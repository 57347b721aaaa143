//! A cluster of external replicas, which scripts control like any other cluster.
//!
//! While the cluster is paused, each input reaches one replica alone. All messages that the replica
//! then sends, until it is quiet, count as effects of that input. Messages of other replicas come
//! from timers, which cannot be stopped. Time should stand still during a pause, so the cluster
//! drops messages that a replica only repeats. Any network can lose them, and the replica will send
//! them again. Messages move only while a command runs, or while the cluster serves a monitor.

#![expect(clippy::disallowed_methods, reason = "has a clock of its own")]

mod clients;
mod incoming;
mod load;
mod serve;
mod single_steps;
mod start;
mod violations;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use prost::bytes::Bytes;
use tokio::runtime::Runtime;
use tokio::sync::mpsc;
use tokio::task::AbortHandle;

use crate::calls::Calls;
use crate::finding::Finding;
use crate::inferred_events::InferredEvents;
use crate::processes::{Processes, StartCommand};
use crate::proxies::{Observation, Proxies};
use crate::rules::Rules;
use epaxos_analysis::check::DecisionChecker;
use epaxos_files::config::Endpoint;
use epaxos_observe::control::burst::Writes;
use epaxos_observe::control::cluster::WRITES_AT_ONCE;
use epaxos_observe::control::cluster::{Cluster, Proposer};
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::gate::Gate;
use epaxos_observe::control::load::LoadGenerator;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::control::proposals::{Answer, Proposals};
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterEvent, Effect, Step, StepInput};
use epaxos_observe::network::conditions::{Delivery, Held, NetworkConditions};
use epaxos_observe::network::links::LinkId;
use epaxos_observe::network::load::LoadSettings;
use epaxos_observe::view::View;
use epaxos_protocol::host::HostError;
use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, Message};
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;
use epaxos_server::net::client::{Connection, VerbatimAnswer};
use epaxos_server::security::credentials::Credentials;

/// How to reach or start the replicas.
#[derive(Clone, Debug)]
pub struct ExternalClusterOptions {
    /// The endpoint of each replica.
    pub endpoints: Vec<Endpoint>,
    /// The command that starts one replica. `None` means that the replicas already run and exchange
    /// their messages directly.
    pub start: Option<StartCommand>,
    /// The credentials of the client, if the replicas use TLS.
    pub credentials: Option<Credentials>,
    /// The folder for the output of the replicas. `None` discards the output.
    pub logs: Option<PathBuf>,
    /// The time without messages after which the cluster counts as at rest.
    pub quiet: Duration,
}

/// A cluster of external replicas. Do not use or drop it on a runtime.
#[derive(Debug)]
pub struct ExternalCluster {
    view: View,
    /// Received messages and answers that are not processed yet.
    inbox: mpsc::UnboundedReceiver<InboxItem>,
    outbox: mpsc::UnboundedSender<InboxItem>,
    connections: Vec<Connection>,
    started: Option<StartedReplicas>,
    inferred: InferredEvents,
    /// Whether the messages have the content from which events are inferred.
    has_content: bool,
    checker: DecisionChecker,
    calls: Calls,
    rules: Rules,
    /// The first mistakes besides those that `checker` and `calls` find.
    findings: Vec<Finding>,
    /// The bytes of each message in flight, as its sender has encoded it.
    originals: BTreeMap<MessageId, Bytes>,
    /// The number of messages from each replica. This cluster numbers the messages itself, because
    /// the numbers of other implementations may not be unique.
    sent: Vec<u64>,
    /// The messages that each replica has sent during the pause: the time of the first copy, and
    /// its receivers.
    sent_in_pause: BTreeMap<(ReplicaId, Message), (Instant, BTreeSet<ReplicaId>)>,
    /// In a suite: when each request was last carried on a link, if nothing was lost since.
    carried: BTreeMap<(LinkId, Message), Instant>,
    /// Whether time passes during the pause, because a `sleep` runs.
    sleeping: bool,
    proposer: Proposer,
    load: LoadGenerator,
    answers: Vec<Answer>,
    proposals: Proposals,
    /// Proposals without an answer, with the replica that received them.
    open: BTreeMap<RequestId, (ReplicaId, Command)>,
    /// The task of the call for each of these proposals.
    clients: BTreeMap<RequestId, AbortHandle>,
    /// The first request that a running replica answered with an error.
    first_refusal: Option<Finding>,
    trace: Vec<String>,
    /// The reports that no monitor has received yet. A monitor may open after a scenario has failed.
    reports: Vec<Report>,
    began: Instant,
    quiet: Duration,
    /// Must outlive all tasks that run on it.
    runtime: Runtime,
}

/// The replicas that this program started, with the proxies and gates between them.
#[derive(Debug)]
struct StartedReplicas {
    // Rust drops the fields in this order, so the replicas end before their proxies.
    processes: Processes,
    proxies: Proxies,
    gates: Vec<Gate>,
    dialling: Dialling,
}

/// When a replica opens its streams to the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dialling {
    /// As a part of its start. A request may find it unprepared before.
    AtStart,
    /// When it has something to send.
    OnDemand,
}

/// What has happened in a cluster.
#[derive(Debug)]
pub(super) enum News {
    /// A replica has sent this message.
    Sent(Box<Envelope>),
    /// Something else, such as an answer.
    Other,
}

/// An item of the inbox.
#[derive(Debug)]
enum InboxItem {
    Observation(Observation),
    /// The answer to a request, or the error of its call.
    Answer(RequestId, Result<VerbatimAnswer, String>),
}

impl ExternalCluster {
    /// Returns the trace lines since the last call.
    pub(crate) fn take_trace(&mut self) -> Vec<String> {
        std::mem::take(&mut self.trace)
    }

    fn now(&self) -> Time {
        Time(u64::try_from(self.began.elapsed().as_micros()).unwrap_or(u64::MAX))
    }

    fn started(&mut self) -> Result<&mut StartedReplicas, ControlError> {
        self.started.as_mut().ok_or(ControlError::DirectMessages)
    }

    /// Releases the messages whose delay is over.
    fn release_due(&mut self) {
        let now = self.now();
        for index in 0..self.sent.len() {
            while let Some(envelope) =
                self.started.as_mut().and_then(|started| started.gates[index].take_due(now))
            {
                self.release(envelope);
            }
        }
    }

    /// Gives a message a unique id.
    fn numbered(&mut self, envelope: Envelope) -> Envelope {
        let sent = &mut self.sent[envelope.id.sender.index()];
        let id = MessageId { number: *sent, copy: 0, ..envelope.id };
        *sent += 1;
        Envelope { id, ..envelope }
    }

    /// Records a step.
    fn step(&mut self, replica: ReplicaId, input: StepInput, effects: Vec<Effect>) {
        let step = Step { replica, now: self.now(), input, effects, timer: None };
        match &step.input {
            StepInput::Drop(envelope) => {
                self.originals.remove(&envelope.id);
                self.carried.clear();
            }
            StepInput::Duplicate(envelope, copy) => {
                let bytes = self.originals.get(&envelope.id).cloned();
                self.originals.extend(bytes.map(|bytes| (*copy, bytes)));
            }
            _ => {}
        }
        self.checker.step(&step);
        self.publish(ClusterEvent::Step(step.into()));
    }

    /// Applies an event to the view, and keeps it for the trace and for a monitor.
    fn publish(&mut self, event: ClusterEvent) {
        self.report(Report::Event(event.clone()));
        let lines = self.view.apply(event);
        self.trace.extend(lines.iter().map(ToString::to_string));
    }

    /// Passes a message to the gate of its receiver.
    fn arrive(&mut self, envelope: Envelope) {
        let (to, now) = (envelope.to.index(), self.now());
        let Some(started) = &mut self.started else { return };
        match started.gates[to].admit(envelope, now) {
            Ok(envelope) => self.release(envelope),
            Err(held) => self.hold(held),
        }
    }

    fn hold(&mut self, held: Held) {
        let mut gates = self.started.iter().flat_map(|started| &started.gates);
        if let Some(envelope) = gates.find_map(|gate| gate.get(held.id)).cloned() {
            self.publish(ClusterEvent::Held(envelope, held.why));
        }
    }

    /// Releases a message from the gate: delivers it, or applies the loss or duplication of its
    /// link.
    fn release(&mut self, envelope: Envelope) {
        let delivery = self.view.conditions.delivery_of(&envelope);
        if delivery == Delivery::Lost || !self.is_up(envelope.to) {
            return self.step(envelope.to, StepInput::Drop(envelope), Vec::new());
        }
        if delivery == Delivery::Twice {
            let copy = self.view.in_flight.next_copy_id(envelope.id);
            let input = StepInput::Duplicate(envelope.clone(), copy);
            self.step(envelope.to, input, Vec::new());
            self.arrive(Envelope { id: copy, ..envelope.clone() });
        }
        self.step(envelope.to, StepInput::Deliver(envelope.clone()), Vec::new());
        self.forward(&envelope);
    }

    fn forward(&mut self, envelope: &Envelope) {
        self.inferred.delivered(envelope);
        self.rules.delivered(envelope);
        if let Some(bytes) = self.originals.remove(&envelope.id)
            && let Some(started) = &self.started
        {
            started.proxies.forward(LinkId::of(envelope), bytes);
        }
    }

    fn blocks_messages(&self) -> bool {
        let NetworkConditions { paused, holds, cuts, .. } = &self.view.conditions;
        *paused || !holds.is_empty() || !cuts.is_empty()
    }

    /// Kills a replica, without waiting for the reactions of the others.
    pub(super) fn kill(&mut self, replica: ReplicaId) -> Result<(), ControlError> {
        let StartedReplicas { processes, proxies, .. } = self.started()?;
        proxies.close_links(replica);
        processes.kill(replica).map_err(|reason| ControlError::Process { replica, reason })?;
        self.step(replica, StepInput::Crash, Vec::new());
        Ok(())
    }

    pub(super) fn is_up(&self, replica: ReplicaId) -> bool {
        self.started.as_ref().is_none_or(|started| started.processes.is_up(replica))
    }

    /// Takes a message from the gate that holds it.
    fn take(&mut self, id: MessageId) -> Result<Envelope, ControlError> {
        let to = self.flight(id)?.envelope.to.index();
        let taken = self.started()?.gates[to].take(id);
        taken.ok_or(ControlError::NotHeld(id))
    }
}

impl Cluster for ExternalCluster {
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
        if !self.is_up(at) {
            return Err(HostError::Down(at).into());
        }
        self.send_proposals(at, &commands);
        self.listen(Some((at, StepInput::Propose(commands))), self.quiet);
        Ok(())
    }

    fn propose_some(&mut self, writes: &mut Writes) -> Result<(), ControlError> {
        if self.view.conditions.paused {
            // Each waits for the reaction of its replica.
            return writes
                .next()
                .map_or(Ok(()), |(at, operation)| self.propose(at, vec![operation]).map(drop));
        }
        for (at, operation) in writes.take(WRITES_AT_ONCE) {
            let commands = self.proposer.commands(vec![operation]);
            self.request(at, commands);
        }
        Ok(())
    }

    fn proposals(&self) -> &Proposals {
        &self.proposals
    }

    fn set_load(&mut self, load: Option<LoadSettings>) -> Result<(), ControlError> {
        self.load.begin(self.now());
        self.publish(ClusterEvent::Load(load));
        Ok(())
    }

    fn load_generator(&self) -> Option<&LoadGenerator> {
        Some(&self.load)
    }

    fn arm_breakpoints(&mut self) {
        self.publish(ClusterEvent::Armed);
    }

    fn deliver(&mut self, id: MessageId) -> Result<(), ControlError> {
        let envelope = self.take(id)?;
        let to = envelope.to;
        if !self.is_up(to) {
            self.step(to, StepInput::Drop(envelope), Vec::new());
            return Ok(());
        }
        self.forward(&envelope);
        self.listen(Some((to, StepInput::Deliver(envelope))), self.quiet);
        Ok(())
    }

    fn drop(&mut self, id: MessageId) -> Result<(), ControlError> {
        let envelope = self.take(id)?;
        self.step(envelope.to, StepInput::Drop(envelope), Vec::new());
        Ok(())
    }

    fn duplicate(&mut self, id: MessageId) -> Result<(), ControlError> {
        let (copy, now) = (self.view.in_flight.next_copy_id(id), self.now());
        let to = self.flight(id)?.envelope.to;
        let copied = self.started()?.gates[to.index()].duplicate(id, copy, now);
        let (envelope, held) = copied.ok_or(ControlError::NotHeld(id))?;
        self.step(to, StepInput::Duplicate(envelope, copy), Vec::new());
        self.hold(held);
        Ok(())
    }

    fn wake(&mut self, replica: ReplicaId) -> Result<(), ControlError> {
        Err(ControlError::ExternalClock(replica))
    }

    fn set_clock(&mut self, replica: ReplicaId, _time: Time) -> Result<(), ControlError> {
        Err(ControlError::ExternalClock(replica))
    }

    fn preview(&mut self, next: PendingInput) -> Result<Step, ControlError> {
        Err(ControlError::ExternalPreview(next))
    }

    fn crash(&mut self, replica: ReplicaId) -> Result<(), ControlError> {
        self.kill(replica)?;
        self.listen(None, self.quiet);
        Ok(())
    }

    fn restart(&mut self, replica: ReplicaId) -> Result<(), ControlError> {
        let StartedReplicas { processes, proxies, dialling, .. } = self.started()?;
        if processes.is_up(replica) {
            return Err(HostError::Up(replica).into());
        }
        let failed = |reason| ControlError::Process { replica, reason };
        proxies.prepare_restart(replica).map_err(failed)?;
        processes.start(replica).map_err(failed)?;
        proxies.open_links(replica).map_err(failed)?;
        if *dialling == Dialling::AtStart {
            proxies.wait_for_all_dials();
        }
        // The restarted replica may not know that it has sent these messages.
        self.sent_in_pause.retain(|(sender, _), _| *sender != replica);
        self.listen(Some((replica, StepInput::Restart)), self.quiet);
        Ok(())
    }

    /// Does nothing: external replicas reconnect on their own.
    fn reconnect(&mut self, _: ReplicaId, _: ReplicaSet) -> Result<(), ControlError> {
        Ok(())
    }

    fn set_conditions(&mut self, gate: NetworkConditions) -> Result<(), ControlError> {
        let now = self.now();
        let StartedReplicas { gates, .. } = self.started()?;
        let (mut released, mut held) = (Vec::new(), Vec::new());
        for own in gates {
            let (free, kept) = own.set_conditions(gate.clone(), now);
            released.extend(free);
            held.extend(kept);
        }
        if !gate.paused {
            self.sent_in_pause.clear();
        }
        self.publish(ClusterEvent::Conditions(gate));
        for held in held {
            self.hold(held);
        }
        // Release them in the order in which they were sent.
        released.sort_by_key(|envelope| self.view.in_flight.get(envelope.id).map(|it| it.sent));
        for envelope in released {
            self.release(envelope);
        }
        self.listen(None, self.quiet);
        Ok(())
    }

    fn settle(&mut self) -> Result<(), ControlError> {
        self.listen(None, self.quiet);
        // If no rule blocks messages, wait for the answers.
        let deadline = Instant::now() + PATIENCE;
        while !self.blocks_messages() && !self.open.is_empty() && Instant::now() < deadline {
            self.listen(None, self.quiet);
        }
        Ok(())
    }

    fn sleep(&mut self, duration: Duration) -> Result<(), ControlError> {
        let until = Instant::now() + duration;
        self.sleeping = true;
        self.run_load(until);
        loop {
            let left = until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                break;
            }
            self.listen(None, left.min(self.quiet));
        }
        self.sleeping = false;
        Ok(())
    }

    fn take_answers(&mut self) -> Vec<Answer> {
        std::mem::take(&mut self.answers)
    }
}

/// The time limit for answers that no rule blocks.
const PATIENCE: Duration = Duration::from_secs(5);
