//! The targets of fuzzing: each turns any bytes into files, and reads them. None may panic.
//!
//! The bytes are mostly not the files themselves, whose checksums and compression would stop most changes.

use std::io;
use std::sync::{Arc, Mutex};

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use epaxos_core::timeline::branch_format::of_token;
use epaxos_core::timeline::reader::Recorded;
use epaxos_core::timeline::recorder::Recorder;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_protocol::host::Restartable;
use epaxos_protocol::replica::Options;
use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;
use epaxos_server::net::formats::backup_file::{BackupItem, BackupReader};
use epaxos_server::storage::identity::StorageIdentity;
use epaxos_server::storage::record_file::RecordFile;
use epaxos_server::storage::replica_storage::ReplicaStorage;
use epaxos_server::world::medium::Medium;
use epaxos_tui::tools::jepsen;
use serde_json::json;

/// Splits an input into pieces: a byte for the kind, two for the length, and the body.
fn pieces(mut input: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    std::iter::from_fn(move || {
        let ([kind, low, high], rest) = input.split_first_chunk()?;
        let body;
        (body, input) = rest.split_at(rest.len().min(u16::from_le_bytes([*low, *high]).into()));
        Some((*kind, body))
    })
}

#[derive(Debug, Default)]
struct InMemory(Mutex<Vec<u8>>);

impl Medium for InMemory {
    fn length(&self) -> io::Result<u64> {
        Ok(self.0.lock().unwrap().len() as u64)
    }

    fn truncate(&self, length: u64) -> io::Result<()> {
        self.0.lock().unwrap().truncate(length.try_into().unwrap());
        Ok(())
    }

