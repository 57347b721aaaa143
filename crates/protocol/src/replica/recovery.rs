//! Recovery: a replica decides an instance that another one left undecided.
//!
//! The recovering replica picks a ballot above all ballots that it knows, and asks all replicas to
//! join. The replies of a majority determine which value it may propose, or that it must validate
//! the leader's proposal first (`validation.rs`). See [`crate::rules::recovery`].

use std::collections::BTreeMap;

use crate::command::StateMachine;
use crate::event::{Cause, Event, Reason, Rule, Timer, TimerKind};
use crate::id::{Ballot, InstanceId, ReplicaId};
use crate::instance::Instance;
use crate::message::{Message, MessageKind, Nack, Recover, RecoverReply};
use crate::quorum::ReplicaSet;
use crate::replica::{Attempt, Options, Output, Replica, Stage, send};
use crate::rng::random_number;
use crate::rules::recovery::{RecoveredValue, Recovery};
use crate::time::Time;

/// The state of a possible recovery of an undecided instance by this replica.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct RecoveryTimer {
    /// The timer for the next recovery. `None` while this replica is recovering the instance.
    pub(super) timer: Option<(Time, Timer)>,
    /// How often the timer was set. Determines the next delay.
    pub(super) tries: u32,
}

impl<M: StateMachine> Replica<M> {
    /// Sets a timer to recover an instance, unless it is decided or a timer is set. Does nothing
    /// for an instance that this replica still leads in its initial ballot: the leader repeats its
    /// requests, whereas a recovery would decide a no-op (rule Q3).
    ///
    /// A restart of this replica may be one of the whole cluster. The leaders of undecided instances
    /// may then be down, and clients have already waited. For some time after a restart, the replica
    /// therefore gives a leader only the shortest permitted delay.
    pub(super) fn schedule_recovery(&mut self, now: Time, id: InstanceId) {
        let timeouts = self.timeouts();
        let Some(mut base) = timeouts.recover else { return };
        if now < self.hurries_until {
            base = base.min(timeouts.recover_min());
        }
        let known = self.durable.instances.get(id);
        let decided = known.is_some_and(|instance| instance.phase.is_committed());
        let led = id.replica == self.options.id && known.is_none_or(|own| own.ballot.is_initial());
        if decided || led || self.attempts.get(id).is_some() || self.missing().is_some() {
            return;
        }
        let unscheduled = RecoveryTimer { timer: None, tries: 0 };
        let recovery = self.recovery_timers.get_or_insert_with(id, || unscheduled);
        if recovery.timer.is_none() {
            let wait = base.saturating_mul(1 << recovery.tries.min(3));
            // The random part keeps replicas from recovering the same instance at the same time.
            let (own, leader) = (u64::from(self.options.id.0), u64::from(id.replica.0));
            let purpose = [own, leader, id.slot, u64::from(recovery.tries)];
            let random = random_number(self.options.seed, purpose);
            let jitter = wait * u32::try_from(random % 1000).expect("it is below 1000") / 1000;
            let timer = (now + wait + jitter, Timer { instance: id, kind: TimerKind::Recover });
            recovery.timer = Some(timer);
            recovery.tries += 1;
            self.timers.insert(timer);
        }
    }

    /// Sets the recovery timer again, since another replica is working on the instance.
    pub(super) fn restart_recovery_timer(&mut self, now: Time, id: InstanceId) {
        self.stop_recovery_timer(id);
        self.schedule_recovery(now, id);
    }

    /// Removes the timer but keeps the number of tries.
    fn stop_recovery_timer(&mut self, id: InstanceId) {
        let recovery = self.recovery_timers.get_mut(id);
        if let Some(timer) = recovery.and_then(|recovery| recovery.timer.take()) {
            self.timers.remove(&timer);
        }
    }

    /// Removes the timer and the number of tries of a decided instance.
    pub(super) fn cancel_recovery(&mut self, id: InstanceId) {
        if let Some(timer) = self.recovery_timers.remove(id).and_then(|recovery| recovery.timer) {
            self.timers.remove(&timer);
        }
    }

