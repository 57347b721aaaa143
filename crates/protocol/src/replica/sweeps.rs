//! [Sweeps](Command::is_sweep): their dependencies, and what a host needs to know to propose one.

use crate::attributes::Dependencies;
use crate::command::{Command, Payload, StateMachine};
use crate::id::InstanceId;
use crate::replica::Replica;

impl<M: StateMachine> Replica<M> {
    /// Returns the writes on which the new sweep `id` depends. They come from the log, so that a write
    /// needs no entry for sweeps in the index. Each truncated instance counts as a write.
    pub(super) fn known_writes(&self, id: InstanceId) -> Dependencies {
        let mut found = self.durable.truncated;
        // The leader knows its own row best.
        let counts = |other: InstanceId| other.replica != id.replica || id.replica == self.id();
        for (other, known) in self.durable.instances.iter().filter(|(other, _)| counts(*other)) {
            let initial = known.initial.iter().map(|initial| &initial.payload);
            if known.payload.iter().chain(initial).any(Payload::has_write) {
                found.add(other);
            }
        }
        found
    }

    /// Returns the number of keys with a record of named writes that no sweep has marked.
    pub(crate) fn unmarked_records(&self) -> usize {
        self.store.requests.remembered().unmarked()
    }

    /// Returns whether the store shows that a sweep was executed.
    pub(crate) fn has_swept(&self) -> bool {
        self.store.requests.remembered().has_swept()
    }

    /// Returns whether a command arrived here and is not executed.
    pub(crate) fn is_open(&self, command: &Command) -> bool {
        self.store.requests.is_open(command)
    }
}
