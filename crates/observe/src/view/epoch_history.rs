//! What the monitor remembers of earlier epochs.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::events::log::{Entry, EntryId};
use epaxos_protocol::event::{Cause, Event};
use epaxos_protocol::terms::epoch::{Epoch, Membership};
use epaxos_protocol::terms::id::InstanceId;

/// What the replicas forget when they start an epoch.
#[derive(Clone, Debug, Default)]
pub(crate) struct EpochHistory {
    /// The decided epochs that the monitor has seen, by number.
    pub decided: BTreeMap<u64, Arc<Epoch>>,
    /// The entry that recorded each no-op beyond a cut, by the number of the next epoch.
    pub voided: BTreeMap<(u64, InstanceId), EntryId>,
}

impl EpochHistory {
    /// Processes an entry of a replica that was in `epoch` before it.
    pub(crate) fn record(&mut self, entry: &Entry, epoch: u64, after: &Membership) {
        for known in after.epoch.iter().chain(after.decision()) {
            self.decided.entry(known.number).or_insert_with(|| known.clone());
        }
        if after.seal.is_none() && after.number() == epoch {
            return;
        }
        for event in entry.events() {
            if let Event::Status(change) = event
                && change.cause == Cause::BeyondCut
            {
                let kept = self.voided.entry((epoch + 1, change.instance)).or_insert(entry.id);
                // The entry of the leader also says what became of the commands.
                if change.instance.replica == entry.step.replica {
                    *kept = entry.id;
                }
            }
        }
    }
}
