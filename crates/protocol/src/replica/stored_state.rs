//! The state of a replica that a host rebuilds from its journal.

use crate::replica::{DurableStore, Options};
use crate::state::durable::Durable;
use crate::state::journal::{ChangedInstance, JournalEntry, LogProgress, StoredContents};
use crate::state::validity::ClusterRange;
use crate::terms::command::StateMachine;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::instance::Phase;

/// The state of a replica, rebuilt from its journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredState<M> {
    /// The log and what belongs to it.
    pub durable: Durable,
    /// The key-value store, with the outcomes of client requests.
    pub store: DurableStore<M>,
    /// See [`LogProgress::reserved`].
    pub reserved: u64,
}

/// Why an entry does not fit the state before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JournalError {
    /// An executed instance has no commands in the journal.
    #[error("the journal executes {0}, but does not contain its commands")]
    Unknown(InstanceId),
    /// An instance belongs to a replica that the cluster does not have.
    #[error("the journal contains {0}, which is not in this cluster")]
    Row(InstanceId),
    /// A snapshot is invalid: a record of writes is, or the progress is missing.
    #[error("the journal contains an invalid snapshot")]
    Snapshot,
    /// A truncated instance is missing, or is not executed.
    #[error("the journal truncates {0}, which is not executed")]
    Truncated(InstanceId),
    /// An epoch does not follow the one before it.
    #[error("the journal starts epoch {0}, which is not the next one")]
    Epoch(u64),
}

impl<M: StateMachine + Default> StoredState<M> {
    /// Returns the state of a new replica.
    pub fn new(id: ReplicaId, replicas: usize) -> Self {
        let store = DurableStore::new(id, M::default());
        Self { durable: Durable::new(replicas), store, reserved: 0 }
    }

    /// Treats the reserved slots as used, since the replica `id` may have proposed commands there and
    /// forgotten them. Its next commands depend on them: acceptors leave this to the leader.
    pub(crate) fn use_reserved_slots(&mut self, id: ReplicaId) {
        if let Some(last) = self.reserved.checked_sub(1)
            && last >= self.durable.next_slot
        {
            self.durable.next_slot = self.reserved;
            self.durable.fence.add(InstanceId::new(id, last));
        }
    }

    /// Applies the next entry of the journal. `options` are those of the replica.
    pub fn apply(&mut self, entry: JournalEntry, options: &Options) -> Result<(), JournalError> {
        entry.earlier.into_iter().try_for_each(|earlier| self.apply(earlier, options))?;
        let is_installation = entry.installed.is_some();
        if let Some(installed) = entry.installed {
            let progress = entry.progress.as_ref().ok_or(JournalError::Snapshot)?;
            self.install(*installed, progress, options.id)?;
        } else if let Some(progress) = &entry.progress {
            self.follow_epoch(progress, options)?;
        }
        let Self { durable, store, reserved } = self;
        if entry.empties_store {
            *store = DurableStore::new(options.id, M::default());
            let executed = durable.instances.values_mut().filter(|it| it.phase == Phase::Executed);
            executed.for_each(|instance| instance.phase = Phase::Committed);
        }
        for ChangedInstance { id, instance, .. } in entry.instances {
            if id.replica.index() >= durable.instances.rows() {
                return Err(JournalError::Row(id));
            }
            durable.instances.insert(id, instance);
        }
        for id in entry.executed {
            let known = id.replica.index() < durable.instances.rows();
            let instance = known.then(|| durable.instances.get_mut(id)).flatten();
            let instance = instance.filter(|instance| instance.phase.is_committed());
            let instance = instance.ok_or(JournalError::Unknown(id))?;
            instance.phase = Phase::Executed;
            let payload = instance.payload.as_ref().ok_or(JournalError::Unknown(id))?;
            store.execute(payload, options.rules, &options.thresholds);
        }
        if let Some(progress) = entry.progress {
            let before = durable.truncated;
            let truncated = progress.truncated;
            for row in ReplicaId::all(durable.instances.rows()) {
                let first = durable.instances.first(row).unwrap_or(truncated.prefix(row));
                // A snapshot does not contain the instances that its sender has truncated.
                let start = if is_installation { first } else { before.prefix(row) };
                for slot in start..truncated.prefix(row) {
                    let id = InstanceId::new(row, slot);
                    let removed = durable.instances.remove(id);
                    removed
                        .filter(|instance| instance.phase == Phase::Executed)
                        .ok_or(JournalError::Truncated(id))?;
                }
            }
            *reserved = progress.reserved;
            progress.store_in(durable);
        }
        Ok(())
    }

    /// Empties the log if an entry with this progress begins an epoch.
    fn follow_epoch(
        &mut self,
        progress: &LogProgress,
        options: &Options,
    ) -> Result<(), JournalError> {
        let (own, valid) = (self.durable.membership(), ClusterRange(self.durable.instances.rows()));
        let epoch = progress.membership.as_ref().and_then(|it| it.epoch.as_ref());
        let Some(epoch) = epoch.filter(|epoch| epoch.number != own.number()) else { return Ok(()) };
        if !valid.successor(own, epoch) {
            return Err(JournalError::Epoch(epoch.number));
        }
        self.durable = Durable { truncated: epoch.base(), ..Durable::new(epoch.members.len()) };
        self.store.begin_epoch(&epoch.base(), options.rules);
        Ok(())
    }

    /// Replaces the state by the store of a snapshot and an empty log.
    fn install(
        &mut self,
        contents: StoredContents,
        progress: &LogProgress,
        id: ReplicaId,
    ) -> Result<(), JournalError> {
        self.store = DurableStore::from_contents(id, contents).ok_or(JournalError::Snapshot)?;
        self.durable = Durable::new(self.durable.instances.rows());
        progress.clone().store_in(&mut self.durable);
        for row in ReplicaId::all(self.durable.instances.rows()) {
            self.durable.instances.remove_before(row, progress.truncated.prefix(row));
        }
        Ok(())
    }
}