    /// Recovers an instance that no replica has decided in time.
    pub(super) fn on_recover_timer(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        if let Some(recovery) = self.recovery_timers.get_mut(id) {
            recovery.timer = None;
            let tries = recovery.tries;
            if self.can_postpone_recovery(now, id, tries) {
                return self.schedule_recovery(now, id);
            }
        }
        if self.may_hide_conflict(id) {
            self.ask_for_installed(out);
            return self.schedule_recovery(now, id);
        }
        self.recover_instance(now, id, out);
    }

    /// Starts a recovery in a ballot above all known ones. Does nothing if the highest ballot is in
    /// use, and leaves the instance to the owner of that ballot.
    pub(super) fn recover_instance(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        self.end_attempt(id);
        self.stop_recovery_timer(id);
        let known = self.durable.instances.get(id);
        let joined = known.map_or(Ballot::initial(id.replica), |instance| instance.ballot);
        if joined.round == Ballot::ROUND_MAX {
            return;
        }
        let ballot = (self.options.rules.next_ballot)(self.options.id, joined);
        self.note_change(id);
        let instance = self.durable.instances.get_or_insert_with(id, || Instance::new(id));
        instance.join(ballot);
        let own = recover_reply(instance, id);
        self.emit(out, || Event::Recovering { instance: id, ballot });
        let replies = BTreeMap::from([(self.options.id, own)]);
        self.begin_attempt(now, id, ballot, Stage::Recovering(replies));
        let message = Message::Recover(Recover { instance: id, ballot });
        send(self.peers(), &message, out);
    }

    /// Handles the request of a recovering replica to join its ballot.
    pub(super) fn on_recover(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: &Recover,
        out: &mut Vec<Output>,
    ) {
        let (id, ballot) = (message.instance, message.ballot);
        if let Some(reason) = self.reason_to_refuse(from, MessageKind::Recover, id, ballot) {
            self.ignore(from, &Message::Recover(message.clone()), reason, out);
            match reason {
                Reason::AlreadyCommitted => self.send_decision(from, id, out),
                Reason::StaleBallot => self.send_nack(from, id, out),
                Reason::MayHideConflict => self.ask_for_installed(out),
                _ => {}
            }
            return;
        }
        let joined =
            self.durable.instances.get(id).map_or(Ballot::initial(id.replica), |it| it.ballot);
        if ballot > joined {
            self.join(now, id, ballot, out);
        }
        self.note_change(id);
        let instance = self.durable.instances.get_or_insert_with(id, || Instance::new(id));
        let message =
            Message::RecoverReply(Box::new(RecoverReply { ballot, ..recover_reply(instance, id) }));
        out.push(Output::Send { to: from, message });
    }

    /// Joins the ballot of another replica. This ends an attempt of this replica.
    pub(super) fn join(
        &mut self,
        now: Time,
        id: InstanceId,
        ballot: Ballot,
        out: &mut Vec<Output>,
    ) {
        self.end_attempt(id);
        self.note_change(id);
        let instance = self.durable.instances.get_or_insert_with(id, || Instance::new(id));
        (self.options.rules.records_promise)(instance, ballot);
        self.emit(out, || Event::Joined { instance: id, ballot });
        self.restart_recovery_timer(now, id);
    }

    /// Returns why the replica refuses a request in `ballot`, or `None` if it acts on it.
    pub(super) fn reason_to_refuse(
        &self,
        from: ReplicaId,
        request: MessageKind,
        id: InstanceId,
        ballot: Ballot,
    ) -> Option<Reason> {
        let rules = self.options.rules;
        if !(rules.owns_ballot)(from, ballot) {
            return Some(Reason::NotTheLeader);
        }
        match self.durable.instances.get(id) {
            Some(known) => (rules.refuses)(request, ballot, known).or_else(|| {
                let recovers = matches!(request, MessageKind::Recover | MessageKind::Validate);
                (recovers && self.may_hide_conflict(id)).then_some(Reason::MayHideConflict)
            }),
            None => (request == MessageKind::Validate).then_some(Reason::NotJoined),
        }
    }

    /// Rejects a request and reports the ballot that its sender must exceed.
    pub(super) fn send_nack(&self, to: ReplicaId, instance: InstanceId, out: &mut Vec<Output>) {
        let known = self.durable.instances.get(instance);
        let ballot = known.expect("an unknown instance has no newer ballot").ballot;
        out.push(Output::Send { to, message: Message::Nack(Nack { instance, ballot }) });
    }

