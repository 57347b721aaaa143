//! What happens around the replicas in a run with disks: writes end, inputs wait, gates change, and
//! processes die.

use std::time::Duration;

use crate::sim::counter::Counter;
use crate::sim::rule_pairs::Forgetting;
use crate::sim::simulation::disks::Disk;
use crate::sim::simulation::machine::node_options;
use crate::sim::simulation::{Checked, Simulation};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::links::Delay;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::host::step::StepInput;
use epaxos_protocol::node::NodeOptions;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::id::ReplicaId;

impl Simulation<'_> {
    /// Returns `true` with a chance in percent. These choices have their own random numbers, so that
    /// they are the same when the actions of a run are repeated.
    pub(super) fn happens(&mut self, chance: u8) -> bool {
        chance >= 100 || chance > 0 && self.surroundings.u8(..100) < chance
    }

    /// Ends an action that concerns a replica. All disks continue meanwhile.
    pub(super) fn end_action(&mut self, at: ReplicaId) -> Checked {
        if self.after_faults || !self.happens(self.habits.busy) {
            self.advance(at)?;
            self.point_out_withheld(at)?;
        }
        if !self.after_faults && self.happens(self.habits.gate_changes) {
            self.change_gate(at)?;
        }
        if !self.after_faults {
            self.act_as_process(at)?;
        }
        for id in ReplicaId::all(self.replica_count()) {
            let waiting = self.machines[id.index()].disk.as_ref().map_or(0, Disk::unstored);
            if waiting > 0 {
                let is_prompt = self.after_faults || self.happens(self.habits.promptness);
                self.store(id, if is_prompt { waiting } else { 0 })?;
            }
        }
        Ok(())
    }

    /// In a run whose nodes propose commands of their own, lets one do what a process does in each round.
    fn point_out_withheld(&mut self, id: ReplicaId) -> Checked {
        if self.plan.sweeps && self.host(id).durable().installed != Dependencies::NONE {
            let now = self.set_clock(id, self.now);
            self.points_out = true;
            self.call(id, |node| node.point_out_withheld(now))?;
            self.coverage[Counter::PointedOut] += u64::from(!std::mem::take(&mut self.points_out));
            self.advance(id)?;
        }
        Ok(())
    }

    /// Delivers or drops a held message, or draws new conditions.
    fn change_gate(&mut self, id: ReplicaId) -> Checked {
        let rng = &mut self.surroundings;
        let held = self.machines[id.index()].node.gate().held();
        let chosen = rng.choice(&held).filter(|_| rng.bool()).map(|(envelope, _)| envelope.id);
        let changed = match chosen {
            Some(name) if rng.bool() => self.call(id, |node| node.gate_mut().deliver(name))?,
            Some(name) => self.call(id, |node| node.gate_mut().drop(name))?,
            None => {
                let (paused, seed) = (rng.u8(..4) == 0, rng.u64(..));
                let mut new = NetworkConditions { paused, seed, ..NetworkConditions::default() };
                let mut one_of = |values: [u32; 3]| values[rng.usize(..3)];
                new.loss.set(None, one_of([0, 0, 20]));
                new.duplicates.set(None, one_of([0, 0, 30]));
                let max = Duration::from_millis(one_of([0, 0, 500]).into());
                new.link_delays.set(None, Delay { min: Duration::ZERO, max });
                return self.set_conditions(id, &new);
            }
        };
        changed.expect("the gate holds the message");
        self.advance(id)
    }

    pub(super) fn set_conditions(&mut self, id: ReplicaId, new: &NetworkConditions) -> Checked {
        let now = self.set_clock(id, self.now);
        self.call(id, |node| node.gate_mut().set_conditions(new.clone(), now))?;
        self.advance(id)
    }

    /// Kills the process of a replica. Its disk stores some entries in the last moment, and loses the
    /// others.
    pub(super) fn kill(&mut self, id: ReplicaId) -> Checked {
        let waiting = self.disk(id).unstored();
        let count = self.surroundings.usize(..=waiting);
        self.store(id, count)?;
        let last_led = |host: &Restartable<Store>| {
            let mut row = host.durable().instances.row(id);
            row.rfind(|(_, it)| it.initial.is_some()).map(|(slot, _)| slot)
        };
        let before = last_led(self.host(id));
        let options = self.node_options(id);
        let machine = &mut self.machines[id.index()];
        machine.kill(options);
        let crash = machine.node.stepper().describe(self.now, StepInput::Crash, Vec::new());
        if last_led(self.host(id)) < before {
            self.pairs.record_forgetting(id, Forgetting::Reserved, self.sent);
        }
        self.coverage[Counter::Steps] += 1;
        self.confirm(&crash)
    }

    /// Returns the options for the next process of a replica. It uses no earlier number again.
    fn node_options(&self, id: ReplicaId) -> NodeOptions {
        NodeOptions {
            first_message: self.sent[id.index()],
            first_request: self.tickets,
            ..node_options(self.plan, self.habits)
        }
    }
}
