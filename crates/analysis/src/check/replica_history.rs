//! What one replica has decided and executed, as the checker of executions follows it.

use std::collections::BTreeSet;

use crate::check::closure::{Prerequisites, Unexecuted};
use crate::check::consensus::Consensus;
use epaxos_protocol::store::keys::KeyMap;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::{Key, Payload};
use epaxos_protocol::terms::epoch::Epoch;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance_space::Rows;

/// The executions of one replica.
#[derive(Clone, Debug)]
pub(super) struct Local {
    /// The instances that the replica has decided, and whether it has executed them.
    pub(super) decided: Rows<bool>,
    /// For each row, the length of the decided prefix.
    pub(super) prefix: Vec<u64>,
    pub(super) executed: u64,
    /// The number of executed sweeps.
    pub(super) sweeps: usize,
    /// The number of executed scans.
    pub(super) scans: usize,
    /// The instances that the replica has truncated.
    pub(super) truncated: Dependencies,
    /// Whether the store survives a crash. This is so if the host stores it, after the replica has
    /// truncated its log, or after it has reported its progress to others, since they may then have
    /// truncated theirs.
    pub(super) keeps_store: bool,
    /// Whether the replica has installed a snapshot.
    pub(super) has_installed: bool,
    pub(super) keys: KeyMap<KeyState>,
    pub(super) store: Store,
    /// The dependencies of the component that the replica is executing.
    pub(super) prerequisites: Prerequisites,
    /// Whether the trace may lack the end of the replica's last step.
    pub(super) trace_cut_off: bool,
}

/// The state of a key at one replica.
#[derive(Clone, Debug, Default)]
pub(super) struct KeyState {
    pub(super) unexecuted: Unexecuted,
    /// The number of writes of the key that the replica has executed.
    pub(super) writes: usize,
    /// The latest time at which a client requested one of the executed accesses.
    pub(super) latest: u64,
    /// The same for writes only.
    pub(super) latest_write: u64,
}

impl Local {
    pub(super) fn new(replicas: usize) -> Self {
        Self {
            decided: Rows::new(replicas),
            prefix: vec![0; replicas],
            executed: 0,
            sweeps: 0,
            scans: 0,
            truncated: Dependencies::NONE,
            keeps_store: false,
            has_installed: false,
            keys: KeyMap::default(),
            store: Store::default(),
            prerequisites: Prerequisites::default(),
            trace_cut_off: false,
        }
    }

    /// Returns the state with which the next epoch begins.
    pub(super) fn continued(&self, epoch: &Epoch) -> Self {
        let (size, base) = (epoch.members.len(), epoch.base());
        Self {
            prefix: ReplicaId::all(size).map(|row| base.prefix(row)).collect(),
            executed: base.slots_beyond(&Dependencies::NONE),
            sweeps: self.sweeps,
            scans: self.scans,
            truncated: base,
            keeps_store: true,
            keys: self.keys.clone(),
            store: self.store.clone(),
            ..Self::new(size)
        }
    }

    pub(super) fn key_state(&mut self, key: &Key) -> &mut KeyState {
        self.keys.get_or_insert_with(key, |_| KeyState::default())
    }

    /// Records a decision.
    pub(super) fn decide(&mut self, id: InstanceId, payload: &Payload) {
        self.decided.insert(id, false);
        self.extend_prefix(id.replica);
        for (key, writes) in payload.ordering_accesses() {
            self.key_state(key).unexecuted.insert(id, writes);
        }
    }

    /// Extends the decided prefix of a row by the decisions that follow it.
    fn extend_prefix(&mut self, row: ReplicaId) {
        let prefix = &mut self.prefix[row.index()];
        while self.decided.get(InstanceId::new(row, *prefix)).is_some() {
            *prefix += 1;
        }
    }

    /// Records that the replica still has to execute a decided instance.
    fn expect_execution(&mut self, id: InstanceId, consensus: &Consensus) {
        let Some((payload, _)) = consensus.decision(id) else { return };
        for (key, writes) in payload.ordering_accesses() {
            self.key_state(key).unexecuted.insert(id, writes);
        }
    }

