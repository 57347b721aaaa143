//! The dependency graph of the instances that are committed but not executed.

mod scans;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use crate::store::execution::auxiliary_vertices::{Link, Links};
use crate::store::execution::edges::{Edges, Place};
use crate::store::execution::index::{Index, Tails};
use crate::store::execution::row::{Cell, ExecutionRow, Pending};
use crate::store::execution::waiting::WaitingInstances;
use crate::store::keys::{KeyAccess, KeyAccesses, KeyId};
use crate::terms::attributes::{Attributes, Dependencies};
use crate::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};

pub(super) use crate::store::execution::vertex::Key;
pub(crate) use crate::store::execution::vertex::{LINK_KEY, Vertex, VertexId};

/// The state of a committed instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum VertexState {
    /// No obstacle is known.
    Candidate,
    /// The current search has built the edges of the instance but not visited it. The edges begin
    /// at this position.
    Unvisited(Place),
    /// The prefix of the instance has a gap, and the current search has not visited it.
    Gapped,
    /// The current search has visited the instance but not assigned it to a component. The value is
    /// the number of the visit.
    Open(u32),
    /// The current search has assigned the instance to the component with this number.
    Ready(u32),
    /// The instance reaches one that is not committed.
    Waiting,
}

/// All committed instances. An executed instance takes only a mark in its row.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Graph {
    rows: Vec<ExecutionRow>,
    vertices: Vec<Vertex>,
    /// The state of each vertex. It is stored apart from the other data because a search reads
    /// mostly states, and all states together fit into the cache. During a search, the states of
    /// its links follow.
    states: Vec<VertexState>,
    /// The waiting instances and their obstacles.
    waiting: WaitingInstances,
    /// Free positions in `vertices`, left by executed instances.
    vacant: Vec<VertexId>,
    /// For each row and key, the last instance that accesses the key, as far as instances are
    /// classified.
    tails: Tails,
    index: Index,
    /// Instances that are committed without a gap but not indexed yet. Most never need to be: they
    /// are executed before a search asks for their edges, or the edges are known without the index.
    unindexed: Vec<InstanceId>,
    /// The number of leading elements of `unindexed` whose [`Pending::covered_key`] is set.
    classified: usize,
    /// The length of `unindexed` above which executed instances are removed from it.
    unindexed_limit: usize,
    /// The vertices with a scan.
    #[serde(default)]
    scans: BTreeMap<InstanceId, VertexId>,
}

impl Graph {
    /// Creates the graph of a cluster of `replicas`, with nothing committed.
    pub(crate) fn new(replicas: usize) -> Self {
        Self {
            rows: vec![ExecutionRow::default(); replicas],
            vertices: Vec::new(),
            states: Vec::new(),
            waiting: WaitingInstances::new(replicas),
            vacant: Vec::new(),
            tails: Tails::new(replicas),
            index: Index::default(),
            unindexed: Vec::new(),
            classified: 0,
            unindexed_limit: UNINDEXED_LIMIT_MIN,
            scans: BTreeMap::new(),
        }
    }

    /// Adds a committed instance.
    pub(crate) fn commit(
        &mut self,
        instance: InstanceId,
        attributes: Attributes,
        accesses: KeyAccesses,
    ) -> VertexId {
        let replicas = self.rows.len();
        assert!(
            instance.replica.index() < replicas,
            "{instance} belongs to a replica of the cluster"
        );
        let mut unknown = (replicas..REPLICAS_MAX).map(ReplicaId::from_index);
        assert!(
            unknown.all(|row| attributes.deps.prefix(row) == 0),
            "{instance} depends on known rows"
        );
        assert!(self.cell(instance).is_none(), "{instance} is already committed");

        let is_scan = matches!(accesses, KeyAccesses::Scan(_));
        let vertex = self.place(Vertex { instance, attributes, accesses });
        self.scans.extend(is_scan.then_some((instance, vertex)));
        let cell = Cell::Pending(Pending { vertex, covered_key: None, seq: attributes.seq });
        if self.rows[instance.replica.index()].commit(instance.slot, cell) {
            self.admit_one(instance);
        }
        self.admit(instance.replica);
        vertex
    }

