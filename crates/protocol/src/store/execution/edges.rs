//! The edges of many vertices, in one table.

use serde::{Deserialize, Serialize};

use crate::store::execution::graph::VertexId;

/// The edges of many vertices. The edges of one vertex are adjacent, and `None` marks their end.
pub(crate) struct Edges {
    targets: Vec<Option<VertexId>>,
}

/// A position in the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Place(u32);

impl Edges {
    /// Creates an empty table with room for `edges` entries.
    pub(crate) fn with_capacity(edges: usize) -> Self {
        Self { targets: Vec::with_capacity(edges) }
    }

    /// Returns the number of entries: one for each edge, and one end mark for each vertex.
    pub(crate) fn len(&self) -> usize {
        self.targets.len()
    }

    /// Returns the number of entries added from `place` on. All of them must belong to one vertex.
    pub(crate) fn count_from(&self, place: Place) -> usize {
        self.targets.len() - place.0 as usize
    }

    /// Returns the position of the next edge.
    pub(crate) fn end(&self) -> Place {
        Place(u32::try_from(self.targets.len()).expect("fewer than four billion edges"))
    }

    /// Adds an edge to `target`.
    pub(crate) fn push(&mut self, target: VertexId) {
        self.targets.push(Some(target));
    }

    /// Removes the edges from `place` on.
    pub(crate) fn truncate(&mut self, place: Place) {
        self.targets.truncate(place.0 as usize);
    }

    /// Marks the end of the edges of one vertex.
    pub(crate) fn close(&mut self) {
        self.targets.push(None);
    }

    /// Returns the target of the edge at `place` and advances `place`. At the end of the edges of
    /// the vertex, returns `None` and leaves `place` unchanged.
    pub(crate) fn follow(&self, place: &mut Place) -> Option<VertexId> {
        let target = self.targets[place.0 as usize]?;
        place.0 += 1;
        Some(target)
    }

    /// Returns the targets of the edges of the vertex whose first edge is at `place`.
    pub(crate) fn from(&self, mut place: Place) -> impl Iterator<Item = VertexId> {
        std::iter::from_fn(move || self.follow(&mut place))
    }
}
