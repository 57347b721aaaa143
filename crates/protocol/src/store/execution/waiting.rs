//! The obstacles that committed instances wait for.
//!
//! An instance waits either until its own prefix of a row is committed, or for another waiting
//! instance that it reaches. So the waiting instances form trees, and the root of each tree waits
//! for a row. As long as the root waits, the whole tree waits.
//!
//! A commit is therefore cheap even if thousands of instances wait. It frees only the roots whose
//! prefixes it completes, each once per row. Roots that wait for a later gap of the same row stay
//! untouched. The dependents of an instance are freed after that instance is executed. Until then,
//! a search visits them only if it reaches them from a freed instance.
//!
//! Each instance is a vertex of the dependency graph, and its [`VertexId`] identifies it here. A
//! *link* is a temporary vertex that stands for many instances of one row during a search
//! (`links`). A link that reaches a waiting instance waits for it as well, until the search ends.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::store::execution::graph::{Key, VertexId};
use crate::terms::id::ReplicaId;

/// The obstacle that an instance waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Wait {
    /// The instance waits until slots of a row are committed.
    Row(ReplicaId),
    /// The instance waits until another one is executed.
    Vertex(VertexId),
}

/// The waiting state of one instance or link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct VertexWait {
    wait: Option<Wait>,
    /// Whether the instance has ever waited.
    waited_before: bool,
}

/// The instances that wait for slots of one row.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct RowWaiters {
    /// Sorted by the number of slots that must be committed without a gap.
    by_end: BTreeSet<(u64, Key, VertexId)>,
    /// The keys of the same instances.
    keys: BTreeSet<Key>,
    /// The length of the committed prefix when a pass last reported which slot these instances wait
    /// for; 0 if none waits.
    reported: u64,
}

/// All waiting instances.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct WaitingInstances {
    /// Indexed by [`VertexId`]; long enough for every instance and link that has ever waited.
    vertices: Vec<VertexWait>,
    /// The instances that wait for an instance. Some entries are stale: an instance stays listed
    /// after it was found to wait for another one.
    dependents: BTreeMap<VertexId, Vec<VertexId>>,
    rows: Vec<RowWaiters>,
}

impl WaitingInstances {
    /// Creates an empty state for a cluster of `replicas`.
    pub(crate) fn new(replicas: usize) -> Self {
        Self {
            vertices: Vec::new(),
            dependents: BTreeMap::new(),
            rows: vec![RowWaiters::default(); replicas],
        }
    }

    fn set(&mut self, vertex: VertexId, wait: Wait) -> bool {
        if self.vertices.len() <= vertex.index() {
            self.vertices.resize(vertex.index() + 1, VertexWait::default());
        }
        let entry = &mut self.vertices[vertex.index()];
        entry.wait = Some(wait);
        std::mem::replace(&mut entry.waited_before, true)
    }

    fn wait(&self, vertex: VertexId) -> Option<Wait> {
        self.vertices.get(vertex.index())?.wait
    }

    /// Makes an instance wait until the first `end` slots of a row are committed; `committed` of
    /// them are so far. Returns whether the instance has waited before.
    pub(crate) fn make_wait_for_row(
        &mut self,
        (vertex, key): (VertexId, Key),
        row: ReplicaId,
        end: u64,
        committed: u64,
    ) -> bool {
        let waiters = &mut self.rows[row.index()];
        waiters.by_end.insert((end, key, vertex));
        waiters.keys.insert(key);
        waiters.reported = committed;
        self.set(vertex, Wait::Row(row))
    }

    /// Makes an instance wait for the instance `on`. Returns whether it has waited before.
    pub(crate) fn make_wait_for_instance(&mut self, vertex: VertexId, on: VertexId) -> bool {
        self.dependents.entry(on).or_default().push(vertex);
        self.set(vertex, Wait::Vertex(on))
    }

    /// Makes a link wait for the instance `on` until the search that created the link ends.
    pub(crate) fn make_link_wait(&mut self, link: VertexId, on: VertexId) {
        self.set(link, Wait::Vertex(on));
    }

    /// Returns the instance that a link waits for.
    pub(crate) fn obstacle_of_link(&self, link: VertexId) -> Option<VertexId> {
        match self.wait(link)? {
            Wait::Vertex(on) => Some(on),
            Wait::Row(_) => None,
        }
    }

