//! Recovery: a replica decides an instance that another one left undecided.
//!
//! The recovering replica picks a ballot above all ballots that it knows, and asks all replicas to
//! join. The replies of a majority determine which value it may propose, or that it must validate
//! the leader's proposal first (`validation.rs`). See [`crate::rules::recovery`].

use std::collections::BTreeMap;

use crate::event::{Cause, Event, Reason, Rule};
use crate::replica::state::Stage;
use crate::replica::{Deviation, Output, Replica, require};
use crate::rules::recovery::{RecoveredValue, Recovery};
use crate::store::execution::Blocked;
use crate::terms::command::StateMachine;
use crate::terms::id::{Ballot, InstanceId, ReplicaId};
use crate::terms::instance::Instance;
use crate::terms::message::{Message, MessageKind, Recover, RecoverReply};
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

impl<M: StateMachine> Replica<M> {
    /// Sets a timer to recover an instance, unless it is decided or a timer is set. Does nothing
    /// for an instance that this replica still leads in its initial ballot: the leader repeats its
    /// requests, whereas a recovery would decide a no-op (rule Q3).
    pub(super) fn schedule_recovery(&mut self, now: Time, id: InstanceId) {
        let is_led = id.replica == self.options.id && self.joined_ballot(id).is_initial();
        let is_attempted = self.attempts.stage(id).is_some();
        if !(self.is_decided(id) || is_led || is_attempted || self.missing().is_some()) {
            let tries = self.recoveries.tries(id);
            self.recoveries.schedule(now, id, self.timeouts(), &self.options);
            let is_new = self.recoveries.tries(id) > tries;
            if is_new && let Some(delay) = self.takeover_delay(id) {
                self.recoveries.begin_by(now + delay.saturating_mul(1 << tries.min(16)), id);
            }
        }
    }

    /// Sets the recovery timer again, since another replica is working on the instance.
    pub(super) fn restart_recovery_timer(&mut self, now: Time, id: InstanceId) {
        self.recoveries.stop(id);
        self.schedule_recovery(now, id);
        self.postpone_ask(now, id);
    }

    /// Recovers an instance that no replica has decided in time.
    pub(super) fn on_recover_timer(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        if self.is_congested(self.joined_ballot(id).replica)
            && !self.has_uncongested_majority()
            && self.recoveries.postpone(now, id, self.timeouts())
        {
            out.push(Output::Deviate(Deviation::PostponedRecovery));
            return;
        }
        let tries = self.recoveries.stop(id);
        if self.can_postpone_recovery(now, id, tries) {
            self.schedule_recovery(now, id);
        } else if self.may_hide_conflict(id) {
            self.ask_for_installed(out);
            self.schedule_recovery(now, id);
        } else {
            self.note_d6(id, out);
            self.recover_instance(now, id, out);
        }
    }

    /// Starts a recovery in a ballot above all known ones. Does nothing if the highest ballot is in
    /// use, and leaves the instance to the owner of that ballot. Beyond the limit of a seal, the drain decides.
    pub(super) fn recover_instance(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        self.attempts.end(id);
        self.recoveries.stop(id);
        let joined = self.joined_ballot(id);
        if joined.round == Ballot::ROUND_MAX || !self.votes_in(MessageKind::Recover, id) {
            return;
        }
        let ballot = self.rules.next_ballot(self.options.id, joined);
        let instance = self.instance_mut(id);
        instance.join(ballot);
        let own = recover_reply(instance, id);
        self.emit(out, || Event::Recovering { instance: id, ballot });
        let stage = Stage::Recovering(BTreeMap::from([(self.options.id, own)]));
        self.attempts.begin(id, ballot, stage, self.resend_time(now, 0));
        self.send(self.others(), &Message::Recover(Recover { instance: id, ballot }), out);
    }

