//! Chooses the edges of a lane, and counts those that the drawn ones do not imply.
//!
//! Neighbours form groups, and one arrow joins two groups:
//!
//! | Group | An arrow from or to it stands for |
//! |---|---|
//! | `[a b]`, members of one cycle | an edge of at least one member, since each reaches the others |
//! | `{a b}`, without an edge between them, such as reads | an edge of every member |
//!
//! An edge that passes a neighbour, or closes a cycle, is an arc above the lane.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::cells::graph::relation::{NodeSet, Successors};
use epaxos_protocol::terms::id::InstanceId;

/// The edges of a lane. Its numbers count the nodes of that lane.
#[derive(Clone, Debug, Default)]
pub(super) struct LaneLinks {
    pub groups: Vec<Group>,
    /// For each node, the heads of the line between it and the node before it.
    pub heads: Vec<Heads>,
    /// The two ends of each arc: the first depends on the second.
    pub arcs: Vec<(usize, usize)>,
}

#[derive(Clone, Debug)]
pub(super) struct Group {
    pub nodes: Range<usize>,
    pub is_cycle: bool,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Heads {
    pub left: bool,
    pub right: bool,
}

/// Links one lane after the other, and remembers what their edges imply.
pub(super) struct Linker<'a> {
    graph: &'a Successors,
    components: &'a [Option<InstanceId>],
    /// For each instance, those to which the picture has a path so far.
    reach: Vec<NodeSet>,
}

impl<'a> Linker<'a> {
    pub(super) fn new(graph: &'a Successors, components: &'a [Option<InstanceId>]) -> Self {
        Self { graph, components, reach: (0..components.len()).map(|index| 1 << index).collect() }
    }

    /// Links the instances with these indices. Those from `first_waiting` on are beyond the divider.
    pub(super) fn link(
        &mut self,
        lane: &[usize],
        first_waiting: usize,
        has_arcs: bool,
    ) -> LaneLinks {
        let groups = self.groups(lane, first_waiting);
        let mut links =
            LaneLinks { heads: vec![Heads::default(); lane.len()], ..LaneLinks::default() };
        for pair in groups.windows(2) {
            let edges = self.edges_between(lane, &pair[1], &pair[0]);
            links.heads[pair[1].nodes.start].left = !edges.is_empty();
            for (from, to) in edges {
                self.record(from, to);
            }
        }
        for cycle in groups.iter().filter(|group| group.is_cycle) {
            for at in cycle.nodes.clone().skip(1) {
                let left = self.draw(lane[at], lane[at - 1]);
                // Two separate arrows look more like a cycle than one line with two heads.
                let right = !(left && has_arcs) && self.draw(lane[at - 1], lane[at]);
                links.heads[at] = Heads { left, right };
            }
        }
        // The longest edge to the right closes the most cycles, and the shortest to the left implies the most.
        let spans = |apart: usize| (apart..lane.len()).map(move |right| (right - apart, right));
        if has_arcs {
            self.add_arcs(lane, (1..lane.len()).rev().flat_map(spans), &mut links.arcs);
        }
        for cycle in groups.iter().filter(|group| group.is_cycle) {
            for pair in lane[cycle.nodes.clone()].windows(2) {
                self.record(pair[0], pair[1]);
                self.record(pair[1], pair[0]);
            }
        }
        if has_arcs {
            let to_the_left = (1..lane.len()).flat_map(spans).map(|(left, right)| (right, left));
            self.add_arcs(lane, to_the_left, &mut links.arcs);
        }
        LaneLinks { groups, ..links }
    }

    /// Counts the edges among some instances that the picture does not imply.
    pub(super) fn undrawn(&self, shown: &BTreeSet<usize>) -> usize {
        let of = |from: &usize| shown.iter().filter(|to| self.is_missing(*from, **to)).count();
        shown.iter().map(of).sum()
    }

    fn groups(&self, lane: &[usize], first_waiting: usize) -> Vec<Group> {
        let mut groups: Vec<Group> = Vec::new();
        for (at, index) in lane.iter().enumerate() {
            let own = Group { nodes: at..at + 1, is_cycle: self.components[*index].is_some() };
            let begins_side = at == 0 || lane[at - 1] < first_waiting && *index >= first_waiting;
            if !begins_side && self.joins(lane, &own, &groups) {
                let last = groups.len() - 1;
                groups[last].nodes.end += 1;
            } else {
                groups.push(own);
            }
        }
        groups
    }

    /// Whether a single node belongs to the last of some groups.
    fn joins(&self, lane: &[usize], own: &Group, groups: &[Group]) -> bool {
        let Some((last, before)) = groups.split_last() else { return false };
        let index = lane[own.nodes.start];
        let members = &lane[last.nodes.clone()];
        if own.is_cycle || last.is_cycle {
            return self.components[index] == self.components[members[0]];
        }
        let is_apart =
            |other: &usize| !self.graph.has(index, *other) && !self.graph.has(*other, index);
        // One arrow must be true for all members.
        let has_same_arrow = before.last().is_none_or(|before| {
            let has_arrow = |group| !self.edges_between(lane, group, before).is_empty();
            has_arrow(own) == has_arrow(last)
        });
        members.iter().all(is_apart) && has_same_arrow
    }

    /// Returns the edges that an arrow between two groups stands for, or none if it would be false.
    fn edges_between(&self, lane: &[usize], from: &Group, to: &Group) -> Vec<(usize, usize)> {
        let units = |group: &Group| {
            lane[group.nodes.clone()].chunks(if group.is_cycle { group.nodes.len() } else { 1 })
        };
        let edge = |sources: &[usize], targets: &[usize]| {
            let mut pairs = sources.iter().flat_map(|from| targets.iter().map(|to| (*from, *to)));
            pairs.find(|(from, to)| self.graph.has(*from, *to))
        };
        let edges =
            units(from).flat_map(|sources| units(to).map(move |targets| edge(sources, targets)));
        edges.collect::<Option<_>>().unwrap_or_default()
    }

    /// Adds an arc for each of these pairs of nodes that needs one, if no other arc is in its way.
    fn add_arcs(
        &mut self,
        lane: &[usize],
        pairs: impl Iterator<Item = (usize, usize)>,
        arcs: &mut Vec<(usize, usize)>,
    ) {
        for (from, to) in pairs {
            let is_beside = |(one, other): &(usize, usize)| {
                *one.max(other) <= from.min(to) || from.max(to) <= *one.min(other)
            };
            if self.is_missing(lane[from], lane[to]) && arcs.iter().all(is_beside) {
                self.record(lane[from], lane[to]);
                arcs.push((from, to));
            }
        }
    }

    fn is_missing(&self, from: usize, to: usize) -> bool {
        self.graph.has(from, to) && self.reach[from] >> to & 1 == 0
    }

    /// Records an edge if it exists, and returns whether it does.
    fn draw(&mut self, from: usize, to: usize) -> bool {
        let exists = self.graph.has(from, to);
        if exists {
            self.record(from, to);
        }
        exists
    }

    /// Records that the picture has a path between two instances.
    fn record(&mut self, from: usize, to: usize) {
        let beyond = self.reach[to];
        for reach in self.reach.iter_mut().filter(|reach| **reach >> from & 1 == 1) {
            *reach |= beyond;
        }
    }
}
