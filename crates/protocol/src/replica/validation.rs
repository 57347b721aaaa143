//! Validation: whether the leader of an instance may have committed its proposal on the fast path.
//! The recovering replica asks the recovery quorum for conflicts, and waits for the decisions of
//! undecided ones. [`crate::rules::recovery`] says what a conflict proves.

use std::collections::BTreeMap;

use crate::attributes::Dependencies;
use crate::command::StateMachine;
use crate::event::{Reason, Rule};
use crate::id::{Ballot, InstanceId, REPLICAS_MAX, ReplicaId};
use crate::instance::{Instance, Proposal};
use crate::message::{Conflict, Message, MessageKind, Recover, Validate, ValidateReply, Waiting};
use crate::quorum::ReplicaSet;
use crate::replica::{Options, Output, Replica, Stage, send};
use crate::rules::recovery::{Validation, WaitingRecoveries};
use crate::time::Time;

impl Validation {
    /// Whether a replica has replied: to Validate as a member of Q, to Recover otherwise.
    pub(super) fn has_answered(&self, replica: ReplicaId) -> bool {
        self.answered.contains(replica) || self.late.contains_key(&replica)
    }
}

impl<M: StateMachine> Replica<M> {
    /// Starts validation: collects this replica's own conflicts and asks the rest of Q for theirs.
    pub(super) fn validate(
        &mut self,
        now: Time,
        id: InstanceId,
        quorum: ReplicaSet,
        holders: usize,
        proposal: Proposal,
        out: &mut Vec<Output>,
    ) {
        self.record_proposal(id, proposal.clone());
        let own = self.conflicts(id, &proposal);
        let validation = Validation {
            instance: id,
            quorum,
            holders,
            proposal: proposal.clone(),
            answered: ReplicaSet::from_iter([self.options.id]),
            conflicts: own.into_iter().map(|own| (own.instance, own.committed)).collect(),
            late: BTreeMap::new(),
        };
        let ballot = self.enter(now, id, Stage::Validating(validation));
        let message = Message::Validate(Validate { instance: id, ballot, proposal });
        send(self.peers().filter(|peer| quorum.contains(*peer)), &message, out);
    }

    /// Handles a question for conflicts from the replica that recovers an instance.
    pub(super) fn on_validate(
        &mut self,
        from: ReplicaId,
        message: Validate,
        out: &mut Vec<Output>,
    ) {
        let (id, ballot) = (message.instance, message.ballot);
        if let Some(reason) = self.reason_to_refuse(from, MessageKind::Validate, id, ballot) {
            self.ignore(from, &Message::Validate(message), reason, out);
            match reason {
                Reason::AlreadyCommitted => self.send_decision(from, id, out),
                Reason::StaleBallot => self.send_nack(from, id, out),
                Reason::MayHideConflict => self.ask_for_installed(out),
                _ => {}
            }
            return;
        }
        let conflicts = self.conflicts(id, &message.proposal);
        self.record_proposal(id, message.proposal);
        let reply = ValidateReply { instance: id, ballot, conflicts };
        out.push(Output::Send { to: from, message: Message::ValidateReply(reply) });
    }

    /// Records a proposal under validation. From now on the conflict index finds it by its keys.
    fn record_proposal(&mut self, id: InstanceId, proposal: Proposal) {
        let accesses = self.keys.accesses(&proposal.payload);
        self.index.record(id, accesses.as_slice(), proposal.attributes.seq);
        self.accesses.insert(id, accesses);
        self.note_change(id);
        let instance = self.durable.instances.get_or_insert_with(id, || Instance::new(id));
        let bytes = instance.bytes();
        (self.options.rules.records_proposal)(instance, proposal);
        self.unexecuted_bytes = self.unexecuted_bytes - bytes + instance.bytes();
    }

    /// Returns the known instances that interfere with a proposal where neither depends on the
    /// other. Uses the decision of each instance or, if it is undecided, its leader's first
    /// proposal.
    fn conflicts(&self, id: InstanceId, proposal: &Proposal) -> Vec<Conflict> {
        let deps = &proposal.attributes.deps;
        // The index limits the search: it knows the last instance of each row that accesses one of
        // the keys.
        let accesses = self.keys.known_accesses(&proposal.payload);
        let mut conflicting = self.index.interfering(accesses.as_slice(), None).deps;
        if self.options.rules.is_first_release {
            // After a restart, its index lacks some proposals.
            conflicting = Dependencies::from_prefixes(|_| u64::MAX, REPLICAS_MAX);
        }
        let rows = ReplicaId::all(self.options.quorums.replicas());
        let outside =
            rows.filter(|row| conflicting.prefix(*row) > deps.prefix(*row)).flat_map(|row| {
                let slots = self.durable.instances.row_from(row, deps.prefix(row));
                let slots = slots.take_while(move |(slot, _)| *slot < conflicting.prefix(row));
                slots.map(move |(slot, instance)| (InstanceId::new(row, slot), instance))
            });
        let conflicting = outside.filter_map(|(other, instance)| {
            let committed = instance.phase.is_committed();
            let (payload, attributes) = if committed {
                (instance.payload.as_ref()?, &instance.attributes)
            } else {
                let initial = instance.initial.as_ref()?;
                (&initial.payload, &initial.attributes)
            };
            let conflicts = other != id
                && payload.interferes_with(&proposal.payload)
                && !attributes.deps.contains(id);
            conflicts.then_some(Conflict { instance: other, committed })
        });
        conflicting.collect()
    }

