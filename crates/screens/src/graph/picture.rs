//! A part of the dependency graph with the places of its nodes and the lines of its edges.

use crate::graph::geometry::{LabelArea, Point, point};
use crate::graph::order::{ComponentSize, InstanceOrder};
use crate::graph::relation::{KnownInstance, Successors};
use crate::graph::route::{EdgeNeed, EdgeRouter, Route};
use crate::graph::surroundings::{Stub, Surroundings, stubs};
use crate::graph::window::GraphWindow;
use epaxos_core::observe::view::View;
use epaxos_protocol::command::Payload;
use epaxos_protocol::id::{InstanceId, ReplicaId};
use epaxos_protocol::instance::Phase;

/// The indexes of two nodes with an edge in either direction, the lower one first.
type NodePair = (usize, usize);

/// Everything that determines a picture, apart from the state of the cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PictureRequest {
    /// The columns and rows.
    pub size: (u16, u16),
    /// The replica whose knowledge the picture shows. None for the knowledge of all replicas.
    pub observer: Option<ReplicaId>,
    /// The replica whose execution order the picture shows.
    pub executor: ReplicaId,
    pub selected: Option<InstanceId>,
    /// Whether the picture shows the latest instances, beside the selected one.
    pub follows: bool,
    /// How close the nodes are; see [`ZOOM`](crate::graph::window::ZOOM).
    pub zoom: usize,
    /// An instance whose component appears as a ring while a member is selected.
    pub ring: Option<InstanceId>,
}

/// A part of the dependency graph, ready to paint.
#[derive(Clone, Debug, Default)]
pub struct GraphPicture {
    /// The nodes, in the order of execution.
    pub nodes: Vec<PlacedNode>,
    pub edges: Vec<RoutedEdge>,
    /// The lanes that show their name, each with its first row.
    pub lanes: Vec<(ReplicaId, i64)>,
    /// The index of the selected node.
    pub selected: Option<usize>,
    /// The dependencies that the selected instance lists, and that have no arrow.
    pub stubs: Vec<Stub>,
    /// The epoch of the order. The numbers in `omitted` count its instances.
    pub epoch: u64,
    /// The column of the line at its start, if the picture has instances of the previous one.
    pub boundary: Option<i64>,
    /// Whether the selected instance certainly has no edge, in the picture or outside.
    pub is_alone: bool,
    /// Whether the nodes are members of one component, on a ring.
    pub is_ring: bool,
    pub anchor: PictureAnchor,
    pub omitted: Omissions,
}

/// What the next picture keeps of this one if it can, so that the nodes do not jump.
#[derive(Clone, Copy, Debug, Default)]
pub struct PictureAnchor {
    /// The first of the consecutive instances.
    first: Option<InstanceId>,
    /// Whether the labels are shorter than the zoom asks.
    is_short: bool,
}

/// What a picture does not show.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Omissions {
    /// The number of instances that are executed before those in the window.
    pub earlier: u64,
    /// The number of instances that are executed after them.
    pub later: u64,
    /// The number of instances that are not executed.
    pub waiting: u64,
    /// The number of edges between its nodes that the other edges imply.
    pub implied: usize,
    /// The number of other edges between its nodes.
    pub unrouted: usize,
}

/// An instance in a picture.
#[derive(Clone, Debug)]
pub struct PlacedNode {
    pub id: InstanceId,
    pub label: String,
    pub area: LabelArea,
    /// None if the instance is only known as a dependency.
    pub phase: Option<Phase>,
    /// The replica whose state of the instance the picture shows, and its commands there.
    pub source: Option<(ReplicaId, Payload)>,
    /// The first member of its component, if that has several.
    pub component: Option<InstanceId>,
    /// The size of its component, including the members outside the picture.
    pub members: ComponentSize,
}

/// An edge in a picture: the node with the index `from` depends on the node `to`.
#[derive(Clone, Debug)]
pub struct RoutedEdge {
    pub from: usize,
    pub to: usize,
    pub route: Route,
    /// For the arrowheads at `from` and at `to`: whether the dependencies at the other end name this node.
    /// Otherwise they include it only as an earlier instance of its row.
    pub is_listed: [bool; 2],
}

