//! Observes a cluster in which leaders are killed.

use std::collections::BTreeSet;

use epaxos_analysis::check::Checker;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Step, StepInput};
use epaxos_observe::view::View;
use epaxos_protocol::event::{Cause, Event};
use epaxos_protocol::terms::command::RequestId;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance;
use epaxos_protocol::terms::message::MessageKind;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// The progress of a leader with an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// The leader has sent its PreAccepts and has no reply.
    Recorded,
    /// The leader has some replies, but too few.
    Replied,
    /// The leader has voted on the slow path and sent its Accepts.
    Voted,
    /// The leader has committed the instance but cannot execute it, and no other replica knows the
    /// decision.
    Committed,
    /// The leader has executed the instance.
    Executed,
}

impl Phase {
    pub const ALL: [Phase; 5] =
        [Self::Recorded, Self::Replied, Self::Voted, Self::Committed, Self::Executed];
}

/// The instance whose leader will be killed.
#[derive(Debug)]
struct Target {
    leader: ReplicaId,
    request: RequestId,
    instance: Option<InstanceId>,
    phase: Option<Phase>,
    killed: bool,
    /// The other replicas that have recorded the instance.
    known: BTreeSet<ReplicaId>,
    /// The other replicas that have committed the instance.
    decided: BTreeSet<ReplicaId>,
}

/// The state derived from the events of a cluster.
#[derive(Debug)]
pub struct Observer {
    events: mpsc::UnboundedReceiver<Report>,
    view: View,
    checker: Checker,
    executed: Vec<BTreeSet<RequestId>>,
    target: Option<Target>,
}

impl Observer {
    pub fn new(config: ClusterConfig, events: mpsc::UnboundedReceiver<Report>) -> Self {
        Self {
            events,
            checker: Checker::new(config.options.quorums, config.reply_on()),
            executed: vec![BTreeSet::new(); config.replicas()],
            view: View::with_capacity(config, 16, 16),
            target: None,
        }
    }

    /// Observes the instance in which `leader` proposes this request.
    pub fn set_target(&mut self, leader: ReplicaId, request: &RequestId) {
        self.target = Some(Target {
            leader,
            request: request.clone(),
            instance: None,
            phase: None,
            killed: false,
            known: BTreeSet::new(),
            decided: BTreeSet::new(),
        });
    }

    /// Processes events until a condition holds.
    pub async fn wait_until(&mut self, done: impl Fn(&Self) -> bool) {
        let deadline = Instant::now() + super::TIMEOUT;
        while !done(self) {
            let event = tokio::time::timeout_at(deadline, self.events.recv()).await;
            let Ok(event) = event else {
                panic!("timeout while waiting for a condition: {:?}", self.target);
            };
            self.process(event.expect("the cluster runs"));
        }
    }

    fn process(&mut self, report: Report) {
        let Report::Event(event) = report else { return };
        if let ClusterEvent::Step(step) = &event {
            assert!(!matches!(step.input, StepInput::Panic(_)), "{step:?}");
            self.checker.step(step);
            for effect in &step.effects {
                if let Some(Event::Executed { payload, .. }) = effect.event() {
                    let requests = payload.commands().iter().map(|it| it.request.clone());
                    self.executed[step.replica.index()].extend(requests);
                }
            }
            if let Some(target) = &mut self.target {
                target.record_step(step);
            }
        }
        self.view.apply(event);
    }

    /// Returns the latest phase that the leader reached before its crash.
    pub fn phase(&self) -> Option<Phase> {
        let target = self.target.as_ref()?;
        target.phase
    }

    /// Whether another replica has committed the instance.
    pub fn is_decided_by_others(&self) -> bool {
        self.target.as_ref().is_some_and(|target| !target.decided.is_empty())
    }

    pub fn is_killed(&self) -> bool {
        self.target.as_ref().is_some_and(|target| target.killed)
    }

    /// Whether all other replicas that know the instance have decided it. This is also true if only
    /// the crashed leader knew it.
    pub fn is_finished_by_others(&self) -> bool {
        let target = self.target.as_ref().expect("there is a target");
        target.known.is_subset(&target.decided)
    }

    pub fn stores_are_equal(&self) -> bool {
        let replicas = &self.view.replicas;
        replicas.iter().all(|replica| replica.up && replica.store == replicas[0].store)
    }

    pub fn has_executed(&self, replica: ReplicaId, request: &RequestId) -> bool {
        self.executed[replica.index()].contains(request)
    }

    /// Processes the remaining events and checks the whole run.
    pub fn finish(mut self) {
        while let Ok(report) = self.events.try_recv() {
            self.process(report);
        }
        self.checker.finish();
        assert_eq!(self.checker.violations(), []);
    }
}

impl Target {
    fn record_step(&mut self, step: &Step) {
        for effect in &step.effects {
            match effect.event() {
                Some(Event::Proposed { instance, commands, instead_of: None, .. })
                    if step.replica == self.leader
                        && commands.iter().any(|it| it.request == self.request) =>
                {
                    self.instance.get_or_insert(*instance);
                    self.advance_to(Phase::Recorded);
                }
                Some(event) => self.record_event(step.replica, event),
                None => {}
            }
        }
        if step.replica != self.leader {
            return;
        }
        match &step.input {
            StepInput::Deliver(envelope)
                if envelope.message.kind() == MessageKind::PreAcceptReply
                    && Some(envelope.message.instance()) == self.instance =>
            {
                self.advance_to(Phase::Replied);
            }
            StepInput::Crash => self.killed = true,
            _ => {}
        }
    }

    fn record_event(&mut self, replica: ReplicaId, event: &Event) {
        match event {
            Event::Status(change) if Some(change.instance) == self.instance => {
                if replica != self.leader {
                    self.known.insert(replica);
                    if change.to.is_committed() {
                        self.decided.insert(replica);
                    }
                } else if change.to == instance::Phase::Committed {
                    // If another replica already knows the decision, the leader is not in this
                    // phase.
                    if self.decided.is_empty() {
                        self.advance_to(Phase::Committed);
                    }
                } else if matches!(change.cause, Cause::SlowPath { .. }) {
                    self.advance_to(Phase::Voted);
                }
            }
            Event::Executed { instance, .. }
                if Some(*instance) == self.instance && replica == self.leader =>
            {
                self.advance_to(Phase::Executed);
            }
            _ => {}
        }
    }

    /// Ignores phases after the crash.
    fn advance_to(&mut self, phase: Phase) {
        if !self.killed {
            self.phase = self.phase.max(Some(phase));
        }
    }
}
