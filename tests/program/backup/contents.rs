//! What a backup contains, and what its reader notices.

use std::fs;

use epaxos_protocol::host::Restartable;
use epaxos_protocol::replica::{CopyOrder, CopySize, Input, Options};
use epaxos_protocol::state::journal::JournalEntry;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::{Command, Listing, Operation, Payload, RequestId};
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::{Commit, Message, PreAccept, SnapshotContent};
use epaxos_protocol::terms::time::Time;
use epaxos_server::net::formats::backup_file::{BackupError, BackupItem, BackupReader};
use epaxos_server::storage::identity::StorageIdentity;
use epaxos_server::storage::replica_storage::{ReplicaStorage, StorageChanges};
use epaxos_server::storage::restore::restore;
use predicates::str::contains;

use crate::backup::{files, sample};
use crate::support::process_cluster::ProcessCluster;

const LEADER: ReplicaId = ReplicaId(1);
const OWNER: StorageIdentity =
    StorageIdentity { replica: ReplicaId(0), replicas: 3, incarnation: 7 };

fn host() -> Restartable<Store> {
    Restartable::new(Options {
        journaled: true,
        ..Options::textbook(OWNER.replica, OWNER.replicas)
    })
}

/// Delivers the commit or the proposal of an instance that depends on the previous slot.
fn deliver(host: &mut Restartable<Store>, slot: u64, operation: Operation, is_committed: bool) {
    let instance = InstanceId::new(LEADER, slot);
    let payload = Payload::one(Command { request: RequestId::named("ann", slot), operation });
    let mut attributes = Attributes { seq: slot + 1, ..Attributes::FIRST };
    if let Some(previous) = slot.checked_sub(1) {
        attributes.deps.add(InstanceId::new(LEADER, previous));
    }
    let message = if is_committed {
        Message::Commit(Commit { instance, payload, attributes, path: Path::Fast })
    } else {
        let ballot = Ballot::initial(LEADER);
        Message::PreAccept(PreAccept { instance, ballot, payload, attributes })
    };
    host.step(Time(0), Input::Receive { from: LEADER, message }, &mut Vec::new());
}

#[test]
fn the_copy_is_taken_at_its_list_and_not_after_the_step() {
    let (mut host, (order, copy)) = (host(), CopyOrder::at(RequestId::named("ann", 3)));
    host.order_copy(order);
    let list = || Operation::List(Listing::of("").into());
    let put = |key| Operation::put(key, "1");
    for (slot, operation) in [(4, put("c")), (3, list()), (2, put("b")), (1, list()), (0, put("a"))]
    {
        assert!(copy.get().is_none());
        deliver(&mut host, slot, operation, true);
    }
    assert_eq!(host.replica().unwrap().machine().len(), 3);
    assert_eq!(copy.get(), Some(&CopySize { keys: 2, records: 2 }));
    let SnapshotContent { values, writes, .. } = host.read_copy().unwrap();
    assert_eq!(values.iter().map(|(key, _)| key.as_str()).collect::<Vec<_>>(), ["a", "b"]);
    assert_eq!(writes.iter().map(|it| it.key.as_str()).collect::<Vec<_>>(), ["a", "b"]);
}

#[test]
fn writes_between_the_parts_of_a_copy_are_not_in_it() {
    let (mut host, (order, _size)) = (host(), CopyOrder::at(RequestId::named("ann", 4)));
    host.order_copy(order);
    for (slot, key) in (0..).zip(["a", "b", "c", "d"]) {
        deliver(&mut host, slot, Operation::put(key, &key.repeat(200_000)), true);
    }
    let expected = host.durable_store().unwrap().image().contents;
    deliver(&mut host, 4, Operation::List(Listing::of("").into()), true);
    let (mut values, mut writes) = (Vec::new(), Vec::new());
    let later = [
        Operation::delete("c"),
        Operation::put("d", "1"),
        Operation::put("e", "1"),
        Operation::delete("a"),
    ];
    for (slot, operation) in (5..).zip(later) {
        let part = host.read_copy().unwrap();
        values.extend(part.values);
        writes.extend(part.writes);
        deliver(&mut host, slot, operation, true);
    }
    assert!(host.read_copy().is_none());
    assert!((values, writes) == (expected.values, expected.writes));
}

