//! Commits, and the execution of committed instances.

use std::sync::Arc;

use smallvec::SmallVec;

use crate::attributes::Attributes;
use crate::command::{Command, Outcome, StateMachine};
use crate::component::Component;
use crate::event::{Cause, CommandResult, Event, Reason, Rule};
use crate::execution::{Blocked, Pass};
use crate::id::{InstanceId, ReplicaId};
use crate::instance::Path;
use crate::keys::KeyAccesses;
use crate::log_size::LogSize;
use crate::message::{Commit, Message};
use crate::replica::durable_store::apply;
use crate::replica::{Attempt, Options, Output, Replica, ReplyOn, Stage};
use crate::thresholds::Threshold;
use crate::time::Time;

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
        let instance = self.durable.instances.get(id).expect("the attempt recorded it");
        let payload = instance.payload.clone().expect("a decided instance has a payload");
        let message = Commit { instance: id, payload, attributes, path };
        let pass = self.record_decision(message.clone(), cause, out);
        // Sent before the execution, so that other replicas do not wait for it.
        out.extend(
            self.peers().map(|to| Output::Send { to, message: Message::Commit(message.clone()) }),
        );
        self.act_on_decision(now, id, path, &pass, out);
    }

    /// Handles a decision from another replica.
    pub(super) fn on_commit(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: Commit,
        out: &mut Vec<Output>,
    ) {
        let instance = self.durable.instances.get(message.instance);
        if instance.is_some_and(|instance| instance.phase.is_committed()) {
            return self.ignore(from, &Message::Commit(message), Reason::AlreadyCommitted, out);
        }
        let cause = Cause::Committed { from, path: message.path };
        let (id, path) = (message.instance, message.path);
        if let Some(Attempt { stage: Stage::Recovering(_), .. }) = self.attempts.get(id) {
            self.report_rule(id, Rule::Q1, out);
        }
        let pass = self.record_decision(message, cause, out);
        self.fetch_next_part(id, out);
        self.act_on_decision(now, id, path, &pass, out);
    }

    /// Records a decision in the log and ends this replica's attempt to decide the instance. Returns
    /// the instances that the caller must execute.
    fn record_decision(&mut self, message: Commit, cause: Cause, out: &mut Vec<Output>) -> Pass {
        let Commit { instance: id, payload, attributes, path } = message;
        // Keeps the payload in memory if it equals the new one, and drops the copy from the
        // message.
        let known = self.durable.instances.get(id).and_then(|known| known.payload.as_ref());
        let copied = known.filter(|known| !known.ptr_eq(&payload) && **known == payload);
        let payload = copied.cloned().unwrap_or(payload);
        self.update(id, cause, |instance| instance.commit(payload, attributes, path), out);
        let accesses = self.accesses.remove(id).expect("the update has just recorded them");
        self.end_attempt(id);
        self.cancel_recovery(id);
        self.waiting_recoveries.remove(&id);
        self.execution.commit_and_advance(id, &self.execution_order(id), accesses)
    }

    /// Passes a committed instance to the execution graph.
    pub(super) fn make_executable(&mut self, id: InstanceId, accesses: KeyAccesses) {
        self.execution.commit(id, self.execution_order(id), accesses);
    }

    fn execution_order(&self, id: InstanceId) -> Attributes {
        (self.options.rules.execution_order)(self.options.id, &self.durable, id)
    }

    /// Answers clients that wait only for the commit, executes all instances that are ready, and
    /// resumes recoveries that waited for the decision.
    fn act_on_decision(
        &mut self,
        now: Time,
        id: InstanceId,
        path: Path,
        pass: &Pass,
        out: &mut Vec<Output>,
    ) {
        let payload = self.durable.instances[id].payload.as_ref().expect("it is decided");
        for command in payload.commands() {
            self.requests.committed(command, path, now);
            if self.options.reply_on == ReplyOn::Commit && command.operation.is_write() {
                // The replica may learn at execution that the outcome is unknown.
                let outcome = self.requests.outcome(command).unwrap_or(Outcome::Written);
                self.requests.answer_early(command, outcome, out);
            }
        }
        let is_leader = id.replica == self.options.id && self.missing().is_none();
        if is_leader && (self.options.rules.proposes_again)(payload) {
            self.propose_again(now, id, out);
        }
        self.execute_pass(now, pass, out);
        self.check_all_waiting(now, out);
    }

    /// Proposes the commands of an own instance again after it was decided as a no-op. This happens
    /// at most once per instance, and no command is proposed twice: a no-op excludes its commands.
    fn propose_again(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        let instance = self.durable.instances.get(id).expect("a committed instance is recorded");
        let initial = instance.initial.as_ref().map(|initial| initial.payload.clone());
        let commands = initial.iter().flat_map(|payload| payload.commands().iter());
        let open: Vec<_> =
            commands.filter(|command| self.requests.is_open(command)).cloned().collect();
        if !open.is_empty() {
            self.lead(now, open.into(), Some(id), out);
        }
    }

    /// Sends a decision to a replica that lacks it.
    pub(super) fn send_decision(&self, to: ReplicaId, id: InstanceId, out: &mut Vec<Output>) {
        let instance = self.durable.instances.get(id).expect("the replica has this decision");
        let decision = (self.options.rules.decision)(id, instance).expect("it is committed");
        out.push(Output::Send { to, message: Message::Commit(decision) });
    }

    /// Executes all instances that are ready, in order.
    pub(super) fn execute(&mut self, now: Time, out: &mut Vec<Output>) {
        let pass = self.execution.advance();
        self.execute_pass(now, &pass, out);
    }

    fn execute_pass(&mut self, now: Time, pass: &Pass, out: &mut Vec<Output>) {
        self.emit(out, || Event::Searched { candidates: pass.candidates, edges: pass.edges });
        for component in pass.components.iter() {
            self.execute_component(now, component, out);
        }
        self.report_blocked(now, &pass.blocked, out);
        if let Some(last) = pass.components.last() {
            self.rejoin(now, last, out);
            self.gossip(last, out);
        }
    }

    /// Reports blocked instances and schedules the recovery of those that block them. Of the
    /// instances that were blocked before and now wait for another one, it reports only the first:
    /// under contention, every commit finds all of them in this state.
    fn report_blocked(&mut self, now: Time, blocked: &[Blocked], out: &mut Vec<Output>) {
        let mut reported = false;
        for Blocked { instance, on, again } in blocked.iter().copied() {
            self.recover_missed(now, instance, on, out);
            if again && reported {
                continue;
            }
            reported |= again;
            let known = self.durable.instances.get(on);
            let unseen = known.is_none_or(|instance| instance.payload.is_none());
            self.emit(out, || Event::Blocked { instance, on, unseen, again });
        }
    }

    /// Schedules the recovery of the instance `on`, which blocks `instance`. If this replica knows
    /// `on` only as a dependency, it also schedules the other missed instances of the row. After an
    /// interruption it may lack a thousand decisions. Recovering each one only when it blocks the
    /// execution would take a thousand recovery timeouts.
    fn recover_missed(
        &mut self,
        now: Time,
        instance: InstanceId,
        on: InstanceId,
        out: &mut Vec<Output>,
    ) {
        let known = |id| self.durable.instances.get(id);
        let (mut missed, mut missed_end) = (Vec::new(), None);
        if known(on).is_none() && self.recovery_timers.get(on).is_none() {
            let blocked = known(instance).expect("a committed instance is recorded");
            let end = blocked.attributes.deps.prefix(on.replica);
            missed_end = Some(end);
            let at_once = self.options.thresholds[Threshold::RecoveredAtOnce];
            let end = end.min(on.slot.saturating_add(at_once));
            let after = (on.slot + 1..end).map(|slot| InstanceId::new(on.replica, slot));
            missed.extend(after.filter(|id| known(*id).is_none()));
        }
        self.schedule_recovery(now, on);
        for id in missed {
            self.schedule_recovery(now, id);
        }
        if let Some(end) = missed_end {
            self.fetch_unknown(on, end, out);
        }
    }

    /// Applies the commands of each member to the store, and answers their clients.
    fn execute_component(&mut self, now: Time, component: &[InstanceId], out: &mut Vec<Output>) {
        // The events of all members share one list.
        let mut members: Option<Arc<[InstanceId]>> = None;
        for (place, id) in component.iter().enumerate() {
            self.note_execution(*id);
            let instance = self.durable.instances.get_mut(*id).expect("the log contains it");
            instance.execute();
            let payload = instance.payload.clone().expect("a committed instance has a payload");
            let amount = LogSize::of(instance);
            self.unreported += amount;
            self.unexecuted_bytes -= amount.bytes;
            self.retained[id.replica.index()] += amount;
            let result = |command: &Command| {
                let latency = self.requests.age(command, now);
                let (outcome, repeated) = self.apply(command);
                CommandResult { outcome, repeated, latency }
            };
            let results: SmallVec<[_; 1]> = payload.commands().iter().map(result).collect();
            let order = self.executed;
            self.executed += 1;
            self.emit(out, || Event::Executed {
                instance: *id,
                payload: payload.clone(),
                results: results.to_vec(),
                order,
                component: Component::new(
                    members.get_or_insert_with(|| component.into()).clone(),
                    place,
                ),
            });
            for (command, result) in payload.commands().iter().zip(results) {
                self.answer(now, command, result.outcome, out);
            }
        }
    }

    /// Applies a command, unless its request has taken effect before or may have. Returns the
    /// outcome, and whether the command is such a repetition.
    fn apply(&mut self, command: &Command) -> (Outcome, bool) {
        let Options { rules, thresholds, .. } = &self.options;
        apply(&mut self.machine, &mut self.requests, rules, thresholds, command)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use super::*;
    use crate::command::{Operation, Payload, RequestId};
    use crate::kv::Store;
    use crate::replica::Input;

    #[test]
    fn a_replica_recovers_many_missed_instances_at_the_same_time() {
        let options = Options::new(ReplicaId(2), 3);
        let timeout = options.timeouts.recover.expect("recovery is on by default");
        let mut replica = Replica::new(options, Store::default());
        let (leader, slot) = (ReplicaId(0), 100);
        let request = RequestId::named("ann", slot);
        let command = Command { request, operation: Operation::put("x", "1") };
        let message = Message::Commit(Commit {
            instance: InstanceId::new(leader, slot),
            payload: Payload::one(command),
            attributes: Attributes {
                seq: slot + 1,
                deps: [InstanceId::new(leader, slot - 1)].into_iter().collect(),
            },
            path: Path::Fast,
        });
        let mut out = Vec::new();
        replica.step(Time(0), Input::Receive { from: leader, message }, &mut out);
        // Each delay is between one and two recovery timeouts.
        let mut asked = BTreeSet::new();
        replica.step(Time(0) + timeout * 2 + Duration::from_millis(1), Input::Wake, &mut out);
        for output in out {
            if let Output::Send { message: Message::Recover(message), .. } = output {
                asked.insert(message.instance.slot);
            }
        }
        assert_eq!(asked, (0..slot).collect());
        replica.check_invariants();
    }
}
