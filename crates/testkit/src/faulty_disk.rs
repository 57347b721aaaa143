//! A simulated disk for the four files of a replica. Its power fails, it fills up, and its syncs fail.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::storage::error::StorageError;
use epaxos_server::storage::identity::StorageIdentity;
use epaxos_server::storage::record_file::{FIRST_POSITION, RecordFile};
use epaxos_server::storage::replica_storage::ReplicaStorage;
use epaxos_server::world::medium::Medium;
use fastrand::Rng;

/// The files of a replica on a disk that fails after a number of operations. Clones share it.
#[derive(Clone, Debug)]
pub struct FaultyDisk(Arc<Mutex<DiskState>>);

/// One of the files.
#[derive(Debug)]
struct FaultyFile {
    disk: FaultyDisk,
    index: usize,
}

/// The contents of the files.
pub type Image = [Vec<u8>; 4];

#[derive(Debug)]
pub struct DiskState {
    /// The contents after the last sync of each file.
    stable: Image,
    /// The contents as the running system sees them.
    pub current: Image,
    /// The changes of each file since its last sync.
    unsynced: [Vec<DiskChange>; 4],
    /// The number of operations before the power fails.
    pub remaining: u32,
    /// The size at which the disk is full, in bytes.
    pub capacity: usize,
    /// Counts the bytes written to each file, without the zeros with which a new journal grows.
    pub written: [u64; 4],
    /// Whether the disk only claims to sync.
    pub is_false: bool,
    /// The number of syncs before one fails. As on Linux, its writes stay in the cache, and no later sync
    /// stores them.
    pub good_syncs: Option<u32>,
}

#[derive(Clone, Debug)]
enum DiskChange {
    Truncate(usize),
    Write(usize, Vec<u8>),
}

impl DiskChange {
    fn apply(&self, file: &mut Vec<u8>) {
        match self {
            Self::Truncate(length) => file.truncate(*length),
            Self::Write(offset, bytes) => write(file, *offset, bytes),
        }
    }
}

fn write(file: &mut Vec<u8>, offset: usize, bytes: &[u8]) {
    let end = offset + bytes.len();
    // Without optimization, `resize` would take most of the time of a run.
    file.append(&mut vec![0; end.saturating_sub(file.len())]);
    file[offset..end].copy_from_slice(bytes);
}

impl FaultyDisk {
    /// Returns a disk without faults that contains `image`.
    pub fn new(image: Image) -> Self {
        Self(Arc::new(Mutex::new(DiskState {
            stable: image.clone(),
            current: image,
            unsynced: Default::default(),
            remaining: u32::MAX,
            capacity: usize::MAX,
            written: [0; 4],
            is_false: false,
            good_syncs: None,
        })))
    }

    pub fn media(&self) -> [Arc<dyn Medium>; 4] {
        [0, 1, 2, 3].map(|index| Arc::new(FaultyFile { disk: self.clone(), index }) as _)
    }

    pub fn open(&self) -> Result<ReplicaStorage, StorageError> {
        ReplicaStorage::on_media(self.media(), identity())
    }

    pub fn state(&self) -> MutexGuard<'_, DiskState> {
        self.0.lock().expect("no thread panics while it holds the lock")
    }

    /// Returns the state if the power has not failed yet.
    fn powered(&self) -> io::Result<MutexGuard<'_, DiskState>> {
        let mut state = self.state();
        let remaining = state.remaining.checked_sub(1);
        state.remaining = remaining.ok_or(io::Error::other("the power has failed"))?;
        Ok(state)
    }

    /// Returns the contents after a power failure: the synced ones, with a part of the other changes
    /// in any order. A sector has 512 or 4,096 bytes. One that was about to change may contain garbage.
    pub fn after_power_failure(&self, rng: &mut Rng) -> Image {
        let (state, size) = (self.state(), if rng.bool() { 512 } else { 4096 });
        let (mut image, mut unsynced) = (state.stable.clone(), state.unsynced.clone());
        for (file, changes) in image.iter_mut().zip(&mut unsynced) {
            rng.shuffle(changes);
            for change in changes {
                let DiskChange::Write(offset, bytes) = change else {
                    rng.bool().then(|| change.apply(file));
                    continue;
                };
                for (at, sector) in (*offset..).step_by(size).zip(bytes.chunks(size)) {
                    match rng.u8(0..8) {
                        0 if file.get(at..at + sector.len()) != Some(sector) => {
                            write(file, at, &vec![rng.u8(..); sector.len()]);
                        }
                        0..4 => write(file, at, sector),
                        _ => {}
                    }
                }
            }
        }
        image
    }
}

impl Medium for FaultyFile {
    fn length(&self) -> io::Result<u64> {
        Ok(self.disk.state().current[self.index].len() as u64)
    }

    fn truncate(&self, length: u64) -> io::Result<()> {
        let state = &mut *self.disk.powered()?;
        let change = DiskChange::Truncate(usize::try_from(length).expect("a small disk"));
        change.apply(&mut state.current[self.index]);
        state.unsynced[self.index].push(change);
        Ok(())
    }

    fn read(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        let start = usize::try_from(offset).expect("a small disk");
        let end = start + buffer.len();
        buffer.copy_from_slice(&self.disk.state().current[self.index][start..end]);
        Ok(())
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let state = &mut *self.disk.powered()?;
        let start = usize::try_from(offset).expect("a small disk");
        let length = state.current[self.index].len();
        let growth = (start + bytes.len()).saturating_sub(length);
        if state.current.iter().map(Vec::len).sum::<usize>() + growth > state.capacity {
            return Err(io::ErrorKind::StorageFull.into());
        }
        let sectors = bytes.chunks(512).filter(|sector| **sector != [0; 512]);
        state.written[self.index] += sectors.map(|sector| sector.len() as u64).sum::<u64>();
        let change = DiskChange::Write(start, bytes.to_vec());
        change.apply(&mut state.current[self.index]);
        state.unsynced[self.index].push(change);
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        let state = &mut *self.disk.powered()?;
        let good_syncs = state.good_syncs;
        state.good_syncs = good_syncs.and_then(|count| count.checked_sub(1));
        if good_syncs == Some(0) {
            state.unsynced[self.index].retain(|change| matches!(change, DiskChange::Truncate(_)));
            return Err(io::Error::other("the sync has failed"));
        }
        if !state.is_false {
            for change in state.unsynced[self.index].drain(..) {
                change.apply(&mut state.stable[self.index]);
            }
        }
        Ok(())
    }
}

pub const ID: ReplicaId = ReplicaId(1);

pub fn identity() -> StorageIdentity {
    StorageIdentity { replica: ID, replicas: 3, incarnation: 7 }
}

/// Returns the same files in version 2 of the format.
pub fn in_version_2(image: &Image) -> Image {
    let (new, old) = (FaultyDisk::new(image.clone()), FaultyDisk::new(Image::default()));
    for (index, (from, to)) in (0..).zip(new.media().into_iter().zip(old.media())) {
        let (from, to) = (RecordFile::new(from).placed(identity(), index), RecordFile::new(to));
        to.set_owner(identity()).unwrap();
        let (mut source, mut target) = (from.first_position(), FIRST_POSITION);
        let mut generations = (0..1000).map(|generation| from.of_generation(generation));
        let Some(from) = generations.find(|it| it.read(source).unwrap().is_some()) else {
            continue;
        };
        while let Some(record) = from.read(source).unwrap() {
            target = to.write(target, record.number, &record.body, to.alignment()).unwrap();
            source = record.next;
        }
    }
    old.state().current.clone()
}
