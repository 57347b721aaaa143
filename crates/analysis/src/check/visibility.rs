//! Checks that interfering decisions depend on each other.

use std::collections::BTreeMap;

use crate::check::consensus::Consensus;
use crate::check::fact::Record;
use crate::check::property::Property;
use crate::check::violation::ViolationLog;
use epaxos_protocol::store::keys::KeyMap;
use epaxos_protocol::terms::command::Key;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// The keys that the decided instances access.
#[derive(Clone, Debug)]
pub(super) struct Visibility {
    replicas: usize,
    /// For each key and row, the decided instances that access the key.
    keys: KeyMap<Vec<DecidedAccesses>>,
    /// For each row, the decided instances with a scan.
    scans: Vec<DecidedAccesses>,
    /// For each row, the other decided instances with a write.
    writes: Vec<DecidedAccesses>,
}

/// The decided instances of a row that access a key, by slot, and whether they write it.
type DecidedAccesses = BTreeMap<u64, bool>;

impl Visibility {
    pub(super) fn new(replicas: usize) -> Self {
        let rows = vec![DecidedAccesses::new(); replicas];
        Self { replicas, keys: KeyMap::default(), scans: rows.clone(), writes: rows }
    }

    /// Compares a decision with all others that it interferes with and does not depend on. It skips
    /// finished instances, which all replicas have executed and some have truncated, since these
    /// come first in any case.
    pub(super) fn check(
        &mut self,
        replica: ReplicaId,
        record: &Record<'_>,
        consensus: &Consensus,
        is_finished: impl Fn(InstanceId) -> bool,
        report: &mut ViolationLog,
    ) {
        let Record { instance: id, payload, attributes, .. } = *record;
        if attributes.deps.contains(id) {
            let sentence = format!("{id} depends on itself: {attributes}");
            report.violation(Property::Visibility, replica, id, sentence);
        }
        let mut compare = |rows: &[DecidedAccesses], is_write: bool, key: Option<&Key>| {
            for (row, accesses) in ReplicaId::all(rows.len()).zip(rows) {
                let first = attributes.deps.prefix(row).max(consensus.truncated().prefix(row));
                for (slot, _) in accesses.range(first..).filter(|(_, write)| **write || is_write) {
                    let other = InstanceId::new(row, *slot);
                    let decision = consensus.decision(other);
                    let knows = decision.is_some_and(|(_, of)| of.deps.contains(id));
                    if other != id && !knows && !is_finished(other) {
                        let tie = key.map_or_else(
                            || "interfere through a list or a sweep".to_owned(),
                            |key| format!("both access {key}"),
                        );
                        let sentence =
                            format!("{id} and {other} {tie}, but neither depends on the other");
                        report.violation(Property::Visibility, replica, id, sentence);
                    }
                }
            }
        };
        let add = |rows: &mut [DecidedAccesses], is_write: bool| {
            for (row, accesses) in ReplicaId::all(rows.len()).zip(rows.iter_mut()) {
                while let Some(first) = accesses.first_entry()
                    && *first.key() < consensus.truncated().prefix(row)
                {
                    first.remove();
                }
            }
            *rows[id.replica.index()].entry(id.slot).or_default() |= is_write;
        };
        let replicas = self.replicas;
        for (key, is_write) in payload.accesses() {
            let new = |_| vec![DecidedAccesses::default(); replicas];
            let rows = self.keys.get_or_insert_with(key, new);
            compare(rows, is_write, Some(key));
            add(rows, is_write);
        }
        if payload.has_scan() {
            compare(&self.writes, true, None);
            compare(&self.scans, true, None);
            add(&mut self.scans, true);
        } else if payload.has_write() {
            compare(&self.scans, true, None);
            add(&mut self.writes, true);
        }
    }
}
