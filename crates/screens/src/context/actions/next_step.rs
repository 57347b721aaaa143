//! The step at the end of a run: it delivers the next message, or else fires the next timer.

use crate::context::Context;
use epaxos_core::control::pending_input::PendingInput;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::command::StepCount;
use epaxos_core::script::stepping::steppable;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::time::Time;

impl Context {
    /// Triggers the next input of the player.
    pub(super) fn step_once(&mut self) {
        if steppable(&self.view).next().is_none()
            && let Some(id) = self.player().next_delayed().map(|flight| flight.envelope.id)
        {
            self.trigger(PendingInput::Deliver(id));
        } else {
            self.take_steps(1);
        }
    }

    /// Delivers up to `count` messages, or fires one timer if none is left.
    pub(super) fn take_steps(&mut self, count: u32) {
        let is_live = self.showing().is_live();
        let is_current = !is_live || self.requests.is_idle();
        if is_current
            && self.stands_still()
            && let Some(replica) = self.waits().next_timer()
        {
            return self.fire_timer(replica);
        }
        let number = self.requests.next;
        self.submit(ScriptCommand::Step(StepCount::Some(count)));
        if let Some(pending) = self.requests.pending.get_mut(&number) {
            pending.is_step = true;
        }
    }

    /// Makes up for a step that has found no message, because the cluster was ahead of the screen. Returns
    /// whether a timer was left.
    pub(super) fn retry_step(&mut self, request: u64) -> bool {
        if !self.showing().is_live() || !self.stands_still() {
            return false;
        }
        let Some(replica) = self.waits().next_timer() else { return false };
        if request < self.requests.last_wake {
            // An earlier step has fired this timer, and its messages will be there.
            self.take_steps(1);
        } else {
            self.fire_timer(replica);
        }
        true
    }

    /// The time until the timer passes for all replicas, so that their timers keep their order.
    fn fire_timer(&mut self, replica: ReplicaId) {
        let Some((due, _)) = self.view.replica(replica).timer else { return };
        if !self.has_consent_to(&ScriptCommand::Wake { replica }) {
            return;
        }
        if !self.view.conditions.paused {
            self.submit(ScriptCommand::Pause);
        }
        let echoed = self.submitted.len();
        for other in self.view.ids() {
            if !self.view.replica(other).is_removed() {
                self.submit(ScriptCommand::Clock {
                    replica: other,
                    time: due.since(Time::default()),
                });
            }
        }
        self.submitted.truncate(echoed);
        self.requests.last_wake = self.requests.next;
        self.submit(ScriptCommand::Wake { replica });
    }
}
