//! The lost messages of each instance, and the replicas that were unavailable at earlier log entries.

use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;

use crate::causality::EntryId;
use crate::events::cluster_event::StepInput;
use crate::events::log::Entry;
use epaxos_protocol::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// An index of the faults in the log.
#[derive(Clone, Debug, Default)]
pub(crate) struct PastFaults {
    losses: BTreeSet<(InstanceId, EntryId)>,
    /// The same losses, the oldest first.
    loss_order: VecDeque<(InstanceId, EntryId)>,
    /// Each change of the unavailable replicas, with the first entry to which it applies.
    outages: VecDeque<(EntryId, ReplicaSet)>,
    /// For each replica, the entries from each crash to its next step.
    downtimes: [Vec<Range<EntryId>>; REPLICAS_MAX],
}

impl PastFaults {
    /// Adds the next entry, and forgets what lies before the entry `first`.
    pub(crate) fn add(&mut self, entry: &Entry, first: EntryId) {
        if let StepInput::Drop(lost) | StepInput::Lose(lost) = &entry.step.input {
            let loss = (lost.message.instance(), entry.id);
            self.losses.insert(loss);
            self.loss_order.push_back(loss);
        }
        self.add_to_downtimes(entry, first);
        while let Some(old) = self.loss_order.front().filter(|(_, entry)| *entry < first) {
            self.losses.remove(old);
            self.loss_order.pop_front();
        }
        while self.outages.get(1).is_some_and(|(since, _)| *since <= first) {
            self.outages.pop_front();
        }
    }

    fn add_to_downtimes(&mut self, entry: &Entry, first: EntryId) {
        let input = &entry.step.input;
        // These happen to messages in flight, and tell nothing about the replica.
        if matches!(input, StepInput::Drop(_) | StepInput::Duplicate(..) | StepInput::Lose(_)) {
            return;
        }
        let downtimes = &mut self.downtimes[entry.step.replica.index()];
        if let Some(last) = downtimes.last_mut() {
            last.end = last.end.min(entry.id);
        }
        if matches!(input, StepInput::Crash | StepInput::Panic(_)) {
            downtimes.retain(|downtime| downtime.start >= first);
            downtimes.push(entry.id..EntryId::MAX);
        }
    }

    /// Returns the entry in which a replica crashed, if it has taken no step between that and `entry`.
    pub(crate) fn crash_before(&self, replica: ReplicaId, entry: EntryId) -> Option<EntryId> {
        let downtimes = self.downtimes.get(replica.index())?;
        let last = downtimes.iter().rfind(|downtime| downtime.start < entry)?;
        (entry <= last.end).then_some(last.start)
    }

    /// Records the replicas that are unavailable from an entry on.
    pub(crate) fn set_unavailable(&mut self, since: EntryId, replicas: ReplicaSet) {
        // A process may come and go without a step.
        if self.outages.back().is_some_and(|(last, _)| *last == since) {
            self.outages.pop_back();
        }
        if self.unavailable_at(since) != replicas {
            self.outages.push_back((since, replicas));
        }
    }

    /// Returns the entries of a period from which other replicas were unavailable.
    pub(crate) fn changes_in(&self, period: &Range<EntryId>) -> impl Iterator<Item = EntryId> {
        let [first, end] = [period.start, period.end]
            .map(|entry| self.outages.partition_point(|(since, _)| *since < entry));
        self.outages.range(first..end.max(first)).map(|(since, _)| *since)
    }

    pub(crate) fn unavailable_at(&self, entry: EntryId) -> ReplicaSet {
        let changes = self.outages.partition_point(|(since, _)| *since <= entry);
        changes.checked_sub(1).map(|last| self.outages[last].1).unwrap_or_default()
    }

    /// Returns the entries that have lost a message about an instance, the oldest first.
    pub(crate) fn losses(&self, id: InstanceId) -> impl DoubleEndedIterator<Item = EntryId> {
        self.losses.range((id, 0)..=(id, EntryId::MAX)).map(|(_, entry)| *entry)
    }
}
