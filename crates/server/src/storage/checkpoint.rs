//! Checkpoints: the complete state of a replica, in parts of bounded size.

use prost::Message;

use crate::net::formats::stored::{encode_value, encode_writes};
use crate::storage::contents::{from_count, from_values, from_writes};
use crate::storage::error::StorageCause;
use crate::storage::format::{from_instance, from_progress, to_instance, to_progress};
use crate::storage::invalid_part::InvalidPart;
use crate::storage::record_file::RecordFile;
use crate::storage::v1;
use epaxos_protocol::replica::{DurableStore, Options, StoredState};
use epaxos_protocol::state::durable::Durable;
use epaxos_protocol::state::journal::{LogProgress, StoredContents};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Key, Value};
use epaxos_protocol::terms::stored_writes::StoredWrites;

/// Writes a checkpoint over the old contents of a file. Returns the number of its parts, which are
/// then on the disk. Stops with an error if `is_cancelled` returns true.
pub(crate) fn write(
    file: &RecordFile,
    state: &StoredState<Store>,
    is_cancelled: impl Fn() -> bool,
) -> Result<u64, StorageCause> {
    write_with(file, state, &is_cancelled, |writer| {
        state.store.machine().iter().try_for_each(|(key, value)| writer.add_value(key, value))
    })
}

/// Like [`write()`], with the values that `add_values` adds in key order. The parts of two equal states
/// are equal.
pub(super) fn write_with(
    file: &RecordFile,
    state: &StoredState<Store>,
    is_cancelled: &dyn Fn() -> bool,
    add_values: impl FnOnce(&mut CheckpointWriter) -> Result<(), StorageCause>,
) -> Result<u64, StorageCause> {
    let StoredState { durable, store, reserved } = state;
    let (position, part) = (file.first_position(), Vec::with_capacity(PART_BYTES));
    let mut writer = CheckpointWriter { file, is_cancelled, position, parts: 0, part };
    let progress = LogProgress { reserved: *reserved, ..LogProgress::of(durable) };
    writer.add(&v1::CheckpointPart {
        progress: Some(to_progress(&progress)),
        executed: store.executed(),
        ..v1::CheckpointPart::default()
    })?;
    for (id, instance) in durable.instances.iter() {
        let instances = vec![to_instance(id, instance, false)];
        writer.add(&v1::CheckpointPart { instances, ..v1::CheckpointPart::default() })?;
    }
    add_values(&mut writer)?;
    store.writes().into_iter().try_for_each(|record| writer.add_writes(record))?;
    writer.end_part()?;
    file.truncate(writer.position)?;
    Ok(writer.parts)
}

/// Writes a checkpoint part by part.
pub(super) struct CheckpointWriter<'a> {
    file: &'a RecordFile,
    is_cancelled: &'a dyn Fn() -> bool,
    /// The position of the next part.
    position: u64,
    /// The number of parts on the disk.
    parts: u64,
    /// The beginning of the next part.
    part: Vec<u8>,
}

impl CheckpointWriter<'_> {
    /// Adds the next key and its value.
    pub(crate) fn add_value(&mut self, key: &Key, value: &Value) -> Result<(), StorageCause> {
        let values = vec![encode_value(key, value)];
        self.add(&v1::CheckpointPart { values, ..v1::CheckpointPart::default() })
    }

    /// Adds the next record of named writes.
    pub(crate) fn add_writes(&mut self, record: StoredWrites) -> Result<(), StorageCause> {
        self.add(&v1::CheckpointPart {
            writes: vec![encode_writes(record)],
            ..v1::CheckpointPart::default()
        })
    }

    fn add(&mut self, piece: &v1::CheckpointPart) -> Result<(), StorageCause> {
        if self.part.len() >= PART_BYTES {
            self.end_part()?;
        }
        // Concatenated messages decode as one message whose lists are concatenated.
        piece.encode(&mut self.part).expect("a vector has room");
        Ok(())
    }

    fn end_part(&mut self) -> Result<(), StorageCause> {
        if (self.is_cancelled)() {
            return Err(StorageCause::Cancelled);
        }
        let Self { file, position, parts, part, .. } = self;
        *position = file.write(*position, *parts, part, file.alignment())?;
        // Small steps do not hold up the writes of the journal.
        file.sync()?;
        *parts += 1;
        part.clear();
        Ok(())
    }
}

/// Reads a checkpoint with this number of parts. `options` are those of the replica. `filter` may
/// replace the values of each part.
pub(super) fn read(
    file: &RecordFile,
    parts: u64,
    options: &Options,
    filter: &ValueFilter,
) -> Result<StoredState<Store>, StorageCause> {
    let mut reader = CheckpointReader::new(options.quorums.replicas());
    for_each_part(file, parts, |part| {
        let known = reader.contents.values.len();
        reader.read(part)?;
        filter(&mut reader.contents.values[known..])
    })?;
    Ok(reader.finish(options)?)
}

/// Passes each part of a checkpoint to `visit`, in order. Stops at the first error.
pub(super) fn for_each_part(
    file: &RecordFile,
    parts: u64,
    mut visit: impl FnMut(v1::CheckpointPart) -> Result<(), StorageCause>,
) -> Result<(), StorageCause> {
    let invalid = InvalidPart("a part of the checkpoint");
    let mut position = file.first_position();
    for number in 0..parts {
        let record = file.read(position)?.filter(|it| it.number == number).ok_or(invalid)?;
        visit(v1::CheckpointPart::decode(record.body.as_slice()).map_err(|_| invalid)?)?;
        position = record.next;
    }
    Ok(())
}

/// Changes the values of a part before a reader keeps them. An error stops the reader.
pub(super) type ValueFilter<'a> = dyn Fn(&mut [(Key, Value)]) -> Result<(), StorageCause> + 'a;

/// The minimum size of a part, except for the last one, in bytes.
pub(super) const PART_BYTES: usize = 1 << 20;

/// Reads a checkpoint part by part.
#[derive(Debug)]
struct CheckpointReader {
    durable: Durable,
    /// The reserved slots. `None` before the first part.
    reserved: Option<u64>,
    contents: StoredContents,
}

impl CheckpointReader {
    /// Returns a reader for a checkpoint of a cluster of `replicas`.
    fn new(replicas: usize) -> Self {
        Self {
            durable: Durable::new(replicas),
            reserved: None,
            contents: StoredContents::default(),
        }
    }

    /// Reads the next part.
    fn read(&mut self, part: v1::CheckpointPart) -> Result<(), InvalidPart> {
        let invalid = InvalidPart("a part of the checkpoint");
        if let Some(progress) = part.progress {
            let progress = from_progress(&progress)?;
            self.reserved = Some(progress.reserved);
            progress.store_in(&mut self.durable);
            self.contents.executed = from_count(part.executed)?;
        }
        for instance in part.instances {
            let (id, instance) = from_instance(instance, None)?;
            if id.replica.index() >= self.durable.instances.rows() {
                return Err(invalid);
            }
            self.durable.instances.insert(id, instance);
        }
        let StoredContents { values, writes, .. } = &mut self.contents;
        values.extend(from_values(&part.values)?);
        writes.extend(from_writes(&part.writes)?);
        Ok(())
    }

    /// Returns the state after the last part.
    fn finish(self, options: &Options) -> Result<StoredState<Store>, InvalidPart> {
        let Self { durable, reserved, contents } = self;
        let invalid = InvalidPart("the checkpoint");
        let reserved = reserved.ok_or(invalid)?;
        let store = DurableStore::from_contents(options.id, contents).ok_or(invalid)?;
        Ok(StoredState { durable, store, reserved })
    }
}
