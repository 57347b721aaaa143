//! Accidents of the files of a replica: a part is lost or replaced, or a value looks like records.

use std::fs;

use epaxos_server::storage::error::StorageCause;
use epaxos_server::storage::record_file::{FIRST_POSITION, RecordFile};
use epaxos_server::storage::replica_storage::{ReplicaStorage, replica_folder, replica_folders};
use tempfile::TempDir;

use epaxos_testkit::faulty_disk::{FaultyDisk, ID, Image, identity, in_version_2};
use epaxos_testkit::stored_history::{StoredHistory, kill};

const BLOCK: usize = 4096;

/// Stores twelve changes, with a checkpoint after the fifth. Returns the files after a crash, and after a
/// clean stop.
fn twelve_changes(history: &mut StoredHistory) -> [Image; 2] {
    let disk = FaultyDisk::new(Image::default());
    let mut storage = disk.open().unwrap();
    for count in 1..=12 {
        history.write(&mut storage).unwrap();
        if count == 5 {
            history.checkpoint(&mut storage).unwrap();
        }
    }
    let crashed = disk.state().current.clone();
    drop(storage);
    [crashed, disk.state().current.clone()]
}

/// Returns the files with each loss: one file ends at a block, or has one zeroed block, or only zeros from
/// a block on.
fn losses(image: &Image) -> impl Iterator<Item = (String, Image)> {
    let used = |file: usize| image[file].iter().rposition(|byte| *byte != 0).unwrap();
    let places =
        (0..4).flat_map(move |file| (0..=used(file)).step_by(BLOCK).map(move |at| (file, at)));
    places.flat_map(|(file, at)| {
        let [mut cut, mut hole, mut zeros] = [(); 3].map(|()| image.clone());
        cut[file].truncate(at);
        hole[file][at..at + BLOCK].fill(0);
        zeros[file][at..].fill(0);
        let kinds = [("cut", cut), ("hole", hole), ("zeros", zeros)];
        kinds.map(|(kind, image)| (format!("{kind} at {at} of file {file}"), image))
    })
}

#[test]
fn a_loss_is_detected_apart_from_the_last_write_before_a_crash() {
    let mut history = StoredHistory::new(1);
    let [crashed, stopped] = twelve_changes(&mut history);
    for (image, least) in [(crashed, 11), (stopped, 12)] {
        let mut lost = 0;
        for (loss, image) in losses(&image) {
            match history.changes_in(image) {
                Ok(found) => assert!(found >= least, "{loss}: {found} changes remain"),
                Err(error) => lost += usize::from(matches!(error.cause, StorageCause::Lost { .. })),
            }
        }
        assert!(lost >= 20, "only {lost} losses are reported as such");
    }
}

#[test]
fn one_file_from_an_earlier_time_is_detected_after_a_clean_stop() {
    let mut history = StoredHistory::new(2);
    let [_, earlier] = twelve_changes(&mut history);
    let disk = FaultyDisk::new(earlier.clone());
    let mut storage = disk.open().unwrap();
    for _ in 0..2 {
        history.write(&mut storage).unwrap();
        history.checkpoint(&mut storage).unwrap();
    }
    drop(storage);
    let outcomes = [0, 1, 2, 3].map(|file| {
        let mut mixed = disk.state().current.clone();
        mixed[file].clone_from(&earlier[file]);
        history.changes_in(mixed).ok()
    });
    // The checkpoint covers the first file of the journal, and the last file is the spare one.
    assert_eq!(outcomes, [Some(14), None, None, Some(14)]);
}

#[test]
fn a_record_is_valid_only_in_its_place() {
    let medium = FaultyDisk::new(Image::default()).media()[0].clone();
    let plain = RecordFile::new(medium.clone());
    let file = plain.placed(identity(), 1).of_generation(5);
    let at = file.first_position();
    let next = file.write(at, 9, b"body", file.alignment()).unwrap();
    assert_eq!(file.read(at).unwrap().unwrap().body, b"body");

    let mut copy = vec![0; BLOCK];
    medium.read(at, &mut copy).unwrap();
    medium.write(next, &copy).unwrap();
    assert_eq!(file.read(next).unwrap(), None, "another position");
    let (mut other_folder, mut other_replica) = (identity(), identity());
    (other_folder.incarnation, other_replica.replica.0) = (8, 2);
    let places =
        [(other_folder, 1, 5), (other_replica, 1, 5), (identity(), 0, 5), (identity(), 1, 6)];
    for (owner, number, generation) in places {
        assert_eq!(plain.placed(owner, number).of_generation(generation).read(at).unwrap(), None);
    }
}