    /// Whether all dependencies of the vertex lie in the executed prefixes of their rows. If not,
    /// they may still be executed.
    pub(crate) fn has_executed_deps(&self, vertex: VertexId) -> bool {
        self.has_executed(&self.vertex(vertex).attributes.deps)
    }

    /// Marks an instance as executed without a vertex, if it follows the executed prefix of its row
    /// and its dependencies are executed. Returns whether it did. The graph must have no vertices.
    pub(crate) fn append_executed(&mut self, instance: InstanceId, deps: &Dependencies) -> bool {
        self.has_executed(deps)
            && self.rows[instance.replica.index()].append_executed(instance.slot)
    }

    fn has_executed(&self, deps: &Dependencies) -> bool {
        let mut rows = self.rows.iter().enumerate();
        rows.all(|(row, slots)| deps.prefix(ReplicaId::from_index(row)) <= slots.executed())
    }

    /// Returns the number of rows.
    pub(crate) fn replicas(&self) -> usize {
        self.rows.len()
    }

    /// Returns the state of an instance; `None` if it is not committed.
    pub(crate) fn cell(&self, instance: InstanceId) -> Option<Cell> {
        self.rows.get(instance.replica.index())?.cell(instance.slot)
    }

    /// Returns the length of the executed prefix of a row.
    pub(crate) fn executed(&self, row: ReplicaId) -> u64 {
        self.rows[row.index()].executed()
    }

    /// Returns the length of the committed prefix of a row.
    pub(crate) fn committed(&self, row: ReplicaId) -> u64 {
        self.rows[row.index()].watermark()
    }

    /// Marks the first `count` slots of a row as executed. The row must be empty.
    pub(crate) fn restore_prefix(&mut self, row: ReplicaId, count: u64) {
        self.rows[row.index()].restore_prefix(count);
    }

    /// Marks an instance as executed that was executed before a crash.
    pub(crate) fn restore(&mut self, instance: InstanceId) {
        let row = instance.replica;
        self.rows[row.index()].commit(instance.slot, Cell::Executed);
        self.admit(row);
        self.rows[row.index()].compact();
    }

    /// Forgets a key. All its instances must be executed.
    pub(crate) fn forget(&mut self, key: KeyId) {
        self.tails.forget(key);
        self.index.forget(key);
    }

    /// Returns the data of a vertex.
    pub(crate) fn vertex(&self, vertex: VertexId) -> &Vertex {
        &self.vertices[vertex.index()]
    }

    /// Whether the vertex is a link: it stands for instances and is not one itself.
    pub(crate) fn is_link(&self, vertex: VertexId) -> bool {
        vertex.index() >= self.vertices.len()
    }

    /// Returns the number of a link among all links; `None` for an instance.
    pub(crate) fn link_number(&self, vertex: VertexId) -> Option<usize> {
        vertex.index().checked_sub(self.vertices.len())
    }

    /// Removes all links after the search that created them.
    pub(crate) fn remove_links(&mut self) {
        self.states.truncate(self.vertices.len());
        self.waiting.truncate(self.vertices.len());
    }

    /// Returns the state of a vertex.
    pub(crate) fn state(&self, vertex: VertexId) -> VertexState {
        self.states[vertex.index()]
    }

    /// Sets the state of a vertex.
    pub(crate) fn set_state(&mut self, vertex: VertexId, state: VertexState) {
        self.states[vertex.index()] = state;
    }

