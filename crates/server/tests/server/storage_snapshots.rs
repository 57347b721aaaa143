//! A large store on its way to the disk and back: it needs little memory, and survives every crash.

use epaxos_protocol::replica::{Options, StoredState};
use epaxos_protocol::state::journal::JournalEntry;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Key, Value};
use epaxos_server::storage::format::to_entry;
use epaxos_server::storage::journal::Journal;
use epaxos_server::storage::record_file::RecordFile;
use epaxos_server::storage::replica_storage::{ReplicaStorage, StorageChanges};
use fastrand::Rng;
use prost::Message;
use tempfile::TempDir;

use epaxos_testkit::faulty_disk::{FaultyDisk, ID, Image, identity};
use epaxos_testkit::small_cluster::{SmallCluster, stored_parts};
use epaxos_testkit::stored_history::{StoredHistory, kill};

const VALUE_BYTES: usize = 64 << 10;

/// Returns the history of a replica that has just installed a snapshot, the entries before, and the entry
/// of the installation. The snapshot has `values` further values.
fn installation(values: usize) -> (StoredHistory, Vec<JournalEntry>, JournalEntry) {
    let mut cluster = SmallCluster::with_max_lag(1, 10);
    let options = Options { id: ID, ..cluster.options.clone() };
    let (mut state, mut earlier) = (StoredState::<Store>::new(ID, 3), Vec::new());
    for round in 0..90 {
        cluster.cut_off = (30..60).contains(&round).then_some(ID);
        cluster.work();
        if round % 10 == 9 {
            cluster.wait();
        }
        let mut entry = cluster.replicas.take_journal_entry(ID);
        if let Some(contents) = &mut entry.installed {
            let key = |index| Key::from(format!("large-{index:04}"));
            let value = || Value::from(vec![7; VALUE_BYTES]);
            contents.values.extend((0..values).map(|index| (key(index), value())));
            let mut states = vec![state.clone(), state];
            states[1].apply(entry.clone(), &options).unwrap();
            return (StoredHistory { cluster, states, options }, earlier, entry);
        }
        state.apply(entry.clone(), &options).unwrap();
        earlier.push(entry);
    }
    panic!("the replica installs no snapshot");
}

fn changes(entries: &[JournalEntry]) -> StorageChanges {
    StorageChanges { entries: entries.to_vec(), ..StorageChanges::default() }
}

#[test]
#[ignore = "long"]
fn long_an_installation_survives_a_crash_at_every_write() {
    let (history, earlier, entry) = installation(40);
    let (install, mut rng) = (changes(&[entry]), Rng::with_seed(1));
    for operations in 0.. {
        let disk = FaultyDisk::new(Image::default());
        let mut storage = disk.open().unwrap();
        storage.write(&changes(&earlier)).unwrap();
        disk.state().remaining = operations;
        let is_confirmed = storage.write(&install).is_ok();
        let is_complete = is_confirmed && history.checkpoint(&mut storage).is_ok();
        kill(&disk, storage);
        let image = disk.after_power_failure(&mut rng);
        let found = history.changes_in(image.clone()).unwrap();
        assert!(found >= usize::from(is_confirmed), "after {operations}");

        // The parts of an interrupted installation are no part of the next one, or of a checkpoint.
        let mut storage = FaultyDisk::new(image).open().unwrap();
        let expected = if operations % 2 == 0 {
            storage.write(&install).unwrap();
            1
        } else {
            history.checkpoint(&mut storage).unwrap();
            found
        };
        let stored = storage.load(&history.options).unwrap();
        assert!(stored_parts(&stored) == stored_parts(&history.states[expected]), "{operations}");
        if is_complete {
            return assert!(operations > 25, "the installation has only {operations} operations");
        }
    }
}

#[test]
fn an_installation_outlasts_a_checkpoint_that_began_before_it() {
    let (mut history, earlier, entry) = installation(1);
    let disk = FaultyDisk::new(Image::default());
    let mut storage = disk.open().unwrap();
    let (first, last) = earlier.split_at(20);
    storage.write(&changes(first)).unwrap();
    let source = storage.begin_checkpoint().unwrap();
    storage.write(&changes(&[last, &[entry]].concat())).unwrap();
    let checkpoint = Some(source.write(&history.options, || false).unwrap());
    storage.write(&StorageChanges { checkpoint, ..StorageChanges::default() }).unwrap();
    // The journal continues in its other file, and the first of these checkpoints never ends.
    drop(storage.begin_checkpoint().unwrap());
    for _ in 0..3 {
        history.write(&mut storage).unwrap();
        let image = disk.state().current.clone();
        assert_eq!(history.changes_in(image).unwrap(), history.states.len() - 1);
        history.checkpoint(&mut storage).unwrap();
    }
}

/// Earlier programs wrote an installation as one entry of an ordinary record.
#[test]
fn an_installation_in_one_record_replaces_the_checkpoint() {
    let (history, earlier, entry) = installation(1);
    let disk = FaultyDisk::new(Image::default());
    let mut storage = disk.open().unwrap();
    storage.write(&changes(&earlier)).unwrap();
    history.checkpoint(&mut storage).unwrap();
    drop(storage);
    let file =
        |index| RecordFile::new(disk.media()[usize::from(index)].clone()).placed(identity(), index);
    let mut journal = Journal::read(&[file(0_u8), file(1)]).unwrap();
    let mut record = Vec::new();
    prost::encoding::message::encode(1, &to_entry(&entry), &mut record);
    journal.append(Message::decode(record.as_slice()).unwrap()).unwrap();
    drop(journal);
    assert_eq!(history.changes_in(disk.state().current.clone()).unwrap(), 1);
    history.checkpoint(&mut disk.open().unwrap()).unwrap();
    assert_eq!(history.changes_in(disk.state().current.clone()).unwrap(), 1);
}

#[test]
fn a_large_store_is_never_in_memory_twice() {
    let (mut history, _, entry) = installation(512);
    let store = 512 * VALUE_BYTES as u64;
    let peak = |work: &mut dyn FnMut()| allocation_counter::measure(work).bytes_max;
    let (folder, install) = (TempDir::new().unwrap(), changes(&[entry]));
    let open = || ReplicaStorage::open(folder.path(), identity()).unwrap();
    let mut storage = open();
    storage.write(&install).unwrap();
    history.checkpoint(&mut storage).unwrap();

    let bytes = peak(&mut || storage.write(&install).unwrap());
    assert!(bytes < store / 4, "the installation takes {bytes} bytes");
    drop(storage);
    let bytes = peak(&mut || drop(open().load(&history.options).unwrap()));
    assert!(bytes < store + store / 4, "the restart takes {bytes} bytes");
    let mut storage = open();
    for base in ["an installation", "a checkpoint"] {
        history.write(&mut storage).unwrap();
        let bytes = peak(&mut || history.checkpoint(&mut storage).unwrap());
        assert!(bytes < store / 4, "the checkpoint after {base} takes {bytes} bytes");
    }
    let stored = storage.load(&history.options).unwrap();
    assert!(stored_parts(&stored) == stored_parts(history.states.last().unwrap()));
}
