//! The journal of a replica: a list of changes from which a host can rebuild the state of a replica
//! after the end of its process.
//!
//! A replica with [`Options::journaled`](crate::replica::Options::journaled) collects the
//! changes of its durable state. The host takes them as a [`JournalEntry`] after one step or after
//! several, and stores the entry before it carries out the outputs of these steps. An instance that
//! changes several times between two entries is stored once.
//!
//! An entry does not contain the key-value store. It lists the executed instances, in order: applied in this order,
//! their commands produce the same store again. A [`StoredState`](crate::replica::StoredState) does so. The order must
//! be stored because a replica that has reported its progress cannot determine it again: an instance that is recovered
//! after a truncation need not depend on the truncated ones.
//!
//! An epoch ends and the next begins in one record. From the first membership change on, the stored state determines
//! the number of rows, and not the configuration.
//!
//! # Early proposals
//!
//! A PreAccept is a question, not a promise, so it can leave before its instance is stored. If the
//! leader then crashes and forgets the instance, others may still decide it. Each entry therefore
//! reserves some slots beyond those in use, and only their proposals leave early
//! ([`EarlyProposals`]). A replica that restarts from its journal treats all reserved slots as used:
//! it recovers their instances, and its next commands depend on them.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::state::durable::Durable;
use crate::terms::attributes::Dependencies;
use crate::terms::command::{Key, Value};
use crate::terms::epoch::Membership;
use crate::terms::id::InstanceId;
use crate::terms::instance::Instance;
use crate::terms::instance_space::Rows;
use crate::terms::message::Message;
use crate::terms::quorum::CLUSTER_SIZES;
use crate::terms::stored_writes::StoredWrites;
use crate::util::thresholds::Threshold;

/// The changes of the durable state between two points in time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct JournalEntry {
    /// The last changes of the epochs that the replica has completed since the previous entry, oldest
    /// first. They precede the rest, and the host stores all in one atomic write. They have only
    /// `instances`, `executed` and `progress`.
    pub earlier: Vec<JournalEntry>,
    /// Whether the replica has emptied its store, to execute its log again. This precedes all other
    /// changes.
    pub empties_store: bool,
    /// Whether the replica has installed a snapshot. The entry then replaces the complete state: the
    /// store by these contents, the log by `instances`, and the rest by `progress`, which is present.
    /// This precedes all other changes.
    pub installed: Option<Box<StoredContents>>,
    /// The instances that changed, each with its complete new state. Instances that the replica has
    /// truncated since are included: an executed one contains the commands.
    pub instances: Vec<ChangedInstance>,
    /// The instances that the replica has executed, in order.
    pub executed: Vec<InstanceId>,
    /// The new state apart from the instances. `None` if it has not changed. If it names a new epoch, that begins
    /// with an empty log before `instances` apply.
    pub progress: Option<LogProgress>,
}

/// The contents of a store, apart from the reads that it remembers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StoredContents {
    /// The number of executed instances.
    pub executed: u64,
    /// All keys and their values, in key order.
    pub values: Vec<(Key, Value)>,
    /// The remembered writes of named clients, in key order.
    pub writes: Vec<StoredWrites>,
}

/// The new state of an instance that changed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ChangedInstance {
    /// The name of the instance.
    pub id: InstanceId,
    /// Its complete state.
    pub instance: Instance,
    /// Whether the last entry with this instance contains the same commands. The commands are most of
    /// an instance, so a host should not store them twice.
    pub is_payload_stored: bool,
}

impl JournalEntry {
    /// Returns whether nothing has changed.
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The durable state apart from the instances. [`Durable`] describes the fields.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LogProgress {
    /// See [`Durable::next_slot`].
    pub next_slot: u64,
    /// The number of slots that may be in use in the replica's own row before the next entry is
    /// stored.
    pub reserved: u64,
    /// See [`Durable::truncated`].
    pub truncated: Dependencies,
    /// See [`Durable::fence`].
    pub fence: Dependencies,
    /// See [`Durable::executed_by`].
    pub executed_by: Vec<Dependencies>,
    /// See [`Durable::has_reported`].
    pub has_reported: bool,
    /// See [`Durable::installed`].
    pub installed: Dependencies,
    /// See [`Durable::membership`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub membership: Option<Arc<Membership>>,
}

impl LogProgress {
    /// Returns the progress of a durable state, with the default number of reserved slots.
    pub fn of(durable: &Durable) -> Self {
        Self::reserving(durable, Threshold::ReservedSlots.default_value())
    }

