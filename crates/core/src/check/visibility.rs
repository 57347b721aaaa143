//! Checks that interfering decisions depend on each other.

use std::collections::BTreeMap;

use crate::check::consensus::Consensus;
use crate::check::fact::Record;
use crate::check::property::Property;
use crate::check::violation::ViolationLog;
use epaxos_protocol::command::Operation;
use epaxos_protocol::id::{InstanceId, ReplicaId};
use epaxos_protocol::keys::KeyMap;

/// The keys that the decided instances access.
#[derive(Clone, Debug)]
pub(super) struct Visibility {
    replicas: usize,
    /// For each key and row, the decided instances that access the key.
    keys: KeyMap<Vec<DecidedAccesses>>,
}

/// The decided instances of a row that access a key, by slot, and whether they write it.
type DecidedAccesses = BTreeMap<u64, bool>;

impl Visibility {
    pub(super) fn new(replicas: usize) -> Self {
        Self { replicas, keys: KeyMap::default() }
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
        let replicas = self.replicas;
        for operation in payload.operations() {
            let new = |_| vec![DecidedAccesses::default(); replicas];
            let rows = self.keys.get_or_insert_with(operation.key(), new);
            for row in ReplicaId::all(replicas) {
                while let Some(first) = rows[row.index()].first_entry()
                    && *first.key() < consensus.truncated().prefix(row)
                {
                    first.remove();
                }
                let outside = rows[row.index()].range(attributes.deps.prefix(row)..);
                for (slot, _) in outside.filter(|(_, write)| **write || operation.is_write()) {
                    let other = InstanceId::new(row, *slot);
                    let decision = consensus.decision(other);
                    let knows = decision.is_some_and(|(_, of)| of.deps.contains(id));
                    if other != id && !knows && !is_finished(other) {
                        let sentence = format!(
                            "{id} and {other} both access {}, but neither depends on the other",
                            operation.key()
                        );
                        report.violation(Property::Visibility, replica, id, sentence);
                    }
                }
            }
            let write = rows[id.replica.index()].entry(id.slot).or_default();
            *write |= Operation::is_write(operation);
        }
    }
}
