//! The storage of a replica returns the state that the replica had, whenever its folder is opened.

use std::fs;

use epaxos_protocol::replica::{Options, Replica, StoredState};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::replica::storage_thread::StorageThread;
use epaxos_server::storage::identity::StorageIdentity;
use epaxos_server::storage::replica_storage::{ReplicaStorage, StorageChanges, replica_folder};
use tempfile::TempDir;

use epaxos_testkit::small_cluster::{SmallCluster, stored_parts};

/// Stores the changes of a replica, and sometimes reopens the folder or makes a checkpoint.
#[test]
fn a_folder_contains_the_state_of_its_replica() {
    let (folder, id) = (TempDir::new().expect("a folder"), ReplicaId(1));
    let mut cluster = SmallCluster::new(1);
    let identity = StorageIdentity { replica: id, replicas: 3, incarnation: 7 };
    let mut storage = ReplicaStorage::open(folder.path(), identity).expect("a new folder");
    let (mut checkpoints, mut reopened) = (0, 0);
    let peers = vec![(ReplicaId(0), 8), (ReplicaId(2), 9)];
    let changes = StorageChanges { peers: Some(peers.clone()), ..StorageChanges::default() };
    storage.write(&changes).expect("the disk has space");
    for _ in 0..600 {
        for _ in 0..cluster.rng.usize(1..4) {
            cluster.work();
        }
        store_entry(&mut cluster, &mut storage);
        match cluster.rng.u8(0..20) {
            0 => {
                drop(storage);
                let other = StorageIdentity { incarnation: 1, ..identity };
                storage = ReplicaStorage::open(folder.path(), other).expect("a valid folder");
                assert_eq!(storage.identity(), identity, "the folder keeps its incarnation");
                assert_eq!(storage.peers().expect("valid"), peers);
                reopened += 1;
            }
            1 => {
                let source = storage.begin_checkpoint().expect("a valid folder");
                // The replica continues in the meantime.
                for _ in 0..cluster.rng.usize(..4) {
                    cluster.work();
                    store_entry(&mut cluster, &mut storage);
                }
                let new = source.write(&cluster.options, || false).expect("a valid state");
                let changes = StorageChanges { checkpoint: Some(new), ..StorageChanges::default() };
                storage.write(&changes).expect("the disk has space");
                checkpoints += 1;
            }
            _ => continue,
        }
        check_state(&cluster, &storage);
    }
    assert!(checkpoints > 10 && reopened > 10, "{checkpoints} checkpoints, {reopened} times open");
    let truncated = cluster.replicas.host(id).durable().truncated;
    assert!(truncated.prefix(id) > 100, "the log is long enough to be truncated");
}

/// A copy of the state saves the time to load it from the files.
#[test]
fn a_checkpoint_from_a_copy_equals_one_from_the_files() {
    let folders = [(); 2].map(|()| TempDir::new().expect("a folder"));
    let id = ReplicaId(1);
    let identity = StorageIdentity { replica: id, replicas: 3, incarnation: 7 };
    let open = |folder: &TempDir| ReplicaStorage::open(folder.path(), identity);
    let mut storages = folders.each_ref().map(|folder| open(folder).expect("a new folder"));
    let mut cluster = SmallCluster::with_max_lag(2, 10);
    for round in 0..300_usize {
        // The replica installs snapshots, too.
        cluster.cut_off = (30..60).contains(&(round % 100)).then_some(id);
        cluster.work();
        if round % 10 == 9 {
            cluster.wait();
        }
        let entries = vec![cluster.replicas.take_journal_entry(id)];
        let changes = StorageChanges { entries, ..StorageChanges::default() };
        for storage in &mut storages {
            storage.write(&changes).expect("space");
        }
        if cluster.rng.u8(0..6) > 0 {
            continue;
        }
        let replica = cluster.replicas.host(id).replica().expect("it is up");
        let copy = Box::new(replica.copy_journaled().expect("the replica has a journal"));
        let [from_files, from_copy] =
            storages.each_mut().map(|storage| storage.begin_checkpoint().expect("a valid folder"));
        for (storage, source) in storages.iter_mut().zip([from_files, from_copy.with_copy(copy)]) {
            let new = source.write(&cluster.options, || false).expect("a valid state");
            let changes = StorageChanges { checkpoint: Some(new), ..StorageChanges::default() };
            storage.write(&changes).expect("space");
        }
        for name in ["checkpoint-0", "checkpoint-1"] {
            let read = |folder| fs::read(replica_folder(folder, id).join(name)).expect("a file");
            let [from_files, from_copy] = folders.each_ref().map(|folder| read(folder.path()));
            assert!(from_files == from_copy, "{name} differs in round {round}");
        }
        check_state(&cluster, &storages[1]);
    }
    let replica = cluster.replicas.host(id).replica().expect("it is up");
    assert!(replica.installed_snapshots() > 0);
}

