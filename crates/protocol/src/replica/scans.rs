//! [Scans](Command::is_scan): their dependencies, and what a host needs to know to propose a sweep.
//!
//! A scan depends on the last write of each row in the log, on all truncated instances, and on the fence. All scans
//! write a hidden key of the conflict index, and a write depends on the instances under that key. Writes thus need no
//! index entry for scans, and cost nothing more while nobody lists.

use crate::replica::Replica;
use crate::store::kv::Store;
use crate::terms::attributes::Dependencies;
use crate::terms::command::{Command, StateMachine};
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::instance::Instance;

impl<M: StateMachine> Replica<M> {
    /// Returns the last write or scan of each row, on which the new scan `id` depends. They come from the log, so
    /// that a write needs no entry for scans in the index. Each truncated instance counts as a write.
    pub(super) fn known_writes(&self, id: InstanceId) -> Dependencies {
        let mut found = self.durable.truncated;
        let counts = |(_, known): &(u64, &Instance)| {
            let initial = known.initial.iter().map(|initial| &initial.payload);
            known.payload.iter().chain(initial).any(self.rules.precedes_scan)
        };
        // The leader knows its own row best.
        let rows = ReplicaId::all(self.options.quorums.replicas());
        for row in rows.filter(|row| *row != id.replica || *row == self.id()) {
            if let Some((slot, _)) = self.durable.instances.row(row).rfind(counts) {
                found.add(InstanceId::new(row, slot));
            }
        }
        found
    }

    /// Returns the number of keys with a record of named writes that no sweep has marked.
    pub(crate) fn unmarked_records(&self) -> usize {
        self.store.requests.remembered().unmarked()
    }

    /// Returns whether an executed sweep has work left. Only a replica in
    /// [server mode](crate::replica::Options::is_in_server_mode) leaves any. Until then, the sizes and the generation of
    /// its records may be earlier ones.
    #[doc(hidden)]
    pub fn is_sweeping(&self) -> bool {
        self.store.requests.remembered().is_sweeping()
    }

    /// Does a bounded part of that work. This changes no output.
    pub(crate) fn continue_sweep(&mut self) {
        self.store.continue_sweep();
    }

    /// Returns whether a command arrived here and is not executed.
    #[doc(hidden)]
    pub fn is_open(&self, command: &Command) -> bool {
        self.store.requests.is_open(command)
    }
}

/// The records of named writes.
#[doc(hidden)]
impl Replica<Store> {
    /// Returns the approximate memory of all records beyond that of as many short ones, in bytes.
    pub fn long_record_bytes(&self) -> u64 {
        self.store.requests.remembered().excess()
    }

    /// Returns the number that the next [compaction](crate::terms::command::Sweep::Compaction) must name. Each one changes it, and it is
    /// 0 if the next one would drop nothing.
    pub fn record_generation(&self) -> u64 {
        self.store.requests.remembered().generation()
    }

    /// Returns a number up to `limit` under which the client of a write could send it as a new one.
    pub fn next_number(&self, command: &Command, limit: u64) -> Option<u64> {
        self.store.requests.remembered().next_number(command, limit)
    }
}
