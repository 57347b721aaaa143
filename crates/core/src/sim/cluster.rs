//! A cluster of replicas in one thread. Messages in flight are the only connection between them.

pub mod paced;
pub(crate) mod replay;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::sim::replicas::Replicas;
use epaxos_analysis::check::{Checker, Violation};
use epaxos_observe::control::cluster::{Cluster, Proposer};
use epaxos_observe::control::delays::Delays;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::load::LoadGenerator;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::control::proposals::{Answer, Proposals};
use epaxos_observe::control::request::ProposalResult;
use epaxos_observe::control::request::Report;
use epaxos_observe::control::stepwise::{Stepwise, next_to_deliver};
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Effect, Step, StepInput};
use epaxos_observe::network::conditions::{HeldBy, NetworkConditions};
use epaxos_observe::network::load::LoadSettings;
use epaxos_observe::view::View;
use epaxos_protocol::feasibility::MemberReport;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::replica::Replica;
use epaxos_protocol::rules::removed::RemovedRule;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_protocol::terms::epoch::{ChangeRequest, Incarnation};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// A simulated cluster, which a script controls.
///
/// Every message waits in flight. Two script commands deliver messages: `settle` delivers all
/// messages that no `hold` rule holds, and `wait` also lets time pass, so that timers fire.
#[derive(Clone, Debug)]
pub struct SimulatedCluster {
    replicas: Replicas,
    /// The common clock. Every replica uses it until its own clock is set forward.
    now: Time,
    view: View,
    /// The time at which each delayed message continues.
    delays: Delays,
    proposals: Proposals,
    answers: Vec<Answer>,
    /// Requests without an answer, each with its replica.
    open: Vec<(ReplicaId, RequestId)>,
    /// Numbers the requests of the script.
    proposer: Proposer,
    load: LoadGenerator,
    /// The reports, or `None` if no caller has requested them.
    reports: Option<Vec<Report>>,
    /// The messages that were on their way to a replica when it showed its state, in a replay. The view
    /// forgets them, but they may still arrive.
    set_aside: BTreeMap<MessageId, Envelope>,
    /// The checks of replicas that lack a rule. Their assertions would fail after a violation, so the
    /// cluster stops there.
    checker: Option<Box<Checker>>,
    /// See [`Self::expect_step`].
    expected: Option<Arc<Step>>,
    /// With more steps than this, the cluster refuses all inputs, and its time stops.
    pub(crate) step_limit: u64,
}

impl SimulatedCluster {
    /// Creates a cluster whose replicas have received no input.
    pub fn new(config: ClusterConfig) -> Self {
        let removed = RemovedRule::of(config.options.rules);
        Self {
            checker: removed.map(|_| Box::new(Checker::for_options(&config.options))),
            expected: None,
            step_limit: u64::MAX,
            set_aside: BTreeMap::new(),
            replicas: Replicas::new(&config),
            now: Time::default(),
            view: View::new(config),
            delays: Delays::default(),
            proposals: Proposals::default(),
            answers: Vec::new(),
            open: Vec::new(),
            proposer: Proposer::default(),
            load: LoadGenerator::default(),
            reports: None,
        }
    }

    /// Keeps all reports from now on, for [`SimulatedCluster::take_reports`].
    pub fn record_events(&mut self) {
        self.reports.get_or_insert_default();
    }

