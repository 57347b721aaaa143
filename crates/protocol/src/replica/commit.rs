//! Commits, and the execution of committed instances.

use std::sync::Arc;

use smallvec::SmallVec;

use crate::event::{Cause, CommandResult, Event, Reason, Rule};
use crate::replica::state::Stage;
use crate::replica::{Output, Replica, ReplyOn, require};
use crate::state::log_size::LogSize;
use crate::store::component::Component;
use crate::store::execution::Pass;
use crate::terms::attributes::Attributes;
use crate::terms::command::{Command, Outcome, StateMachine};
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::instance::Path;
use crate::terms::message::{Commit, Message};
use crate::terms::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Commits an instance that this replica has decided, and sends the decision to all others.
    pub(super) fn decide(
        &mut self,
        now: Time,
        id: InstanceId,
        attributes: Attributes,
        cause: Cause,
        path: Path,
        out: &mut Vec<Output>,
    ) {
        let payload = self.durable.instances[id].payload.clone().expect("the attempt recorded it");
        let decision = Commit { instance: id, payload, attributes, path };
        let pass = self.record_decision(decision.clone(), cause, out);
        // Sent before the execution, so that other replicas do not wait for it.
        self.send(self.others(), &Message::Commit(decision), out);
        self.act_on_decision(now, id, path, &pass, out);
    }

    /// Handles a decision from another replica.
    pub(super) fn on_commit(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: Commit,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let Commit { instance: id, path, .. } = message;
        if from == id.replica && self.is_congested(from) {
            self.fetches.record_queued(now, &message, &self.options);
        }
        require(!self.is_decided(id), Reason::AlreadyCommitted)?;

        if let Some(Stage::Recovering(_)) = self.attempts.stage(id) {
            self.report_rule(id, Rule::Q1, out);
        }
        if path == Path::Recovery {
            self.yield_attempt(now, id, out);
        }
        let pass = self.record_decision(message, Cause::Committed { from, path }, out);
        self.fetch_next_part(id, out);
        self.act_on_decision(now, id, path, &pass, out);
        Ok(())
    }

    /// Records a decision in the log and ends this replica's attempt to decide the instance. Returns
    /// the instances that the caller must execute.
    pub(super) fn record_decision(
        &mut self,
        decision: Commit,
        cause: Cause,
        out: &mut Vec<Output>,
    ) -> Pass {
        let Commit { instance: id, payload, attributes, path } = decision;
        // Keeps the known payload if it is the decided one, and drops the copy from the message.
        let known = self.durable.instances.get(id).and_then(|known| known.payload.as_ref());
        let payload = known.filter(|known| **known == payload).cloned().unwrap_or(payload);
        self.update(id, cause, |instance| instance.commit(payload, attributes, path), out);
        self.attempts.end(id);
        self.recoveries.forget(id);
        self.asks.forget(id);
        let order = self.rules.execution_order(self.options.id, &self.durable, id);
        self.execution.commit_and_advance(id, &order, self.conflicts.take_decided(id))
    }

    /// Answers clients that wait only for the commit, executes all instances that are ready, and
    /// resumes recoveries that waited for the decision.
    pub(super) fn act_on_decision(
        &mut self,
        now: Time,
        id: InstanceId,
        path: Path,
        pass: &Pass,
        out: &mut Vec<Output>,
    ) {
        let payload = self.durable.instances[id].payload.as_ref().expect("it is decided");
        for command in payload.commands() {
            self.store.requests.committed(command, path, now);
            // The outcome of any other operation depends on the store.
            let has_fixed_outcome = command.operation.change().is_some() || command.is_sweep();
            if self.options.reply_on == ReplyOn::Commit && has_fixed_outcome {
                // The replica may learn at execution that the outcome is unknown.
                self.store.prepare(command);
                let outcome = self.store.requests.outcome(command).unwrap_or(Outcome::Written);
                self.store.requests.answer_early(command, outcome, out);
            }
        }
        let is_leader = id.replica == self.options.id && self.missing().is_none();
        if is_leader && self.rules.proposes_again(payload) {
            self.propose_again(now, id, out);
        } else if is_leader {
            self.losses.end(now);
        }
        self.note_conflict(now, id);
        self.execute(now, pass, out);
        self.check_all_waiting(now, out);
    }

    /// Executes the components that a pass has found ready, in order.
    pub(super) fn execute(&mut self, now: Time, pass: &Pass, out: &mut Vec<Output>) {
        self.emit(out, || Event::Searched { candidates: pass.candidates, edges: pass.edges });
        for component in pass.components.iter() {
            self.execute_component(now, component, out);
        }
        self.on_blocked(now, &pass.blocked, out);
        self.release_held(now, pass, out);
        if let Some(last) = pass.components.last() {
            self.rejoin(now, last, out);
            self.gossip(last, out);
        }
    }

    /// Applies the commands of each member to the store, and answers their clients.
    fn execute_component(&mut self, now: Time, component: &[InstanceId], out: &mut Vec<Output>) {
        // The events of all members share one list.
        let mut members: Option<Arc<[InstanceId]>> = None;
        for (place, id) in component.iter().copied().enumerate() {
            self.note_execution(id);
            let instance = self.durable.instances.get_mut(id).expect("the log contains it");
            instance.execute();
            self.unexecuted_bytes -= instance.bytes();
            self.truncation.record_execution(id, LogSize::of(instance));
            let payload = instance.payload.clone().expect("a committed instance has a payload");

            self.preserve_snapshot(payload.commands());
            self.preserve_copy(payload.commands());
            self.preserve_lists(payload.commands());
            self.store.machine.prefetch(&payload.batch_keys());
            let apply = |command: &Command| {
                let latency = self.store.requests.age(command, now);
                let (outcome, repeated) =
                    self.store.apply(command, self.rules, &self.options.thresholds);
                CommandResult { outcome, repeated, latency }
            };
            let results: SmallVec<[_; 1]> = payload.commands().iter().map(apply).collect();
            if !self.options.is_in_server_mode {
                self.store.finish_sweep();
            }
            self.emit(out, || {
                let members = members.get_or_insert_with(|| component.into());
                Event::Executed {
                    instance: id,
                    payload: payload.clone(),
                    results: results.to_vec(),
                    order: self.store.executed,
                    component: Component::new(members.clone(), place),
                }
            });
            self.store.executed += 1;
            for (command, result) in payload.commands().iter().zip(results) {
                self.store.requests.answer(now, command, result.outcome, out);
            }
        }
    }
}
