//! Validation: whether the leader of an instance may have committed its proposal on the fast path.
//! The recovering replica asks the recovery quorum for conflicts, and waits for the decisions of
//! undecided ones. [`crate::rules::recovery`] says what a conflict proves.

use std::collections::BTreeMap;

use crate::event::{Reason, Rule};
use crate::replica::state::Stage;
use crate::replica::{Output, Replica, require};
use crate::rules::recovery::{Validation, WaitingRecoveries};
use crate::terms::attributes::Dependencies;
use crate::terms::command::StateMachine;
use crate::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};
use crate::terms::instance::Proposal;
use crate::terms::message::{Conflict, Message, MessageKind, Validate, ValidateReply, Waiting};
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;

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
        let own = self.find_conflicts(id, &proposal);
        let validation = Validation {
            instance: id,
            quorum,
            holders,
            proposal: proposal.clone(),
            answered: ReplicaSet::from_iter([self.options.id]),
            conflicts: own.into_iter().map(|own| (own.instance, own.committed)).collect(),
            late: BTreeMap::new(),
        };
        let ballot =
            self.attempts.enter(id, Stage::Validating(validation), self.resend_time(now, 0));
        self.send(quorum, &Message::Validate(Validate { instance: id, ballot, proposal }), out);
    }

    /// Handles a question for conflicts from the replica that recovers an instance.
    pub(super) fn on_validate(
        &mut self,
        from: ReplicaId,
        message: Validate,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let Validate { instance: id, ballot, proposal } = message;
        self.check_request(from, MessageKind::Validate, id, ballot)?;

        let conflicts = self.find_conflicts(id, &proposal);
        self.record_proposal(id, proposal);
        let reply = ValidateReply { instance: id, ballot, conflicts };
        out.push(Output::send(from, Message::ValidateReply(reply)));
        Ok(())
    }

    /// Records a proposal under validation. From now on the conflict index finds it by its keys.
    fn record_proposal(&mut self, id: InstanceId, proposal: Proposal) {
        self.conflicts.record_validated(id, &proposal);
        let before = self.instance_mut(id).bytes();
        self.rules.records_proposal(self.instance_mut(id), proposal);
        self.unexecuted_bytes = self.unexecuted_bytes - before + self.durable.instances[id].bytes();
    }

    /// Returns the known instances that interfere with a proposal where neither depends on the
    /// other. Uses the decision of each instance or, if it is undecided, its leader's first
    /// proposal.
    fn find_conflicts(&self, id: InstanceId, proposal: &Proposal) -> Vec<Conflict> {
        let deps = &proposal.attributes.deps;
        // The index limits the search: it knows the last instance of each row that accesses one of
        // the keys.
        let conflicting = if self.rules.indexes_proposals_at_restart() {
            self.conflicts.interfering(&proposal.payload)
        } else {
            Dependencies::from_prefixes(|_| u64::MAX, REPLICAS_MAX)
        };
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
    ) -> Result<(), Reason> {
        let id = message.instance;
        self.check_reply(id, message.ballot)?;
        require(matches!(self.attempts.stage(id), Some(Stage::Validating(_))), Reason::NotWaiting)?;
        let validation = self.attempts.validation(id).expect("the attempt validates");
        require(validation.quorum.contains(from), Reason::NotWaiting)?;
        for conflict in &message.conflicts {
            *validation.conflicts.entry(conflict.instance).or_default() |= conflict.committed;
        }
        require(validation.answered.insert(from), Reason::Repeated)?;

        if validation.answered == validation.quorum {
            let validation = validation.clone();
            self.end_validation(now, validation, out);
        }
        Ok(())
    }

    /// Continues a recovery after all members of Q have reported their conflicts.
    fn end_validation(&mut self, now: Time, mut validation: Validation, out: &mut Vec<Output>) {
        let Validation { instance: id, holders, .. } = validation;
        // A member of Q that has truncated a conflict replies only to a replica that has executed it,
        // but this replica may have done so after it first looked.
        for own in self.find_conflicts(id, &validation.proposal) {
            if self.rules.adds_late_conflict(&own) {
                validation.conflicts.insert(own.instance, own.committed);
            }
        }
        if let Some(value) = self.rules.validates(&validation, self.options.quorums) {
            return self.propose_recovered(now, id, value, out);
        }
        self.report_rule(id, Rule::V4, out);
        self.send(self.others(), &Message::Waiting(Waiting { instance: id, holders }), out);
        for other in validation.conflicts.keys() {
            self.schedule_recovery(now, *other);
        }
        self.attempts.enter(id, Stage::Waiting(validation), self.resend_time(now, 0));
        self.check_waiting(now, id, out);
    }

    /// Records that another replica's recovery waits. This may matter later to a recovery of this
    /// replica (rule W3). A decision says more than the number of holders.
    pub(super) fn on_waiting(&mut self, now: Time, message: &Waiting, out: &mut Vec<Output>) {
        if !self.is_decided(message.instance) {
            self.recoveries.record_waiting(message.instance, message.holders);
            self.check_all_waiting(now, out);
        }
    }

    /// Checks every waiting recovery of this replica again after an event that may end the wait.
    pub(super) fn check_all_waiting(&mut self, now: Time, out: &mut Vec<Output>) {
        for id in self.attempts.validating().clone() {
            self.check_waiting(now, id, out);
        }
    }

    /// Continues a recovery that waits, if a rule ends the wait.
    pub(super) fn check_waiting(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        let Some(Stage::Waiting(validation)) = self.attempts.stage(id) else { return };
        let others =
            WaitingRecoveries { log: &self.durable.instances, holders: self.recoveries.waiting() };
        if let Some(value) = self.rules.ends_wait(validation, &others, self.options.quorums) {
            self.propose_recovered(now, id, value, out);
        }
    }
}
