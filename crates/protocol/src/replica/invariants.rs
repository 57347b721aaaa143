//! Invariants of a single replica that hold after every step. Tests, the simulator and the model
//! checker verify them. Properties across replicas are verified in `epaxos_analysis::check`.

use crate::replica::Replica;
use crate::state::validity::{InvalidState, ensure};
use crate::terms::command::{Payload, StateMachine};
use crate::terms::id::InstanceId;
use crate::terms::instance::{Instance, Phase};

impl<M: StateMachine> Replica<M> {
    /// Panics if the state of the replica is inconsistent. Reads the whole log.
    pub fn check_invariants(&self) {
        self.find_violation().unwrap_or_else(|violation| panic!("{violation}"));
    }

    /// Returns the first inconsistency in the state of the replica.
    pub(super) fn find_violation(&self) -> Result<(), InvalidState> {
        self.check_log()?;
        self.attempts.check(&self.durable)?;
        self.recoveries.check()?;
        self.held.check(|slot| {
            let own = self.durable.instances.get(InstanceId::new(self.options.id, slot));
            own.is_some_and(|instance| instance.phase != Phase::Executed)
        })?;
        let is_current = self.truncation.is_of(&self.durable, &self.options);
        ensure!(is_current, "the retained amount or the lagging replicas are wrong");
        let last = self.durable.instances.row(self.options.id).next_back();
        let used = last.map_or(0, |(slot, _)| slot + 1);
        ensure!(used <= self.durable.next_slot, "the next slot is below {used}, which is in use");
        Ok(())
    }

    /// Checks each instance and the totals over all instances.
    fn check_log(&self) -> Result<(), InvalidState> {
        let truncated = &self.durable.truncated;
        ensure!(
            self.executed_prefixes().covers(truncated),
            "an instance was truncated before its execution"
        );
        let (mut unexecuted, mut bytes) = (0, 0);
        for (id, instance) in self.durable.instances.iter() {
            ensure!(!truncated.contains(id), "{id} is truncated but still in the log");
            self.check_instance(id, instance)?;
            if instance.phase != Phase::Executed {
                unexecuted += 1;
                bytes += instance.bytes();
            }
        }
        let counted = (self.unexecuted(), self.unexecuted_bytes);
        ensure!(counted == (unexecuted, bytes), "the unexecuted amount is wrong");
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
        self.conflicts.check(id, instance)
    }
}
