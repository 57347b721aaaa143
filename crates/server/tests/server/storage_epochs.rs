//! The storage of a replica that loses its disk, is replaced, and sees its cluster grow and shrink.

use std::sync::Arc;

use epaxos_protocol::host::step::StepInput;
use epaxos_protocol::replica::Options;
use epaxos_protocol::state::journal::JournalEntry;
use epaxos_protocol::terms::epoch::{ChangeRequest, Incarnation, Member};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::storage::error::StorageError;
use epaxos_server::storage::identity::StorageIdentity;
use epaxos_server::storage::replica_storage::{ReplicaStorage, StorageChanges};
use fastrand::Rng;

use epaxos_testkit::faulty_disk::{FaultyDisk, ID, Image, identity};
use epaxos_testkit::small_cluster::stored_parts;
use epaxos_testkit::stored_history::{StoredHistory, kill, plan_fault};

/// Returns the journal of the replica, and copies of its state after each entry. On average, an entry
/// covers `rounds` rounds of work.
fn journal(seed: u64, rounds: u8) -> (Vec<JournalEntry>, StoredHistory) {
    let (mut history, mut entries) = (StoredHistory::new(seed), Vec::new());
    let StoredHistory { cluster, states, .. } = &mut history;
    let mut members = vec![Member::default(); 3];
    let changes = [(3, &[2][..]), (3, &[ID.0]), (5, &[3, 4]), (3, &[]), (5, &[3, 4])];
    for (epoch, (size, new)) in (0..).zip(changes) {
        members.resize(size, Member::default());
        for id in new.iter().copied().map(ReplicaId) {
            members[id.index()].incarnation = Incarnation(u128::from(epoch) + 1);
            cluster.step(id, StepInput::Wipe(members[id.index()].incarnation));
        }
        for round in 0..16 {
            cluster.work();
            if round == 3 {
                let request = ChangeRequest { epoch, members: members.clone() };
                cluster.step(ReplicaId(0), StepInput::Change(request.into()));
            } else if round > 10 {
                cluster.wait();
                cluster.deliver(usize::MAX);
            }
            if cluster.rng.u8(..rounds) == 0 || round == 15 && [1, 4].contains(&epoch) {
                entries.push(cluster.replicas.take_journal_entry(ID));
                states.extend(cluster.replicas.host(ID).replica().unwrap().copy_journaled());
            }
        }
        assert_eq!(cluster.replicas.host(ID).membership().number(), epoch + 1, "seed {seed}");
    }
    (entries, history)
}

fn write(storage: &mut ReplicaStorage, entry: &JournalEntry) -> Result<(), StorageError> {
    storage.write(&StorageChanges { entries: vec![entry.clone()], ..Default::default() })
}

#[test]
fn the_files_follow_every_epoch_whatever_the_configured_size() {
    let (options, mut most_epochs) = (Options::textbook(ID, 7), 0);
    for (seed, rounds) in (0..).zip([1, 1, 3, 3, 10, 10, 200]) {
        let ((entries, history), mut rng) = (journal(seed, rounds), Rng::with_seed(seed));
        let disk = FaultyDisk::new(Image::default());
        for (entry, state) in entries.iter().zip(&history.states[1..]) {
            most_epochs = most_epochs.max(entry.earlier.len());
            let mut storage = disk.open().unwrap();
            write(&mut storage, entry).unwrap();
            if rng.u8(..4) == 0 {
                let source = storage.begin_checkpoint().unwrap();
                let source =
                    if rng.bool() { source.with_copy(state.clone().into()) } else { source };
                let checkpoint = Some(source.write(&options, || false).unwrap());
                storage.write(&StorageChanges { checkpoint, ..Default::default() }).unwrap();
            }
            let stored = storage.load(&options).unwrap();
            assert_eq!(stored_parts(&stored), stored_parts(state), "seed {seed}");
            assert_eq!(storage.membership().unwrap(), state.durable.membership);
            drop(storage);
            let larger = StorageIdentity { replicas: 7, ..identity() };
            let opens = ReplicaStorage::on_media(disk.media(), larger).is_ok();
            assert_eq!(opens, state.durable.membership.is_some());
        }
    }
    assert!(most_epochs > 1, "no entry ends several epochs");
}

#[test]
#[ignore = "long"]
fn long_a_failing_disk_has_the_start_of_an_epoch_whole_or_not_at_all() {
    let mut reached = [false; 6];
    for seed in 0..6 {
        let ((entries, history), mut rng) = (journal(seed, 3), Rng::with_seed(seed));
        for _ in 0..30 {
            let (disk, mut confirmed) = (FaultyDisk::new(Image::default()), 0);
            let mut storage = disk.open().unwrap();
            plan_fault(&disk, 160, &mut rng);
            while entries.get(confirmed).is_some_and(|it| write(&mut storage, it).is_ok()) {
                confirmed += 1;
                if rng.u8(..6) == 0 && history.checkpoint(&mut storage).is_err() {
                    break;
                }
            }
            kill(&disk, storage);
            let found = history.changes_in(disk.after_power_failure(&mut rng)).unwrap();
            assert!(found >= confirmed, "seed {seed}: {found} of {confirmed} confirmed changes");
            let epoch = history.states[found].durable.membership().number();
            reached[usize::try_from(epoch).unwrap()] = true;
        }
    }
    assert_eq!(reached, [true; 6], "the disk fails in every epoch");
}

#[test]
fn impossible_members_in_a_journal_are_refused() {
    let (entries, history) = journal(0, 1);
    let start = entries.iter().position(|entry| !entry.earlier.is_empty()).unwrap();
    for (case, expected) in
        ["not the next one", "list of members", "members are impossible"].iter().enumerate()
    {
        let mut entries = entries[..=start].to_vec();
        let own = entries[start].progress.as_mut().unwrap().membership.as_mut().unwrap();
        let epoch = Arc::make_mut(Arc::make_mut(own).epoch.as_mut().unwrap());
        match case {
            0 => epoch.number += 1,
            1 => epoch.members.truncate(2),
            _ => epoch.members[ID.index()].incarnation = Incarnation(99),
        }
        let mut storage = FaultyDisk::new(Image::default()).open().unwrap();
        storage.write(&StorageChanges { entries, ..Default::default() }).unwrap();
        let error = storage.load(&history.options).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
