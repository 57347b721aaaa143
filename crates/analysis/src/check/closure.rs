//! Checks that a replica executes an instance after all its dependencies, or in the same strongly
//! connected component of the dependency graph.
//!
//! A replica executes the members of a component one after another, with nothing in between. So it
//! is enough to check, after the last member, that all dependencies of all members are executed.
//! The number of these checks does not depend on the number of members.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::Key;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// The instances that access one key and that one replica has decided but not executed.
#[derive(Clone, Debug, Default)]
pub(super) struct Unexecuted {
    reads: BTreeSet<InstanceId>,
    writes: BTreeSet<InstanceId>,
}

impl Unexecuted {
    pub(super) fn is_empty(&self) -> bool {
        self.reads.is_empty() && self.writes.is_empty()
    }

    /// Adds an instance that reads or writes the key. An instance that does both counts as a write.
    pub(super) fn insert(&mut self, id: InstanceId, writes: bool) {
        if writes {
            self.reads.remove(&id);
            self.writes.insert(id);
        } else if !self.writes.contains(&id) {
            self.reads.insert(id);
        }
    }

    /// Removes an executed instance.
    pub(super) fn remove(&mut self, id: InstanceId) {
        self.reads.remove(&id);
        self.writes.remove(&id);
    }

    /// Returns the first unexecuted instance that `missing` requires.
    pub(super) fn first(&self, missing: &Prerequisite) -> Option<InstanceId> {
        let Prerequisite { writes, row, slots, .. } = *missing;
        let slots = InstanceId::new(row, 0)..InstanceId::new(row, slots);
        let write = self.writes.range(slots.clone()).next();
        // Two reads do not interfere.
        let read = if writes { self.reads.range(slots).next() } else { None };
        write.into_iter().chain(read).min().copied()
    }
}

/// The instances that a replica must have executed when it has executed its current component.
#[derive(Clone, Debug, Default)]
pub(super) struct Prerequisites {
    /// For each key, kind of access (write or not) and row: the longest prefix that a member
    /// depends on, and that member.
    furthest: BTreeMap<(Key, bool, ReplicaId), (u64, InstanceId)>,
}

/// The instances in a prefix of a row that interfere with a read or a write of a key.
#[derive(Clone, Debug)]
pub(super) struct Prerequisite {
    /// The key.
    pub(super) key: Key,
    writes: bool,
    row: ReplicaId,
    slots: u64,
    /// The member that depends on them.
    pub(super) of: InstanceId,
}

impl Prerequisites {
    /// Adds the dependencies of a member that accesses a key.
    pub(super) fn add(&mut self, of: InstanceId, (key, writes): (&Key, bool), deps: &Dependencies) {
        for last in deps.iter() {
            let (row, slots) = (last.replica, deps.prefix(last.replica));
            let place = (key.clone(), writes, row);
            let furthest = self.furthest.entry(place).or_insert((slots, of));
            if furthest.0 < slots {
                *furthest = (slots, of);
            }
        }
    }

    /// Removes and returns all prerequisites. Called when the component is executed.
    pub(super) fn take(&mut self) -> impl Iterator<Item = Prerequisite> + use<> {
        let furthest = std::mem::take(&mut self.furthest).into_iter();
        furthest.map(|((key, writes, row), (slots, of))| Prerequisite {
            key,
            writes,
            row,
            slots,
            of,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn instance(replica: usize, slot: u64) -> InstanceId {
        InstanceId::new(ReplicaId::from_index(replica), slot)
    }

    /// The checker reads each key and row at most twice per component, once for its reads and once
    /// for its writes, whatever the number of members.
    #[test]
    fn the_number_of_checks_does_not_grow_with_the_component() {
        let checks = |members: u64| {
            let mut prerequisites = Prerequisites::default();
            for slot in 0..members {
                let deps = (0..5).map(|replica| instance(replica, members - 1)).collect();
                for writes in [true, false] {
                    prerequisites.add(instance(0, slot), (&"x".into(), writes), &deps);
                }
            }
            prerequisites.take().count()
        };
        assert_eq!((checks(2), checks(5_000)), (10, 10));
    }

    #[test]
    fn a_violation_names_the_member_with_the_longest_prefix() {
        let mut prerequisites = Prerequisites::default();
        let get = (&"x".into(), false);
        prerequisites.add(instance(0, 0), get, &[instance(1, 3)].into_iter().collect());
        prerequisites.add(instance(0, 1), get, &[instance(1, 5)].into_iter().collect());
        prerequisites.add(instance(0, 2), get, &[instance(1, 4)].into_iter().collect());
        let mut unexecuted = Unexecuted::default();
        unexecuted.insert(instance(1, 2), false);
        let all: Vec<_> = prerequisites.take().collect();
        let [one] = &all[..] else { panic!("{all:?}") };
        assert_eq!((one.of, unexecuted.first(one)), (instance(0, 1), None), "reads");
        unexecuted.insert(instance(1, 6), true);
        assert_eq!(unexecuted.first(one), None, "no member depends on it");
        unexecuted.insert(instance(1, 5), true);
        assert_eq!(unexecuted.first(one), Some(instance(1, 5)));
        unexecuted.remove(instance(1, 5));
        assert_eq!((unexecuted.first(one), prerequisites.take().count()), (None, 0));
    }
}
