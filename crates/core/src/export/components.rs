//! The strongly connected components of a small graph, by Kosaraju's algorithm without recursion.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_protocol::id::InstanceId;

/// The outgoing edges of each instance.
pub type Edges = BTreeMap<InstanceId, BTreeSet<InstanceId>>;

/// Returns the components in topological order, dependencies first. The members of each are sorted.
pub fn components(edges: &Edges) -> Vec<Vec<InstanceId>> {
    let mut seen = BTreeSet::new();
    let mut finished = Vec::new();
    for id in edges.keys() {
        visit(*id, edges, &mut seen, &mut finished);
    }
    let reversed = reverse(edges);
    let mut seen = BTreeSet::new();
    let mut components = Vec::new();
    for id in finished.into_iter().rev() {
        let mut members = Vec::new();
        visit(id, &reversed, &mut seen, &mut members);
        if !members.is_empty() {
            members.sort_unstable();
            components.push(members);
        }
    }
    components.reverse();
    components
}

/// Returns the graph with reversed edges.
pub fn reverse(edges: &Edges) -> Edges {
    let mut reversed: Edges = edges.keys().map(|id| (*id, BTreeSet::new())).collect();
    for (from, to) in edges.iter().flat_map(|(from, all)| all.iter().map(move |to| (from, to))) {
        reversed.entry(*to).or_default().insert(*from);
    }
    reversed
}

/// Appends every unvisited instance that `root` reaches, each after all that it leads to.
fn visit(
    root: InstanceId,
    edges: &Edges,
    seen: &mut BTreeSet<InstanceId>,
    finished: &mut Vec<InstanceId>,
) {
    let out = |id: InstanceId| edges.get(&id).into_iter().flatten().copied();
    if !seen.insert(root) {
        return;
    }
    let mut path = vec![(root, out(root))];
    while let Some((id, rest)) = path.last_mut() {
        let id = *id;
        if let Some(to) = rest.find(|to| seen.insert(*to)) {
            path.push((to, out(to)));
        } else {
            path.pop();
            finished.push(id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::id::ReplicaId;

    fn id(slot: u64) -> InstanceId {
        InstanceId::new(ReplicaId(0), slot)
    }

    #[test]
    fn components_are_complete_and_in_dependency_order() {
        let mut edges: Edges = (0..7).map(|slot| (id(slot), BTreeSet::new())).collect();
        for (from, to) in [(0, 1), (1, 2), (2, 0), (2, 3), (3, 4), (4, 3), (5, 0), (5, 3)] {
            edges.entry(id(from)).or_default().insert(id(to));
        }
        let found = components(&edges);
        let place = |slot| found.iter().position(|members| members.contains(&id(slot))).unwrap();
        assert_eq!(found.iter().map(Vec::len).sum::<usize>(), 7);
        assert_eq!(found[place(0)], [id(0), id(1), id(2)]);
        assert_eq!(found[place(3)], [id(3), id(4)]);
        assert_eq!((found[place(5)].len(), found[place(6)].len()), (1, 1));
        assert!(place(3) < place(0) && place(0) < place(5));
    }
}
