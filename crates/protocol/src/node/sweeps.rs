//! Proposes a [`Sweep`] when most deduplication records belong to deleted keys.
//!
//! A sweep has the form of an anonymous `del` of the empty key, which no client can send. A replica proposes one when
//! its unmarked records exceed twice its keys plus 20,000. R1 waits for 5,000 records more than R0, R2 for 10,000 more,
//! and so on. With fewer than 20,000 records to mark, a sweep does nothing, so a prompt retry still gets `ok`.

use crate::host::step::StepInput;
use crate::node::{MessageGate, Node, Requester};
use crate::replica::Replica;
use crate::terms::command::{Command, Sweep};
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

impl<C: Requester, G: MessageGate> Node<C, G> {
    /// A sweep reads all records. It waits until about half of the unmarked ones belong to deleted keys, so
    /// it adds a constant cost to each deletion. Its execution ends this condition.
    pub(super) fn needs_sweep(&self) -> bool {
        let Some(replica) = self.host().replica() else { return false };
        let threshold = self.host().options().thresholds[Threshold::SweptRecords];
        // Each replica waits a little longer than the one before it, so that usually one proposes.
        let spare = threshold + threshold * self.id().index() as u64 / 4;
        replica.unmarked_records() as u64 > 2 * replica.machine().len() as u64 + spare
            && self.proposes_sweeps
            && self.can_sweep()
    }

    /// Returns whether the node leads commands, and has no open sweep or compaction.
    #[doc(hidden)]
    pub fn can_sweep(&self) -> bool {
        let is_open = |last| self.host().replica().is_some_and(|it| it.is_open(last));
        !self.last_sweep.as_ref().is_some_and(is_open)
            && !self.is_sweeping()
            && self.check_leads().is_ok()
    }

    /// Returns whether the program should call [`Node::continue_sweep`] between other inputs.
    #[doc(hidden)]
    pub fn is_sweeping(&self) -> bool {
        self.host().replica().is_some_and(Replica::is_sweeping)
    }

    /// Does a bounded part of the work that a sweep has left in a replica in
    /// [server mode](super::NodeOptions::server_mode).
    #[doc(hidden)]
    pub fn continue_sweep(&mut self) {
        if let Some(replica) = self.stepper.host.replica_mut() {
            replica.continue_sweep();
        }
    }

    /// Proposes a [compaction](Sweep::Compaction), unless one of its sweeps is open.
    #[doc(hidden)]
    pub fn compact(&mut self, now: Time, generation: u64) {
        if self.can_sweep() {
            self.sweep(now, Sweep::Compaction(generation));
        }
    }

    pub(super) fn sweep(&mut self, now: Time, sweep: Sweep) {
        let sweep = Command::sweep(self.id(), self.clients.take_number(), sweep);
        self.last_sweep = Some(sweep.clone());
        self.step(now, StepInput::Propose(vec![sweep]));
    }
}
