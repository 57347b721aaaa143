//! Rebuilds the state of a replica from its files: in memory, or as a new checkpoint.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use crate::net::formats::stored::decode_commands;
use crate::storage::checkpoint::{self, ValueFilter};
use crate::storage::contents::from_values;
use crate::storage::error::StorageCause;
use crate::storage::format::{from_entry, from_progress};
use crate::storage::installation;
use crate::storage::invalid_part::InvalidPart;
use crate::storage::journal::JournalPart;
use crate::storage::record_file::RecordFile;
use crate::storage::v1;
use epaxos_protocol::replica::{Options, StoredState};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Key, Value};
use epaxos_protocol::terms::epoch::Membership;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::Quorums;

/// The files that contain a state.
#[derive(Debug)]
pub(crate) struct StateFiles {
    pub replica: ReplicaId,
    /// The size of the cluster until the state names its members.
    pub replicas: usize,
    pub base: StateBase,
    /// The journal since the checkpoint.
    pub journal: JournalPart,
}

/// The latest complete state in the files.
#[derive(Debug)]
pub(crate) enum StateBase {
    /// The state of a new replica.
    Empty,
    /// The valid checkpoint, and the number of its parts.
    Checkpoint(RecordFile, u64),
    /// The installation of a snapshot, in these records of the journal.
    Installation(Range<u64>),
}

impl StateFiles {
    /// Loads the state.
    pub(crate) fn load(&self, options: &Options) -> Result<StoredState<Store>, StorageCause> {
        self.rebuild(options, &|_| Ok(()))
    }

    /// Returns what the state says about the members, without the time and the memory to load it.
    pub(crate) fn membership(&self) -> Result<Option<Arc<Membership>>, StorageCause> {
        let mut last = None;
        let mut note = |progress: Option<v1::LogProgress>| {
            last = progress.or(last.take());
            Ok(())
        };
        match &self.base {
            StateBase::Empty => {}
            StateBase::Checkpoint(file, _) => {
                checkpoint::for_each_part(file, 1, |part| note(part.progress))?;
            }
            StateBase::Installation(records) => {
                let first = self.journal.within(records.start..records.start.saturating_add(1));
                installation::for_each_part(&first, |part| note(part.progress))?;
            }
        }
        self.for_each_later(|record| {
            record.entries.into_iter().try_for_each(|it| note(it.progress))
        })?;
        Ok(last.as_ref().map(from_progress).transpose()?.and_then(|it| it.membership))
    }

    /// Passes each record after the base to `visit`, in order.
    fn for_each_later(
        &self,
        visit: impl FnMut(v1::JournalRecord) -> Result<(), StorageCause>,
    ) -> Result<(), StorageCause> {
        match &self.base {
            StateBase::Installation(records) => {
                self.journal.within(records.end..self.journal.end()).for_each(visit)
            }
            StateBase::Empty | StateBase::Checkpoint(..) => self.journal.for_each(visit),
        }
    }

