//! The edges between scans and writes, which interfere without a common key.
//!
//! Scans reach each other through their hidden key. A scan usually depends on the earlier scans of its row, so
//! few edges are enough to reach everything.

use crate::store::execution::edges::Edges;
use crate::store::execution::graph::{Graph, Vertex, VertexId};
use crate::store::keys::KeyAccesses;
use crate::terms::attributes::Dependencies;
use crate::terms::id::{InstanceId, ReplicaId};

impl Graph {
    /// Appends edges from which a scan reaches each write that it depends on, or a write each scan. Returns
    /// whether there is one.
    pub(super) fn scan_edges(&self, vertex: VertexId, edges: &mut Edges) -> bool {
        let before = edges.len();
        match &self.vertex(vertex).accesses {
            KeyAccesses::Scan(_) => self.edges_to_writes(vertex, edges),
            accesses if accesses.has_write() => self.edges_to_scans(vertex, edges),
            _ => {}
        }
        edges.len() > before
    }

    /// Omits the dependencies of an earlier scan of the same row, which this one reaches. By induction along
    /// the row, that scan reaches its own writes.
    fn edges_to_writes(&self, scan: VertexId, edges: &mut Edges) {
        let Vertex { instance, attributes, .. } = self.vertex(scan);
        let end = instance.slot.min(attributes.deps.prefix(instance.replica));
        let earlier = self.scans_before(instance.replica, end).next();
        let covered = earlier.map_or(&Dependencies::NONE, |(_, it)| self.deps(it));
        for (id, row) in ReplicaId::all(self.rows.len()).zip(&self.rows) {
            let slots = row.executed().max(covered.prefix(id))..attributes.deps.prefix(id);
            let others = slots.filter_map(|slot| row.pending(slot)).filter(|it| *it != scan);
            let writes = others.filter(|it| self.vertex(*it).accesses.has_write());
            writes.for_each(|write| edges.push(write));
        }
    }

    /// Omits the scans on which a later scan of their row depends, if that one has an edge.
    fn edges_to_scans(&self, write: VertexId, edges: &mut Edges) {
        for row in ReplicaId::all(self.rows.len()) {
            let mut covered = 0;
            for (slot, scan) in self.scans_before(row, self.deps(write).prefix(row)) {
                if slot < covered {
                    break;
                }
                edges.push(scan);
                covered = covered.max(self.deps(scan).prefix(row));
            }
        }
    }

    /// Returns the scans of a row below the slot `end` with their slots, the last one first.
    fn scans_before(&self, row: ReplicaId, end: u64) -> impl Iterator<Item = (u64, VertexId)> {
        let scans = self.scans.range(InstanceId::new(row, 0)..InstanceId::new(row, end));
        scans.rev().map(|(instance, vertex)| (instance.slot, *vertex))
    }

    fn deps(&self, vertex: VertexId) -> &Dependencies {
        &self.vertex(vertex).attributes.deps
    }
}
