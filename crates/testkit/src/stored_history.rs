//! Stores the changes of a replica on a faulty disk, and remembers the states that the files may have.

use crate::faulty_disk::{FaultyDisk, ID, Image};
use crate::small_cluster::{SmallCluster, stored_parts};
use epaxos_protocol::replica::{Options, StoredState};
use epaxos_protocol::store::kv::Store;
use epaxos_server::storage::error::StorageError;
use epaxos_server::storage::replica_storage::{ReplicaStorage, StorageChanges};
use fastrand::Rng;

/// A replica, and its state after each change that it has tried to store.
pub struct StoredHistory {
    pub cluster: SmallCluster,
    pub states: Vec<StoredState<Store>>,
    pub options: Options,
}

impl StoredHistory {
    pub fn new(seed: u64) -> Self {
        let cluster = SmallCluster::new(seed);
        let options = Options { id: ID, ..cluster.options.clone() };
        Self { cluster, states: vec![StoredState::new(ID, 3)], options }
    }

    /// Stores the next changes of the replica.
    pub fn write(&mut self, storage: &mut ReplicaStorage) -> Result<(), StorageError> {
        for _ in 0..self.cluster.rng.usize(1..4) {
            self.cluster.work();
        }
        let entry = self.cluster.replicas.take_journal_entry(ID);
        let mut state = self.states.last().expect("the first state is empty").clone();
        state.apply(entry.clone(), &self.options).expect("a correct journal");
        self.states.push(state);
        storage.write(&StorageChanges { entries: vec![entry], ..StorageChanges::default() })
    }

    pub fn checkpoint(&self, storage: &mut ReplicaStorage) -> Result<(), StorageError> {
        let new = storage.begin_checkpoint()?.write(&self.options, || false);
        let checkpoint = Some(new.map_err(|cause| storage.error(cause))?);
        storage.write(&StorageChanges { checkpoint, ..StorageChanges::default() })
    }

    /// Stores changes until the disk fails, or for `writes` writes. Returns the number of confirmed
    /// changes. The process is killed then.
    pub fn store(&mut self, disk: &FaultyDisk, writes: u32) -> usize {
        let mut confirmed = self.states.len() - 1;
        let Ok(mut storage) = disk.open() else { return confirmed };
        for _ in 0..writes {
            if self.cluster.rng.u8(0..10) == 0 {
                let file = self.cluster.rng.usize(..4);
                let copy: Vec<_> =
                    disk.state().current[file].iter().copied().take(30_000).collect();
                self.cluster.put(ID, "copy", &copy);
            }
            if self.write(&mut storage).is_err() {
                break;
            }
            confirmed += 1;
            if self.cluster.rng.u8(0..8) == 0 && self.checkpoint(&mut storage).is_err() {
                break;
            }
        }
        kill(disk, storage);
        confirmed
    }

    /// Returns the number of changes in the files. `Err` if they are refused.
    pub fn changes_in(&self, image: Image) -> Result<usize, StorageError> {
        let stored = FaultyDisk::new(image).open()?.load(&self.options)?;
        let mut states = self.states.iter();
        let found = states.rposition(|state| stored_parts(state) == stored_parts(&stored));
        Ok(found.expect("the replica never had the state in its files"))
    }
}

/// Ends the process that has opened the storage, without another write.
pub fn kill(disk: &FaultyDisk, storage: ReplicaStorage) {
    let remaining = std::mem::take(&mut disk.state().remaining);
    drop(storage);
    disk.state().remaining = remaining;
}

/// Lets one kind of fault happen within about `operations` operations.
pub fn plan_fault(disk: &FaultyDisk, operations: u32, rng: &mut Rng) {
    let state = &mut *disk.state();
    let used: usize = state.current.iter().map(Vec::len).sum();
    match rng.u8(0..8) {
        0 => state.capacity = used + rng.usize(..operations as usize * 3000),
        1 | 2 => state.good_syncs = Some(rng.u32(..operations / 3)),
        _ => state.remaining = rng.u32(..operations),
    }
}
