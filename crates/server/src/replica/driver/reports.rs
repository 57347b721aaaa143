//! Passes the reports of a node to its subscribers, and stops it at breakpoints.

use std::sync::Arc;

use tokio::time::Instant;

use crate::replica::driver::Driver;
use crate::replica::event_throttle::{EXCERPT_BYTES, WHOLE_BYTES};
use crate::replica::subscribers::Behind;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::host::step::{ShownState, StepInput};
use epaxos_protocol::node::{MessageGate, NodeReport};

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
            NodeReport::Lost(envelope) => self.lose(&envelope),
            NodeReport::Deviated(_) => {}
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
        let (host, sent, held) = (node.host(), node.stepper().sent, node.gate().held());
        let is_whole = subscribers.takes_any_state(to) || host.fits_in(WHOLE_BYTES);
        let excerpt = (!is_whole).then(|| Box::new(host.excerpt(EXCERPT_BYTES)));
        let host = if is_whole { host.clone() } else { host.blank() };
        let snapshot = ShownState { skipped: to.skipped, host, sent, held, excerpt };
        let input = StepInput::Show(Arc::new(snapshot));
        let step = Arc::new(node.stepper().describe(clock.now(), input, Vec::new()));
        subscribers.show(to, &step, |step| breakpoints.test(step, node.host()));
        node.observe(subscribers.is_reporting());
    }

    /// Checks that the replica is small enough to copy for a monitor in another process.
    pub(super) fn check_small(&self) -> Result<(), ControlError> {
        let replica = self.id();
        let reason = format!("{replica} is too large for a preview, which copies its state");
        let fits = self.node.host().fits_in(WHOLE_BYTES);
        if fits { Ok(()) } else { Err(ControlError::Remote { replica, reason }) }
    }

    /// Starts a replica that an earlier process has stored. Copies its state only for a subscriber that
    /// reads it.
    pub(super) fn resume(&mut self) -> Result<(), String> {
        let now = self.clock.now();
        if self.subscribers.read_states() { self.node.resume(now) } else { self.node.restart(now) }
    }

    /// Pauses the gate if a breakpoint has stopped the cluster, here or at another replica.
    pub(super) fn pause_at_breakpoint(&mut self) {
        let gate = self.node.gate();
        if self.breakpoints.is_stopped() && !gate.is_paused() {
            self.apply_conditions(NetworkConditions { paused: true, ..gate.conditions().clone() });
            self.is_stopped_at_breakpoint = true;
            self.note_breakpoint();
        }
    }

    pub(super) fn apply_conditions(&mut self, conditions: NetworkConditions) {
        self.clock.set_slow(conditions.slow);
        if conditions.paused {
            self.clock.freeze();
        } else {
            self.clock.thaw();
        }
        self.node.gate_mut().set_conditions(conditions, self.clock.now());
    }
}