    /// Takes over the executions of another replica, as they were when it created a snapshot.
    pub(super) fn install(&mut self, snapshot: &Self, consensus: &Consensus) {
        let own = std::mem::replace(self, snapshot.clone());
        self.keeps_store = true;
        self.has_installed = true;
        self.trace_cut_off = own.trace_cut_off;
        self.prerequisites = Prerequisites::default();
        self.truncated.merge(&own.truncated);
        // The snapshot contains only what its sender had executed.
        for id in self.unexecuted() {
            self.decided.remove(id);
            let Some((payload, _)) = consensus.decision(id) else { continue };
            for (key, _) in payload.ordering_accesses() {
                self.key_state(key).unexecuted.remove(id);
            }
        }
        for (id, _) in own.decided.iter() {
            self.decided.get_or_insert_with(id, || false);
        }
        for row in ReplicaId::all(self.prefix.len()) {
            self.decided.remove_before(row, self.truncated.prefix(row));
            self.prefix[row.index()] = self.truncated.prefix(row);
            self.extend_prefix(row);
        }
        for id in self.unexecuted() {
            self.expect_execution(id, consensus);
        }
    }

    /// Returns the instances that the replica has decided and not executed.
    fn unexecuted(&self) -> Vec<InstanceId> {
        let unexecuted = self.decided.iter().filter(|(_, executed)| !**executed);
        unexecuted.map(|(id, _)| id).collect()
    }

    /// Handles a restart. If the store was lost, forgets all executions, since the replica repeats
    /// them.
    pub(super) fn restart(&mut self, consensus: &Consensus) {
        self.prerequisites = Prerequisites::default();
        if self.keeps_store {
            return;
        }
        self.keys = KeyMap::default();
        self.store = Store::default();
        (self.executed, self.sweeps, self.scans) = (0, 0, 0);
        let ids: Vec<_> = self.decided.iter().map(|(id, _)| id).collect();
        for id in ids {
            self.decided.insert(id, false);
            self.expect_execution(id, consensus);
        }
    }

    pub(super) fn has_executed(&self, id: InstanceId) -> bool {
        self.truncated.contains(id) || self.decided.get(id) == Some(&true)
    }

    /// Whether both replicas have executed the same instances, including truncated ones.
    pub(super) fn executed_same(&self, other: &Self) -> bool {
        let truncated = |by: &Self, has: &Self| {
            ReplicaId::all(self.prefix.len()).all(|row| {
                let mut slots = has.truncated.prefix(row)..by.truncated.prefix(row);
                slots.all(|slot| has.has_executed(InstanceId::new(row, slot)))
            })
        };
        let mut own = self.executed_ids();
        self.executed == other.executed
            && truncated(self, other)
            && truncated(other, self)
            && own.all(|id| other.has_executed(id))
    }

    fn executed_ids(&self) -> impl Iterator<Item = InstanceId> {
        self.decided.iter().filter(|(_, executed)| **executed).map(|(id, _)| id)
    }

    /// Returns the decided instances that are not executed, although they reach no undecided one.
    ///
    /// Dependencies are prefixes of rows. So an instance waits if one of them includes the first slot of its row
    /// that is undecided or waits. These slots only move down, and each dependency is looked at once.
    pub(super) fn overdue(&self, consensus: &Consensus) -> BTreeSet<InstanceId> {
        let mut overdue = BTreeSet::from_iter(self.unexecuted());
        // Pairs of the last instance of a prefix, and an instance that depends on it.
        let mut dependents = BTreeSet::new();
        for id in &overdue {
            if let Some((_, attributes)) = consensus.decision(*id) {
                dependents.extend(attributes.deps.iter().map(|last| (last, *id)));
            }
        }
        let rows = ReplicaId::all(self.prefix.len());
        let mut blockers: Vec<_> =
            rows.map(|row| InstanceId::new(row, self.prefix[row.index()])).collect();
        while let Some(blocker) = blockers.pop() {
            let end_of_row = InstanceId::new(blocker.replica, u64::MAX);
            let blocked = (blocker, InstanceId::new(ReplicaId(0), 0))..(end_of_row, blocker);
            for (_, id) in dependents.extract_if(blocked, |_| true) {
                if overdue.remove(&id) {
                    blockers.push(id);
                }
            }
        }
        overdue
    }
}
