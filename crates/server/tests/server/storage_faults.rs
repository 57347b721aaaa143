//! The storage of a replica on a disk with faults: a power failure during any write, which loses,
//! reorders and tears the writes since the last sync, a failed sync, a changed bit, and a full disk.
//! Some values are copies of the files, and some runs migrate from version 2.
//!
//! A replica continues from its files. They must therefore contain every change that the storage has
//! confirmed. Of the last unconfirmed changes, they contain either all or none.

use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::storage::replica_storage::StorageChanges;
use fastrand::Rng;

use epaxos_testkit::faulty_disk::{FaultyDisk, Image, in_version_2};
use epaxos_testkit::size::scaled;
use epaxos_testkit::stored_history::{StoredHistory, kill, plan_fault};

/// Stores changes on a disk that fails, and reads the files afterwards. Returns an error if the files
/// lack a confirmed change. `is_false` lets the disk only claim to sync.
fn run(seed: u64, is_false: bool) -> Result<(), String> {
    let (mut history, mut rng) = (StoredHistory::new(seed), Rng::with_seed(seed));
    let mut disk = FaultyDisk::new(Image::default());
    if seed.is_multiple_of(3) {
        history.store(&disk, rng.u32(0..20));
        let image = in_version_2(&disk.state().current);
        disk = FaultyDisk::new(image);
    }
    disk.state().is_false = is_false;
    // A creation or a migration takes about thirty operations.
    plan_fault(&disk, if rng.bool() { 36 } else { 250 }, &mut rng);
    let mut confirmed = history.store(&disk, 40);
    if rng.bool() {
        // A new process starts while the system runs, and relies on all that it reads.
        (disk.state().remaining, disk.state().capacity) = (u32::MAX, usize::MAX);
        plan_fault(&disk, 48, &mut rng);
        if let Ok(storage) = disk.open() {
            kill(&disk, storage);
            let read = history.changes_in(disk.state().current.clone());
            confirmed = confirmed.max(read.map_err(|error| format!("seed {seed}: {error}"))?);
        }
    }
    let image = disk.after_power_failure(&mut rng);
    let found =
        history.changes_in(image.clone()).map_err(|error| format!("seed {seed}: {error}"))?;
    if found < confirmed {
        return Err(format!(
            "seed {seed}: the files have {found} of {confirmed} confirmed changes"
        ));
    }

    // A changed bit is detected, or does not matter. In the last write, it looks like a part of an
    // unfinished write, which the files do not contain.
    let mut rotten = image;
    let file = &mut rotten[rng.usize(..4)];
    if !file.is_empty() {
        let at = rng.usize(..file.len());
        file[at] ^= 1 << rng.u8(..8);
    }
    match history.changes_in(rotten) {
        Ok(found) if found + 1 < confirmed => {
            Err(format!("seed {seed}: a changed bit is not detected"))
        }
        _ => Ok(()),
    }
}

/// The peers of a replica survive a migration that a power failure interrupts at any write.
#[test]
fn a_migration_survives_a_crash_at_every_write() {
    let (mut history, mut rng) = (StoredHistory::new(5), Rng::with_seed(5));
    let (disk, peers) = (FaultyDisk::new(Image::default()), vec![(ReplicaId(0), 8)]);
    let changes = StorageChanges { peers: Some(peers.clone()), ..StorageChanges::default() };
    disk.open().unwrap().write(&changes).unwrap();
    let confirmed = history.store(&disk, 25);
    let former = in_version_2(&disk.state().current);
    for operations in 0.. {
        let disk = FaultyDisk::new(former.clone());
        disk.state().remaining = operations;
        let is_complete = disk.open().is_ok();
        for _ in 0..4 {
            let image = disk.after_power_failure(&mut rng);
            assert_eq!(FaultyDisk::new(image.clone()).open().unwrap().peers().unwrap(), peers);
            assert_eq!(history.changes_in(image).unwrap(), confirmed, "after {operations}");
        }
        if is_complete {
            return assert!(operations > 20, "the migration has only {operations} operations");
        }
    }
}

/// The number of runs in an ordinary test.
const RUNS: u64 = 300;

#[test]
fn scaled_a_failing_disk_loses_no_confirmed_change() {
    for seed in 0..scaled(RUNS) {
        run(seed, false).unwrap_or_else(|error| panic!("{error}"));
    }
}

/// The runs detect lost changes.
#[test]
fn a_disk_that_only_claims_to_sync_loses_changes() {
    assert!((0..RUNS).any(|seed| run(seed, true).is_err()));
}

/// `RUNS=100000 cargo test --release --test server -- --ignored many_failing_disks`
#[test]
#[ignore = "takes minutes"]
fn many_failing_disks_lose_no_confirmed_change() {
    let runs = std::env::var("RUNS").map_or(100_000, |runs| runs.parse().expect("a number"));
    let workers = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        for worker in 0..workers as u64 {
            let check = |seed| run(seed, false).unwrap_or_else(|error| panic!("{error}"));
            scope.spawn(move || (worker..runs).step_by(workers).for_each(check));
        }
    });
}