    /// Makes a vertex wait for `on`, which waits itself or has a gap in its prefix. If `vertex` is
    /// `on`, it waits until its gap is closed. Returns whether the vertex has waited before.
    pub(crate) fn wait(&mut self, vertex: VertexId, on: VertexId) -> bool {
        let gap = if vertex == on { self.gap(vertex) } else { None };
        self.set_state(vertex, VertexState::Waiting);
        if self.is_link(vertex) {
            self.waiting.make_link_wait(vertex, on);
            return false;
        }
        let Some(gap) = gap else { return self.waiting.make_wait_for_instance(vertex, on) };
        let InstanceId { replica: row, slot: committed } = gap;
        let end = self.vertex(vertex).attributes.deps.prefix(row);
        self.waiting.make_wait_for_row((vertex, self.key(vertex)), row, end, committed)
    }

    /// Frees the instances that wait for a row and whose prefix there is now committed.
    pub(crate) fn free(&mut self, row: ReplicaId, candidates: &mut Vec<VertexId>) {
        let committed = self.rows[row.index()].watermark();
        let Self { states, waiting, .. } = self;
        waiting.free(row, committed, |vertex| {
            states[vertex.index()] = VertexState::Candidate;
            candidates.push(vertex);
        });
    }

    /// Returns the vertex that others should wait for if they reach `vertex`, provided that it
    /// certainly still waits. This is the vertex itself; for a link, it is the vertex that the link
    /// waits for.
    pub(crate) fn blocked(&mut self, vertex: VertexId) -> Option<VertexId> {
        if self.state(vertex) != VertexState::Waiting {
            return None;
        }
        let on = if self.is_link(vertex) { self.waiting.obstacle_of_link(vertex)? } else { vertex };
        self.waiting.find_row(on).map(|_| on)
    }

    /// Returns the waiting vertices and their obstacles.
    pub(crate) fn waiting(&self) -> &WaitingInstances {
        &self.waiting
    }

    /// Marks a vertex as no longer waiting, so that a search can enter it.
    pub(crate) fn resume(&mut self, vertex: VertexId) {
        self.waiting.resume(vertex);
    }

    /// Whether another vertex may wait for this one.
    pub(crate) fn has_dependents(&self, vertex: VertexId) -> bool {
        self.waiting.has_dependents(vertex)
    }

    /// Removes and returns the instances that wait for a vertex. The vertex is ready to execute.
    pub(crate) fn take_dependents(&mut self, vertex: VertexId) -> Vec<VertexId> {
        self.waiting.take_dependents(vertex)
    }

    /// Returns the uncommitted instance that the vertex waits for, if any.
    pub(crate) fn blocker(&self, vertex: VertexId) -> Option<InstanceId> {
        self.waiting.row_of(vertex).map(|row| self.first_uncommitted(row))
    }

    /// Returns every uncommitted instance that another instance waits for, in order.
    pub(crate) fn blockers(&self) -> impl Iterator<Item = InstanceId> {
        self.waiting.rows().map(|row| self.first_uncommitted(row))
    }

    pub(crate) fn awaited_prefix(&self, row: ReplicaId) -> u64 {
        self.waiting.awaited_prefix(row)
    }

    /// Returns each row whose first gap has moved since the last report: the lowest key among the
    /// instances that wait for the row, and the new gap.
    pub(crate) fn moved_gaps(&mut self) -> Vec<(Key, InstanceId)> {
        if self.blockers().next().is_none() {
            return Vec::new();
        }
        let rows: SmallVec<[_; REPLICAS_MAX]> = self.blockers().collect();
        let moved = |gap: InstanceId| {
            Some((self.waiting.lowest_key_if_gap_moved(gap.replica, gap.slot)?, gap))
        };
        rows.into_iter().filter_map(moved).collect()
    }

    /// Returns the first uncommitted instance of a row.
    fn first_uncommitted(&self, row: ReplicaId) -> InstanceId {
        InstanceId::new(row, self.rows[row.index()].watermark())
    }

    /// Returns the sort key of a vertex. All links share the highest key; their order does not
    /// matter.
    pub(crate) fn key(&self, vertex: VertexId) -> Key {
        let vertex = self.vertices.get(vertex.index());
        vertex.map_or(LINK_KEY, |vertex| (vertex.attributes.seq, vertex.instance))
    }