impl GraphPicture {
    /// Lays out the part of the graph around the selected instance, or else its end. `anchor` is
    /// that of the previous picture. The work does not grow with the length of the run.
    pub fn new(view: &View, request: PictureRequest, anchor: PictureAnchor) -> Self {
        let order = InstanceOrder::new(view, request.observer, request.executor, request.selected);
        let size =
            point(request.size.0.min(SIZE_MAX.0).into(), request.size.1.min(SIZE_MAX.1).into());
        let selected = request.selected.and_then(|id| order.position(id));
        let empty = |last| Self {
            epoch: order.epoch(),
            omitted: outside(&order, &[], last),
            ..Self::default()
        };
        let Some(last) = order.count().checked_sub(1) else { return empty(0) };
        let surroundings = selected.map(|at| Surroundings::of(&order, at)).unwrap_or_default();
        let opened = request.ring.and_then(|id| order.component(order.position(id)?));
        let is_opened =
            opened.is_some() && selected.is_some_and(|at| order.component(at) == opened);
        let first = anchor.first.and_then(|id| order.position(id));
        let around = |focus| {
            let window = GraphWindow::new(&order, size, focus, &surroundings);
            let ring = is_opened.then(|| window.ring()).flatten();
            let is_ring = ring.is_some();
            let shown = ring.or_else(|| window.whole(request.zoom)).map(|shown| (shown, false));
            let (shown, is_short) =
                shown.or_else(|| window.part(request.zoom, first, anchor.is_short))?;
            let has_needed = surroundings.needed.iter().all(|it| shown.0.contains(it));
            (has_needed || selected == Some(focus))
                .then_some((focus, window, shown, is_ring, is_short))
        };
        // The latest proposal may be executed long before others, which a following picture also shows.
        let latest = (request.follows && !is_opened).then(|| around(last)).flatten();
        let found = latest.or_else(|| around(selected.unwrap_or(last)));
        let Some((focus, window, (positions, arrangement), is_ring, is_short)) = found else {
            return empty(last);
        };
        let instances: Vec<_> =
            positions.iter().map(|position| order.instance(*position)).collect();
        let nodes = positions.iter().zip(&instances).zip(&arrangement.areas);
        let nodes = nodes.map(|((position, instance), area)| PlacedNode {
            id: instance.id,
            label: window.label(*position, arrangement.form),
            area: *area,
            phase: instance.known.map(|(_, known)| known.phase),
            source: instance.known.map(|(at, known)| (at, known.payload.clone())),
            component: order.component(*position),
            members: order.members(*position),
        });
        let mut runs = positions.chunk_by(|one, next| one + 1 == *next);
        let first = runs.find(|run| run.contains(&focus)).map(|run| order.id(run[0]));
        let previous = instances.iter().zip(&arrangement.areas).filter(|(it, _)| it.is_previous);
        let mut picture = Self {
            nodes: nodes.collect(),
            edges: Vec::new(),
            lanes: arrangement.lanes,
            selected: positions.iter().position(|position| Some(*position) == selected),
            stubs: Vec::new(),
            epoch: order.epoch(),
            boundary: previous.map(|(_, area)| area.end() + 1).max().filter(|_| !is_ring),
            is_alone: surroundings.is_alone,
            is_ring,
            anchor: if is_ring { anchor } else { PictureAnchor { first, is_short } },
            omitted: outside(&order, &positions, focus),
        };
        picture.connect(&Successors::among(view, &instances), &instances, size);
        let has_arrow = |id| picture.dependencies().any(|to| picture.nodes[to].id == id);
        picture.stubs = selected.map(|at| stubs(&order, at, has_arrow)).unwrap_or_default();
        picture
    }

    /// Returns the nodes to which an arrow leads from the selected one.
    pub fn dependencies(&self) -> impl Iterator<Item = usize> {
        self.edges.iter().filter_map(|edge| match self.selected? {
            own if own == edge.from => Some(edge.to),
            own => edge.route.back.filter(|_| own == edge.to).map(|_| edge.from),
        })
    }

    /// Whether an edge leads to an instance that the dependencies include without naming it.
    pub fn has_unlisted_edge(&self) -> bool {
        self.edges.iter().any(|edge| edge.is_listed != [true; 2])
    }

    /// Returns the selected node.
    pub fn selected_node(&self) -> Option<&PlacedNode> {
        self.nodes.get(self.selected?)
    }

    /// Adds the edges.
    fn connect(&mut self, graph: &Successors, instances: &[KnownInstance], size: Point) {
        let areas: Vec<LabelArea> = self.nodes.iter().map(|node| node.area).collect();
        let (mut wanted, implied) = self.wanted_edges(graph, instances);
        let mut router = EdgeRouter::new(size, &areas);
        for attempt in 1..=ATTEMPTS {
            let mut failed = Vec::new();
            (self.edges, self.omitted.implied) = (Vec::new(), implied);
            for &((one, other), need) in &wanted {
                let (from, to) = if graph.has(other, one) { (other, one) } else { (one, other) };
                let route = router.add([areas[from], areas[to]], graph.has(to, from), need);
                match need {
                    EdgeNeed::Essential => failed.extend(route.is_none().then_some((one, other))),
                    EdgeNeed::Implied(_) => self.omitted.implied -= usize::from(route.is_some()),
                }
                let forward = instances[from].lists(instances[to].id);
                let back = if graph.has(to, from) {
                    instances[to].lists(instances[from].id)
                } else {
                    forward
                };
                let is_listed = [back, forward];
                self.edges.extend(route.map(|route| RoutedEdge { from, to, route, is_listed }));
            }
            self.omitted.unrouted = failed.len();
            if failed.is_empty() || attempt == ATTEMPTS || !router.restart(size, &areas) {
                return;
            }
            // Other edges have taken the places at their labels.
            wanted.sort_by_key(|(pair, _)| !failed.contains(pair));
        }
    }

