//! The edges of the execution graph, as one replica has it.
//!
//! Dependencies are prefixes of rows. The edges are the members of these prefixes that interfere
//! (EPaxos paper, 4.5). An instance that the replica does not know may interfere, so it counts as
//! an edge.
//!
//! For replicas of another implementation, the graph is the one that the messages of all replicas
//! show ([`View::known_at`]). An instance that no message shows counts only if a dependency names it.

use crate::view::View;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// How far back to follow a long prefix, in each row.
#[derive(Clone, Copy, Debug)]
pub struct EdgeLimits {
    /// How many slots to examine, from the end.
    pub slots: u64,
    /// How many edges to return.
    pub edges: usize,
}

impl EdgeLimits {
    /// The limits for a picture. Edges further back nearly always lead to instances that the near
    /// ones also reach.
    pub const NEAR: EdgeLimits = EdgeLimits { slots: 32, edges: 2 };

    /// The limits for a search, which needs all edges nearby.
    pub const WHOLE: EdgeLimits = EdgeLimits { slots: 256, edges: 256 };
}

/// Returns the dependencies of an instance, as `observer` has it, the latest of each row first.
pub fn dependencies(
    view: &View,
    observer: ReplicaId,
    id: InstanceId,
    limits: EdgeLimits,
) -> Vec<InstanceId> {
    let Some(known) = view.known_at(observer, id) else { return Vec::new() };
    let mut found = Vec::new();
    for last in known.attributes.deps.iter() {
        if last.replica.index() >= view.replicas.len() {
            continue;
        }
        let first = (last.slot + 1).saturating_sub(limits.slots);
        let members = (first..=last.slot).rev().map(|slot| InstanceId::new(last.replica, slot));
        let edges = members.filter(|member| depends(view, observer, id, *member));
        found.extend(edges.take(limits.edges));
    }
    found
}

/// Whether `id` depends on `on`, as `observer` has them. An unknown instance may interfere, and counts.
/// A truncated one does not: the prefixes of every later command cover it.
pub fn depends(view: &View, observer: ReplicaId, id: InstanceId, on: InstanceId) -> bool {
    let Some(known) = view.known_at(observer, id) else { return false };
    let interferes = match view.known_at(observer, on) {
        Some(other) => known.payload.interferes_with(&other.payload),
        None if view.config.external => known.attributes.deps.last(on.replica) == Some(on.slot),
        None => !view.replica(observer).truncated.contains(on),
    };
    id != on && known.attributes.deps.contains(on) && interferes
}

/// Returns the first instance of each row that depends on `id`, as `observer` has them. Examines
/// only slots near that of `id`.
pub fn dependents(view: &View, observer: ReplicaId, id: InstanceId) -> Vec<InstanceId> {
    let Some(known) = view.known_at(observer, id) else { return Vec::new() };
    let rows = view.ids();
    let first = rows.filter_map(|row| {
        // The PreAccept of a leader reveals each instance of its row.
        let instances = &view.replica(if view.config.external { row } else { observer }).instances;
        let near = instances.row_from(row, id.slot.saturating_sub(EdgeLimits::NEAR.slots));
        let mut near = near.take(2 * DEPENDENTS_NEAR).map(|(slot, _)| InstanceId::new(row, slot));
        near.find(|other| {
            *other != id
                && view.known_at(observer, *other).is_some_and(|other| {
                    other.attributes.deps.contains(id)
                        && other.payload.interferes_with(&known.payload)
                })
        })
    });
    first.collect()
}

/// How many instances of a row are examined on either side.
const DEPENDENTS_NEAR: usize = 32;
