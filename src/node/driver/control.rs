//! The control operations of users and scripts on one replica and its gate.

use crate::net::handshake::history::Footprint;
use crate::node::driver::Driver;
use crate::node::driver::operation::{ControlOperation, UserOperation};
use crate::node::driver::outbox::Outbox;
use epaxos_core::control::error::ControlError;
use epaxos_core::control::pending_input::PendingInput;
use epaxos_core::observe::cluster_event::{ClusterEvent, Effect, Step, StepInput};
use epaxos_core::observe::network::NetworkConditions;

impl Driver {
    pub(super) fn on_control(&mut self, operation: ControlOperation) -> Result<(), ControlError> {
        match operation {
            ControlOperation::User(operation) => return self.on_user_operation(operation),
            ControlOperation::SetRejection(reason) => {
                self.rejection = reason;
                self.reject_waiting_clients();
            }
            ControlOperation::Subscribe(subscriber, resumes) => {
                if let Some(behind) = self.subscribers.add(subscriber, resumes) {
                    self.show(behind);
                }
                self.host.observe(self.subscribers.is_reporting());
            }
            ControlOperation::ReportChange(by) => {
                let conditions = self.gate.conditions().clone();
                self.subscribers.report(&ClusterEvent::ChangedBy { by, conditions });
            }
            ControlOperation::RemoveBreakpoints => {
                let before = self.gate.conditions().clone();
                let paused = before.paused && !self.is_stopped_at_breakpoint;
                self.breakpoints.clear();
                let breakpoints = Vec::new();
                self.set_conditions(NetworkConditions { paused, breakpoints, ..before });
            }
            // In the cases below, the requester may have stopped waiting.
            ControlOperation::Stats(sender) => {
                self.stats.flush();
                self.stats.messages = self.sent;
                self.stats.led = self.host.durable().next_slot;
                sender.send(self.stats.clone()).ok();
            }
            ControlOperation::Status(sender) => drop(sender.send(self.status())),
            ControlOperation::Footprints(sender) => {
                sender.send(Footprint::all_in(self.host.durable(), self.id())).ok();
            }
            ControlOperation::Fingerprint(sender) => drop(sender.send(self.host.fingerprint())),
            ControlOperation::Conditions(sender) => {
                sender.send(self.gate.conditions().clone()).ok();
            }
            ControlOperation::Preview(next, sender) => {
                let step = self.preview(next)?;
                sender.send(step).ok();
            }
        }
        Ok(())
    }

    fn on_user_operation(&mut self, operation: UserOperation) -> Result<(), ControlError> {
        match operation {
            UserOperation::Deliver(id) => {
                let envelope = self.gate.take(id).ok_or(ControlError::NotHeld(id))?;
                self.deliver(envelope);
            }
            UserOperation::Drop(id) => {
                let envelope = self.gate.take(id).ok_or(ControlError::NotHeld(id))?;
                self.report_input(StepInput::Drop(envelope));
            }
            UserOperation::Duplicate(id, copy) => {
                if copy.copy <= self.last_copy_of(id) {
                    return Err(ControlError::DuplicateExists(copy));
                }
                let now = self.clock.now();
                let duplicate = self.gate.duplicate(id, copy, now);
                let (envelope, held) = duplicate.ok_or(ControlError::NotHeld(id))?;
                self.copy_numbers.insert((id.sender, id.number), copy.copy);
                self.report_input(StepInput::Duplicate(envelope, copy));
                self.report_held(held);
            }
            UserOperation::Wake => {
                let due = self.host.due()?;
                self.clock.set_forward(due);
                self.wake();
            }
            UserOperation::Crash => {
                self.host.check_up()?;
                self.store_changes();
                self.drop_responders();
                self.host.crash();
                self.report_input(StepInput::Crash);
            }
            UserOperation::Restart => {
                self.host.check_down()?;
                self.restart()?;
            }
            UserOperation::Reconnect(peers) => {
                self.host.check_up()?;
                self.reconnect(peers);
            }
            UserOperation::SetConditions(conditions) => self.set_conditions(*conditions),
            UserOperation::SetClock(time) => self.clock.set_forward(time),
            UserOperation::ArmBreakpoints => {
                self.breakpoints.arm(self.gate.conditions().paused);
            }
            UserOperation::ClearBreakpoint => self.breakpoints.clear(),
        }
        Ok(())
    }

    /// Returns the step that an input would cause now. Executes it on a copy of the replica.
    fn preview(&self, next: PendingInput) -> Result<Step, ControlError> {
        self.host.check_up()?;
        let mut now = self.clock.now();
        let step_input = match next {
            PendingInput::Deliver(id) => {
                StepInput::Deliver(self.gate.get(id).ok_or(ControlError::NotHeld(id))?.clone())
            }
            PendingInput::Wake(_) => {
                now = now.max(self.host.due()?);
                StepInput::Wake
            }
        };
        let mut host = self.host.clone();
        let mut out = Vec::new();
        let input = step_input.input().expect("both are inputs");
        host.step(now, input, &mut out);
        let (replica, mut number) = (host.id(), self.sent);
        let effects = out.into_iter().map(|output| Effect::of(output, replica, &mut number));
        let effects = effects.collect();
        Ok(Step { replica, now, input: step_input, effects, timer: host.next_timer() })
    }

    fn set_conditions(&mut self, conditions: NetworkConditions) {
        self.breakpoints.set(&conditions.breakpoints);
        self.is_stopped_at_breakpoint = false;
        self.apply_conditions(conditions);
    }

    pub(super) fn apply_conditions(&mut self, conditions: NetworkConditions) {
        if conditions.paused {
            self.clock.freeze();
        } else {
            self.clock.thaw();
        }
        let (released, held) = self.gate.set_conditions(conditions, self.clock.now());
        for held in held {
            self.report_held(held);
        }
        for envelope in released {
            if self.pause_at_breakpoint() {
                let held = self.gate.hold(envelope, self.clock.now());
                self.report_held(held);
            } else {
                self.release(envelope);
            }
        }
    }

    /// Restarts the replica from its durable state. If that state may be invalid, this checks the
    /// invariants first, and the replica stays down if they fail.
    pub(super) fn restart(&mut self) -> Result<(), ControlError> {
        if let Some(failure) = self.outbox.as_ref().and_then(Outbox::failure) {
            let violation = failure.to_string();
            return Err(ControlError::InvalidState { replica: self.id(), violation });
        }
        let now = self.clock.now();
        let mut out = Vec::new();
        if self.unchecked {
            let restarted = self.host.restart_checked(now, &mut out);
            let replica = self.id();
            restarted.map_err(|violation| ControlError::InvalidState { replica, violation })?;
        } else {
            self.host.restart(now, &mut out);
        }
        self.unchecked = false;
        if self.subscribers.is_reporting() {
            self.apply_outputs(now, StepInput::Restart, &mut out);
        } else {
            self.apply_unreported(&mut out);
        }
        Ok(())
    }
}
