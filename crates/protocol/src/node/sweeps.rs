//! Proposes a [sweep](Command::is_sweep) when most records of named writes belong to deleted keys.

use crate::command::Command;
use crate::node::{MessageGate, Node, Requester};
use crate::step::StepInput;
use crate::thresholds::Threshold;
use crate::time::Time;

impl<C: Requester, G: MessageGate> Node<C, G> {
    /// Sets whether all replicas can execute sweeps. Without this, the node proposes none unless its
    /// store shows an earlier one, and the records of deleted keys stay.
    pub fn permit_sweeps(&mut self, is_permitted: bool) {
        self.permits_sweeps = is_permitted;
    }

    /// A sweep reads all records. It waits until about half of the unmarked ones belong to deleted keys, so
    /// it adds a constant cost to each deletion. Its execution ends this condition.
    pub(super) fn needs_sweep(&self) -> bool {
        let Some(replica) = self.host().replica() else { return false };
        let threshold = self.host().options().thresholds[Threshold::SweptRecords];
        // Each replica waits a little longer than the one before it, so that usually one proposes.
        let spare = threshold + threshold * self.id().index() as u64 / 4;
        replica.unmarked_records() as u64 > 2 * replica.machine().len() as u64 + spare
            && (self.permits_sweeps || replica.has_swept())
            && self.last_sweep.as_ref().is_none_or(|last| !replica.is_open(last))
            && self.check_leads().is_ok()
    }

    pub(super) fn sweep(&mut self, now: Time) {
        let sweep = Command::sweep(self.id(), self.clients.take_number());
        self.last_sweep = Some(sweep.clone());
        self.step(now, StepInput::Propose(vec![sweep]));
    }
}
