//! The order in which a replica executes committed instances.
//!
//! # Definition
//!
//! A commit fixes a command and its attributes, not a position in the execution order. The order
//! follows from the dependency graph, in which each committed instance has an edge to every
//! interfering instance in its dependencies.
//!
//! 1. An instance is *ready* if its dependencies are committed, and those of every instance that it
//!    reaches.
//! 2. The replica executes the strongly connected components of the ready instances, dependencies
//!    first.
//! 3. Within a component, it executes the instances by `(seq, replica, slot)`.
//!
//! `reference` in `execution/tests/oracle.rs` is this definition as code. The rest of the module
//! computes the same order in linear time, and the tests compare the two.
//!
//! Step 3 needs all three parts: `seq` may tie, and two instances of one replica may share a
//! component, as in R0.1 → R1.1 → R0.2 → R0.1.
//!
//! If several components are ready, the one with the lowest first member comes first. Two
//! interfering instances are never in different ready components, so the tie-break only makes the
//! order unique.
//!
//! All replicas execute interfering commands in the same order, whatever the order in which they
//! learn the commits. The order depends only on agreed data, and of two interfering instances at
//! least one depends on the other.
//!
//! # Why a dependency names a prefix
//!
//! The dependencies of an instance hold one slot per row: the instance depends on every interfering
//! instance of that row up to this slot. The graph has an edge to each of them. An edge to the
//! named instance alone would rely on that instance to depend on the earlier ones. But a recovery
//! may turn it into a no-op, which depends on nothing. The chain would then break, and two replicas
//! could execute the earlier instances in different orders.
//!
//! The price: a replica can tell which members of a prefix interfere only after all of them are
//! committed. An instance therefore waits for its whole prefix, including members that turn out not
//! to interfere. All instances that depend on it wait as well.
//!
//! # States of an instance
//!
//! Each instance is in exactly one of four states.
//!
//! ```text
//!  uncommitted ──► candidate ──► executed
//!                   │     ▲
//!                   ▼     │ the prefix is committed, or the instance executed
//!                  waiting for a prefix of one row, or for one instance
//! ```
//!
//! [`Execution::advance`] searches the graph from each candidate and from nothing else. A search
//! ends when it reaches a gap in a prefix or a waiting instance. All open instances of the search
//! then wait for that obstacle. The replica searches them again after the obstacle is removed, or
//! if a search from a freed instance reaches them (`waiting`). It executes the components that a
//! search completes, removes them from the graph, and then searches the instances that waited for
//! them. Removal is safe: everything that an executed instance depends on is executed as well.
//!
//! # Why the work is linear
//!
//! Prefixes are long and their members reach each other, so the search needs only enough edges to
//! reach all of them. The index holds, for each key and row, a list of the instances that access
//! the key. A walk goes back through this list and ends at the first write that itself depends on
//! everything before it. This assumes nothing about the log. If the protocol could not
//! have produced the log, or if most accesses are reads, walks could grow long. A walk therefore
//! has a maximum number of steps. Links cover the rest, and all instances that depend on the same
//! prefix share them (`auxiliary_vertices`). The search keeps its path in a vector instead of stack frames, so
//! only memory bounds the length of a chain.
//!
//! # Shortcuts
//!
//! Each shortcut serves one case of the definition, and changes no result.
//!
//! | case | shortcut | place |
//! |---|---|---|
//! | all dependencies are executed, and no instance waits | the instance never enters the graph | `Execution::commit_and_advance` |
//! | all dependencies are executed, and others wait, but not for this instance | it is a component of its own, without a search | `execute_alone` |
//! | all edges lead to lower `seq`s, and nothing is blocked | it is a component of its own; the search follows none of its edges | `Root::lower_edges` |
//! | the last dependency in each row depends on all earlier accesses of the key there | one edge for each row, without the lists | `Graph::direct_edges` |
//! | the search finds the components in ascending order | this is the order of step 2 | `order::execution_order` |
//!
//! # Limitations
//!
//! Under sustained contention a component may keep growing before it completes. The leaders
//! prevent that ([`hold_after`](crate::replica::Options::hold_after)). This module does not execute
//! an instance early if its commands commute with those it waits for.

mod auxiliary_vertices;
mod components;
mod edges;
mod graph;
mod index;
mod order;
mod row;
#[cfg(test)]
mod tests;
mod vertex;
mod waiting;

use std::collections::BTreeMap;

use smallvec::SmallVec;

use serde::{Deserialize, Serialize};

use crate::store::execution::components::{FoundComponents, Traversal};
use crate::store::execution::graph::{Graph, Key, VertexId};
use crate::store::execution::row::{Cell, Pending};
use crate::store::keys::{KeyAccesses, KeyId};
use crate::terms::attributes::Attributes;
use crate::terms::id::{InstanceId, ReplicaId};

pub use crate::store::execution::components::Blocked;

/// The committed instances of one replica, and which of them are executed.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Execution {
    graph: Graph,
    /// The instances from which the next pass searches.
    candidates: Vec<VertexId>,
    pending: usize,
}

