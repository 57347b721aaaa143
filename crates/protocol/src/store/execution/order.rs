//! The execution order of the components that become ready in one pass.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::store::execution::components::FoundComponents;
use crate::store::execution::graph::Graph;

/// Returns the components in execution order: each component after those that it depends on, and
/// among all ready components the one with the lowest first member first.
pub(crate) fn execution_order(found: &FoundComponents, graph: &Graph) -> Vec<usize> {
    let least = |component: &usize| found.least(*component);
    // The search completes a component after all those that it depends on. `seq` grows along
    // dependencies, so this order usually ascends already. Then it is the execution order.
    let mut by_rank: Vec<usize> = (0..found.len()).filter(|it| !found.is_link(*it)).collect();
    if by_rank.is_sorted_by_key(least) {
        return by_rank;
    }
    by_rank.sort_by_cached_key(least);
    Schedule::new(found, graph, by_rank).run()
}

/// Kahn's algorithm over the components. A component is identified by its rank: its position if all
/// components are sorted by their first members. Components that consist only of links come last in
/// the ranks. They have no position in the execution order and are released as soon as they are
/// ready. A component that depends on a link thus comes after the instances that the link covers,
/// and after nothing else.
struct Schedule {
    by_rank: Vec<usize>,
    /// The number of components with members; links have the ranks from here on.
    with_members: usize,
    /// For each rank, the number of edges to components that are not released yet.
    missing: Vec<usize>,
    /// For each rank, the start of its dependents in `dependents`; the last element is the end of
    /// the table.
    starts: Vec<usize>,
    dependents: Vec<usize>,
    /// Ranks that became ready after the scan had passed them.
    late: BinaryHeap<Reverse<usize>>,
    /// Released components whose dependents do not know it yet.
    done: Vec<usize>,
    order: Vec<usize>,
}

impl Schedule {
    fn new(found: &FoundComponents, graph: &Graph, mut by_rank: Vec<usize>) -> Self {
        let with_members = by_rank.len();
        by_rank.extend((0..found.len()).filter(|it| found.is_link(*it)));
        let count = by_rank.len();
        let mut rank_of = vec![0; count];
        for (rank, component) in by_rank.iter().enumerate() {
            rank_of[*component] = rank;
        }
        let mut edges = Vec::new();
        let mut missing = vec![0; count];
        let mut starts = vec![0; count + 1];
        for (rank, component) in by_rank.iter().enumerate() {
            for before in found.prerequisites(graph, *component) {
                edges.push((rank_of[before], rank));
                missing[rank] += 1;
                starts[rank_of[before] + 1] += 1;
            }
        }
        for rank in 0..count {
            starts[rank + 1] += starts[rank];
        }
        let mut next = starts.clone();
        let mut dependents = vec![0; edges.len()];
        for (before, rank) in edges {
            dependents[next[before]] = rank;
            next[before] += 1;
        }
        Self {
            by_rank,
            with_members,
            missing,
            starts,
            dependents,
            late: BinaryHeap::new(),
            done: Vec::new(),
            order: Vec::with_capacity(with_members),
        }
    }

    /// Scans the ranks in ascending order. If a component is not ready when the scan reaches it, it
    /// is late: once ready, it precedes everything that the scan has yet to reach. So only late
    /// components need a heap.
    fn run(mut self) -> Vec<usize> {
        let links = self.with_members..self.by_rank.len();
        self.done = links.filter(|link| self.missing[*link] == 0).collect();
        self.release(0);
        for rank in 0..self.with_members {
            if self.missing[rank] == 0 {
                self.emit(rank, rank);
            }
            while let Some(Reverse(late)) = self.late.pop() {
                self.emit(late, rank);
            }
        }
        assert_eq!(self.order.len(), self.with_members, "components do not form cycles");
        self.order
    }

    /// Appends the component `rank` to the order. The scan has reached `scanned`.
    fn emit(&mut self, rank: usize, scanned: usize) {
        self.order.push(self.by_rank[rank]);
        self.done.push(rank);
        self.release(scanned + 1);
    }

    /// Updates the dependents of all components in `done`. The scan has passed the ranks below
    /// `end`.
    fn release(&mut self, end: usize) {
        while let Some(rank) = self.done.pop() {
            for edge in self.starts[rank]..self.starts[rank + 1] {
                let dependent = self.dependents[edge];
                self.missing[dependent] -= 1;
                if self.missing[dependent] > 0 {
                    continue;
                }
                if dependent >= self.with_members {
                    self.done.push(dependent);
                } else if dependent < end {
                    self.late.push(Reverse(dependent));
                }
            }
        }
    }
}
