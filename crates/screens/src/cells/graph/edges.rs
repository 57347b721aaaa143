//! Chooses the edges of a picture. Each has an arrow of its own, so a cycle looks like one.

use std::collections::BTreeSet;

use crate::cells::graph::geometry::Point;
use crate::cells::graph::relation::{KnownInstance, Successors};

/// An edge in a picture: the node with the index `from` depends on the node `to`.
#[derive(Clone, Debug)]
pub(crate) struct RoutedEdge {
    pub from: usize,
    pub to: usize,
    /// The cells of its line. The first and the last one lie in the labels.
    pub cells: Vec<Point>,
    /// Whether the dependencies name `to`, and do not just include it as an earlier instance of its row.
    pub is_listed: bool,
}

/// How much a picture needs an edge, the most first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum EdgeNeed {
    /// No path of other edges implies it.
    Essential,
    /// It is implied, but it joins the selected instance and a listed dependency, or two on a small ring.
    Selected,
    /// It is implied, and appears if it crosses no other line.
    Welcome,
    Implied,
}

/// Returns all edges among some instances, in the order of routing. The essential ones come first and by
/// age, so they stay in place when the selection moves or a node joins.
pub(crate) fn by_need(
    graph: &Successors,
    instances: &[KnownInstance],
    selected: Option<usize>,
    is_ring: bool,
) -> Vec<(EdgeNeed, usize, usize)> {
    let essential: BTreeSet<_> = graph.reduced().pairs().into_iter().collect();
    let pairs = graph.pairs();
    let has_few = pairs.len() <= essential.len() + IMPLIED_FEW;
    let is_complete = is_ring && instances.len() <= COMPLETE_RING_MAX;
    let is_own = |from: usize, to: usize| {
        selected == Some(from)
            && graph.has(from, to)
            && (is_ring || instances[from].lists(instances[to].id))
    };
    let mut edges = Vec::new();
    for (earlier, later) in pairs {
        let need = if essential.contains(&(earlier, later)) {
            EdgeNeed::Essential
        } else if is_complete || is_own(earlier, later) || is_own(later, earlier) {
            EdgeNeed::Selected
        } else if has_few {
            EdgeNeed::Welcome
        } else {
            EdgeNeed::Implied
        };
        let both = [(need, later, earlier), (need, earlier, later)];
        edges.extend(both.into_iter().filter(|(_, from, to)| graph.has(*from, *to)));
    }
    edges.sort_by_key(|(need, from, to)| (*need, *from.max(to)));
    edges
}

/// The number of pairs with implied edges up to which a picture welcomes them.
const IMPLIED_FEW: usize = 2;

/// The largest ring that shows all its edges.
const COMPLETE_RING_MAX: usize = 5;
