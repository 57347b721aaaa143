//! Converts the state of a replica to the messages of the storage format, and back.

use std::sync::Arc;

use crate::net::formats::stored::{
    decode_commands, decode_membership, encode_commands, encode_membership,
};
use crate::storage::contents::{from_contents, from_count, to_contents};
use crate::storage::invalid_part::InvalidPart;
use crate::storage::v1;
use epaxos_protocol::state::durable::Durable;
use epaxos_protocol::state::journal::{ChangedInstance, JournalEntry, LogProgress};
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{Ballot, InstanceId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::instance::{Instance, Path, Phase, Proposal};

/// Converts an entry to one for each of its epochs. They belong in one record.
pub(super) fn to_entries(entry: &JournalEntry) -> impl Iterator<Item = v1::JournalEntry> {
    entry.earlier.iter().chain([entry]).map(to_entry)
}

/// Converts an entry of the journal, apart from [`JournalEntry::earlier`].
pub fn to_entry(entry: &JournalEntry) -> v1::JournalEntry {
    v1::JournalEntry {
        empties_store: entry.empties_store,
        instances: entry.instances.iter().map(to_changed).collect(),
        executed: entry.executed.iter().map(|id| to_id(*id)).collect(),
        progress: entry.progress.as_ref().map(to_progress),
        installed: entry.installed.as_deref().map(to_contents),
    }
}

/// Converts an entry back. `before` is the state before it, which contains the commands that the
/// entry omits.
pub(crate) fn from_entry(
    entry: v1::JournalEntry,
    before: &Durable,
) -> Result<JournalEntry, InvalidPart> {
    let known_payload = |stored: &v1::Instance| {
        let id = from_id(stored.id.as_ref()?).ok()?;
        let is_in_cluster = id.replica.index() < before.instances.rows();
        before.instances.get(is_in_cluster.then_some(id)?)?.payload.clone()
    };
    let changed = |stored: v1::Instance| {
        let is_payload_stored = stored.is_payload_stored;
        let known = is_payload_stored.then(|| known_payload(&stored)).flatten();
        let (id, instance) = from_instance(stored, known)?;
        Ok(ChangedInstance { id, instance, is_payload_stored })
    };
    Ok(JournalEntry {
        earlier: Vec::new(),
        empties_store: entry.empties_store,
        installed: entry.installed.as_ref().map(from_contents).transpose()?.map(Box::new),
        instances: entry.instances.into_iter().map(changed).collect::<Result<_, _>>()?,
        executed: entry.executed.iter().map(from_id).collect::<Result<_, _>>()?,
        progress: entry.progress.as_ref().map(from_progress).transpose()?,
    })
}

fn to_changed(changed: &ChangedInstance) -> v1::Instance {
    let ChangedInstance { id, instance, is_payload_stored } = changed;
    to_instance(*id, instance, *is_payload_stored)
}

/// Converts an instance, without its commands if they are stored.
pub(crate) fn to_instance(
    id: InstanceId,
    instance: &Instance,
    is_payload_stored: bool,
) -> v1::Instance {
    let payload = instance.payload.as_ref();
    let initial = instance.initial.as_ref().map(|initial| v1::Proposal {
        // Both payloads are usually one allocation.
        payload: (!payload.is_some_and(|payload| payload.ptr_eq(&initial.payload)))
            .then(|| to_payload(&initial.payload)),
        seq: initial.attributes.seq,
        deps: to_prefixes(&initial.attributes.deps),
    });
    let phase = match instance.phase {
        Phase::Initial => v1::Phase::Initial,
        Phase::PreAccepted => v1::Phase::PreAccepted,
        Phase::Accepted => v1::Phase::Accepted,
        Phase::Committed => v1::Phase::Committed,
        Phase::Executed => v1::Phase::Executed,
    };
    let path = match instance.path {
        None => v1::Path::None,
        Some(Path::Fast) => v1::Path::Fast,
        Some(Path::Slow) => v1::Path::Slow,
        Some(Path::Recovery) => v1::Path::Recovery,
    };
    v1::Instance {
        id: Some(to_id(id)),
        ballot: Some(to_ballot(instance.ballot)),
        accepted_ballot: Some(to_ballot(instance.accepted_ballot)),
        phase: phase.into(),
        payload: payload.filter(|_| !is_payload_stored).map(to_payload),
        seq: instance.attributes.seq,
        deps: to_prefixes(&instance.attributes.deps),
        initial,
        path: path.into(),
        is_payload_stored,
    }
}

/// Converts an instance back. `known` are its commands, if they are stored elsewhere.
pub(crate) fn from_instance(
    stored: v1::Instance,
    known: Option<Payload>,
) -> Result<(InstanceId, Instance), InvalidPart> {
    let invalid = InvalidPart("an instance");
    // A value that this version does not know must not become the default.
    let phase = match v1::Phase::try_from(stored.phase).map_err(|_| invalid)? {
        v1::Phase::Initial => Phase::Initial,
        v1::Phase::PreAccepted => Phase::PreAccepted,
        v1::Phase::Accepted => Phase::Accepted,
        v1::Phase::Committed => Phase::Committed,
        v1::Phase::Executed => Phase::Executed,
    };
    let path = match v1::Path::try_from(stored.path).map_err(|_| invalid)? {
        v1::Path::None => None,
        v1::Path::Fast => Some(Path::Fast),
        v1::Path::Slow => Some(Path::Slow),
        v1::Path::Recovery => Some(Path::Recovery),
    };
    let id = from_id(stored.id.as_ref().ok_or(invalid)?)?;
    let payload = stored.payload.as_ref().map(from_payload).transpose()?.or(known);
    if payload.is_none() && phase > Phase::Initial {
        return Err(invalid);
    }
    let initial = stored.initial.map(|initial| {
        let own = initial.payload.as_ref().map(from_payload).transpose()?;
        let payload = own.or_else(|| payload.clone()).ok_or(invalid)?;
        let attributes = from_attributes(initial.seq, &initial.deps)?;
        Ok(Proposal { payload, attributes })
    });
    let initial = initial.transpose()?;
    let mut instance = Instance::new(id);
    if let Some(payload) = payload {
        instance.set_payload(payload);
    }
    instance.ballot = from_ballot(stored.ballot.ok_or(invalid)?)?;
    instance.accepted_ballot = from_ballot(stored.accepted_ballot.ok_or(invalid)?)?;
    instance.phase = phase;
    instance.attributes = from_attributes(stored.seq, &stored.deps)?;
    instance.initial = initial;
    instance.path = path;
    Ok((id, instance))
}

/// Converts the progress of a log.
pub(crate) fn to_progress(progress: &LogProgress) -> v1::LogProgress {
    let executed_by = progress.executed_by.iter();
    v1::LogProgress {
        next_slot: progress.next_slot,
        reserved: progress.reserved,
        truncated: to_prefixes(&progress.truncated),
        fence: to_prefixes(&progress.fence),
        executed_by: executed_by.map(|it| v1::Prefixes { slots: to_prefixes(it) }).collect(),
        has_reported: progress.has_reported,
        installed: to_prefixes(&progress.installed),
        membership: progress.membership.as_deref().map(encode_membership),
    }
}

/// Converts the progress of a log back.
pub(crate) fn from_progress(stored: &v1::LogProgress) -> Result<LogProgress, InvalidPart> {
    let executed_by = stored.executed_by.iter();
    let membership = |bytes| decode_membership(bytes).ok_or(InvalidPart("the list of members"));
    Ok(LogProgress {
        next_slot: stored.next_slot,
        reserved: stored.reserved,
        truncated: from_prefixes(&stored.truncated)?,
        fence: from_prefixes(&stored.fence)?,
        executed_by: executed_by.map(|it| from_prefixes(&it.slots)).collect::<Result<_, _>>()?,
        has_reported: stored.has_reported,
        installed: from_prefixes(&stored.installed)?,
        membership: stored.membership.as_deref().map(membership).transpose()?.map(Arc::new),
    })
}

fn to_id(id: InstanceId) -> v1::InstanceId {
    v1::InstanceId { replica: u32::from(id.replica.0), slot: id.slot }
}

fn from_id(stored: &v1::InstanceId) -> Result<InstanceId, InvalidPart> {
    Ok(InstanceId::new(from_replica(stored.replica)?, from_count(stored.slot)?))
}

/// Returns the replica with this number.
pub(crate) fn from_replica(number: u32) -> Result<ReplicaId, InvalidPart> {
    let valid = u8::try_from(number).ok().filter(|id| usize::from(*id) < REPLICAS_MAX);
    valid.map(ReplicaId).ok_or(InvalidPart("the number of a replica"))
}

fn to_ballot(ballot: Ballot) -> v1::Ballot {
    v1::Ballot { round: ballot.round, replica: u32::from(ballot.replica.0) }
}

fn from_ballot(stored: v1::Ballot) -> Result<Ballot, InvalidPart> {
    Ok(Ballot { round: stored.round, replica: from_replica(stored.replica)? })
}

/// Returns the length of each prefix, without the zeros at the end.
fn to_prefixes(dependencies: &Dependencies) -> Vec<u64> {
    let count = dependencies.iter().last().map_or(0, |last| last.replica.index() + 1);
    ReplicaId::all(count).map(|row| dependencies.prefix(row)).collect()
}

fn from_prefixes(stored: &[u64]) -> Result<Dependencies, InvalidPart> {
    if stored.len() > REPLICAS_MAX {
        return Err(InvalidPart("a list of prefixes"));
    }
    Ok(Dependencies::from_prefixes(|row| stored[row.index()], stored.len()))
}

fn from_attributes(seq: u64, deps: &[u64]) -> Result<Attributes, InvalidPart> {
    Ok(Attributes { seq, deps: from_prefixes(deps)? })
}

fn to_payload(payload: &Payload) -> v1::Payload {
    v1::Payload { commands: encode_commands(payload.commands()) }
}

fn from_payload(stored: &v1::Payload) -> Result<Payload, InvalidPart> {
    if stored.commands.is_empty() {
        return Ok(Payload::Noop);
    }
    let commands = decode_commands(&stored.commands).ok_or(InvalidPart("a command"))?;
    Ok(Payload::Commands(commands))
}