    /// Returns the reports since the last call. Empty without [`SimulatedCluster::record_events`].
    pub fn take_reports(&mut self) -> Vec<Report> {
        self.reports.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Like [`SimulatedCluster::take_reports`], for a caller that needs only the events.
    pub fn take_events(&mut self) -> Vec<ClusterEvent> {
        let event = |report| if let Report::Event(event) = report { Some(event) } else { None };
        self.take_reports().into_iter().filter_map(event).collect()
    }

    /// Keeps a report, and applies it to the proposals and the view.
    fn report(&mut self, report: Report) {
        self.answers.extend(self.proposals.apply(&report));
        if let Some(reports) = &mut self.reports {
            reports.push(report.clone());
        }
        if let Report::Event(event) = report {
            self.follow(event);
        }
    }

    fn publish(&mut self, event: ClusterEvent) {
        self.report(Report::Event(event));
    }

    /// Notes that clients wait for the answers to these commands.
    fn submit(&mut self, at: ReplicaId, commands: &[Command]) {
        self.open.extend(commands.iter().map(|command| (at, command.request.clone())));
        if let Some(report) = self.load.submission(at, commands) {
            self.report(report);
        }
    }

    fn follow(&mut self, event: ClusterEvent) {
        match &event {
            ClusterEvent::Step(step) => {
                if let Some(checker) = &mut self.checker {
                    checker.step(step);
                }
                if let StepInput::Deliver(envelope) | StepInput::Drop(envelope) = &step.input {
                    self.delays.forget(envelope.id);
                }
            }
            ClusterEvent::Lost(id) => self.delays.forget(*id),
            _ => {}
        }
        self.view.apply(event);
        self.replicas.widen(self.view.replicas.len(), &self.view.config.options);
    }

    /// Lets the next step share the memory of this one, if they are equal. Steps are most of a long run.
    pub(crate) fn expect_step(&mut self, step: Option<Arc<Step>>) {
        self.expected = step;
    }

    /// Adds a replica, unless the cluster has its ID.
    fn include(&mut self, id: ReplicaId) {
        self.replicas.widen((id.index() + 1) | 1, &self.view.config.options);
    }

    /// Loses a message on its link, as if the link were down or overloaded.
    pub fn lose(&mut self, id: MessageId) {
        self.publish(ClusterEvent::Lost(id));
    }

    /// Returns the host of a replica.
    pub fn host(&self, id: ReplicaId) -> &Restartable<Store> {
        self.replicas.host(id)
    }

    /// Returns the replicas.
    pub fn replicas(&self) -> &Replicas {
        &self.replicas
    }

    /// Returns the proposer, which numbers the proposals.
    pub fn proposer(&self) -> &Proposer {
        &self.proposer
    }

    /// Checks the invariants of all replicas. Panics if one is violated.
    pub fn check_invariants(&self) {
        self.replicas.hosts().filter_map(Restartable::replica).for_each(Replica::check_invariants);
    }

    /// Returns the violations in the step at which a cluster without one of its rules has stopped.
    pub(crate) fn violations(&self) -> &[Violation] {
        self.checker.as_deref().map_or(&[], Checker::violations)
    }

    /// Like [`Self::violations`], and also checks the properties of a finished run, such as linearizability.
    pub(crate) fn final_violations(&self) -> Vec<Violation> {
        let Some(mut checker) = self.checker.clone() else { return Vec::new() };
        checker.finish();
        checker.violations().to_vec()
    }

    fn check_step_limit(&self, replica: ReplicaId) -> Result<(), ControlError> {
        if self.view.log.len() <= self.step_limit {
            return Ok(());
        }
        let reason = format!("the run exceeds its limit of {} steps", self.step_limit);
        Err(ControlError::Process { replica, reason })
    }

    /// Fails if a cluster without one of its rules has had a violation, or could have one unnoticed.
    fn check_continues(&self, replica: ReplicaId) -> Result<(), ControlError> {
        let reason = match self.checker.as_deref() {
            Some(checker) if !checker.violations().is_empty() => "stops at its first violation",
            Some(checker) if checker.skipped_from().is_some() => "must be known from its start",
            _ => return Ok(()),
        };
        Err(ControlError::Process { replica, reason: format!("a run with a rule off {reason}") })
    }

    /// Applies an input at the current time.
    fn apply(&mut self, id: ReplicaId, input: StepInput) -> Result<(), ControlError> {
        self.check_step_limit(id)?;
        self.check_continues(id)?;
        self.apply_at(id, input, self.now);
        Ok(())
    }

    /// Applies an input. All changes of the replicas go through this method.
    fn apply_at(&mut self, id: ReplicaId, input: StepInput, now: Time) {
        let step = self.replicas.apply(id, input, now);
        let expected = self.expected.take().filter(|expected| **expected == step);
        let step = expected.unwrap_or_else(|| Arc::new(step));
        self.publish(ClusterEvent::Step(step.clone()));
        for effect in &step.effects {
            match effect {
                Effect::Send(envelope) => self.arrive(envelope),
                Effect::Reply(reply) => {
                    self.open.retain(|(_, request)| *request != reply.command.request);
                    self.answer(ProposalResult {
                        request: reply.command.request.clone(),
                        result: Ok(reply.outcome.clone()),
                    });
                }
                Effect::Event(_) => {}
            }
        }
        if let Err(error) = self.host(id).check_serves() {
            self.fail_requests(id, &error.to_string());
        }
    }

    /// Publishes why a message that was just sent waits.
    fn arrive(&mut self, envelope: &Envelope) {
        let held = self.delays.held_by(&self.view.conditions, envelope, self.now);
        // If nothing holds the message, it waits for delivery, as in a paused cluster.
        let why = held.unwrap_or(HeldBy::Pause);
        self.publish(ClusterEvent::Held(envelope.clone(), why));
    }

    /// Publishes why each message in flight waits.
    fn hold_anew(&mut self) {
        let flights: Vec<_> =
            self.view.in_flight.iter().map(|flight| flight.envelope.clone()).collect();
        for envelope in &flights {
            self.arrive(envelope);
        }
    }

    /// Sends an error to all clients that wait for an answer of a replica.
    fn fail_requests(&mut self, replica: ReplicaId, error: &str) {
        let lost: Vec<_> = self.open.extract_if(.., |(at, _)| *at == replica).collect();
        for (_, request) in lost {
            self.answer(ProposalResult { request, result: Err(error.to_owned()) });
        }
    }

    /// Passes an answer to its client: the load or the script.
    fn answer(&mut self, answer: ProposalResult) {
        if !self.load.take_answer(&answer.request, &answer.result) {
            self.report(Report::Answer(answer));
        }
    }

    fn envelope(&self, id: MessageId) -> Result<Envelope, ControlError> {
        Ok(self.flight(id)?.envelope.clone())
    }
}

impl Stepwise for SimulatedCluster {
    fn now(&self) -> Time {
        self.now
    }