/// The result of one call of [`Execution::advance`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Pass {
    /// The components executed by this pass, in order.
    pub components: Components,
    /// The number of instances from which a search started.
    pub candidates: u64,
    /// The number of edges that the searches followed.
    pub edges: u64,
    /// The number of entries in the edge table: edges, followed or not, including edges of links,
    /// and one end mark per vertex. They determine the memory that a pass needs while it runs.
    pub edges_built: u64,
    /// The instances that the pass found blocked.
    pub blocked: Vec<Blocked>,
}

/// Strongly connected components in execution order. The members of a component are executed
/// together. Usually the list holds one component with one instance, which needs no heap
/// allocation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Components {
    /// The members of all components, one component after another, including no-ops.
    members: SmallVec<[InstanceId; 1]>,
    /// The end of each component in `members`.
    ends: SmallVec<[usize; 1]>,
}

impl Components {
    /// Returns the members of each component.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &[InstanceId]> {
        let mut start = 0;
        self.ends.iter().map(move |end| &self.members[std::mem::replace(&mut start, *end)..*end])
    }

    /// Returns the number of components.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Whether no component was executed.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Returns the instance that is executed last.
    pub(crate) fn last(&self) -> Option<InstanceId> {
        self.members.last().copied()
    }

    fn single(instance: InstanceId) -> Self {
        Self { members: [instance].into(), ends: [1].into() }
    }

    fn push(&mut self, members: impl Iterator<Item = InstanceId>) {
        self.members.extend(members);
        self.ends.push(self.members.len());
    }
}

#[cfg(test)]
impl Pass {
    /// Returns the total work of the pass: candidates, edges and blocked instances.
    fn work(&self) -> u64 {
        self.candidates + self.edges + self.edges_built + self.blocked.len() as u64
    }
}

impl Execution {
    /// Creates the state of a replica in a cluster of `replicas`, with nothing committed.
    pub fn new(replicas: usize) -> Self {
        Self { graph: Graph::new(replicas), candidates: Vec::new(), pending: 0 }
    }

    /// Records a committed instance and the keys that it accesses. Each instance must be committed
    /// once.
    pub fn commit(&mut self, instance: InstanceId, attributes: Attributes, accesses: KeyAccesses) {
        let vertex = self.graph.commit(instance, attributes, accesses);
        self.pending += 1;
        self.candidates.push(vertex);
        self.graph.free(instance.replica, &mut self.candidates);
    }

    /// Has the effect of [`Execution::commit`] and [`Execution::advance`]. Without conflicts and losses,
    /// the instance never enters the graph.
    #[inline]
    pub(crate) fn commit_and_advance(
        &mut self,
        instance: InstanceId,
        attributes: &Attributes,
        accesses: KeyAccesses,
    ) -> Pass {
        if self.pending == 0 && self.graph.append_executed(instance, &attributes.deps) {
            return Pass {
                components: Components::single(instance),
                candidates: 1,
                ..Pass::default()
            };
        }
        self.commit(instance, *attributes, accesses);
        self.advance()
    }

    /// Executes every instance that became executable since the last call.
    pub fn advance(&mut self) -> Pass {
        let mut pass = Pass::default();
        let moved = self.graph.moved_gaps();
        match self.candidates[..] {
            [] => {}
            [vertex]
                if self.graph.has_executed_deps(vertex) && !self.graph.has_dependents(vertex) =>
            {
                self.candidates.clear();
                self.execute_alone(vertex, &mut pass);
            }
            _ => self.search(&mut pass),
        }
        for (key, on) in moved {
            let key_of = |blocked: &Blocked| self.key(blocked.instance);
            let place = pass.blocked.iter().position(|other| key_of(other) > Some(key));
            let moved = Blocked { instance: key.1, on, again: true };
            pass.blocked.insert(place.unwrap_or(pass.blocked.len()), moved);
        }
        pass
    }

    /// Searches from all candidates, and executes the instances that are ready together with those
    /// that waited for them.
    fn search(&mut self, pass: &mut Pass) {
        let candidates = std::mem::take(&mut self.candidates);
        let nothing_waits = candidates.len() == self.pending;
        let found = Traversal::new(&mut self.graph, &candidates, nothing_waits).run();
        pass.candidates = found.started;
        pass.edges = found.followed;
        pass.edges_built = found.edges_built();
        self.execute(&found, pass);
        pass.blocked = found.blocked;
        self.graph.remove_links();
    }

    /// Returns the sort key of a waiting instance.
    fn key(&self, instance: InstanceId) -> Option<Key> {
        match self.graph.cell(instance)? {
            Cell::Pending(Pending { vertex, .. }) => Some(self.graph.key(vertex)),
            Cell::Executed => None,
        }
    }

