//! Passes the reports of a node to its subscribers, and stops it at breakpoints.

use std::sync::Arc;

use tokio::time::Instant;

use crate::node::driver::Driver;
use crate::node::subscribers::Behind;
use epaxos_core::observe::cluster_event::ClusterEvent;
use epaxos_core::observe::network::NetworkConditions;
use epaxos_protocol::node::{MessageGate, NodeReport};
use epaxos_protocol::step::{Snapshot, StepInput};

impl Driver {
    pub(super) fn report(&mut self, report: NodeReport) {
        let Self { node, subscribers, breakpoints, .. } = self;
        match report {
            NodeReport::Step(step) => {
                subscribers.step(&Arc::new(step), |step| breakpoints.test(step, node.host()));
                node.observe(subscribers.is_reporting());
            }
            NodeReport::Skipped => subscribers.skip(),
            NodeReport::Held(envelope, why) => {
                subscribers.report(&ClusterEvent::Held(envelope, why));
            }
            NodeReport::Lost(envelope) => self.link(envelope.to).lose(&envelope),
        }
    }

    /// Reports events again to the subscribers that have caught up.
    pub(super) fn resume_reports(&mut self) {
        for behind in self.subscribers.resume(self.id(), Instant::now()) {
            self.show(behind);
        }
    }

    /// Reports a snapshot of the replica to one subscriber. It replaces the skipped steps.
    pub(super) fn show(&mut self, to: Behind) {
        let Self { node, subscribers, breakpoints, clock, .. } = self;
        node.observe(true);
        let (host, sent, held) = (node.host().clone(), node.stepper().sent, node.gate().held());
        let input = StepInput::Show(Arc::new(Snapshot { skipped: to.skipped, host, sent, held }));
        let step = Arc::new(node.stepper().describe(clock.now(), input, Vec::new()));
        subscribers.show(to, &step, |step| breakpoints.test(step, node.host()));
        node.observe(subscribers.is_reporting());
    }

    /// Pauses the gate if a breakpoint has stopped the cluster, here or at another replica.
    pub(super) fn pause_at_breakpoint(&mut self) {
        let gate = self.node.gate();
        if self.breakpoints.is_stopped() && !gate.is_paused() {
            self.apply_conditions(NetworkConditions { paused: true, ..gate.conditions().clone() });
            self.is_stopped_at_breakpoint = true;
        }
    }

    pub(super) fn apply_conditions(&mut self, conditions: NetworkConditions) {
        if conditions.paused {
            self.clock.freeze();
        } else {
            self.clock.thaw();
        }
        self.node.gate_mut().set_conditions(conditions, self.clock.now());
    }
}