    fn set_now(&mut self, time: Time) -> Result<(), ControlError> {
        self.check_step_limit(ReplicaId(0))?;
        self.now = self.now.max(time);
        Ok(())
    }

    fn next_delayed(&self) -> Option<(Time, MessageId)> {
        self.delays.next()
    }

    fn propose_load(&mut self) -> Result<(), ControlError> {
        if let Some((at, command)) = self.load.next(&self.view, self.now) {
            let request = command.request.clone();
            if let Err(error) = self.propose_commands(at, vec![command]) {
                self.answer(ProposalResult { request, result: Err(error.to_string()) });
            }
        }
        Ok(())
    }
}

impl Cluster for SimulatedCluster {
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
        self.host(at).check_leads()?;
        self.check_continues(at)?;
        self.check_step_limit(at)?;
        self.submit(at, &commands);
        self.apply(at, StepInput::Propose(commands))
    }

    fn proposals(&self) -> &Proposals {
        &self.proposals
    }

    fn set_load(&mut self, load: Option<LoadSettings>) -> Result<(), ControlError> {
        self.load.begin(self.now);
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
        let envelope = self.envelope(id)?;
        // A crashed replica receives nothing.
        let is_up = self.host(envelope.to).is_up();
        let input = if is_up { StepInput::Deliver } else { StepInput::Drop };
        self.apply(envelope.to, input(envelope))
    }

