//! What the process of a replica in server mode does besides the steps of the protocol.
//!
//! A server decides by its clock and its links when it does a slice, and who is congested or a straggler. The
//! simulator decides at random, since no such decision may cost safety.

use crate::sim::modes::{DuringSweep, Mode};
use crate::sim::plan::choice::one_of;
use crate::sim::simulation::machine::SimulatedNode;
use crate::sim::simulation::server_mode::ServerMode;
use crate::sim::simulation::{Checked, Simulation};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::event::Event;
use epaxos_protocol::host::step::Effect;
use epaxos_protocol::node::{Action, MessageGate, NodeReport};
use epaxos_protocol::replica::Replica;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, Message};

impl Simulation<'_> {
    /// Lets the process of a replica act after a random action.
    pub(super) fn act_as_process(&mut self, id: ReplicaId) -> Checked {
        let ServerMode { pauses, congestion, takeovers, .. } = self.server_mode;
        if self.server_mode.happens(pauses) {
            let old = self.machines[id.index()].node.gate().conditions();
            self.set_conditions(id, &NetworkConditions { paused: !old.paused, ..old.clone() })?;
        }
        if !self.machines[id.index()].node.is_in_server_mode() {
            return Ok(());
        }
        if self.server_mode.happens(congestion) {
            let chance = one_of(&mut self.server_mode.rng, [0, 50, 100]);
            let peers = id.successors(self.replica_count());
            let peers = peers.filter(|_| self.server_mode.happens(chance)).collect();
            self.call(id, |node| node.set_congested(peers))?;
        }
        if self.server_mode.happens(takeovers) {
            let blockers = self.host(id).replica().map(Replica::blockers).unwrap_or_default();
            if let Some((instance, _)) = self.server_mode.rng.choice(blockers) {
                let now = self.set_clock(id, self.now);
                self.call(id, |node| node.hurry_recovery(now, instance))?;
            }
        }
        Ok(())
    }

    /// Lets a message that has just arrived pass a pause, as a person does who steps through a run.
    pub(super) fn step_through_pause(&mut self, to: ReplicaId, message: MessageId) -> Checked {
        let is_paused = self.machines[to.index()].node.gate().is_paused();
        if self.server_mode.mode == Mode::Switching && is_paused {
            self.advance(to)?;
            self.call(to, |node| node.gate_mut().deliver(message))?.expect("the gate holds it");
        }
        Ok(())
    }

    /// In a run that mixes the modes, upgrades half of the replicas that restart.
    pub(super) fn upgrade(&mut self, id: ReplicaId) {
        if self.server_mode.mode == Mode::Mixed && self.server_mode.rng.bool() {
            self.machines[id.index()].enter_server_mode();
        }
    }

    /// Does any number of slices of an open sweep, also none.
    pub(super) fn continue_sweep(&mut self, id: ReplicaId) -> Checked {
        let chance = self.server_mode.slices[id.index()];
        while self.machines[id.index()].node.is_sweeping() && self.server_mode.happens(chance) {
            self.count_during_sweep(DuringSweep::Slice);
            self.call(id, SimulatedNode::continue_sweep)?;
        }
        Ok(())
    }

    pub(super) fn count_during_sweep(&mut self, what: DuringSweep) {
        self.coverage.modes.during_sweeps[what as usize] += 1;
    }

    /// Counts what a replica has done in a call that began while its sweep had work left.
    pub(super) fn count_between_slices<C>(&mut self, action: &Action<C>) {
        let Action::Report(NodeReport::Step(step)) = action else { return };
        for effect in &step.effects {
            if is_snapshot(effect) {
                self.count_during_sweep(DuringSweep::Snapshot);
            }
            let Some(Event::Executed { payload, results, .. }) = effect.event() else { continue };
            for (command, result) in payload.commands().iter().zip(results) {
                if command.operation.is_write() && !command.is_sweep() {
                    let what =
                        if result.repeated { DuringSweep::Retry } else { DuringSweep::Write };
                    self.count_during_sweep(what);
                }
            }
        }
    }
}

/// Returns whether a replica begins to send a snapshot, or installs one.
fn is_snapshot(effect: &Effect) -> bool {
    match effect {
        Effect::Send(Envelope { message: Message::SnapshotPart(sent), .. }) => sent.part == 0,
        _ => matches!(effect.event(), Some(Event::SnapshotInstalled { .. })),
    }
}
