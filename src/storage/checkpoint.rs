//! Checkpoints: the complete state of a replica, in parts of bounded size.

use prost::Message;

use crate::net::stored::{encode_value, encode_writes};
use crate::storage::contents::{from_count, from_values, from_writes};
use crate::storage::error::StorageCause;
use crate::storage::format::{from_instance, from_progress, to_instance, to_progress};
use crate::storage::invalid_part::InvalidPart;
use crate::storage::record_file::RecordFile;
use crate::storage::v1;
use epaxos_protocol::durable::Durable;
use epaxos_protocol::journal::{LogProgress, StoredContents};
use epaxos_protocol::kv::Store;
use epaxos_protocol::replica::{DurableStore, Options, StoredState};

/// Writes a checkpoint over the old contents of a file. Returns the number of its parts, which are
/// then on the disk. Stops with an error if `is_cancelled` returns true.
pub fn write(
    file: &RecordFile,
    state: &StoredState<Store>,
    is_cancelled: impl Fn() -> bool,
) -> Result<u64, StorageCause> {
    let (mut position, mut parts) = (file.first_position(), 0);
    for part in encode(state) {
        if is_cancelled() {
            return Err(StorageCause::Cancelled);
        }
        position = file.write(position, parts, &part, file.alignment())?;
        // Small steps do not hold up the writes of the journal.
        file.sync()?;
        parts += 1;
    }
    file.truncate(position)?;
    Ok(parts)
}

/// Reads a checkpoint with this number of parts. `options` are those of the replica.
pub fn read(
    file: &RecordFile,
    parts: u64,
    options: &Options,
) -> Result<StoredState<Store>, StorageCause> {
    let mut reader = CheckpointReader::new(options.quorums.replicas());
    let mut position = file.first_position();
    for number in 0..parts {
        let record = file.read(position)?.filter(|record| record.number == number);
        let record = record.ok_or(InvalidPart("a part of the checkpoint"))?;
        reader.read(&record.body)?;
        position = record.next;
    }
    Ok(reader.finish(options)?)
}

/// Encodes a state. The result has at least one part, and the parts of two equal states are equal.
fn encode(state: &StoredState<Store>) -> impl Iterator<Item = Vec<u8>> {
    let StoredState { durable, store, reserved } = state;
    let progress = LogProgress { reserved: *reserved, ..LogProgress::of(durable) };
    let first = v1::CheckpointPart {
        progress: Some(to_progress(&progress)),
        executed: store.executed(),
        ..v1::CheckpointPart::default()
    };
    let instances = durable.instances.iter().map(|(id, instance)| v1::CheckpointPart {
        instances: vec![to_instance(id, instance, false)],
        ..v1::CheckpointPart::default()
    });
    let values = store.machine().iter().map(|(key, value)| v1::CheckpointPart {
        values: vec![encode_value(key, value)],
        ..v1::CheckpointPart::default()
    });
    let writes = store.writes().into_iter().map(|writes| v1::CheckpointPart {
        writes: vec![encode_writes(writes)],
        ..v1::CheckpointPart::default()
    });
    // Concatenated messages decode as one message whose lists are concatenated.
    let mut pieces = std::iter::once(first).chain(instances).chain(values).chain(writes).peekable();
    std::iter::from_fn(move || {
        pieces.peek()?;
        let mut part = Vec::with_capacity(PART_BYTES);
        while part.len() < PART_BYTES
            && let Some(piece) = pieces.next()
        {
            piece.encode(&mut part).expect("a vector has room");
        }
        Some(part)
    })
}

/// The minimum size of a part, except for the last one, in bytes.
const PART_BYTES: usize = 1 << 20;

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
    fn read(&mut self, part: &[u8]) -> Result<(), InvalidPart> {
        let invalid = InvalidPart("a part of the checkpoint");
        let part = v1::CheckpointPart::decode(part).map_err(|_| invalid)?;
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
