//! A vertex of the dependency graph.

use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};

use crate::store::keys::KeyAccesses;
use crate::terms::attributes::Attributes;
use crate::terms::id::{InstanceId, ReplicaId};

/// The sort key of the members of a component, and of components that are ready together. `seq`
/// alone is not total, and two instances of one replica may share a component.
pub(super) type Key = (u64, InstanceId);

/// The sort key of every link. It is higher than that of any instance.
pub(crate) const LINK_KEY: Key =
    (u64::MAX, InstanceId { replica: ReplicaId(u8::MAX), slot: u64::MAX });

/// An index into the vertex table, counted from 1 so that an `Option` of it needs only four bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct VertexId(NonZeroU32);

/// A committed instance that is not executed yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Vertex {
    /// The instance.
    pub instance: InstanceId,
    /// Its agreed attributes.
    pub attributes: Attributes,
    /// The keys that its commands access.
    pub accesses: KeyAccesses,
}

impl Vertex {
    /// Returns the placeholder for a removed vertex.
    pub(crate) fn vacant() -> Self {
        Self {
            instance: InstanceId::new(ReplicaId(0), 0),
            attributes: Attributes::default(),
            accesses: KeyAccesses::default(),
        }
    }
}

impl VertexId {
    /// Returns the zero-based index into the vertex table.
    pub(crate) fn index(self) -> usize {
        self.0.get() as usize - 1
    }

    /// Returns the id of the last of `count` vertices.
    pub(crate) fn from_count(count: usize) -> Self {
        let count = u32::try_from(count).ok().and_then(NonZeroU32::new);
        Self(count.expect("fewer than four billion instances wait to be executed"))
    }
}
