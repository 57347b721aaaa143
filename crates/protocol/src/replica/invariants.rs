//! Invariants of a single replica that hold after every step. Tests, the simulator and the model
//! checker verify them. Properties across replicas are verified in `epaxos_core::check`.

use crate::command::{Payload, StateMachine};
use crate::id::{InstanceId, ReplicaId};
use crate::instance::{Instance, Phase};
use crate::log_size::LogSize;
use crate::replica::{Replica, Stage};
use crate::validity::{InvalidState, ensure};

impl<M: StateMachine> Replica<M> {
    /// Panics if the state of the replica is inconsistent. Reads the whole log.
    pub fn check_invariants(&self) {
        self.find_violation().unwrap_or_else(|violation| panic!("{violation}"));
    }

    /// Returns the first inconsistency in the state of the replica.
    pub(super) fn find_violation(&self) -> Result<(), InvalidState> {
        self.check_log()?;
        let mut validating = 0;
        for (id, attempt) in self.attempts.iter() {
            if attempt.stage.is_validation() {
                ensure!(self.validating.contains(&id), "`validating` lacks {id}");
                validating += 1;
            }
            let instance = self.durable.instances.get(id).expect("the attempt recorded it");
            let expected = match attempt.stage {
                Stage::PreAccepting(_) => instance.phase == Phase::PreAccepted,
                Stage::Accepting { .. } => instance.phase == Phase::Accepted,
                Stage::Recovering(_) | Stage::Validating(_) | Stage::Waiting(_) => {
                    !instance.phase.is_committed() && !instance.ballot.is_initial()
                }
            };
            ensure!(expected, "the attempt for {id} does not match its phase");
            ensure!(
                instance.ballot == attempt.ballot,
                "the attempt for {id} is not in the joined ballot"
            );
            ensure!(self.timers.contains(&attempt.timer), "the attempt for {id} has no timer");
        }
        ensure!(self.validating.len() == validating, "`validating` is wrong");
        let recoveries = self.recovery_timers.iter();
        let scheduled = recoveries.filter(|(_, recovery)| recovery.timer.is_some()).count();
        let incoming = self.incoming.as_ref();
        ensure!(
            incoming.is_none_or(|incoming| self.timers.contains(&incoming.timer)),
            "the request for a snapshot has no timer"
        );
        let expected = self.attempts.len() + scheduled + usize::from(incoming.is_some());
        ensure!(self.timers.len() == expected, "a timer belongs to no request and no recovery");
        let last = self.durable.instances.row(self.options.id).next_back();
        let used = last.map_or(0, |(slot, _)| slot + 1);
        ensure!(used <= self.durable.next_slot, "the next slot is below {used}, which is in use");
        Ok(())
    }

    /// Checks each instance and the totals over all instances. One pass over the log, since random
    /// runs call this after every step.
    fn check_log(&self) -> Result<(), InvalidState> {
        let truncated = &self.durable.truncated;
        ensure!(
            self.executed_prefixes().covers(truncated),
            "an instance was truncated before its execution"
        );
        let mut pending = LogSize::NONE;
        let mut unexecuted = 0;
        for row in ReplicaId::all(self.options.quorums.replicas()) {
            let mut retained = LogSize::NONE;
            for (slot, instance) in self.durable.instances.row(row) {
                let id = InstanceId::new(row, slot);
                ensure!(slot >= truncated.prefix(row), "{id} is truncated but still in the log");
                self.check_instance(id, instance)?;
                if instance.phase == Phase::Executed {
                    retained += LogSize::of(instance);
                } else {
                    unexecuted += 1;
                    pending += LogSize::of(instance);
                }
            }
            ensure!(self.retained[row.index()] == retained, "the total of {row} is wrong");
        }
        let counted = (self.unexecuted(), self.unexecuted_bytes);
        ensure!(counted == (unexecuted, pending.bytes), "the unexecuted amount is wrong");
        Ok(())
    }

    fn check_instance(&self, id: InstanceId, instance: &Instance) -> Result<(), InvalidState> {
        ensure!(instance.accepted_ballot <= instance.ballot, "{id} voted above its joined ballot");
        ensure!(!instance.attributes.deps.contains(id), "{id} depends on itself");
        let bytes = instance.payload.as_ref().map_or(0, Payload::bytes);
        ensure!(instance.bytes() == bytes, "the size of {id} is wrong");
        if instance.phase == Phase::PreAccepted {
            let initial = instance.initial.as_ref().expect("the proposal is recorded");
            ensure!(
                instance.attributes.covers(&initial.attributes),
                "{id} lacks attributes of its proposal"
            );
            ensure!(instance.accepted_ballot.is_initial(), "{id} is pre-accepted after a vote");
        }
        if instance.phase.is_committed() {
            let executed = self.execution.is_executed(id);
            ensure!(
                (instance.phase == Phase::Executed) == executed,
                "the log and the graph disagree on the execution of {id}"
            );
            let is_blocked = || self.execution.blocker(id).is_some();
            ensure!(executed || is_blocked(), "{id} is ready but not executed");
        }
        // A committed no-op interferes with nothing. The index must find every other payload by its
        // keys.
        if instance.payload == Some(Payload::Noop) {
            let undecided = self.undecided_noops.contains(&id);
            ensure!(
                instance.phase.is_committed() != undecided,
                "`undecided_noops` is wrong about {id}"
            );
        }
        // The index must also find the leader's proposal while the cluster may still decide it.
        let initial = instance.initial.as_ref().filter(|_| !instance.phase.is_committed());
        let payload = instance.payload.as_ref();
        let initial = initial.map(|initial| &initial.payload).filter(|it| Some(*it) != payload);
        for payload in [payload, initial].into_iter().flatten() {
            ensure!(self.is_indexed(id, payload), "{id} is missing from the conflict index");
        }
        Ok(())
    }

    /// Whether the conflict index finds an instance by each key that its payload writes.
    fn is_indexed(&self, id: InstanceId, payload: &Payload) -> bool {
        let mut writes = payload.operations().filter(|operation| operation.is_write());
        writes.all(|operation| {
            let key = self.keys.get(operation.key());
            key.is_some_and(|key| self.index.has_write(id, key))
        })
    }
}