    /// Writes the state as a checkpoint, and returns the number of its parts. Of the values, only those
    /// written since the base or named by a transaction are in memory.
    /// Stops with an error if `is_cancelled` returns true.
    pub(crate) fn write_checkpoint(
        &self,
        target: &RecordFile,
        options: &Options,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<u64, StorageCause> {
        let needed = self.keys_of_transactions(is_cancelled)?;
        let state = self.rebuild(options, &|values| {
            for (_, value) in values.iter_mut().filter(|(key, _)| !needed.contains(key)) {
                *value = Value::borrowed(&IN_BASE);
            }
            if is_cancelled() { Err(StorageCause::Cancelled) } else { Ok(()) }
        })?;
        checkpoint::write_with(target, &state, is_cancelled, |writer| {
            let mut rest = state.store.machine().iter().peekable();
            let mut add = |key: &Key, value: &Value| {
                if is_in_base(value) {
                    return Err(InvalidPart("the order of the keys").into());
                }
                writer.add_value(key, value)
            };
            self.for_each_base_value(|base_key, base_value| {
                while let Some((key, value)) = rest.next_if(|(key, _)| *key <= base_key) {
                    add(
                        key,
                        if key == base_key && is_in_base(value) { base_value } else { value },
                    )?;
                }
                Ok(())
            })?;
            rest.try_for_each(|(key, value)| add(key, value))
        })
    }

    /// Returns the keys of all transactions that the journal may execute. Their effects and their remembered
    /// results depend on the true values.
    fn keys_of_transactions(
        &self,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<BTreeSet<Key>, StorageCause> {
        let mut keys = BTreeSet::new();
        let mut add = |instances: &[v1::Instance]| {
            // The rebuild reports invalid commands.
            let payloads = instances.iter().filter_map(|instance| instance.payload.as_ref());
            for commands in payloads.filter_map(|payload| decode_commands(&payload.commands)) {
                let transactions = commands.iter().filter(|it| it.operation.ties_keys());
                let accesses = transactions.flat_map(|it| it.operation.accesses());
                keys.extend(accesses.map(|(key, _)| key.clone()));
            }
            if is_cancelled() { Err(StorageCause::Cancelled) } else { Ok(()) }
        };
        if let StateBase::Checkpoint(file, parts) = &self.base {
            checkpoint::for_each_part(file, *parts, |part| add(&part.instances))?;
        }
        self.journal.for_each(|record| {
            record.entries.iter().chain(&record.part).try_for_each(|entry| add(&entry.instances))
        })?;
        Ok(keys)
    }

    /// Applies the journal to the base. `filter` receives the values of each part of the base, and no
    /// values for each later record.
    fn rebuild(
        &self,
        options: &Options,
        filter: &ValueFilter,
    ) -> Result<StoredState<Store>, StorageCause> {
        let options =
            &Options { id: self.replica, quorums: Quorums::new(self.replicas), ..options.clone() };
        let mut state = StoredState::new(options.id, options.quorums.replicas());
        match &self.base {
            StateBase::Empty => {}
            StateBase::Checkpoint(file, parts) => {
                state = checkpoint::read(file, *parts, options, filter)?;
            }
            StateBase::Installation(records) => {
                let entry = installation::read(&self.journal.within(records.clone()), filter)?;
                state.apply(entry, options)?;
            }
        }
        self.for_each_later(|record| {
            filter(&mut [])?;
            for entry in record.entries {
                let entry = from_entry(entry, &state.durable)?;
                state.apply(entry, options)?;
            }
            Ok(())
        })?;
        let StoredState { durable, store, reserved } = &state;
        let checked = durable.check(options.id, Some(store.executed()), *reserved);
        let replica = options.id;
        checked
            .map_err(|invalid| StorageCause::State { replica, violation: invalid.to_string() })?;
        Ok(state)
    }

    /// Passes the keys and values of the base to `visit`, in key order.
    fn for_each_base_value(
        &self,
        mut visit: impl FnMut(&Key, &Value) -> Result<(), StorageCause>,
    ) -> Result<(), StorageCause> {
        let mut visit_all = |values: &[Vec<u8>]| {
            from_values(values)?.iter().try_for_each(|(key, value)| visit(key, value))
        };
        match &self.base {
            StateBase::Empty => Ok(()),
            StateBase::Checkpoint(file, parts) => {
                checkpoint::for_each_part(file, *parts, |part| visit_all(&part.values))
            }
            StateBase::Installation(records) => {
                installation::for_each_part(&self.journal.within(records.clone()), |part| {
                    visit_all(&part.installed.unwrap_or_default().values)
                })
            }
        }
    }
}

/// Stands for a value of the base. Its address tells it from the values of clients.
static IN_BASE: [u8; 1] = [0];

fn is_in_base(value: &Value) -> bool {
    value.as_ptr() == IN_BASE.as_ptr()
}