    /// Returns the first uncommitted instance in the prefix of the vertex. This is never the vertex
    /// itself, which is committed.
    pub(crate) fn gap(&self, vertex: VertexId) -> Option<InstanceId> {
        let deps = &self.vertex(vertex).attributes.deps;
        let mut gaps = ReplicaId::all(self.rows.len()).map(|row| self.first_uncommitted(row));
        gaps.find(|gap| deps.contains(*gap))
    }

    /// Appends edges from which the search reaches everything that the vertex depends on. Not every
    /// dependency gets an edge. The prefix of the vertex must have no gap, and [`Graph::classify`]
    /// must have been called.
    ///
    /// The search reaches all dependencies because of two properties of the walk.
    ///
    /// 1. A *covering* write depends on everything before it in its row that accesses the key (see
    ///    `Tails::push` and `Index::admit`). It also reaches all of that, by induction along the
    ///    row: a walk from its own slot downward, not limited by a floor, ends only at another
    ///    covering write. For this reason the walk splits the vertex's own row into two parts. A
    ///    single walk from above the own slot could end at a write that in turn relies on this
    ///    vertex, and the search would miss everything below both.
    /// 2. By property 1, a walk may end at any covering write. If a row has none, as when it only
    ///    reads, the walk need not go below the *floor*: the prefix of the preceding write of the
    ///    vertex's own row. By property 1 the search reaches that write, and from there everything
    ///    it covers, again by induction along the row. Without the floor, each of many writes would
    ///    visit all these reads.
    ///
    /// A walk that reaches its maximum length keeps these properties: a link covers the remaining
    /// entries.
    ///
    /// Returns the highest `seq` among the targets if it is known without the index.
    pub(crate) fn edges(
        &mut self,
        vertex: VertexId,
        edges: &mut Edges,
        links: &mut Links,
    ) -> Option<u64> {
        let has_more = !self.scans.is_empty() && self.scan_edges(vertex, edges);
        let start = edges.end();
        if let Some(highest) = self.direct_edges(vertex, edges) {
            return (!has_more).then_some(highest);
        }
        edges.truncate(start);
        self.update_index();
        for number in 0..self.vertex(vertex).accesses.as_slice().len() {
            let access = self.vertex(vertex).accesses.as_slice()[number];
            self.access_edges(vertex, access, edges, links);
        }
        None
    }

    /// Appends the edges that follow from one key access of the vertex.
    fn access_edges(
        &mut self,
        vertex: VertexId,
        access: KeyAccess,
        edges: &mut Edges,
        links: &mut Links,
    ) {
        let Self { rows, vertices, states, index, .. } = self;
        let Vertex { instance, attributes, .. } = &vertices[vertex.index()];
        let floor = |row| {
            let own = &rows[instance.replica.index()];
            let preceding = own.pending(preceding(index, access, *instance, attributes)?)?;
            Some(vertices[preceding.index()].attributes.deps.prefix(row))
        };
        let mut stale = 0;
        for row_id in ReplicaId::all(rows.len()) {
            let end = attributes.deps.prefix(row_id);
            if end == 0 {
                continue;
            }
            let Some(list) = index.list(access.key, row_id) else { continue };
            let row = &rows[row_id.index()];
            let mut visit = |slot| visit(row, slot, edges, &mut stale);
            let rests = if row_id == instance.replica {
                let above = instance.slot.saturating_add(1);
                let below = 0..end.min(instance.slot);
                let first = list.walk(above..end, access.write, || above, &mut visit);
                [first, list.walk(below, access.write, || 0, &mut visit)]
            } else {
                let floor = || floor(row_id).unwrap_or(0);
                [list.walk(0..end, access.write, floor, &mut visit), None]
            };
            for slot in rests.into_iter().flatten() {
                let KeyAccess { key, write: reads } = access;
                let link = Link { key, row: row_id, reads, slot };
                edges.push(links.vertex(link, || add_link(states)));
            }
        }
        self.report_stale(access.key, stale);
    }

