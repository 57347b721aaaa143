//! Auxiliary vertices that stand for many instances and so save edges.
//!
//! A link covers the instances of one row that access one key, from some slot down: either all of
//! them or only the writes. It has an edge to the first of these instances and an edge to the link
//! that covers the rest. An instance that depends on a long prefix therefore needs one edge to a
//! link instead of one edge to each member. All instances that depend on the prefix share its
//! links. A key access of an instance adds at most two links.
//!
//! Links change only the number of edges. An instance reaches a link only if it depends on the
//! whole prefix, and the link reaches only members of that prefix. So the links do not change which
//! instances reach each other, and thus neither the components nor their order. Links exist only
//! during one search.

use std::collections::BTreeMap;

use crate::store::execution::graph::VertexId;
use crate::store::keys::KeyId;
use crate::terms::id::ReplicaId;

/// The range that a link covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Link {
    /// The key that the instances access.
    pub key: KeyId,
    /// Their row.
    pub row: ReplicaId,
    /// Whether the link covers reads and writes, or only writes.
    pub reads: bool,
    /// The highest slot covered.
    pub slot: u64,
}

/// The links of one search.
#[derive(Debug, Default)]
pub(crate) struct Links {
    vertices: BTreeMap<Link, VertexId>,
    /// All links in order of creation. Their vertices have consecutive ids in the same order.
    all: Vec<Link>,
}

impl Links {
    /// Returns the vertex of a link. A new link gets the vertex that `new` creates, which follows
    /// those of all others.
    pub(crate) fn vertex(&mut self, link: Link, new: impl FnOnce() -> VertexId) -> VertexId {
        *self.vertices.entry(link).or_insert_with(|| {
            self.all.push(link);
            new()
        })
    }

    /// Returns the link with the given number among all links.
    pub(crate) fn link(&self, number: usize) -> Link {
        self.all[number]
    }
}