    /// Handles the news that a replica has joined a higher ballot than this one's.
    pub(super) fn on_nack(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: &Nack,
        out: &mut Vec<Output>,
    ) {
        let id = message.instance;
        match self.attempts.get(id) {
            None => {
                let reason = Reason::NotWaiting;
                self.ignore(from, &Message::Nack(message.clone()), reason, out);
            }
            Some(attempt) if message.ballot <= attempt.ballot => {
                let reason = Reason::StaleBallot;
                self.ignore(from, &Message::Nack(message.clone()), reason, out);
            }
            // Joining is always safe. The next recovery by this replica uses a higher ballot.
            Some(_) => self.join(now, id, message.ballot, out),
        }
    }

    /// Handles the state of a replica that has joined this replica's ballot.
    pub(super) fn on_recover_reply(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: RecoverReply,
        out: &mut Vec<Output>,
    ) {
        let id = message.instance;
        let counts = self.options.rules.counts_reply;
        let reason = match self.attempts.get_mut(id) {
            Some(attempt) if !counts(message.ballot, attempt.ballot) => Some(Reason::StaleBallot),
            Some(Attempt { stage: Stage::Recovering(replies), .. }) => {
                let new = !replies.contains_key(&from);
                replies.entry(from).or_insert_with(|| message.clone());
                (!new).then_some(Reason::Repeated)
            }
            Some(Attempt {
                stage: Stage::Validating(validation) | Stage::Waiting(validation),
                ..
            }) if !validation.quorum.contains(from) => {
                validation.late.insert(from, message.clone());
                None
            }
            Some(_) | None => Some(Reason::NotWaiting),
        };
        if let Some(reason) = reason {
            return self.ignore(from, &Message::RecoverReply(Box::new(message)), reason, out);
        }
        match &self.attempts[id].stage {
            Stage::Recovering(replies) if replies.len() >= self.options.quorums.slow() => {
                self.apply_recovery_rules(now, id, out);
            }
            Stage::Waiting(_) => self.check_waiting(now, id, out),
            _ => {}
        }
    }

    /// Continues a recovery after a quorum has replied.
    fn apply_recovery_rules(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        let Options { rules, quorums, .. } = self.options;
        let Stage::Recovering(replies) = &self.attempts[id].stage else {
            unreachable!("the rules apply to replies to Recover");
        };
        match (rules.recovers)(id.replica, replies, quorums) {
            Recovery::Propose(noop) if noop.rule == Rule::Q5 && self.options.single_acceptor => {
                let value = (rules.recovers_single_acceptor)(replies).unwrap_or(noop);
                self.propose_recovered(now, id, value, out);
            }
            Recovery::Propose(value) => self.propose_recovered(now, id, value, out),
            Recovery::Validate { holders, proposal } => {
                let quorum: ReplicaSet = replies.keys().copied().collect();
                self.report_rule(id, Rule::Q4, out);
                self.validate(now, id, quorum, holders, proposal, out);
            }
        }
    }

    /// Reports which rule determines the next step of a recovery.
    pub(super) fn report_rule(&self, instance: InstanceId, rule: Rule, out: &mut Vec<Output>) {
        self.emit(out, || Event::RuleApplied { instance, rule });
    }

    /// Proposes the value that a rule has determined.
    pub(super) fn propose_recovered(
        &mut self,
        now: Time,
        id: InstanceId,
        value: RecoveredValue,
        out: &mut Vec<Output>,
    ) {
        let RecoveredValue { rule, payload, attributes } = value;
        self.report_rule(id, rule, out);
        self.ask_for_votes(now, id, Cause::Recovery(rule), payload, attributes, out);
    }

    /// Asks all replicas that have not joined again.
    pub(super) fn resend_recover(&self, id: InstanceId, out: &mut Vec<Output>) {
        let Some(Attempt { ballot, stage: Stage::Recovering(replies), .. }) = self.attempts.get(id)
        else {
            unreachable!("only an attempt that waits for replicas to join repeats its Recover")
        };
        let message = Message::Recover(Recover { instance: id, ballot: *ballot });
        send(self.peers().filter(|peer| !replies.contains_key(peer)), &message, out);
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