    /// Appends the edges of a link: to the first instance that it covers, and to the link that
    /// covers the rest unless that instance reaches the rest.
    pub(crate) fn link_edges(&mut self, link: Link, edges: &mut Edges, links: &mut Links) {
        let Self { rows, states, index, .. } = self;
        let row = &rows[link.row.index()];
        let mut stale = 0;
        if let Some(list) = index.list(link.key, link.row) {
            let visit = |slot| visit(row, slot, edges, &mut stale);
            if let Some(slot) = list.step(link.slot, link.reads, visit) {
                edges.push(links.vertex(Link { slot, ..link }, || add_link(states)));
            }
        }
        self.report_stale(link.key, stale);
    }

    /// Reports executed entries that a walk met in the lists of a key; the index drops them if
    /// there are enough.
    fn report_stale(&mut self, key: KeyId, stale: usize) {
        if stale > 0 {
            let Self { rows, index, .. } = self;
            let is_executed = |instance: InstanceId| {
                rows[instance.replica.index()].pending(instance.slot).is_none()
            };
            index.report_stale(key, stale, is_executed);
        }
    }

    /// Appends the edges of a vertex without the index, if possible. This requires in each row that
    /// all dependencies are executed, or that the last one covers the accessed key. A walk would
    /// end at that write as well. Returns the highest `seq` among the targets, or `None` if the
    /// requirement fails; the caller must then remove the edges appended so far.
    fn direct_edges(&self, vertex: VertexId, edges: &mut Edges) -> Option<u64> {
        let Vertex { instance, attributes, accesses, .. } = self.vertex(vertex);
        let mut highest = 0;
        for access in accesses.as_slice() {
            let mut last = |row: &ExecutionRow, end: u64| {
                if end > row.executed() {
                    let last = row.pending_entry(end - 1)?;
                    if last.covered_key != Some(access.key) {
                        return None;
                    }
                    highest = highest.max(last.seq);
                    edges.push(last.vertex);
                }
                Some(())
            };
            for (row_id, row) in self.rows.iter().enumerate() {
                let row_id = ReplicaId::from_index(row_id);
                let end = attributes.deps.prefix(row_id);
                if row_id == instance.replica && end > instance.slot {
                    // In two parts, like the walk in `access_edges`. Neither contains the vertex
                    // itself.
                    last(row, instance.slot)?;
                    if end > instance.slot + 1 {
                        last(row, end)?;
                    }
                } else {
                    last(row, end)?;
                }
            }
        }
        Some(highest)
    }

    /// Removes vertices and marks their instances as executed.
    pub(crate) fn execute(
        &mut self,
        executed: impl ExactSizeIterator<Item = (VertexId, InstanceId)>,
    ) {
        if executed.len() == self.vertices.len() - self.vacant.len() {
            return self.execute_all();
        }
        for (vertex, instance) in executed {
            self.rows[instance.replica.index()].mark_executed(instance.slot);
            self.vertices[vertex.index()] = Vertex::vacant();
            self.states[vertex.index()] = VertexState::Candidate;
            self.waiting.forget(vertex);
            self.vacant.push(vertex);
            self.scans.remove(&instance);
        }
    }

    /// Removes all vertices and marks their instances as executed.
    fn execute_all(&mut self) {
        self.rows.iter_mut().for_each(ExecutionRow::mark_all_executed);
        self.vertices.clear();
        self.states.clear();
        self.waiting.clear();
        self.vacant.clear();
        self.scans.clear();
        self.unindexed.clear();
        self.classified = 0;
        self.unindexed_limit = UNINDEXED_LIMIT_MIN;
    }