    /// Returns the uncommitted instance that `instance` waits for, as of the last pass. `None` if
    /// `instance` is executed or not committed.
    pub(crate) fn blocker(&self, instance: InstanceId) -> Option<InstanceId> {
        let Some(Cell::Pending(Pending { vertex, .. })) = self.graph.cell(instance) else {
            return None;
        };
        self.graph.blocker(vertex)
    }

    /// Returns every uncommitted instance that a committed instance waits for, in order.
    pub(crate) fn blockers(&self) -> impl Iterator<Item = InstanceId> {
        self.graph.blockers()
    }

    /// Returns the longest prefix of a row for whose decisions an instance waits.
    pub(crate) fn awaited_prefix(&self, row: ReplicaId) -> u64 {
        self.graph.awaited_prefix(row)
    }

    /// Whether the instance is committed.
    pub fn is_committed(&self, instance: InstanceId) -> bool {
        self.graph.cell(instance).is_some()
    }

    /// Whether the instance is executed.
    pub(crate) fn is_executed(&self, instance: InstanceId) -> bool {
        self.graph.cell(instance) == Some(Cell::Executed)
    }

    /// Returns the length of the executed prefix of a row: the number of slots, from 0, that are
    /// executed without a gap.
    pub(crate) fn executed(&self, row: ReplicaId) -> u64 {
        self.graph.executed(row)
    }

    /// Returns the length of the committed prefix of a row.
    pub(crate) fn committed(&self, row: ReplicaId) -> u64 {
        self.graph.committed(row)
    }

    /// Marks the first `count` instances of a row as executed. The row must be empty.
    pub(crate) fn restore_prefix(&mut self, row: ReplicaId, count: u64) {
        self.graph.restore_prefix(row, count);
    }

    /// Marks an instance as executed that was executed before a crash.
    pub(crate) fn restore(&mut self, instance: InstanceId) {
        self.graph.restore(instance);
        self.graph.free(instance.replica, &mut self.candidates);
    }

    /// Returns each instance that waits for the execution of another one, with that one.
    pub(crate) fn waits(&self) -> Vec<(InstanceId, InstanceId)> {
        let instance = |vertex| self.graph.vertex(vertex).instance;
        let pairs = self.graph.waiting().pairs().into_iter();
        let mut waits: Vec<_> = pairs.map(|(it, on)| (instance(it), instance(on))).collect();
        waits.sort_by_key(|(_, on)| *on);
        waits
    }

    /// Takes the place of the first pass, if all committed instances were blocked before. Those in
    /// `waits` wait as [`Execution::waits`] has said, and the others for a gap. Returns whether this is
    /// possible.
    pub(crate) fn restore_waits(&mut self, waits: &[(InstanceId, InstanceId)]) -> bool {
        let mut unsorted: BTreeMap<_, _> = waits.iter().copied().collect();
        let mut blocked = Vec::new();
        for vertex in std::mem::take(&mut self.candidates) {
            let instance = self.graph.vertex(vertex).instance;
            if !unsorted.contains_key(&instance) && self.graph.gap(vertex).is_some() {
                self.graph.wait(vertex, vertex);
                blocked.push((instance, vertex));
            }
        }
        let mut dependents = BTreeMap::<_, Vec<_>>::new();
        for (instance, on) in waits {
            dependents.entry(*on).or_default().push(*instance);
        }
        // From the roots outward, so that no instances wait for each other in a circle.
        let mut count = 0;
        while let Some((instance, on)) = blocked.pop() {
            count += 1;
            for dependent in dependents.remove(&instance).unwrap_or_default() {
                let cell = unsorted.remove(&dependent).and_then(|_| self.graph.cell(dependent));
                let Some(Cell::Pending(Pending { vertex, .. })) = cell else { return false };
                if self.graph.gap(vertex).is_some() {
                    return false;
                }
                self.graph.wait(vertex, on);
                blocked.push((dependent, vertex));
            }
        }
        count == self.pending
    }

    /// Forgets a key. All its instances must be executed.
    pub(crate) fn forget(&mut self, key: KeyId) {
        self.graph.forget(key);
    }

    /// Returns the number of instances that are committed but not executed.
    pub fn pending(&self) -> usize {
        self.pending
    }

    /// Executes a single candidate whose dependencies are all executed. This is the usual case and
    /// needs no search.
    fn execute_alone(&mut self, vertex: VertexId, pass: &mut Pass) {
        let instance = self.graph.vertex(vertex).instance;
        self.graph.execute([(vertex, instance)].into_iter());
        self.pending -= 1;
        pass.candidates = 1;
        pass.components = Components::single(instance);
    }

    /// Executes the components that are ready. It orders all of them first, since an executed
    /// instance leaves the graph.
    fn execute(&mut self, found: &FoundComponents, pass: &mut Pass) {
        let order = order::execution_order(found, &self.graph);
        pass.components.members.reserve_exact(found.all().len());
        pass.components.ends.reserve_exact(order.len());
        for component in order {
            pass.components.push(found.members(component));
        }
        self.pending -= found.all().len();
        self.graph.execute(found.all());
    }
}
