//! Checks the events of a cluster, as far as they are visible.

use std::collections::BTreeSet;

use crate::check::{Checker, DecisionChecker, Violation};
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Effect, Step, StepInput};
use epaxos_protocol::terms::id::{MessageId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::Quorums;

/// Checks all properties up to the first gap in the steps of a run, and the decisions after it.
#[derive(Clone, Debug)]
pub struct RunChecker {
    quorums: Quorums,
    checker: Checker,
    /// The checks that continue after `checker` has stopped at a gap.
    decisions: Option<DecisionChecker>,
    /// The messages in flight, up to the first gap.
    in_flight: BTreeSet<MessageId>,
}

impl RunChecker {
    /// Creates a checker for a cluster without events.
    pub fn new(config: &ClusterConfig) -> Self {
        let quorums = config.options.quorums;
        let mut checker = Checker::for_options(&config.options);
        if config.external {
            checker.skip_from(0);
        }
        let decisions = config.external.then(|| DecisionChecker::new(quorums));
        Self { quorums, checker, decisions, in_flight: BTreeSet::new() }
    }

    /// Checks a step.
    pub fn step(&mut self, step: &Step) {
        let (before, was_complete) = (self.checker.steps(), self.checker.skipped_from().is_none());
        if was_complete && !self.follows_known_steps(step) {
            self.checker.skip_from(before + 1);
        }
        self.checker.step(step);
        if was_complete && self.checker.skipped_from().is_some() {
            let mut checker = DecisionChecker::after_gap(self.quorums, before, self.violations());
            ReplicaId::all(REPLICAS_MAX)
                .for_each(|id| checker.place(id, self.checker.epochs.place(id)));
            self.decisions = Some(checker);
        }
        if let Some(decisions) = &mut self.decisions {
            decisions.step(step);
        }
    }

    /// Records the messages of a step. Returns false if it delivers one that no known step has sent: a
    /// restarted process works before the monitor has connected to it again.
    fn follows_known_steps(&mut self, step: &Step) -> bool {
        for effect in &step.effects {
            if let Effect::Send(sent) = effect {
                self.in_flight.insert(sent.id);
            }
        }
        match &step.input {
            StepInput::Deliver(message) => return self.in_flight.remove(&message.id),
            StepInput::Drop(message) | StepInput::Lose(message) => {
                self.in_flight.remove(&message.id);
            }
            StepInput::Duplicate(message, copy) if self.in_flight.contains(&message.id) => {
                self.in_flight.insert(*copy);
            }
            _ => {}
        }
        true
    }

    /// Checks an event of a live cluster.
    pub fn event(&mut self, event: &ClusterEvent) {
        match (event, &mut self.decisions) {
            (ClusterEvent::Step(step), _) => self.step(step),
            (ClusterEvent::Lost(id), _) => _ = self.in_flight.remove(id),
            // A killed process may have reported changes that it had not stored yet.
            (ClusterEvent::Reachability { .. }, Some(decisions)) => decisions.record_gap(),
            _ => {}
        }
    }

    /// See [`Checker::finish`].
    pub fn finish(&mut self) {
        self.checker.finish();
    }

    /// Ends all checks.
    pub fn stop(&mut self) {
        self.decisions = None;
        self.checker.skip_from(0);
    }

    /// Returns the checker of all properties, which stops at the first gap.
    pub fn complete(&self) -> &Checker {
        &self.checker
    }

    /// Returns the checker that continues after a gap. `None` without a gap.
    pub fn decisions(&self) -> Option<&DecisionChecker> {
        self.decisions.as_ref()
    }

    /// Returns all violations, in the order of their detection.
    pub fn violations(&self) -> &[Violation] {
        self.decisions.as_ref().map_or(self.checker.violations(), DecisionChecker::violations)
    }
}