#[test]
fn a_folder_gives_the_commits_whose_order_is_known_and_counts_the_rest() {
    let (mut host, cluster) = (host(), ProcessCluster::stopped(3));
    for (slot, key) in (0..).zip(["a", "b", "b", "b"]) {
        deliver(&mut host, slot, Operation::put(key, "1"), slot != 1);
    }
    // The second entry leaves the first instance committed, but not executed.
    let emptied = JournalEntry { empties_store: true, ..JournalEntry::default() };
    let entries = vec![host.take_journal_entry(), emptied];
    let changes = StorageChanges { entries, ..StorageChanges::default() };
    ReplicaStorage::open(&cluster.data(), OWNER).unwrap().write(&changes).unwrap();
    cluster.asserted("data data").stdout(contains(" 0 keys"));
    let backup = cluster.asserted("backup copy --data data --accept-loss").success();
    backup.stdout(contains(", 1 key\n")).stderr(contains("1 undecided, and 2 committed"));
}

#[test]
fn a_merged_checkpoint_keeps_the_swaps_of_restored_values() {
    let (cluster, options) = (ProcessCluster::stopped(3), Options::textbook(OWNER.replica, 3));
    restore(&cluster.data(), OWNER, 1, old_values(["a", "b", "c"]), || false).unwrap();
    let (mut host, mut storage) = (host(), ReplicaStorage::open(&cluster.data(), OWNER).unwrap());
    host.load(storage.load(&options).unwrap());
    host.restart(Time(0), &mut Vec::new());
    // The swap of b waits in one checkpoint, and is executed before the next.
    for (slot, key) in [(1, "b"), (0, "a")] {
        deliver(&mut host, slot, Operation::from_words(&["cas", key, "old", "new"]).unwrap(), true);
        let entries = vec![host.take_journal_entry()];
        storage.write(&StorageChanges { entries, ..StorageChanges::default() }).unwrap();
        let checkpoint =
            Some(storage.begin_checkpoint().unwrap().write(&options, || false).unwrap());
        storage.write(&StorageChanges { checkpoint, ..StorageChanges::default() }).unwrap();
    }
    let store = storage.load(&options).unwrap().store;
    let values: Vec<_> = store.machine().iter().map(|(_, value)| value.to_vec()).collect();
    assert_eq!(values, [b"new", b"new", b"old"]);
    assert_eq!(store.writes(), host.durable_store().unwrap().writes());
}

#[test]
fn a_cancelled_restore_leaves_no_file() {
    let cluster = ProcessCluster::stopped(3);
    assert!(restore(&cluster.data(), OWNER, 1, old_values([]), || true).is_err());
    assert!(files(&cluster.data()).is_empty());
}

#[test]
fn a_restore_that_fails_midway_leaves_no_file() {
    let cluster = ProcessCluster::stopped(3);
    let cut_short = old_values(["a"]).chain([Err(std::io::Error::other("cut short"))]);
    assert!(
        restore(&cluster.data(), OWNER, 1, cut_short, || false)
            .unwrap_err()
            .to_string()
            .contains("cut short")
    );
    assert!(restore(&cluster.data(), OWNER, 1, old_values(["b", "a"]), || false).is_err());
    assert!(files(&cluster.data()).is_empty());
}

fn old_values<const N: usize>(
    keys: [&str; N],
) -> impl Iterator<Item = std::io::Result<BackupItem>> {
    keys.into_iter().map(|key| Ok(BackupItem::Value(key.into(), b"old"[..].into())))
}

fn verify(bytes: &[u8]) -> Result<(), BackupError> {
    let mut reader = BackupReader::open(bytes)?;
    while reader.next_item()?.is_some() {}
    Ok(())
}

#[test]
fn every_cut_and_every_changed_bit_is_named() {
    let whole = fs::read(sample()).unwrap();
    verify(&whole).unwrap();
    for at in 0..whole.len() {
        assert!(matches!(verify(&whole[..at]), Err(BackupError::Truncated(_))), "{at}");
        for bit in 0..8 {
            let mut changed = whole.clone();
            changed[at] ^= 1 << bit;
            let found = (at, verify(&changed).unwrap_err());
            let is_named =
                matches!(found, (..14, BackupError::Foreign) | (14.., BackupError::Damaged(_)));
            assert!(is_named, "{found:?}");
        }
    }
    assert!(matches!(verify(&whole.repeat(2)), Err(BackupError::Damaged(_))));
    let later = b"epaxos-backup\n\x02\0\0\0";
    let later = [&later[..], &crc32fast::hash(later).to_le_bytes()].concat();
    assert!(matches!(verify(&later), Err(BackupError::Version(2))));
}
