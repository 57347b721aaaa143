//! Stragglers: replicas that work, but take seconds to decide an instance.
//!
//! Each command that depends on such an instance waits for it, at every replica. The host can compare that wait
//! with the latency of its own commits, and then lets the recovery timer fire early. That is safe at any time.

use crate::replica::Replica;
use crate::terms::attributes::Dependencies;
use crate::terms::command::{Command, Outcome, StateMachine};
use crate::terms::id::{Ballot, InstanceId, ReplicaId};
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

impl<M: StateMachine> Replica<M> {
    /// Returns the undecided instances that this replica could take over, each with its present ballot. Returns none
    /// unless an own command waits for another replica.
    #[doc(hidden)]
    pub fn blockers(&self) -> Vec<(InstanceId, Ballot)> {
        let oldest = InstanceId::new(self.id(), self.executed_prefixes().prefix(self.id()));
        if !self.is_decided(oldest) && self.joined_ballot(oldest).is_initial() {
            return Vec::new();
        }
        let used = self.used_prefixes();
        let at_once = self.options.thresholds[Threshold::RecoveredAtOnce];
        let of_row = |row: ReplicaId| {
            // Of a long gap, a fetch brings the rest.
            let first = self.execution.committed(row);
            let end = used.prefix(row).clamp(first, first.saturating_add(at_once));
            let known = self.durable.instances.row_from(row, end).map(|(slot, _)| slot);
            (first..end).chain(known).map(move |slot| InstanceId::new(row, slot))
        };
        ReplicaId::all(self.options.quorums.replicas())
            .flat_map(of_row)
            .filter(|id| !self.is_decided(*id) && self.attempts.stage(*id).is_none())
            .filter(|id| !self.may_hide_conflict(*id))
            .map(|id| (id, self.joined_ballot(id)))
            .collect()
    }

    /// Returns the slots that the recovery timers and the dependencies of unexecuted decisions show to be in use.
    fn used_prefixes(&self) -> Dependencies {
        let mut used: Dependencies = self.recoveries.instances().into_iter().collect();
        let executed = self.executed_prefixes();
        for row in ReplicaId::all(self.options.quorums.replicas()) {
            for (_, instance) in self.durable.instances.row_from(row, executed.prefix(row)) {
                if instance.phase.is_committed() {
                    used.merge(&instance.attributes.deps);
                }
            }
        }
        used
    }

    /// Makes the recovery timer of an instance due. Returns whether it was not due yet.
    pub(crate) fn hurry_recovery(&mut self, now: Time, id: InstanceId) -> bool {
        self.schedule_recovery(now, id);
        self.recoveries.begin_by(now, id)
    }

    /// Closes a request as a crash would. The replica neither answers it nor proposes it again.
    pub(crate) fn abandon(&mut self, now: Time, command: &Command) {
        let mut discarded = Vec::new();
        self.store.requests.answer(now, command, Outcome::Unknown, &mut discarded);
    }
}