    /// Returns the progress of a durable state that reserves the next `slots` slots.
    pub(crate) fn reserving(durable: &Durable, slots: u64) -> Self {
        let Durable {
            instances: _,
            next_slot,
            truncated,
            fence,
            executed_by,
            has_reported,
            installed,
            membership,
        } = durable;
        let leads = membership.as_ref().is_none_or(|it| it.is_member() && it.seal.is_none());
        Self {
            next_slot: *next_slot,
            reserved: *next_slot + if leads { slots } else { 0 },
            truncated: *truncated,
            fence: *fence,
            executed_by: executed_by.clone(),
            has_reported: *has_reported,
            installed: *installed,
            membership: membership.clone(),
        }
    }

    /// Returns the progress of a replica that will lead no more commands before it restarts.
    pub(crate) fn at_end(durable: &Durable) -> Self {
        Self::reserving(durable, 0)
    }

    /// Sets the progress of a durable state.
    pub fn store_in(self, durable: &mut Durable) {
        let Self {
            next_slot,
            reserved: _,
            truncated,
            fence,
            executed_by,
            has_reported,
            installed,
            membership,
        } = self;
        // After a change, the stored state determines the size of the cluster.
        let size = executed_by.len();
        if membership.is_some() && durable.instances.is_empty() && CLUSTER_SIZES.contains(&size) {
            durable.instances = Rows::new(size);
        }
        let instances = std::mem::replace(&mut durable.instances, Rows::new(0));
        *durable = Durable {
            instances,
            next_slot,
            truncated,
            fence,
            executed_by,
            has_reported,
            installed,
            membership,
        };
    }

    /// Returns whether this is the progress of `durable`.
    pub(crate) fn is_of(&self, durable: &Durable) -> bool {
        self.next_slot == durable.next_slot
            && self.truncated == durable.truncated
            && self.fence == durable.fence
            && self.executed_by == durable.executed_by
            && self.has_reported == durable.has_reported
            && self.installed == durable.installed
            && self.membership == durable.membership
    }
}

/// Which proposals may leave before the changes of their step are stored. This follows from the
/// last entry with progress that is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EarlyProposals {
    reserved: u64,
    /// The prefixes that a leader no longer looks up for a proposal. They must be stored, so that a crash
    /// does not undo their execution.
    known: [Dependencies; 3],
}

impl EarlyProposals {
    /// Returns what a stored entry permits. `None` if an earlier entry still determines it.
    pub fn after(entry: &JournalEntry) -> Option<Self> {
        let LogProgress { reserved, truncated, fence, installed, .. } = entry.progress.as_ref()?;
        Some(Self { reserved: *reserved, known: [*truncated, *fence, *installed] })
    }

    /// Returns whether a message may leave early. `durable` is the state after its step.
    pub fn permit(&self, message: &Message, durable: &Durable) -> bool {
        let Message::PreAccept(proposal) = message else { return false };
        let Durable { truncated, fence, installed, .. } = durable;
        proposal.instance.slot < self.reserved && self.known == [*truncated, *fence, *installed]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terms::attributes::Attributes;
    use crate::terms::command::Payload;
    use crate::terms::id::{Ballot, ReplicaId};
    use crate::terms::message::PreAccept;

    const RESERVED_SLOTS: u64 = Threshold::ReservedSlots.default_value();

    fn proposal(slot: u64) -> Message {
        Message::PreAccept(PreAccept {
            instance: InstanceId::new(ReplicaId(0), slot),
            ballot: Ballot::initial(ReplicaId(0)),
            payload: Payload::Noop,
            attributes: Attributes::NONE,
        })
    }

    #[test]
    fn proposals_leave_early_in_reserved_slots_after_stored_truncations() {
        let mut durable = Durable { next_slot: 5, ..Durable::new(3) };
        let entry = |progress| JournalEntry { progress: Some(progress), ..JournalEntry::default() };
        let early = EarlyProposals::after(&entry(LogProgress::of(&durable))).expect("progress");
        assert!(early.permit(&proposal(4 + RESERVED_SLOTS), &durable));
        assert!(!early.permit(&proposal(5 + RESERVED_SLOTS), &durable));
        let last = EarlyProposals::after(&entry(LogProgress::at_end(&durable))).expect("progress");
        assert!(!last.permit(&proposal(5), &durable));

        durable.truncated.add(InstanceId::new(ReplicaId(1), 7));
        assert!(!early.permit(&proposal(5), &durable));
        let stored = EarlyProposals::after(&entry(LogProgress::of(&durable))).expect("progress");
        assert!(stored.permit(&proposal(5), &durable));
    }
}
