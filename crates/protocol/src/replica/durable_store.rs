//! The key-value store with the outcomes of client requests, as it survives a crash.

use std::ops::Bound;

use crate::replica::requests::Requests;
use crate::rules::Rules;
use crate::state::journal::StoredContents;
use crate::terms::attributes::Dependencies;
use crate::terms::command::{Command, Key, Operation, Outcome, Payload, StateMachine};
use crate::terms::id::ReplicaId;
use crate::terms::stored_writes::StoredWrites;
use crate::util::thresholds::Thresholds;

/// The part of the state that must survive a crash only if
/// [`Durable::keeps_store`](crate::state::durable::Durable::keeps_store) holds. The
/// replica cannot execute instances again that are missing from its log. It must not execute the
/// others again either: after a truncation, other replicas may recover commands that do not depend on
/// them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DurableStore<M> {
    pub(super) machine: M,
    pub(super) requests: Requests,
    /// The number of executed instances.
    pub(super) executed: u64,
}

impl<M: StateMachine> DurableStore<M> {
    /// Returns the store of a new replica. `machine` must be empty.
    pub fn new(id: ReplicaId, machine: M) -> Self {
        Self { machine, requests: Requests::new(id), executed: 0 }
    }

    /// Returns the store of the replica `id` with these contents. `None` if a record of writes is
    /// invalid. The store remembers no reads: a repeated one is executed again.
    pub fn from_contents(id: ReplicaId, contents: StoredContents) -> Option<Self> {
        let StoredContents { executed, values, writes } = contents;
        let requests = Requests::from_stored_writes(id, writes)?;
        Some(Self { machine: M::from_contents(values), requests, executed })
    }

    /// Returns the replica whose store this is.
    pub fn replica(&self) -> ReplicaId {
        self.requests.owner()
    }

    /// Returns the state machine.
    pub fn machine(&self) -> &M {
        &self.machine
    }

    /// Returns the number of executed instances.
    pub fn executed(&self) -> u64 {
        self.executed
    }

    /// Returns the writes of named clients, in key order.
    pub fn writes(&self) -> Vec<StoredWrites> {
        let records = self.requests.remembered();
        if !records.is_sweeping() {
            return records.stored_writes();
        }
        let mut records = records.without_reads();
        records.finish_sweep(&mut |key| {
            let next = self.machine.contents_from(Bound::Included(key)).next();
            next.is_some_and(|(found, _)| found == *key)
        });
        records.stored_writes()
    }

    /// Continues in an epoch with this [base](crate::terms::epoch::Epoch::base). Like a snapshot, the store then
    /// remembers no reads.
    pub(super) fn begin_epoch(&mut self, base: &Dependencies, rules: &Rules) {
        self.executed = base.slots_beyond(&Dependencies::NONE);
        self.requests.begin_epoch(rules);
    }

    /// Applies the commands of an instance.
    pub fn execute(&mut self, payload: &Payload, rules: &Rules, thresholds: &Thresholds) {
        for command in payload.commands() {
            self.apply(command, rules, thresholds);
        }
        self.finish_sweep();
        self.executed += 1;
    }

    /// Makes the outcome that the requests know of a command exact, although a sweep is open.
    #[inline]
    pub(super) fn prepare(&mut self, command: &Command) {
        self.requests.remembered_mut().prepare(command, &mut has_value(&mut self.machine));
    }

    /// Does one slice of the work of an open sweep.
    pub(super) fn continue_sweep(&mut self) {
        self.requests.remembered_mut().continue_sweep(&mut has_value(&mut self.machine));
    }

    /// Does all the work of an open sweep.
    #[inline]
    pub(super) fn finish_sweep(&mut self) {
        self.requests.remembered_mut().finish_sweep(&mut has_value(&mut self.machine));
    }

    /// Applies a command, unless its request has taken effect before or may have. Returns the outcome,
    /// and whether the command is such a repetition. A sweep stays open.
    pub(super) fn apply(
        &mut self,
        command: &Command,
        rules: &Rules,
        thresholds: &Thresholds,
    ) -> (Outcome, bool) {
        self.prepare(command);
        if let Some(outcome) = self.requests.outcome(command).filter(|it| rules.settles_request(it))
        {
            return (outcome, true);
        }
        if let Operation::Sweep(sweep) = command.operation {
            let has_value = &mut has_value(&mut self.machine);
            self.requests.remembered_mut().begin_sweep(sweep, has_value, rules, thresholds);
            return (Outcome::Written, false);
        }
        let outcome = self.machine.apply(&command.operation);
        if !matches!(&outcome, Outcome::Transacted(result) if !rules.remembers_result(result)) {
            self.requests.remember(command, &outcome, thresholds);
        }
        (outcome, false)
    }
}

fn has_value(machine: &mut impl StateMachine) -> impl FnMut(&Key) -> bool {
    |key| machine.apply(&Operation::Get(key.clone())) != Outcome::NotFound
}