    fn read(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        let start = usize::try_from(offset).unwrap();
        buffer.copy_from_slice(&self.0.lock().unwrap()[start..start + buffer.len()]);
        Ok(())
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let (mut file, start) = (self.0.lock().unwrap(), usize::try_from(offset).unwrap());
        let missing = (start + bytes.len()).saturating_sub(file.len());
        file.extend_from_slice(&vec![0; missing]);
        file[start..start + bytes.len()].copy_from_slice(bytes);
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes the files of R1 of three replicas, and restarts it from them. Returns whether they are valid.
///
/// The first byte chooses the version. The kind of a piece is a file, plus four times an action.
pub fn data_files(input: &[u8]) -> bool {
    let Some((version, input)) = input.split_first() else { return false };
    let owner = StorageIdentity { replica: ReplicaId(1), replicas: 3, incarnation: 7 };
    let media = [(); 4].map(|()| Arc::new(InMemory::default()) as Arc<dyn Medium>);
    let mut files = [0, 1, 2, 3].map(|index| {
        let mut file = RecordFile::new(media[usize::from(index)].clone());
        if version % 2 == 1 {
            file = file.placed(owner, index);
            (index < 2).then(|| file.set_mark(false, 0, &[]).unwrap());
        }
        file.set_owner(owner).unwrap();
        (file.first_position(), 0, file)
    });
    for (kind, body) in pieces(input).take(100) {
        let (index, first) = (usize::from(kind % 4), u64::from(*body.first().unwrap_or(&0)));
        let (position, number, file) = &mut files[index];
        match kind / 4 % 8 {
            1 => (*file, *number) = (file.of_generation(first), if index < 2 { first } else { 0 }),
            2 => file.set_mark(true, first, body.get(1..).unwrap_or_default()).unwrap(),
            3 => drop(file.write(0, 0, body, 512).unwrap()),
            4 => media[index].write(first * 512, body.get(1..).unwrap_or_default()).unwrap(),
            5 => file.truncate(first * 100).unwrap(),
            _ => {
                *position = file.write(*position, *number, body, file.alignment()).unwrap();
                *number += 1;
            }
        }
    }
    let options = Options::textbook(owner.replica, owner.replicas);
    let Ok(storage) = ReplicaStorage::on_media(media, owner) else { return false };
    let (Ok(state), Ok(_)) = (storage.load(&options), storage.peers()) else { return false };
    storage.starts().add_own(0);
    let mut host = Restartable::stored(options, state);
    host.restart(Time(0), &mut Vec::new());
    host.replica().unwrap().check_invariants();
    true
}

/// Replays a recording with states and messages, and lets the replica continue. Returns the number of valid
/// steps.
///
/// The first byte chooses the version and the cluster size, and the second one the replica. The kind of a
/// piece is 0 for a shown state, 1 for a loaded one, and otherwise a message.
pub fn recorded_states(input: &[u8]) -> u64 {
    let Some(([form, id], input)) = input.split_first_chunk() else { return 0 };
    let (version, replicas) = (["e034f277", "2"][usize::from(form % 2)], 3 + usize::from(form & 6));
    let (_, mut text) = Recorder::new(&ClusterConfig::new(replicas));
    let replica = ReplicaId(*id);
    for (n, (kind, body)) in pieces(input).take(8).enumerate() {
        let packed = STANDARD.encode(miniz_oxide::deflate::compress_to_vec(body, 0));
        let mut step = json!({"n": n, "t_us": 0, "replica": replica.to_string(), "digest": "0"});
        step[if kind < 2 { "state" } else { "unseen" }] = json!(format!("{version}:{packed}"));
        step["event"] = json!(["show", "load", "deliver"][usize::from(kind.min(2))]);
        step["message"] = json!("R0-0");
        text.extend(["\n", &step.to_string()]);
    }
    let run = Recorded::read(text + "\n").unwrap().run_tree;
    let mut cluster = run.start();
    for step in run.steps(BranchId::MAIN, 0) {
        let input =
            step.unseen.as_ref().map_or(step.input.clone(), |it| ReplayInput::Deliver(it.id));
        cluster.replay(&ReplayStep { input, ..step.clone() }).ok();
    }
    let command =
        Command { request: RequestId::named("fuzz", 1), operation: Operation::put("x", "1") };
    let (wake, propose) = (ReplayInput::Wake, ReplayInput::Propose(vec![command]));
    let inputs = [
        ReplayInput::Restart,
        propose,
        wake.clone(),
        wake,
        ReplayInput::Crash,
        ReplayInput::Restart,
    ];
    for (seconds, input) in (1..).zip(inputs).filter(|_| !run.main().is_empty()) {
        let now = Time(seconds * 1_000_000_000);
        cluster.replay(&ReplayStep { replica, now, input, unseen: None }).ok();
    }
    run.main().len()
}

/// Opens a token, and replays it. Returns the number of valid steps.
///
/// After the first byte comes the compressed recording if that is 0, the recording if it is 1, and otherwise
/// one compressed state.
pub fn tokens(input: &[u8]) -> u64 {
    let pack = |recording: &[u8]| miniz_oxide::deflate::compress_to_vec(recording, 1);
    let packed = match input {
        [] => return 0,
        [0, packed @ ..] => packed.to_vec(),
        [1, recording @ ..] => pack(recording),
        [form, packed @ ..] => {
            let (version, event) = (
                ["e034f277", "2"][usize::from(form % 2)],
                ["show", "load"][usize::from(form / 2 % 2)],
            );
            let state = format!("{version}:{}", STANDARD.encode(packed));
            let step = json!({"n": 0, "t_us": 0, "replica": "R0", "event": event, "state": state, "digest": "0"});
            pack(format!("{}\n{step}\n", Recorder::new(&ClusterConfig::new(3)).1).as_bytes())
        }
    };
    let recording = of_token(&format!("epaxos:{}", URL_SAFE_NO_PAD.encode(packed)));
    let Some(mut recorded) = recording.ok().and_then(|it| Recorded::read(it).ok()) else {
        return 0;
    };
    // Whoever writes a token can compute its digests.
    recorded.has_comparable_digests = false;
    recorded.verify().ok();
    recorded.run_tree.main().len()
}

/// Reads a backup. Returns whether it is valid.
///
/// After the first byte comes the file if that is 0. Otherwise the first piece is the header, and each other
/// one is an item.
pub fn backups(input: &[u8]) -> bool {
    let Some((form, input)) = input.split_first() else { return false };
    let (mut file, mut checksum) = (Vec::new(), crc32fast::Hasher::new());
    let mut add = |block: &[u8]| {
        checksum.update(block);
        file.extend([block, &checksum.clone().finalize().to_le_bytes()].concat());
    };
    add(b"epaxos-backup\n\x01\0\0\0");
    for (index, (_, body)) in pieces(input).enumerate() {
        (index > 0).then(|| add(&u32::try_from(body.len()).unwrap().to_le_bytes()));
        add(body);
    }
    let Ok(mut reader) = BackupReader::open(if *form == 0 { input } else { &file }) else {
        return false;
    };
    reader.header().time();
    loop {
        match reader.next_item() {
            Ok(Some(BackupItem::Writes(record))) if !record.is_valid() => return false,
            Ok(Some(_)) => {}
            end => return end.is_ok(),
        }
    }
}

/// Reads a history. Returns whether it is valid.
pub fn histories(input: &[u8]) -> bool {
    jepsen::is_history(input) && jepsen::read(&String::from_utf8_lossy(input)).is_ok()
}