    /// Handles the conflicts that a member of the recovery quorum knows.
    pub(super) fn on_validate_reply(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: &ValidateReply,
        out: &mut Vec<Output>,
    ) {
        let id = message.instance;
        let counts = self.options.rules.counts_reply;
        let reason = match self.attempts.get_mut(id) {
            Some(attempt) if !counts(message.ballot, attempt.ballot) => Some(Reason::StaleBallot),
            Some(attempt) => match &mut attempt.stage {
                Stage::Validating(validation) if validation.quorum.contains(from) => {
                    let new = validation.answered.insert(from);
                    for conflict in &message.conflicts {
                        *validation.conflicts.entry(conflict.instance).or_default() |=
                            conflict.committed;
                    }
                    (!new).then_some(Reason::Repeated)
                }
                _ => Some(Reason::NotWaiting),
            },
            None => Some(Reason::NotWaiting),
        };
        if let Some(reason) = reason {
            return self.ignore(from, &Message::ValidateReply(message.clone()), reason, out);
        }
        let Stage::Validating(validation) = &self.attempts[id].stage else {
            unreachable!("the attempt has just counted this reply");
        };
        if validation.answered == validation.quorum {
            let own = self.conflicts(id, &validation.proposal);
            self.add_late_conflicts(id, own);
            self.apply_validation_rules(now, id, out);
        }
    }

    /// Adds conflicts that this replica knows at the end of a validation. A member of Q that has
    /// truncated a conflict replies only to a replica that has executed it, but this replica may have
    /// done so after it first looked.
    fn add_late_conflicts(&mut self, id: InstanceId, own: Vec<Conflict>) {
        let Some(Stage::Validating(validation)) = self.attempts.get_mut(id).map(|it| &mut it.stage)
        else {
            unreachable!("the attempt has just counted the last reply");
        };
        let late = own.into_iter().filter(self.options.rules.adds_late_conflict);
        validation.conflicts.extend(late.map(|conflict| (conflict.instance, conflict.committed)));
    }

    /// Continues a recovery after all members of Q have reported their conflicts.
    fn apply_validation_rules(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        let Options { rules, quorums, .. } = self.options;
        let Stage::Validating(validation) = &self.attempts[id].stage else {
            unreachable!("the rules apply to replies to Validate");
        };
        if let Some(value) = (rules.validates)(validation, quorums) {
            return self.propose_recovered(now, id, value, out);
        }
        let holders = validation.holders;
        let undecided: Vec<_> = validation.conflicts.keys().copied().collect();
        let stage = Stage::Waiting(validation.clone());
        self.report_rule(id, Rule::V4, out);
        self.enter(now, id, stage);
        let message = Message::Waiting(Waiting { instance: id, holders });
        send(self.peers(), &message, out);
        for other in undecided {
            self.schedule_recovery(now, other);
        }
        self.check_waiting(now, id, out);
    }

    /// Records that another replica's recovery waits. This may matter later to a recovery of this
    /// replica (rule W3).
    pub(super) fn on_waiting(&mut self, now: Time, message: &Waiting, out: &mut Vec<Output>) {
        let known = self.durable.instances.get(message.instance);
        if known.is_some_and(|instance| instance.phase.is_committed()) {
            // The decision says more than the number of holders.
            return;
        }
        let known = self.waiting_recoveries.entry(message.instance).or_default();
        *known = message.holders.max(*known);
        self.check_all_waiting(now, out);
    }

    /// Checks every waiting recovery of this replica again after an event that may end the wait.
    pub(super) fn check_all_waiting(&mut self, now: Time, out: &mut Vec<Output>) {
        // Usually there are none, and each commit calls this function.
        if self.validating.is_empty() {
            return;
        }
        for id in self.validating.iter().copied().collect::<Vec<_>>() {
            self.check_waiting(now, id, out);
        }
    }

    /// Continues a recovery that waits, if a rule ends the wait.
    pub(super) fn check_waiting(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        let Some(Stage::Waiting(validation)) = self.attempts.get(id).map(|attempt| &attempt.stage)
        else {
            return;
        };
        let Options { rules, quorums, .. } = self.options;
        let (log, holders) = (&self.durable.instances, &self.waiting_recoveries);
        if let Some(value) =
            (rules.ends_wait)(validation, &WaitingRecoveries { log, holders }, quorums)
        {
            self.propose_recovered(now, id, value, out);
        }
    }

    /// Repeats the request of a validation to the replicas that have not replied, or the Waiting
    /// message to all. Also asks replicas outside Q to join again: their replies may end the wait
    /// (rule W4).
    pub(super) fn resend_validation(&self, id: InstanceId, out: &mut Vec<Output>) {
        let attempt = &self.attempts[id];
        let ballot = attempt.ballot;
        match &attempt.stage {
            Stage::Validating(validation) => {
                let proposal = validation.proposal.clone();
                let message = Message::Validate(Validate { instance: id, ballot, proposal });
                let missing = validation.quorum.without(validation.answered);
                send(missing.iter(), &message, out);
                self.ask_outside(id, ballot, validation, out);
            }
            Stage::Waiting(validation) => {
                let message =
                    Message::Waiting(Waiting { instance: id, holders: validation.holders });
                send(self.peers(), &message, out);
                self.ask_outside(id, ballot, validation, out);
            }
            Stage::PreAccepting(_) | Stage::Accepting { .. } | Stage::Recovering(_) => {}
        }
    }

    fn ask_outside(
        &self,
        id: InstanceId,
        ballot: Ballot,
        validation: &Validation,
        out: &mut Vec<Output>,
    ) {
        let answered = |peer: &ReplicaId| {
            validation.quorum.contains(*peer) || validation.late.contains_key(peer)
        };
        let message = Message::Recover(Recover { instance: id, ballot });
        send(self.peers().filter(|peer| !answered(peer)), &message, out);
    }
}
