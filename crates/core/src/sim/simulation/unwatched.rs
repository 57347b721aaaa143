//! Replicas without events, as they run without a monitor.
//!
//! The checkers need the events of a replica. So the simulator keeps the replica with events, and gives
//! a copy without events the same inputs. Both must send the same messages and answers, and have the
//! same state.

use crate::sim::simulation::{Checked, Simulation, UNWATCHED};
use epaxos_protocol::host::Host;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::kv::Store;
use epaxos_protocol::replica::Output;

impl Simulation<'_> {
    /// Copies a replica that is new or down, if the plan says that it is unwatched.
    pub(super) fn copy_unwatched(&mut self, id: ReplicaId) {
        if self.plan.unwatched.contains(id) {
            let mut copy = self.host(id).clone();
            copy.observe(false);
            self.unwatched.insert(id, copy);
        }
    }

    /// Lets the copy of a replica take the step that the replica has just taken. Compares their outputs.
    pub(super) fn repeat_unwatched(
        &mut self,
        id: ReplicaId,
        step: impl FnOnce(&mut Host<Store>, &mut Vec<Output>),
    ) -> Checked {
        let Some(copy) = self.unwatched.get_mut(&id) else { return Ok(()) };
        let mut outputs = Vec::new();
        step(copy, &mut outputs);
        // The simulator takes the entry of the replica after each step, too.
        copy.take_journal_entry();
        let watched = self.outputs.iter().filter(|output| !matches!(output, Output::Observe(_)));
        if watched.eq(&outputs) {
            return Ok(());
        }
        Err(self.finding(UNWATCHED, format!("{id} has other outputs without its events")))
    }

    /// Compares the state of a replica with that of its copy, and removes the copy.
    pub(super) fn compare_unwatched(&mut self, id: ReplicaId) -> Checked {
        let Some(mut copy) = self.unwatched.remove(&id) else { return Ok(()) };
        copy.observe(true);
        if copy == *self.host(id) {
            return Ok(());
        }
        Err(self.finding(UNWATCHED, format!("{id} has another state without its events")))
    }
}