    /// Ends the wait of the instances that need at most the first `committed` instances of the leader
    /// `row`, and passes each of them to `freed`.
    pub(crate) fn free(&mut self, row: ReplicaId, committed: u64, mut freed: impl FnMut(VertexId)) {
        let waiters = &mut self.rows[row.index()];
        while let Some((end, ..)) = waiters.by_end.first()
            && *end <= committed
        {
            let (_, key, vertex) = waiters.by_end.pop_first().expect("the set is not empty");
            waiters.keys.remove(&key);
            self.vertices[vertex.index()].wait = None;
            freed(vertex);
        }
        if waiters.keys.is_empty() {
            waiters.reported = 0;
        }
    }

    /// Marks an instance or link as no longer waiting, since a search enters it.
    pub(crate) fn resume(&mut self, vertex: VertexId) {
        self.vertices[vertex.index()].wait = None;
    }

    /// Returns whether another instance may wait for this one.
    pub(crate) fn has_dependents(&self, vertex: VertexId) -> bool {
        !self.dependents.is_empty() && self.dependents.contains_key(&vertex)
    }

    /// Removes and returns the instances that wait for an instance that is ready to execute.
    pub(crate) fn take_dependents(&mut self, vertex: VertexId) -> Vec<VertexId> {
        if self.dependents.is_empty() {
            return Vec::new();
        }
        let mut dependents = self.dependents.remove(&vertex).unwrap_or_default();
        dependents.retain(|it| self.wait(*it) == Some(Wait::Vertex(vertex)));
        dependents
    }

    /// Forgets an executed instance.
    pub(crate) fn forget(&mut self, vertex: VertexId) {
        if let Some(entry) = self.vertices.get_mut(vertex.index()) {
            *entry = VertexWait::default();
        }
    }

    /// Forgets all links: the vertices from index `vertices` on.
    pub(crate) fn truncate(&mut self, vertices: usize) {
        self.vertices.truncate(vertices);
    }

    /// Forgets all instances. All of them are executed.
    pub(crate) fn clear(&mut self) {
        self.vertices.clear();
        if !self.dependents.is_empty() {
            self.dependents.clear();
        }
    }

    /// Returns the row that blocks an instance: the row that the root of its tree waits for. `None`
    /// if the instance does not wait, or if its root is free. On the way, moves instances closer to
    /// the root, so that the next call is faster (path compression). Never makes an instance wait for
    /// one that does not wait itself: that one may be ready, and its dependents may be freed already.
    pub(crate) fn find_row(&mut self, mut vertex: VertexId) -> Option<ReplicaId> {
        loop {
            let on = match self.wait(vertex)? {
                Wait::Row(row) => return Some(row),
                Wait::Vertex(on) => on,
            };
            if let Wait::Vertex(next) = self.wait(on)?
                && self.wait(next).is_some()
            {
                self.make_wait_for_instance(vertex, next);
            }
            vertex = on;
        }
    }

    /// Returns the same row as [`WaitingInstances::find_row`], but changes nothing.
    pub(crate) fn row_of(&self, mut vertex: VertexId) -> Option<ReplicaId> {
        loop {
            match self.wait(vertex)? {
                Wait::Row(row) => return Some(row),
                Wait::Vertex(on) => vertex = on,
            }
        }
    }

    /// Returns each instance that waits for another one, with that one. Those that wait for the same
    /// one are in the order in which they continue.
    pub(crate) fn pairs(&self) -> Vec<(VertexId, VertexId)> {
        let mut seen = BTreeSet::new();
        let listed = self.dependents.iter().flat_map(|(on, all)| all.iter().map(|it| (*it, *on)));
        listed
            .filter(|(it, on)| self.wait(*it) == Some(Wait::Vertex(*on)) && seen.insert(*it))
            .collect()
    }

    /// Returns the rows that at least one instance waits for.
    pub(crate) fn rows(&self) -> impl Iterator<Item = ReplicaId> {
        let rows = self.rows.iter().enumerate();
        rows.filter(|(_, row)| !row.keys.is_empty()).map(|(row, _)| ReplicaId::from_index(row))
    }

    /// Returns the most slots of a row that an instance waits for.
    pub(crate) fn awaited_prefix(&self, row: ReplicaId) -> u64 {
        self.rows[row.index()].by_end.last().map_or(0, |(end, ..)| *end)
    }

    /// Returns the lowest key of the instances that wait for a row, if the first gap of the row has
    /// moved since the last report. `committed` is the slot of the gap, which is the length of the
    /// committed prefix.
    pub(crate) fn lowest_key_if_gap_moved(
        &mut self,
        row: ReplicaId,
        committed: u64,
    ) -> Option<Key> {
        let waiters = &mut self.rows[row.index()];
        let least = waiters.keys.first().copied()?;
        (std::mem::replace(&mut waiters.reported, committed) != committed).then_some(least)
    }
}
