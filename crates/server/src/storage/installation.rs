//! The entry that installs a snapshot. It contains the complete state, so the journal has it in parts of
//! bounded size, one in each record. They count only when a later record names them.

use prost::Message;

use crate::net::formats::stored::{encode_value, encode_writes};
use crate::storage::checkpoint::{PART_BYTES, ValueFilter};
use crate::storage::error::StorageCause;
use crate::storage::format::{from_entry, to_entry, to_instance};
use crate::storage::invalid_part::InvalidPart;
use crate::storage::journal::{Journal, JournalPart};
use crate::storage::v1;
use epaxos_protocol::state::durable::Durable;
use epaxos_protocol::state::journal::{JournalEntry, StoredContents};

const INVALID: InvalidPart = InvalidPart("a part of a snapshot");

/// Appends the parts of an entry that installs a snapshot. Returns their name for the next record.
pub(crate) fn write(
    journal: &mut Journal,
    entry: &JournalEntry,
) -> Result<v1::Installation, StorageCause> {
    // The snapshot also replaces the effects of earlier epochs.
    let JournalEntry { earlier: _, empties_store, installed, instances, executed, progress } =
        entry;
    let StoredContents { executed: count, values, writes } =
        installed.as_deref().expect("the entry installs a snapshot");
    let first = journal.end();
    let mut append =
        |part| journal.append(v1::JournalRecord { part: Some(part), ..Default::default() });
    let of_store = |contents| v1::JournalEntry { installed: Some(contents), ..Default::default() };

    append(to_entry(&JournalEntry {
        earlier: Vec::new(),
        empties_store: *empties_store,
        installed: Some(Box::new(StoredContents { executed: *count, ..Default::default() })),
        instances: Vec::new(),
        executed: executed.clone(),
        progress: progress.clone(),
    }))?;
    for instances in in_parts(instances.iter().map(|it| to_instance(it.id, &it.instance, false))) {
        append(v1::JournalEntry { instances, ..Default::default() })?;
    }
    // A checkpoint relies on the order, and the values come from another process. The last one counts.
    let mut values: Vec<_> = values.iter().rev().collect();
    values.sort_by_key(|(key, _)| key);
    values.dedup_by(|one, other| one.0 == other.0);
    for values in in_parts(values.into_iter().map(|(key, value)| encode_value(key, value))) {
        append(of_store(v1::StoreContents { values, ..Default::default() }))?;
    }
    for writes in in_parts(writes.iter().cloned().map(encode_writes)) {
        append(of_store(v1::StoreContents { writes, ..Default::default() }))?;
    }
    Ok(v1::Installation { first, end: journal.end() })
}

/// Divides items into lists of about [`PART_BYTES`].
fn in_parts<T: Message>(mut items: impl Iterator<Item = T>) -> impl Iterator<Item = Vec<T>> {
    std::iter::from_fn(move || {
        let (mut part, mut bytes) = (Vec::new(), 0);
        while bytes < PART_BYTES
            && let Some(item) = items.next()
        {
            bytes += item.encoded_len();
            part.push(item);
        }
        (!part.is_empty()).then_some(part)
    })
}

/// Returns the entry whose parts are in these records. `filter` may replace the values of each part.
pub(crate) fn read(
    records: &JournalPart,
    filter: &ValueFilter,
) -> Result<JournalEntry, StorageCause> {
    let (mut whole, no_log) = (None::<JournalEntry>, Durable::new(0));
    for_each_part(records, |part| {
        let mut part = from_entry(part, &no_log)?;
        part.installed.iter_mut().try_for_each(|contents| filter(&mut contents.values))?;
        let Some(JournalEntry { installed, instances, .. }) = &mut whole else {
            whole = Some(part);
            return Ok(());
        };
        let (contents, more) =
            (installed.as_mut().ok_or(INVALID)?, part.installed.unwrap_or_default());
        instances.extend(part.instances);
        contents.values.extend(more.values);
        contents.writes.extend(more.writes);
        Ok(())
    })?;
    Ok(whole.filter(|entry| entry.installed.is_some()).ok_or(INVALID)?)
}

/// Passes the part in each of these records to `visit`, in order. Stops at the first error.
pub(crate) fn for_each_part(
    records: &JournalPart,
    mut visit: impl FnMut(v1::JournalEntry) -> Result<(), StorageCause>,
) -> Result<(), StorageCause> {
    records.for_each(|record| visit(record.part.ok_or(INVALID)?))
}
