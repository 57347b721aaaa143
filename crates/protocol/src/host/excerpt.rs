//! A part of the state of a large replica, for observers. Its cost does not depend on the size of the
//! replica. No replica can continue from it.

use crate::host::Restartable;
use crate::host::step::{Excerpt, ShownState};
use crate::replica::{Budget, DurableStore, Options, Replica};
use crate::state::snapshot::InstalledState;
use crate::store::kv::Store;
use crate::terms::attributes::Dependencies;
use crate::terms::command::{Key, Value};
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::instance::Instance;

#[doc(hidden)]
impl Restartable<Store> {
    /// Returns whether a copy of the replica takes at most about `bytes`. Reads no more than that.
    pub fn fits_in(&self, bytes: u64) -> bool {
        let budget = &mut Budget(bytes);
        self.durable().instances.iter().all(|(_, instance)| budget.take_instance(instance))
            && self.store().is_none_or(|store| store.fits_in(budget))
            && self.participant().is_none_or(|up| up.volatile_fits_in(budget))
    }

    /// Returns a part of the replica, with about `bytes` each of its store and of its log.
    pub fn excerpt(&self, bytes: u64) -> Excerpt {
        let (durable, replica) = (self.durable(), self.replica());
        let executed = self.store().map_or(0, DurableStore::executed);
        let mut state = InstalledState { executed, ..InstalledState::default() };
        if let Some(store) = self.store() {
            state.copy_values(store.machine().iter(), bytes);
        }
        let rows = durable.instances.rows();
        let executed = replica.map_or(durable.truncated, Replica::executed_prefixes);
        let row = |row| durable.instances.row(row);
        state.copy_log(row, rows, durable.instances.len(), &executed, bytes);
        state.truncated.merge(&durable.truncated);
        Excerpt {
            state,
            keeps_store: durable.keeps_store(),
            silent: replica.map(Replica::silent).unwrap_or_default(),
            missing: replica.and_then(Replica::missing).copied(),
            membership: durable.membership.clone(),
        }
    }

    /// Returns a replica without a past, which is up if this one is. It stands beside an [`Excerpt`].
    #[must_use]
    pub fn blank(&self) -> Self {
        let mut blank = Self::new(Options { journaled: false, ..self.options().clone() });
        if !self.is_up() {
            blank.crash();
        }
        blank
    }
}

impl ShownState {
    /// Returns the state of a replica that has skipped no steps, and has sent and holds no messages.
    pub fn of(host: Restartable<Store>) -> Self {
        Self { skipped: 0, host, sent: 0, held: Vec::new(), excerpt: None }
    }
}

impl InstalledState {
    /// Returns the number of keys in the store, including the omitted ones.
    pub fn keys(&self) -> u64 {
        self.omitted.keys.saturating_add(self.values.len() as u64)
    }

    /// Returns a part of this complete state, with about `bytes` each of the store and of the log.
    #[must_use]
    pub fn excerpt(&self, bytes: u64) -> Self {
        let mut part =
            Self { truncated: self.truncated, executed: self.executed, ..Self::default() };
        part.copy_values(self.values.iter().map(|(key, value)| (key, value)), bytes);
        let rows = self.instances.last().map_or(0, |(id, _)| id.replica.index() + 1);
        let row = |row: ReplicaId| {
            let start = self.instances.partition_point(|(id, _)| id.replica < row);
            let end = self.instances.partition_point(|(id, _)| id.replica <= row);
            self.instances[start..end].iter().map(|(id, instance)| (id.slot, instance))
        };
        // The trace shows `truncated`, so it must stay as it is.
        part.copy_log(row, rows, self.instances.len(), &self.truncated, bytes);
        part
    }

    fn copy_values<'a>(
        &mut self,
        values: impl ExactSizeIterator<Item = (&'a Key, &'a Value)>,
        bytes: u64,
    ) {
        let (all, mut budget) = (values.len(), Budget(bytes));
        for (key, value) in values {
            if !budget.take_value(key, value) {
                self.omitted.first_key = Some(key.clone());
                break;
            }
            self.values.push((key.clone(), value.clone()));
        }
        self.omitted.keys = (all - self.values.len()) as u64;
    }

    /// Copies the end of each row of a log with `all` instances. The omitted ones that are in `executed`
    /// count as truncated.
    fn copy_log<'a, Row: DoubleEndedIterator<Item = (u64, &'a Instance)>>(
        &mut self,
        row: impl Fn(ReplicaId) -> Row,
        rows: usize,
        all: usize,
        executed: &Dependencies,
        bytes: u64,
    ) {
        let mut omitted = Dependencies::NONE;
        for leader in ReplicaId::all(rows) {
            let (start, mut budget) = (self.instances.len(), Budget(bytes / rows as u64));
            for (slot, instance) in row(leader).rev() {
                let id = InstanceId::new(leader, slot);
                if !budget.take_instance(instance) {
                    omitted.add(id);
                    break;
                }
                self.instances.push((id, instance.clone()));
            }
            self.instances[start..].reverse();
        }
        self.truncated.merge(&omitted.intersection(executed));
        self.omitted.instances = (all - self.instances.len()) as u64;
    }
}