/// The state for a checkpoint comes between two entries.
#[test]
fn the_storage_thread_stores_changes_in_order() {
    let (folder, id) = (TempDir::new().expect("a folder"), ReplicaId(1));
    let mut cluster = SmallCluster::new(3);
    let identity = StorageIdentity { replica: id, replicas: 3, incarnation: 7 };
    let storage = ReplicaStorage::open(folder.path(), identity).expect("a new folder");
    let options = Options { id, ..cluster.options.clone() };
    let mut thread = StorageThread::start(storage, options).expect("a thread");
    let (mut rounds, mut bytes, mut is_shorter) = (0, 0, false);
    while rounds < 600 || !is_shorter {
        cluster.work();
        let entry = cluster.replicas.take_journal_entry(id);
        thread.append(entry);
        if rounds % 50 == 0 {
            // Otherwise one write could add more to the journal than the checkpoint removes.
            while futures::executor::block_on(thread.stored()).expect("a write") <= rounds {}
        }
        if rounds == 300 {
            let replica = cluster.replicas.host(id).replica().expect("it is up");
            thread.begin_checkpoint(replica.copy_journaled().map(Box::new));
        }
        // The journal becomes shorter only at the end of the checkpoint.
        let before = std::mem::replace(&mut bytes, thread.stats().journal_bytes);
        is_shorter |= bytes < before;
        rounds += 1;
        assert!(rounds < 100_000, "the checkpoint does not end");
    }
    drop(thread);
    let storage = ReplicaStorage::open(folder.path(), identity).expect("a valid folder");
    assert!(storage.checkpoint_bytes() > 0, "the checkpoint is missing");
    check_state(&cluster, &storage);
}

/// R1 misses more commands than the others retain for it.
#[test]
fn a_folder_contains_an_installed_snapshot() {
    let folder = TempDir::new().expect("a folder");
    let mut cluster = SmallCluster::with_max_lag(1, 10);
    let id = ReplicaId(1);
    let identity = StorageIdentity { replica: id, replicas: 3, incarnation: 7 };
    let mut storage = ReplicaStorage::open(folder.path(), identity).expect("a new folder");
    for round in 0..90 {
        cluster.cut_off = (30..60).contains(&round).then_some(id);
        cluster.work();
        if round % 10 == 9 {
            cluster.wait();
        }
        store_entry(&mut cluster, &mut storage);
        check_state(&cluster, &storage);
    }
    let snapshots = cluster.replicas.host(id).replica().map(Replica::installed_snapshots);
    assert_eq!(snapshots, Some(1));
}

/// Writes the changes of the replica since the last call.
fn store_entry(cluster: &mut SmallCluster, storage: &mut ReplicaStorage) {
    let entries = vec![cluster.replicas.take_journal_entry(storage.identity().replica)];
    storage.write(&StorageChanges { entries, ..StorageChanges::default() }).expect("space");
}

/// Compares the state in a folder with that of its replica.
fn check_state(cluster: &SmallCluster, storage: &ReplicaStorage) {
    let stored = storage.load(&cluster.options).expect("a valid folder");
    let host = cluster.replicas.host(storage.identity().replica);
    let store = host.durable_store().expect("the replica is up");
    let expected = StoredState { durable: host.durable().clone(), store, reserved: 0 };
    assert_eq!(stored_parts(&stored), stored_parts(&expected));
}
