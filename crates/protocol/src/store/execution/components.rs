//! Tarjan's search for strongly connected components, without recursion.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::store::execution::auxiliary_vertices::Links;
use crate::store::execution::edges::{Edges, Place};
use crate::store::execution::graph::{Graph, Key, LINK_KEY, VertexId, VertexState};
use crate::terms::id::InstanceId;

/// A search through the graph, from one candidate after another.
///
/// The search builds the edges of all candidates first, in commit order. The memory accesses for
/// one candidate then do not wait for those of another, and the edges lie in memory in the order in
/// which the search reads them. If the search built the edges on the way, this would take most of
/// its time.
pub(crate) struct Traversal<'a> {
    graph: &'a mut Graph,
    /// The candidates, sorted by key.
    roots: Vec<Root>,
    /// The edges of all candidates without a gap, followed by those of other vertices that the
    /// search reaches.
    edges: Edges,
    links: Links,
    /// The visited vertices in order of arrival. The index of a vertex is its number.
    visits: Vec<Visit>,
    /// The path from the root to the current vertex; a recursive search would keep it in stack
    /// frames.
    path: Vec<TraversalStep>,
    /// The numbers of the visited vertices that are in no component yet.
    open: Vec<u32>,
    /// The numbers of the members of all completed components, one component after another.
    members: Vec<u32>,
    /// The end of each component in `members`.
    ends: Vec<usize>,
    /// The links in completed components: the number of the component, and the number of the link.
    component_links: Vec<(u32, u32)>,
    blocked: Vec<Blocked>,
    started: u64,
    followed: u64,
}

/// A candidate.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Root {
    key: Key,
    vertex: VertexId,
    /// The number of edges, if all of them lead to lower `seq`s and no instance waits; otherwise
    /// `None`. The search has then visited all targets before this root. If it found nothing
    /// blocked, they are ready, and the root is a component of its own. The search need not follow
    /// the edges.
    lower_edges: Option<u16>,
}

/// A vertex on the path.
struct TraversalStep {
    number: u32,
    /// The position of the edge to follow next.
    next: Place,
}

/// The data of a visited vertex.
struct Visit {
    vertex: VertexId,
    /// The sort key of the vertex. This is a copy, so that data used together is adjacent in
    /// memory.
    key: Key,
    /// The lowest number among the open vertices that this one is known to reach.
    low: u32,
    /// The position of the first edge.
    first: Place,
}

/// A committed instance that cannot be executed yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Blocked {
    /// The blocked instance.
    pub instance: InstanceId,
    /// The uncommitted instance that it waits for.
    pub on: InstanceId,
    /// Whether the instance was already blocked on another instance before.
    pub again: bool,
}

/// The result of a search.
pub(crate) struct FoundComponents {
    visits: Vec<Visit>,
    edges: Edges,
    members: Vec<u32>,
    ends: Vec<usize>,
    /// The links in components, sorted by component: the number of the component, and the number of
    /// the link.
    component_links: Vec<(u32, u32)>,
    /// The instances that cannot be executed, and what they wait for.
    pub blocked: Vec<Blocked>,
    /// The number of candidates from which a search started.
    pub started: u64,
    /// The number of edges followed.
    pub followed: u64,
}

impl<'a> Traversal<'a> {
    /// Prepares a search from `candidates`. `nothing_waits` says that no other committed instance
    /// waits.
    pub(crate) fn new(graph: &'a mut Graph, candidates: &[VertexId], nothing_waits: bool) -> Self {
        graph.classify();
        // A candidate has one edge per row if the rows do not wait for each other.
        let mut edges = Edges::with_capacity(candidates.len() * (graph.replicas() + 1));
        let mut links = Links::default();
        let mut roots = Vec::with_capacity(candidates.len());
        for vertex in candidates.iter().copied() {
            let first = edges.end();
            let key = graph.key(vertex);
            let (state, highest) = if graph.gap(vertex).is_some() {
                (VertexState::Gapped, None)
            } else {
                (VertexState::Unvisited(first), graph.edges(vertex, &mut edges, &mut links))
            };
            let (seq, _) = key;
            let count = u16::try_from(edges.count_from(first)).ok();
            let are_lower = highest.is_some_and(|highest| highest < seq);
            let lower_edges = count.filter(|_| are_lower && nothing_waits);
            edges.close();
            roots.push(Root { key, vertex, lower_edges });
            graph.set_state(vertex, state);
        }
        roots.sort_unstable();
        Self {
            graph,
            roots,
            edges,
            links,
            visits: Vec::with_capacity(candidates.len()),
            path: Vec::new(),
            open: Vec::new(),
            members: Vec::with_capacity(candidates.len()),
            ends: Vec::with_capacity(candidates.len()),
            component_links: Vec::new(),
            blocked: Vec::new(),
            started: 0,
            followed: 0,
        }
    }

