//! The edges between sweeps and writes, which interfere without a common key.

use crate::execution::edges::Edges;
use crate::execution::graph::{Graph, Vertex, VertexId};
use crate::id::ReplicaId;
use crate::keys::KeyAccesses;

impl Graph {
    /// Appends an edge to each write that a sweep depends on, or to each sweep that a write depends on.
    /// Returns whether there is one. Sweeps are rare, so this needs no index.
    pub(super) fn sweep_edges(&self, vertex: VertexId, edges: &mut Edges) -> bool {
        let Vertex { attributes, accesses, .. } = self.vertex(vertex);
        let before = edges.len();
        if let KeyAccesses::Sweep(_) = accesses {
            for (id, row) in ReplicaId::all(self.rows.len()).zip(&self.rows) {
                let slots = row.executed()..attributes.deps.prefix(id);
                let others = slots.filter_map(|slot| row.pending(slot)).filter(|it| *it != vertex);
                let writes = others.filter(|it| self.vertex(*it).accesses.has_write());
                writes.for_each(|write| edges.push(write));
            }
        } else if accesses.has_write() {
            let is_needed = |it: &&VertexId| attributes.deps.contains(self.vertex(**it).instance);
            self.sweeps.iter().filter(is_needed).for_each(|sweep| edges.push(*sweep));
        }
        edges.len() > before
    }
}