    /// Stores a vertex in a free position of the table.
    fn place(&mut self, vertex: Vertex) -> VertexId {
        if let Some(id) = self.vacant.pop() {
            self.vertices[id.index()] = vertex;
            return id;
        }
        self.vertices.push(vertex);
        self.states.push(VertexState::Candidate);
        VertexId::from_count(self.vertices.len())
    }

    /// Moves the watermark of a row over the instances that are committed without a gap. The index
    /// contains only these, so its lists are in slot order and miss no earlier instance.
    fn admit(&mut self, row: ReplicaId) {
        loop {
            let slots = &mut self.rows[row.index()];
            let slot = slots.watermark();
            match slots.advance() {
                Some(Cell::Pending(_)) => self.admit_one(InstanceId::new(row, slot)),
                // No pending instance needs an edge to an executed one.
                Some(Cell::Executed) => {}
                None => break,
            }
        }
    }

    /// Admits an instance. All instances before it in its row must be admitted already.
    fn admit_one(&mut self, instance: InstanceId) {
        let Self { rows, unindexed, classified, unindexed_limit, .. } = self;
        unindexed.push(instance);
        if unindexed.len() > *unindexed_limit {
            let is_pending = |it: &InstanceId| rows[it.replica.index()].pending(it.slot).is_some();
            *classified = unindexed[..*classified].iter().filter(|it| is_pending(it)).count();
            unindexed.retain(is_pending);
            *unindexed_limit = UNINDEXED_LIMIT_MIN.max(2 * unindexed.len());
        }
    }

    /// Sets [`Pending::covered_key`] of all unindexed instances, so that [`Graph::edges`] can use
    /// it. Most instances are executed right after their commit and never need this.
    pub(crate) fn classify(&mut self) {
        let Self { rows, vertices, tails, unindexed, classified, .. } = self;
        for instance in &unindexed[*classified..] {
            let cell = rows[instance.replica.index()].cell_mut(instance.slot);
            let Some(Cell::Pending(pending)) = cell else { continue };
            let Vertex { attributes, accesses, .. } = &vertices[pending.vertex.index()];
            let prefix = attributes.deps.prefix(instance.replica);
            pending.covered_key = tails.push(*instance, prefix, accesses.as_slice());
        }
        *classified = unindexed.len();
    }

    /// Adds all unindexed instances to the index, so that walks find them.
    fn update_index(&mut self) {
        let Self { rows, vertices, index, unindexed, .. } = self;
        for instance in unindexed.drain(..) {
            let row = &rows[instance.replica.index()];
            if let Some(vertex) = row.pending(instance.slot) {
                let Vertex { attributes, accesses, .. } = &vertices[vertex.index()];
                let prefix = attributes.deps.prefix(instance.replica);
                let is_executed = |slot| row.pending(slot).is_none();
                index.admit(instance, prefix, accesses.as_slice(), is_executed);
            }
        }
        self.classified = 0;
        self.unindexed_limit = UNINDEXED_LIMIT_MIN;
    }
}

/// Returns the last write to a key before an instance in its own row, if the instance is a write
/// and depends on it.
fn preceding(
    index: &Index,
    access: KeyAccess,
    instance: InstanceId,
    attributes: &Attributes,
) -> Option<u64> {
    let end = attributes.deps.prefix(instance.replica).min(instance.slot);
    access.write.then(|| index.write_before(access.key, instance.replica, end))?
}

/// Appends an edge to an instance, or counts the instance as stale if it is executed.
fn visit(row: &ExecutionRow, slot: u64, edges: &mut Edges, stale: &mut usize) {
    match row.pending(slot) {
        Some(target) => edges.push(target),
        None => *stale += 1,
    }
}

/// Adds a link. A search builds its edges when it reaches the link.
fn add_link(states: &mut Vec<VertexState>) -> VertexId {
    states.push(VertexState::Candidate);
    VertexId::from_count(states.len())
}

/// The minimum of `Graph::unindexed_limit`. Low in tests, so that small logs reach it.
const UNINDEXED_LIMIT_MIN: usize = if cfg!(test) { 1 } else { 256 };