    /// Finds the components of all vertices reachable from the candidates, and of those that waited
    /// for them. Records the instances that are blocked instead.
    pub(crate) fn run(mut self) -> FoundComponents {
        for Root { key, vertex, lower_edges } in std::mem::take(&mut self.roots) {
            let state = self.graph.state(vertex);
            if !matches!(state, VertexState::Unvisited(_) | VertexState::Gapped) {
                continue;
            }
            match (state, lower_edges) {
                (VertexState::Unvisited(first), Some(edges)) if self.blocked.is_empty() => {
                    self.started += 1;
                    self.followed += u64::from(edges);
                    let number = self.visit(vertex, key, first);
                    self.close(number);
                }
                _ => self.start(vertex, key),
            }
        }
        self.wake_dependents();
        let Self {
            visits, edges, members, ends, component_links, blocked, started, followed, ..
        } = self;
        FoundComponents {
            visits,
            edges,
            members,
            ends,
            component_links,
            blocked,
            started,
            followed,
        }
    }

    /// Searches from one vertex.
    fn start(&mut self, vertex: VertexId, key: Key) {
        self.started += 1;
        if let Err(on) = self.descend(vertex, key) {
            self.abandon(on);
        }
    }

    /// Searches from every instance that waits for one that is ready now.
    fn wake_dependents(&mut self) {
        let mut number = 0;
        while let Some(member) = self.members.get(number) {
            let ready = self.visits[*member as usize].vertex;
            for dependent in self.graph.take_dependents(ready) {
                // An earlier search may have visited it already.
                if self.graph.state(dependent) == VertexState::Waiting {
                    self.build_edges(dependent);
                    self.start(dependent, self.graph.key(dependent));
                }
            }
            number += 1;
        }
    }

    /// Follows edges until none is left, or until the search reaches an obstacle: a vertex that
    /// waits or has a gap. Returns the obstacle.
    fn descend(&mut self, root: VertexId, key: Key) -> Result<(), VertexId> {
        self.enter(root, key)?;
        while let Some(TraversalStep { number, next }) = self.path.last_mut() {
            let Some(target) = self.edges.follow(next) else {
                let number = *number;
                self.path.pop();
                self.leave(number);
                continue;
            };
            self.followed += 1;
            match self.graph.state(target) {
                VertexState::Unvisited(_) | VertexState::Gapped => {
                    self.enter(target, self.graph.key(target))?;
                }
                VertexState::Open(seen) => {
                    let low = &mut self.visits[*number as usize].low;
                    *low = seen.min(*low);
                }
                VertexState::Ready(_) => {}
                VertexState::Waiting => self.enter_waiting(target)?,
                // Only links have this state here. Candidates are `Unvisited` or `Gapped`, and all
                // other instances wait.
                VertexState::Candidate => {
                    self.build_edges(target);
                    self.enter(target, LINK_KEY)?;
                }
            }
        }
        Ok(())
    }

    /// Handles an edge to a waiting vertex. The vertex is an obstacle if the root of its tree still
    /// waits. Otherwise it may be ready by now, and the search enters it. But very many vertices
    /// may have waited for the part of the graph under search. So if one of the other edges
    /// certainly leads to an obstacle, the function returns that one.
    fn enter_waiting(&mut self, target: VertexId) -> Result<(), VertexId> {
        if let Some(on) = self.graph.blocked(target) {
            return Err(on);
        }
        let mut ahead = self.path.last().expect("the path is not empty").next;
        while let Some(other) = self.edges.follow(&mut ahead) {
            match self.graph.state(other) {
                VertexState::Gapped => return self.enter(other, self.graph.key(other)),
                VertexState::Waiting => self.graph.blocked(other).map_or(Ok(()), Err)?,
                _ => {}
            }
        }
        self.build_edges(target);
        self.enter(target, self.graph.key(target))
    }

    /// Appends the edges of a vertex that was no candidate: a link, or an instance that waited and
    /// has no gap.
    fn build_edges(&mut self, vertex: VertexId) {
        let Self { graph, edges, links, .. } = self;
        let first = edges.end();
        if let Some(number) = graph.link_number(vertex) {
            graph.link_edges(links.link(number), edges, links);
        } else {
            graph.resume(vertex);
            graph.edges(vertex, edges, links);
        }
        edges.close();
        graph.set_state(vertex, VertexState::Unvisited(first));
    }

    fn enter(&mut self, vertex: VertexId, key: Key) -> Result<(), VertexId> {
        let VertexState::Unvisited(first) = self.graph.state(vertex) else {
            // The vertex has no edges. The search ends here, so it does not follow the first one.
            self.visit(vertex, key, self.edges.end());
            return Err(vertex);
        };
        let number = self.visit(vertex, key, first);
        self.path.push(TraversalStep { number, next: first });
        Ok(())
    }