    /// Returns the pairs of nodes that should have a line, in the order of routing, and the number of all
    /// implied ones. Those that only the selected node shows come last, so the others stay in place when
    /// the selection moves.
    fn wanted_edges(
        &self,
        graph: &Successors,
        instances: &[KnownInstance],
    ) -> (Vec<(NodePair, EdgeNeed)>, usize) {
        let reduced = graph.reduced();
        let is_essential =
            |(one, other): &_| reduced.has(*one, *other) || reduced.has(*other, *one);
        let (essential, implied): (Vec<_>, Vec<_>) =
            graph.pairs().into_iter().partition(is_essential);
        let is_shown =
            |(one, other): &&_| implied.len() <= IMPLIED_FEW || self.shows_all_edges(*one, *other);
        let (inner, outer): (Vec<NodePair>, Vec<NodePair>) = implied.iter().partition(is_shown);
        let tolerance = EdgeNeed::Implied(if self.is_ring { 4 * CLUTTER } else { CLUTTER });
        let mut wanted: Vec<_> =
            essential.into_iter().map(|it| (it, EdgeNeed::Essential)).collect();
        wanted.extend(inner.into_iter().map(|pair| (pair, tolerance)));
        if self.is_ring {
            // Flat lines need the sides of their labels, and each label has only two.
            let row = |node: &usize| self.nodes[*node].area.y;
            wanted.sort_by_key(|((one, other), _)| (row(one) - row(other)).abs());
        } else {
            // The edges of a new node come after those that the previous picture had.
            wanted.sort_by_key(|((_, later), need)| (*need != EdgeNeed::Essential, *later));
        }
        // A ring shows all edges of the selected node, and lanes those that its dependencies name.
        let is_own = |from: usize, to: usize| {
            let is_listed = graph.has(from, to) && instances[from].lists(instances[to].id);
            self.selected == Some(from) && (self.is_ring || is_listed)
        };
        let is_own = |(one, other): NodePair| is_own(one, other) || is_own(other, one);
        wanted.extend(outer.into_iter().filter(|pair| is_own(*pair)).map(|pair| (pair, tolerance)));
        for (pair, need) in &mut wanted {
            if *need != EdgeNeed::Essential && is_own(*pair) {
                *need = EdgeNeed::Implied(4 * CLUTTER);
            }
        }
        (wanted, implied.len())
    }

    /// Whether two nodes belong to a component that is small enough to show its implied edges.
    fn shows_all_edges(&self, one: usize, other: usize) -> bool {
        let component = self.nodes[one].component;
        let members = || self.nodes.iter().filter(|node| node.component == component).count();
        component.is_some()
            && self.nodes[other].component == component
            && members() <= if self.is_ring { COMPLETE_RING_MAX } else { COMPLETE_MAX }
    }
}

/// Counts the instances of the epoch that are not at the shown positions.
fn outside(order: &InstanceOrder, shown: &[usize], focus: usize) -> Omissions {
    let executed = order.executed();
    let focus = focus.clamp(executed.start, executed.end);
    let hidden = |from: usize, to: usize| {
        (to - from - shown.iter().filter(|position| (from..to).contains(*position)).count()) as u64
    };
    let waiting = shown.iter().filter(|position| **position >= executed.end).count() as u64;
    Omissions {
        earlier: order.truncated() + hidden(executed.start, focus),
        later: hidden(focus, executed.end),
        waiting: order.waiting_total.saturating_sub(waiting),
        ..Omissions::default()
    }
}

/// The largest picture, in columns and rows.
pub const SIZE_MAX: (u16, u16) = (400, 120);

/// How often the edges are routed if some find no room.
const ATTEMPTS: usize = 3;

/// The number of implied edges that a picture shows in any case.
const IMPLIED_FEW: usize = 2;

/// The largest component in lanes that shows its implied edges.
const COMPLETE_MAX: usize = 3;

/// The same on a ring.
const COMPLETE_RING_MAX: usize = 7;

/// How much more than a free line an implied edge may cost.
const CLUTTER: i64 = 70;