    /// Handles the request of a recovering replica to join its ballot.
    pub(super) fn on_recover(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: &Recover,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let Recover { instance: id, ballot } = *message;
        self.check_request(from, MessageKind::Recover, id, ballot)?;

        self.note_d6(id, out);
        if ballot > self.joined_ballot(id) {
            self.join(now, id, ballot, out);
        }
        let reply = RecoverReply { ballot, ..recover_reply(self.instance_mut(id), id) };
        out.push(Output::send(from, Message::RecoverReply(Box::new(reply))));
        Ok(())
    }

    /// Handles the state of a replica that has joined this replica's ballot.
    pub(super) fn on_recover_reply(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: RecoverReply,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let id = message.instance;
        self.check_reply(id, message.ballot)?;
        if let Some(validation) = self.attempts.validation(id) {
            // Q is complete, but a reply from outside may end a wait (rule W4).
            require(!validation.quorum.contains(from), Reason::NotWaiting)?;
            validation.late.insert(from, message);
            self.check_waiting(now, id, out);
            return Ok(());
        }
        let replies = self.attempts.joined(id).ok_or(Reason::NotWaiting)?;
        require(!replies.contains_key(&from), Reason::Repeated)?;

        replies.insert(from, message);
        if replies.len() < self.options.quorums.slow() {
            return Ok(());
        }
        match self.rules.recovers(id.replica, replies, self.options.quorums) {
            Recovery::Propose(noop) if noop.rule == Rule::Q5 && self.options.single_acceptor => {
                let value = self.rules.recovers_single_acceptor(replies).unwrap_or(noop);
                self.propose_recovered(now, id, value, out);
            }
            Recovery::Propose(value) => self.propose_recovered(now, id, value, out),
            Recovery::Validate { holders, proposal } => {
                let quorum = replies.keys().copied().collect();
                self.report_rule(id, Rule::Q4, out);
                self.validate(now, id, quorum, holders, proposal, out);
            }
        }
        Ok(())
    }

    /// Reports which rule determines the next step of a recovery.
    pub(super) fn report_rule(&self, instance: InstanceId, rule: Rule, out: &mut Vec<Output>) {
        self.emit(out, || Event::RuleApplied { instance, rule });
    }

    /// Proposes the value that a rule has determined. Some replica has probably failed, so this one
    /// asks all others.
    pub(super) fn propose_recovered(
        &mut self,
        now: Time,
        id: InstanceId,
        value: RecoveredValue,
        out: &mut Vec<Output>,
    ) {
        let RecoveredValue { rule, payload, attributes } = value;
        self.report_rule(id, rule, out);
        self.ask_for_votes(
            now,
            id,
            self.others(),
            Cause::Recovery(rule),
            (payload, attributes),
            out,
        );
    }

    /// Reports blocked instances and schedules the recovery of those that block them. Of the
    /// instances that were blocked before and now wait for another one, it reports only the first:
    /// under contention, every commit finds all of them in this state.
    pub(super) fn on_blocked(&mut self, now: Time, blocked: &[Blocked], out: &mut Vec<Output>) {
        let mut reported = false;
        for Blocked { instance, on, again } in blocked.iter().copied() {
            self.recover_missed(now, instance, on, out);
            self.plan_ask(now, on);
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
        if known(on).is_none() && !self.recoveries.contains(on) {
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
}

/// Returns this replica's state of an instance as a reply to Recover.
fn recover_reply(instance: &Instance, id: InstanceId) -> RecoverReply {
    RecoverReply {
        instance: id,
        ballot: instance.ballot,
        phase: instance.phase,
        accepted_ballot: instance.accepted_ballot,
        payload: instance.payload.clone(),
        attributes: instance.attributes,
        initial: instance.initial.clone(),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use super::*;
    use crate::replica::{Input, Options};
    use crate::store::kv::Store;
    use crate::terms::attributes::Attributes;
    use crate::terms::command::{Command, Operation, Payload, RequestId};
    use crate::terms::instance::Path;
    use crate::terms::message::Commit;

    #[test]
    fn a_replica_recovers_many_missed_instances_at_the_same_time() {
        let options = Options::textbook(ReplicaId(2), 3);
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