    /// Opens a vertex whose edges begin at `first`, and returns its number.
    fn visit(&mut self, vertex: VertexId, key: Key, first: Place) -> u32 {
        let number = number(self.visits.len());
        self.graph.set_state(vertex, VertexState::Open(number));
        self.open.push(number);
        self.visits.push(Visit { vertex, key, low: number, first });
        number
    }

    /// Handles a vertex whose edges are all followed and that was the last of the path. It either
    /// completes a component or belongs to that of an earlier vertex on the path.
    fn leave(&mut self, number: u32) {
        let low = self.visits[number as usize].low;
        if low == number {
            return self.close(number);
        }
        let parent = self.path.last().expect("its parent is on the path");
        let parent = &mut self.visits[parent.number as usize];
        parent.low = parent.low.min(low);
    }

    /// Makes all open vertices from `first` on one component.
    fn close(&mut self, first: u32) {
        let component = number(self.ends.len());
        let start = self.members.len();
        while let Some(member) = self.open.pop_if(|open| *open >= first) {
            let vertex = self.visits[member as usize].vertex;
            self.graph.set_state(vertex, VertexState::Ready(component));
            if self.graph.is_link(vertex) {
                self.component_links.push((component, member));
            } else {
                self.members.push(member);
            }
        }
        self.members[start..].sort_unstable_by_key(|member| self.visits[*member as usize].key);
        self.ends.push(self.members.len());
    }

    /// Ends the search: all open vertices reach `on`, which waits or is itself open and has a gap.
    ///
    /// Every vertex on the path reaches the end of the path, which reaches `on`. An open vertex off
    /// the path was left without completing a component. So it reaches an open vertex with a lower
    /// number, and so on until that vertex is on the path. The components completed so far reach no
    /// open vertex, so they remain ready.
    fn abandon(&mut self, on: VertexId) {
        self.path.clear();
        let blocker = self.graph.blocker(on).or_else(|| self.graph.gap(on));
        let blocker = blocker.expect("an obstacle waits or has a gap");
        for number in self.open.drain(..) {
            let vertex = self.visits[number as usize].vertex;
            let again = self.graph.wait(vertex, on);
            if !self.graph.is_link(vertex) {
                let instance = self.graph.vertex(vertex).instance;
                self.blocked.push(Blocked { instance, on: blocker, again });
            }
        }
    }
}

impl FoundComponents {
    /// Returns the number of components, including those that consist only of links.
    pub(crate) fn len(&self) -> usize {
        self.ends.len()
    }

    /// Whether a component contains only links and no instance.
    pub(crate) fn is_link(&self, component: usize) -> bool {
        !self.component_links.is_empty() && self.range(component).is_empty()
    }

    /// Returns the number of entries in the edge table.
    pub(crate) fn edges_built(&self) -> u64 {
        self.edges.len() as u64
    }

    /// Returns the sort key of a component, which is that of its first member. The component must
    /// contain an instance.
    pub(crate) fn least(&self, component: usize) -> Key {
        self.visits(component).next().expect("the component has a member").key
    }

    /// Returns the members of a component in execution order.
    pub(crate) fn members(&self, component: usize) -> impl Iterator<Item = InstanceId> {
        self.visits(component).map(|visit| visit.key.1)
    }

    /// Returns the members of all components, in no particular order.
    pub(crate) fn all(&self) -> impl ExactSizeIterator<Item = (VertexId, InstanceId)> {
        let visit = |member: &u32| &self.visits[*member as usize];
        self.members.iter().map(visit).map(|visit| (visit.vertex, visit.key.1))
    }

    /// Returns the components that a component depends on. Some may occur repeatedly.
    pub(crate) fn prerequisites(
        &self,
        graph: &Graph,
        component: usize,
    ) -> impl Iterator<Item = usize> {
        let component_of = |vertex: &VertexId| match graph.state(*vertex) {
            VertexState::Ready(component) => component as usize,
            state => unreachable!("a component reaches only ready vertices, not {state:?}"),
        };
        let first = self.component_links.partition_point(|(of, _)| (*of as usize) < component);
        let links = self.component_links[first..].iter();
        let links = links.take_while(move |(of, _)| *of as usize == component);
        let links = links.map(|(_, link)| &self.visits[*link as usize]);
        self.visits(component)
            .chain(links)
            .flat_map(|visit| self.edges.from(visit.first))
            .map(move |vertex| component_of(&vertex))
            .filter(move |other| *other != component)
    }

    fn visits(&self, component: usize) -> impl Iterator<Item = &Visit> {
        self.members[self.range(component)].iter().map(|member| &self.visits[*member as usize])
    }

    /// Returns the range of a component in `members`.
    fn range(&self, component: usize) -> Range<usize> {
        component.checked_sub(1).map_or(0, |previous| self.ends[previous])..self.ends[component]
    }
}

/// Converts a count of visits or components to the next number.
fn number(count: usize) -> u32 {
    u32::try_from(count).expect("fewer than four billion instances wait to be executed")
}
