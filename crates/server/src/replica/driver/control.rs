//! The control operations of users and scripts on one replica and its gate.

use crate::net::peers::handshake::history::Footprint;
use crate::net::service::not_ready::Trouble;
use crate::replica::driver::Driver;
use crate::replica::driver::operation::{ControlOperation, UserOperation};
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::host::step::{Step, StepInput};
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

type Controlled = Result<(), ControlError>;

impl Driver {
    pub(super) fn control(&mut self, now: Time, operation: ControlOperation) -> Controlled {
        let (host, conditions) = (self.node.host(), self.node.gate().conditions());
        match operation {
            ControlOperation::User(operation) => return self.execute(now, None, operation),
            ControlOperation::Monitor(name, action) => return self.on_monitor(now, &name, action),
            ControlOperation::SetRejection(trouble) => self.set_rejection(now, trouble),
            ControlOperation::SetUnreachable(peers) => {
                (self.unreachable, self.is_overruled) = (peers, false);
                self.judge_peers();
                self.close_unneeded();
            }
            ControlOperation::OrderCopy(order) => self.node.order_copy(order),
            ControlOperation::ReadCopy(sender) => drop(sender.send(self.node.read_copy())),
            ControlOperation::PinList(order) => self.node.pin_list(order),
            ControlOperation::ReadPinnedPage(moment, sender) => {
                sender.send(self.node.read_pinned_page(&moment)).ok();
            }
            ControlOperation::Subscribe(subscriber, resumes, causes) => {
                causes.send(self.last_arrived.values().copied().collect()).ok();
                if let Some(behind) = self.subscribers.add(subscriber, resumes) {
                    self.show(behind);
                }
                self.node.observe(self.subscribers.is_reporting());
            }
            ControlOperation::ReportChange(by) => {
                let conditions = conditions.clone();
                self.subscribers.report(&ClusterEvent::ChangedBy { by, conditions });
            }
            ControlOperation::RemoveBreakpoints => {
                let paused = conditions.paused && !self.is_stopped_at_breakpoint;
                self.breakpoints.clear();
                let breakpoints = Vec::new();
                self.set_conditions(NetworkConditions {
                    paused,
                    breakpoints,
                    ..conditions.clone()
                });
                self.note_removed_breakpoints();
            }
            // In the cases below, the requester may have stopped waiting.
            ControlOperation::Stats(sender) => {
                sender.send(self.statistics()).ok();
            }
            ControlOperation::Leave(sender) => {
                let is_stuck = conditions.paused || !self.has_majority();
                let is_done = self.node.leave() || is_stuck;
                sender.send(is_done && self.finish_links()).ok();
            }
            ControlOperation::Status(sender) => drop(sender.send(self.status())),
            ControlOperation::Members(sender) => {
                if let Some(state) = self.member_state() {
                    sender.send(state).ok();
                }
            }
            ControlOperation::Footprints(sender) => {
                sender.send(Footprint::all_in(host.durable(), host.id())).ok();
            }
            ControlOperation::Fingerprint(sender) => drop(sender.send(host.fingerprint())),
            ControlOperation::Now(sender) => drop(sender.send(now)),
            ControlOperation::Conditions(sender) => drop(sender.send(conditions.clone())),
            ControlOperation::Preview(next, sender) => drop(sender.send(self.preview(now, next)?)),
        }
        Ok(())
    }

    pub(super) fn on_user_operation(&mut self, now: Time, operation: UserOperation) -> Controlled {
        let node = &mut self.node;
        match operation {
            UserOperation::Deliver(id) => node.gate_mut().deliver(id)?,
            UserOperation::Drop(id) => node.gate_mut().drop(id)?,
            UserOperation::Duplicate(id, copy) => node.gate_mut().duplicate(id, copy, now)?,
            UserOperation::Wake => {
                self.clock.set_forward(node.host().due()?);
                node.wake(self.clock.now());
            }
            UserOperation::Crash => {
                node.host().check_up()?;
                node.crash(now);
            }
            UserOperation::Restart => {
                node.host().check_down()?;
                node.restart(now).map_err(|violation| self.invalid_state(violation))?;
            }
            UserOperation::Reconnect(peers) => {
                node.host().check_up()?;
                node.reconnect(now, peers);
            }
            UserOperation::SetUnreachable(peers) => {
                node.host().check_up()?;
                node.set_unreachable(now, peers);
                self.is_overruled = true;
            }
            UserOperation::SetConditions(conditions) => {
                self.set_conditions(*conditions);
                self.greet_deferred();
            }
            UserOperation::SetClock(time) => self.clock.set_forward(time),
            UserOperation::ArmBreakpoints => {
                // To the monitor, a replica that has stopped by itself still runs.
                let is_paused = node.gate().conditions().paused && !self.is_stopped_at_breakpoint;
                self.breakpoints.arm(is_paused);
            }
            UserOperation::ClearBreakpoint => self.breakpoints.clear(),
            UserOperation::Wipe(incarnation) => node.wipe(now, incarnation),
            UserOperation::ChangeMembers(request) => node.change(now, request.into())?,
        }
        Ok(())
    }

    /// Tells the node at once if the handshakes have found that it must not vote. A control operation might wait
    /// behind messages.
    pub(super) fn follow_rejection(&mut self) {
        if self.node.exclusion().is_none()
            && let Some(trouble) =
                self.linker.as_ref().and_then(|linker| linker.admission.trouble())
        {
            self.node.set_rejection(Some(trouble.reason.clone()));
            self.rejection = Some(trouble);
        }
    }

    fn set_rejection(&mut self, now: Time, trouble: Option<Trouble>) {
        let was_excluded = self.node.exclusion().is_some();
        self.node.set_rejection(trouble.as_ref().map(|trouble| trouble.reason.clone()));
        self.rejection = trouble;
        // It has missed all messages, perhaps those of the change that has moved it.
        if was_excluded && self.node.exclusion().is_none() && self.node.host().is_up() {
            self.node.reconnect(now, self.peers());
        }
    }

    /// Tells the replica which peers have failed, if that is news and the replica can act on it.
    /// While a new cluster starts, peers come and go without any consequence.
    pub(super) fn report_unreachable(&mut self) {
        let host = self.node.host();
        let is_member = host.membership().is_member();
        let Some(replica) = (if is_member { host.replica() } else { host.lagging() }) else {
            return;
        };
        if self.failed == replica.unreachable() {
            return;
        }
        let unreachable = self.failed & ReplicaSet::all(replica.durable().instances.rows());
        if unreachable != replica.unreachable()
            && !self.is_overruled
            && (replica.executed() > 0 || !is_member || !replica.durable().instances.is_empty())
            && !self.node.gate().conditions().paused
        {
            self.node.set_unreachable(self.clock.now(), unreachable);
            self.carry_out();
        }
    }

    /// Returns the step that an input would cause now. Executes it on a copy of the replica.
    pub(super) fn preview(&self, now: Time, next: PendingInput) -> Result<Step, ControlError> {
        self.node.host().check_up()?;
        let (now, input) = match next {
            PendingInput::Deliver(id) => {
                (now, StepInput::Deliver(self.node.gate().get(id)?.clone()))
            }
            PendingInput::Wake(_) => (now.max(self.node.host().due()?), StepInput::Wake),
        };
        Ok(self.node.stepper().clone().step(now, input))
    }

    fn set_conditions(&mut self, conditions: NetworkConditions) {
        self.breakpoints.set(&conditions.breakpoints);
        self.is_stopped_at_breakpoint = false;
        self.apply_conditions(conditions);
    }
}