    fn drop(&mut self, id: MessageId) -> Result<(), ControlError> {
        let envelope = self.envelope(id)?;
        self.apply(envelope.to, StepInput::Drop(envelope))
    }

    fn duplicate(&mut self, id: MessageId) -> Result<(), ControlError> {
        let envelope = self.envelope(id)?;
        let copy = self.view.in_flight.next_copy_id(id);
        self.apply(envelope.to, StepInput::Duplicate(envelope.clone(), copy))?;
        self.arrive(&Envelope { id: copy, ..envelope });
        Ok(())
    }

    fn wake(&mut self, replica: ReplicaId) -> Result<(), ControlError> {
        self.host(replica).due()?;
        self.apply(replica, StepInput::Wake)
    }

    fn set_clock(&mut self, replica: ReplicaId, time: Time) -> Result<(), ControlError> {
        self.replicas.set_clock(replica, time);
        Ok(())
    }

    fn preview(&mut self, next: PendingInput) -> Result<Step, ControlError> {
        let (id, input) = match next {
            PendingInput::Deliver(id) => {
                let envelope = self.envelope(id)?;
                (envelope.to, StepInput::Deliver(envelope))
            }
            PendingInput::Wake(replica) => {
                self.host(replica).due()?;
                (replica, StepInput::Wake)
            }
        };
        self.host(id).check_up()?;
        self.check_continues(id)?;
        Ok(self.replicas.preview(id, input, self.now))
    }

    fn crash(&mut self, replica: ReplicaId) -> Result<(), ControlError> {
        self.host(replica).check_up()?;
        self.apply(replica, StepInput::Crash)
    }

    fn restart(&mut self, replica: ReplicaId) -> Result<(), ControlError> {
        self.host(replica).check_down()?;
        self.apply(replica, StepInput::Restart)
    }

    fn reconnect(&mut self, replica: ReplicaId, peers: ReplicaSet) -> Result<(), ControlError> {
        self.host(replica).check_up()?;
        self.apply(replica, StepInput::Reconnect(peers))
    }

    fn set_unreachable(
        &mut self,
        replica: ReplicaId,
        peers: ReplicaSet,
    ) -> Result<(), ControlError> {
        self.host(replica).check_up()?;
        self.apply(replica, StepInput::Unreachable(peers))
    }

    fn wipe(&mut self, replica: ReplicaId, incarnation: Incarnation) -> Result<(), ControlError> {
        self.include(replica);
        self.apply(replica, StepInput::Wipe(incarnation))
    }

    fn member_report(&self, replica: ReplicaId) -> Option<MemberReport> {
        self.replicas.hosts().nth(replica.index())?.report()
    }

    fn change_members(
        &mut self,
        at: ReplicaId,
        request: ChangeRequest,
    ) -> Result<(), ControlError> {
        self.host(at).check_change(&request)?;
        self.apply(at, StepInput::Change(request.into()))
    }

    fn set_conditions(&mut self, conditions: NetworkConditions) -> Result<(), ControlError> {
        self.publish(ClusterEvent::Conditions(conditions));
        self.hold_anew();
        Ok(())
    }

    fn settle(&mut self) -> Result<(), ControlError> {
        if self.view.conditions.paused {
            return Ok(());
        }
        self.deliver_everything()
    }

    fn is_settling(&self, waited: Duration) -> Result<bool, ControlError> {
        // Under a load, a cluster may never be idle.
        let may_rest = !self.view.conditions.paused && self.view.load.is_none();
        let is_moving = self.next_delayed().is_some() || next_to_deliver(self).is_some();
        Ok(may_rest && is_moving && waited < SETTLE_MAX)
    }

    fn sleep(&mut self, duration: Duration) -> Result<(), ControlError> {
        self.pass_time(duration)
    }

    fn take_answers(&mut self) -> Vec<Answer> {
        std::mem::take(&mut self.answers)
    }
}

/// After this time, `settle` delivers the remaining messages at once.
const SETTLE_MAX: Duration = Duration::from_secs(30);
