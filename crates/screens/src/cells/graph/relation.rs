//! The dependencies among at most 128 instances, and the edges that imply all others.

use std::collections::BTreeMap;

use epaxos_observe::view::{InstanceView, View};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// An instance, as one replica has it.
#[derive(Clone, Copy)]
pub(crate) struct KnownInstance<'a> {
    pub id: InstanceId,
    /// The replica, and its state of the instance. None if the instance is only known as a dependency.
    pub known: Option<(ReplicaId, &'a InstanceView)>,
    /// Whether it belongs to the epoch before that of the picture.
    pub is_previous: bool,
}

impl KnownInstance<'_> {
    /// Returns the number of commands, and at least 1.
    pub(crate) fn weight(self) -> usize {
        self.known.map_or(1, |(_, known)| known.payload.commands().len().max(1))
    }

    /// Whether it depends on another instance, provided that the two conflict. No edge crosses the start
    /// of an epoch, which orders all instances on its two sides.
    pub(crate) fn covers(self, view: &View, other: Self) -> bool {
        let Some((at, own)) = self.known else { return false };
        let may_interfere = || match other.known {
            Some(_) => true,
            None if view.config.external => self.lists(other.id),
            None => !view.replica(at).truncated.contains(other.id),
        };
        self.id != other.id
            && self.is_previous == other.is_previous
            && own.attributes.deps.contains(other.id)
            && may_interfere()
    }

    /// Whether its dependencies name an instance, and do not just include it as an earlier one of its row.
    pub(crate) fn lists(self, id: InstanceId) -> bool {
        self.known.is_some_and(|(_, own)| own.attributes.deps.last(id.replica) == Some(id.slot))
    }

    /// Returns a test for instances that conflict with this one, or whose commands are unknown.
    pub(crate) fn conflict_test(self) -> impl Fn(Self) -> bool {
        let mut writes: BTreeMap<&[u8], bool> = BTreeMap::new();
        for (key, is_write) in self.known.iter().flat_map(|(_, own)| own.payload.accesses()) {
            *writes.entry(key.as_bytes()).or_default() |= is_write;
        }
        move |other| {
            let Some(((_, own), (_, other))) = self.known.zip(other.known) else { return true };
            own.payload.interferes_by_scan(&other.payload)
                || other.payload.accesses().any(|(key, is_write)| {
                    writes.get(key.as_bytes()).is_some_and(|own| *own || is_write)
                })
        }
    }
}

/// Returns the dependencies that the panes name, of an instance as the replica `at` has it. They leave out
/// the rows that end with an instance that all running replicas of its epoch have truncated: every new
/// instance has such rows, and they would hide its conflicts.
pub(crate) fn named(view: &View, at: ReplicaId, deps: &Dependencies) -> Dependencies {
    let own = view.replica(at);
    let running = view.replicas.iter().filter(|it| it.up && it.is_in(own.membership.number()));
    let truncated = running.map(|it| it.truncated).reduce(|one, other| one.intersection(&other));
    let truncated = truncated.unwrap_or(own.truncated);
    deps.iter().filter(|last| !truncated.contains(*last)).collect()
}

/// A set of nodes, with one bit for each.
pub(crate) type NodeSet = u128;

/// A directed graph. For each node, it has the set of its successors.
#[derive(Clone, Debug)]
pub(crate) struct Successors(Vec<NodeSet>);

impl Successors {
    /// Returns the dependencies among instances.
    pub(crate) fn among(view: &View, instances: &[KnownInstance]) -> Self {
        let conflicts = conflicts(instances);
        let of = |(from, conflicts): (&KnownInstance, NodeSet)| {
            let is_edge = |to: &usize| from.covers(view, instances[*to]);
            members(conflicts).filter(is_edge).fold(0, |set, to| set | 1 << to)
        };
        Self(instances.iter().zip(conflicts).map(of).collect())
    }

    /// Whether an edge leads from one node to another.
    pub(crate) fn has(&self, from: usize, to: usize) -> bool {
        self.0[from] >> to & 1 == 1
    }

    /// Returns the set of nodes that a path leads to, with the node itself.
    pub(crate) fn reach(&self, from: usize) -> NodeSet {
        let mut reached = 1 << from;
        let mut visited = 0;
        while let Some(next) = members(reached & !visited).next() {
            visited |= 1 << next;
            reached |= self.0[next];
        }
        reached
    }

    /// Returns the pairs of nodes with an edge in either direction, the nearest first. The earlier node
    /// of a pair comes first.
    pub(crate) fn pairs(&self) -> Vec<(usize, usize)> {
        let count = self.0.len();
        let all = (1..count).flat_map(|apart| (apart..count).map(move |to| (to - apart, to)));
        all.filter(|(one, other)| self.has(*one, *other) || self.has(*other, *one)).collect()
    }

    /// Returns the graph without the edges that paths imply. It prefers edges between near nodes, and
    /// keeps or removes both directions of a pair together.
    pub(crate) fn reduced(&self) -> Self {
        let mut kept = self.clone();
        for (one, other) in self.pairs().into_iter().rev() {
            let before = (kept.0[one], kept.0[other]);
            kept.0[one] &= !(1 << other);
            kept.0[other] &= !(1 << one);
            let is_lost = |from, to| self.has(from, to) && kept.reach(from) >> to & 1 == 0;
            if is_lost(one, other) || is_lost(other, one) {
                (kept.0[one], kept.0[other]) = before;
            }
        }
        kept
    }
}

/// Returns the members of a set.
fn members(mut set: NodeSet) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let first = (set != 0).then(|| set.trailing_zeros() as usize)?;
        set &= set - 1;
        Some(first)
    })
}

/// Returns for each instance the set of those that may interfere with it. One sort of all keys is
/// cheaper than a comparison of every two batches.
fn conflicts(instances: &[KnownInstance]) -> Vec<NodeSet> {
    let (mut accesses, mut unknown) = (Vec::new(), 0);
    for (index, instance) in instances.iter().enumerate() {
        let Some((_, known)) = instance.known else {
            unknown |= 1 << index;
            continue;
        };
        accesses.extend(known.payload.accesses().map(|(key, is_write)| {
            let key = key.as_bytes();
            ((crc32fast::hash(key), key), index, is_write)
        }));
        // No key has this hash and text. Each write reads it, and each scan writes it.
        let of_scans = ((u32::MAX, &[][..]), index, known.payload.has_scan());
        accesses.extend(known.payload.affects_scans().then_some(of_scans));
    }
    accesses.sort_unstable_by_key(|(key, ..)| *key);
    let mut conflicts = vec![unknown; instances.len()];
    for same_key in accesses.chunk_by(|one, other| one.0 == other.0) {
        let (mut all, mut writers) = (0, 0);
        for (_, index, is_write) in same_key {
            all |= 1 << index;
            writers |= NodeSet::from(*is_write) << index;
        }
        for (_, index, is_write) in same_key {
            conflicts[*index] |= if *is_write { all } else { writers };
        }
    }
    conflicts
}
