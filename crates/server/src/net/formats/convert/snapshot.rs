//! Conversion of the messages with snapshots.

use std::sync::Arc;

use crate::net::formats::convert::{MessageCodec, check_key, check_value, identity, path};
use crate::net::formats::invalid_message::{InvalidMessage, within};
use crate::net::formats::limits::SLOT_LIMIT;
use crate::net::wire;
use epaxos_protocol::terms::command::{Key, Value};
use epaxos_protocol::terms::message::{
    Commit, FetchSnapshot, SnapshotContent, SnapshotPart, SnapshotProgress,
};
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;
use epaxos_protocol::terms::stored_writes::{
    ClientNumbers, RecentWrite, StoredWrites, ranges_from_bounds,
};

impl MessageCodec {
    pub(super) fn fetch_snapshot(
        self,
        message: wire::FetchSnapshot,
    ) -> Result<FetchSnapshot, InvalidMessage> {
        Ok(FetchSnapshot {
            instance: self.instance(message.instance)?,
            number: snapshot_number(message.number)?,
            part: message.part,
        })
    }

    pub(super) fn snapshot_part(
        self,
        message: wire::SnapshotPart,
    ) -> Result<SnapshotPart, InvalidMessage> {
        let wire::SnapshotPart { instance, number, part, parts, progress, .. } = message;
        if part >= parts || progress.is_some() != (part == 0) {
            return Err(InvalidMessage::SnapshotPart { part, parts });
        }
        let executed = message.executed.into_iter().map(|decision| self.decision(decision));
        let values = message.values.into_iter().map(key_value);
        let writes = message.writes.into_iter().map(key_writes);
        Ok(SnapshotPart {
            instance: self.instance(instance)?,
            number: snapshot_number(number)?,
            part,
            parts,
            content: SnapshotContent {
                progress: progress.map(|progress| self.progress(&progress)).transpose()?,
                executed: executed.collect::<Result<_, _>>()?,
                values: values.collect::<Result<_, _>>()?,
                writes: writes.collect::<Result<_, _>>()?,
            },
        })
    }

    /// Decodes a decision of a snapshot. Unlike a Commit, it always contains its commands in full.
    fn decision(self, decision: wire::Commit) -> Result<Commit, InvalidMessage> {
        let instance = self.instance(decision.instance)?;
        Ok(Commit {
            instance,
            payload: self.payload(decision.payload)?,
            attributes: self.attributes(decision.attributes, instance)?,
            path: path(decision.path)?,
        })
    }

    fn progress(
        self,
        progress: &wire::SnapshotProgress,
    ) -> Result<SnapshotProgress, InvalidMessage> {
        let (found, replicas) = (progress.executed_by.len(), self.replicas);
        if self.is_sized() && found != replicas {
            return Err(InvalidMessage::DependencyCount { found, replicas });
        }
        if !CLUSTER_SIZES.contains(&found) {
            return Err(InvalidMessage::ClusterSize(found));
        }
        let executed_by = progress.executed_by.iter().map(|it| self.prefixes(&it.executed));
        Ok(SnapshotProgress {
            truncated: self.prefixes(&progress.truncated)?,
            executed_by: executed_by.collect::<Result<_, _>>()?,
        })
    }

    pub(super) fn write_snapshot_part(self, message: SnapshotPart) -> wire::SnapshotPart {
        let SnapshotPart { instance, number, part, parts, content } = message;
        let SnapshotContent { progress, executed, values, writes } = content;
        let executed = executed.iter().map(|decision| wire::Commit {
            instance: Some(decision.instance.into()),
            payload: Some((&decision.payload).into()),
            attributes: Some(self.write_attributes(&decision.attributes)),
            path: wire::Path::from(decision.path).into(),
        });
        let values = values.iter().map(|(key, value)| (key, value).into());
        wire::SnapshotPart {
            instance: Some(instance.into()),
            number,
            part,
            parts,
            progress: progress.map(|progress| self.write_progress(&progress)),
            executed: executed.collect(),
            values: values.collect(),
            writes: writes.into_iter().map(Into::into).collect(),
        }
    }

    fn write_progress(self, progress: &SnapshotProgress) -> wire::SnapshotProgress {
        let executed_by = progress.executed_by.iter();
        let executed_by =
            executed_by.map(|executed| wire::ExecutedPrefixes { executed: self.vector(executed) });
        wire::SnapshotProgress {
            truncated: self.vector(&progress.truncated),
            executed_by: executed_by.collect(),
        }
    }
}

fn snapshot_number(number: u64) -> Result<u64, InvalidMessage> {
    within("number of executed instances", number, SLOT_LIMIT)
}

/// Decodes a key and its value.
pub(in crate::net) fn key_value(
    wire::KeyValue { key, value }: wire::KeyValue,
) -> Result<(Key, Value), InvalidMessage> {
    check_key(&key)?;
    check_value(&value)?;
    Ok((key.into(), value.into()))
}

/// Decodes the writes of a key. Rejects an impossible record, because the receiver relies on it.
pub(in crate::net) fn key_writes(writes: wire::KeyWrites) -> Result<StoredWrites, InvalidMessage> {
    let wire::KeyWrites { key, recent, older, count, floor } = writes;
    let client = |name| identity(name)?.ok_or(InvalidMessage::EmptyIdentity);
    let recent = recent.into_iter().map(|write| -> Result<_, InvalidMessage> {
        let wire::Write { client: name, number, digest, result } = write;
        let result = result.map(|result| Arc::new(result.into()));
        let client = identity(name)?.unwrap_or_default();
        let write = RecentWrite { client, number, digest, result };
        let is_valid = !write.client.is_empty() || write.is_watermark();
        is_valid.then_some(write).ok_or(InvalidMessage::EmptyIdentity)
    });
    let older = older.into_iter().map(|wire::UsedNumbers { client: name, ranges, since }| {
        let ranges = ranges_from_bounds(&ranges).ok_or(InvalidMessage::Writes)?;
        Ok(ClientNumbers { client: client(name)?, ranges, since })
    });
    let writes = StoredWrites {
        key: key.into(),
        recent: recent.collect::<Result<_, _>>()?,
        older: older.collect::<Result<_, InvalidMessage>>()?,
        count,
        floor,
    };
    if !writes.is_swept() {
        check_key(&writes.key)?;
    }
    if writes.is_valid() { Ok(writes) } else { Err(InvalidMessage::Writes) }
}

impl From<FetchSnapshot> for wire::FetchSnapshot {
    fn from(message: FetchSnapshot) -> Self {
        let FetchSnapshot { instance, number, part } = message;
        Self { instance: Some(instance.into()), number, part }
    }
}

impl From<(&Key, &Value)> for wire::KeyValue {
    fn from((key, value): (&Key, &Value)) -> Self {
        Self { key: key.to_string(), value: value.to_vec() }
    }
}

impl From<StoredWrites> for wire::KeyWrites {
    fn from(writes: StoredWrites) -> Self {
        let StoredWrites { key, recent, older, count, floor } = writes;
        let recent =
            recent.into_iter().map(|RecentWrite { client, number, digest, result }| wire::Write {
                client: client.to_string(),
                number,
                digest,
                result: result.as_deref().map(Into::into),
            });
        let older = older.into_iter().map(|numbers| wire::UsedNumbers {
            client: numbers.client.to_string(),
            ranges: numbers.bounds(),
            since: numbers.since,
        });
        let (recent, older) = (recent.collect(), older.collect());
        Self { key: key.to_string(), recent, older, count, floor }
    }
}