/// Returns records of version 2 with the numbers from `first` on, and with bodies that are no changes.
fn records_from(first: u64) -> Vec<u8> {
    let disk = FaultyDisk::new(Image::default());
    let file = RecordFile::new(disk.media()[0].clone());
    (first..first + 200).fold(0, |at, number| file.write(at, number, b"value", 512).unwrap());
    disk.state().current[0].clone()
}

/// The journal uses a file again, and ends within the old value.
#[test]
fn a_value_that_looks_like_records_is_no_damage() {
    for shift in (0..512).step_by(16) {
        let (mut history, disk) = (StoredHistory::new(3), FaultyDisk::new(Image::default()));
        let mut storage = disk.open().unwrap();
        history.cluster.put(ID, "records", &[vec![0; shift], records_from(0)].concat());
        for _ in 0..2 {
            history.write(&mut storage).unwrap();
            history.checkpoint(&mut storage).unwrap();
        }
        kill(&disk, storage);
        assert_eq!(history.changes_in(disk.state().current.clone()).unwrap(), 2);
    }
}

#[test]
fn version_2_tells_an_old_value_from_the_records_behind_a_damaged_one() {
    let mut history = StoredHistory::new(4);
    let [_, stopped] = twelve_changes(&mut history);
    let (mut with_value, mut damaged) = (in_version_2(&stopped), in_version_2(&stopped));
    with_value[1].extend(records_from(10));
    assert_eq!(history.changes_in(with_value).unwrap(), 12);
    damaged[1][usize::try_from(FIRST_POSITION).unwrap() + 20] ^= 1;
    let error = history.changes_in(damaged).unwrap_err().cause.to_string();
    assert_eq!(error, "a record of the journal is invalid; the data is corrupt");
}

#[test]
fn a_record_whose_sync_has_failed_is_written_again() {
    let (mut history, disk) = (StoredHistory::new(5), FaultyDisk::new(Image::default()));
    let mut storage = disk.open().unwrap();
    history.write(&mut storage).unwrap();
    disk.state().good_syncs = Some(0);
    history.write(&mut storage).unwrap_err();
    drop(storage);
    let after_failure = || disk.after_power_failure(&mut fastrand::Rng::with_seed(0));
    assert_eq!(history.changes_in(after_failure()).unwrap(), 1, "only the cache has the record");
    kill(&disk, disk.open().unwrap());
    assert_eq!(history.changes_in(after_failure()).unwrap(), 2);
}

#[test]
fn an_empty_folder_is_a_new_one() {
    let data = TempDir::new().unwrap();
    let own = replica_folder(data.path(), ID);
    fs::create_dir_all(own.join("lost+found")).unwrap();
    assert!(replica_folders(data.path()).unwrap().is_empty());
    assert!(!ReplicaStorage::open(data.path(), identity()).unwrap().has_state());
    assert_eq!(replica_folders(data.path()).unwrap(), std::slice::from_ref(&own));

    fs::remove_file(own.join("journal-1")).unwrap();
    let error = ReplicaStorage::open(data.path(), identity()).unwrap_err();
    assert!(matches!(error.cause, StorageCause::Missing("journal-1")), "{error}");
}

#[test]
fn no_replica_is_created_inside_or_around_another() {
    let data = TempDir::new().unwrap();
    let own = replica_folder(data.path(), ID);
    ReplicaStorage::open(data.path(), identity()).unwrap();
    let error = ReplicaStorage::open(&own, identity()).unwrap_err().to_string();
    let advice =
        "this is the directory of one replica; --data needs the directory that contains it";
    assert_eq!(error, format!("{}: {advice}", own.display()));
    assert!(!replica_folder(&own, ID).exists());

    // The very first start had the wrong folder.
    let data = TempDir::new().unwrap();
    let outer = replica_folder(data.path(), ID);
    ReplicaStorage::open(&outer, identity()).unwrap();
    let error = ReplicaStorage::open(data.path(), identity()).unwrap_err().to_string();
    assert!(error.contains("it contains the data of replica-1"), "{error}");
    ReplicaStorage::open(&outer, identity()).unwrap();
}
