//! A part of the dependency graph with the places of its nodes and the lines of its edges.

use crate::cells::graph::edges;
use crate::cells::graph::edges::{EdgeNeed, RoutedEdge};
use crate::cells::graph::geometry::{LabelArea, Point, point};
use crate::cells::graph::neighbours;
use crate::cells::graph::order::{ComponentSize, InstanceOrder};
use crate::cells::graph::relation::{KnownInstance, Successors};
use crate::cells::graph::route::EdgeRouter;
use crate::cells::graph::surroundings::{Stub, Surroundings, stubs};
use crate::cells::graph::window::{GraphWindow, Shown};
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// Everything that determines a picture, apart from the state of the cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct PictureRequest {
    /// The columns and rows.
    pub size: (u16, u16),
    /// The replica whose knowledge the picture shows. None for the knowledge of all replicas.
    pub observer: Option<ReplicaId>,
    /// The replica whose execution order the picture shows.
    pub executor: ReplicaId,
    pub selected: Option<InstanceId>,
    /// The instance that the story of the selected one names.
    pub rival: Option<InstanceId>,
    /// Whether the picture shows the latest instances, beside the selected one.
    pub follows: bool,
    /// How close the nodes are; see [`ZOOM`](crate::cells::graph::window::ZOOM).
    pub zoom: usize,
    /// An instance whose component appears as a ring while a member is selected.
    pub ring: Option<InstanceId>,
}

/// A part of the dependency graph, ready to paint.
#[derive(Clone, Debug, Default)]
pub(crate) struct GraphPicture {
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
    pub shape: Shape,
    /// Whether its lines are hard to follow, or an important one is missing.
    is_tangled: bool,
    pub anchor: PictureAnchor,
    pub omitted: Omissions,
}

/// How the nodes are arranged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Shape {
    #[default]
    Lanes,
    Ring,
    /// See [`GraphWindow::fan`].
    Fan,
}

/// What the next picture keeps of this one if it can, so that the nodes do not jump.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PictureAnchor {
    /// The first of the consecutive instances.
    first: Option<InstanceId>,
    /// The instance whose fan it is.
    fan_of: Option<InstanceId>,
}

/// What a picture does not show.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Omissions {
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
pub(crate) struct PlacedNode {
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

impl GraphPicture {
    /// Lays out the part of the graph around the selected instance, or else its end. `anchor` is
    /// that of the previous picture. The work does not grow with the length of the run.
    pub(crate) fn new(view: &View, request: PictureRequest, anchor: PictureAnchor) -> Self {
        let order = InstanceOrder::new(view, request.observer, request.executor, request.selected);
        let size =
            point(request.size.0.min(SIZE_MAX.0).into(), request.size.1.min(SIZE_MAX.1).into());
        let selected = request.selected.and_then(|id| order.position(id));
        let surroundings =
            selected.map(|at| Surroundings::of(&order, at, request.rival)).unwrap_or_default();
        let scene = Scene { order: &order, surroundings, request, selected, size };
        let last = order.count().checked_sub(1);
        last.and_then(|last| scene.picture(last, anchor)).unwrap_or_else(|| Self {
            epoch: order.epoch(),
            omitted: outside(&order, &[], last.unwrap_or(0)),
            ..Self::default()
        })
    }

    /// Returns the nodes to which an arrow leads from the selected one.
    pub(crate) fn dependencies(&self) -> impl Iterator<Item = usize> {
        self.edges.iter().filter(|edge| self.selected == Some(edge.from)).map(|edge| edge.to)
    }

    /// Whether an edge leads to an instance that the dependencies include without naming it.
    pub(crate) fn has_unlisted_edge(&self) -> bool {
        self.edges.iter().any(|edge| !edge.is_listed)
    }

    /// Returns the selected node.
    pub(crate) fn selected_node(&self) -> Option<&PlacedNode> {
        self.nodes.get(self.selected?)
    }

    /// Whether the nodes are members of one component, on a ring.
    pub(crate) fn is_ring(&self) -> bool {
        self.shape == Shape::Ring
    }

    /// Adds the edges.
    fn connect(&mut self, graph: &Successors, instances: &[KnownInstance], size: Point) {
        let areas: Vec<LabelArea> = self.nodes.iter().map(|node| node.area).collect();
        let names = self.lanes.iter().map(|(_, y)| LabelArea { x: 0, y: *y, width: 2 });
        let mut router = EdgeRouter::new(size, areas.iter().copied().chain(names));
        let [left, right] = neighbours::trunks(&areas);
        for (need, from, to) in edges::by_need(graph, instances, self.selected, self.is_ring()) {
            let cells = match (self.shape, need) {
                (Shape::Fan, _) if self.selected == Some(from) => {
                    Some(neighbours::line(areas[from], areas[to], left))
                }
                (Shape::Fan, _) if self.selected == Some(to) => {
                    Some(neighbours::line(areas[from], areas[to], right))
                }
                (Shape::Fan, _) | (_, EdgeNeed::Implied) => None,
                _ => router.add(areas[from], areas[to], need != EdgeNeed::Welcome),
            };
            let is_listed = instances[from].lists(instances[to].id);
            match (cells, need) {
                (Some(cells), _) => self.edges.push(RoutedEdge { from, to, cells, is_listed }),
                (None, EdgeNeed::Essential | EdgeNeed::Selected) => self.omitted.unrouted += 1,
                (None, EdgeNeed::Welcome | EdgeNeed::Implied) => self.omitted.implied += 1,
            }
        }
        self.is_tangled = self.omitted.unrouted > 0 || router.crossings > CROSSINGS_MAX;
    }
}

/// What all shapes of one picture have in common.
struct Scene<'a> {
    order: &'a InstanceOrder<'a>,
    surroundings: Surroundings,
    request: PictureRequest,
    /// The position of the selected instance.
    selected: Option<usize>,
    size: Point,
}

impl Scene<'_> {
    /// Chooses the shape: the ring that the user has opened, else tidy lanes, else the fan.
    fn picture(&self, last: usize, anchor: PictureAnchor) -> Option<GraphPicture> {
        let Self { order, request, .. } = *self;
        let window = self.window(self.selected.unwrap_or(last));
        let opened = request.ring.and_then(|id| order.component(order.position(id)?));
        if opened.is_some()
            && self.selected.is_some_and(|at| order.component(at) == opened)
            && let Some(ring) = window.ring()
        {
            return Some(GraphPicture { anchor, ..self.draw(&window, ring, Shape::Ring) });
        }
        let fan = self.selected.and_then(|_| window.fan(request.zoom));
        let whole = window.whole(request.zoom);
        let is_crowded =
            self.surroundings.needed.len() > NEEDED_IN_LANES || anchor.fan_of == request.selected;
        let lanes = match whole {
            Some(whole) => Some(self.draw(&window, whole, Shape::Lanes)),
            None if is_crowded && fan.is_some() => None,
            None => self.part(&window, last, anchor),
        };
        match fan {
            Some(fan)
                if lanes
                    .as_ref()
                    .is_none_or(|lanes| lanes.is_tangled || !self.has_needed(lanes)) =>
            {
                Some(self.draw(&window, fan, Shape::Fan))
            }
            _ => lanes,
        }
    }

    /// Shows a part of the order in lanes.
    fn part(
        &self,
        window: &GraphWindow,
        last: usize,
        anchor: PictureAnchor,
    ) -> Option<GraphPicture> {
        let first = anchor.first.and_then(|id| self.order.position(id));
        let around = |window: &GraphWindow| {
            Some(self.draw(window, window.part(self.request.zoom, first)?, Shape::Lanes))
        };
        // The latest proposal may be executed long before others, which a following picture also shows.
        let latest =
            (self.request.follows && window.focus != last).then(|| around(&self.window(last)));
        latest.flatten().filter(|picture| self.has_needed(picture)).or_else(|| around(window))
    }

    fn has_needed(&self, picture: &GraphPicture) -> bool {
        let mut needed = self.surroundings.needed.iter().map(|position| self.order.id(*position));
        needed.all(|id| picture.nodes.iter().any(|node| node.id == id))
    }

    fn window(&self, focus: usize) -> GraphWindow<'_> {
        GraphWindow::new(self.order, self.size, focus, &self.surroundings, self.request.rival)
    }

    fn draw(
        &self,
        window: &GraphWindow,
        (positions, arrangement): Shown,
        shape: Shape,
    ) -> GraphPicture {
        let order = self.order;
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
        let first = runs.find(|run| run.contains(&window.focus)).map(|run| order.id(run[0]));
        let previous =
            instances.iter().zip(&arrangement.areas).filter(|(instance, _)| instance.is_previous);
        let boundary = match shape {
            Shape::Lanes => previous.map(|(_, area)| area.end() + 1).max(),
            Shape::Fan => previous.map(|_| self.size.x - 1).next(),
            Shape::Ring => None,
        };
        let mut picture = GraphPicture {
            nodes: nodes.collect(),
            lanes: arrangement.lanes,
            selected: positions.iter().position(|position| Some(*position) == self.selected),
            epoch: order.epoch(),
            boundary,
            is_alone: self.surroundings.is_alone,
            shape,
            anchor: PictureAnchor {
                first,
                fan_of: self.request.selected.filter(|_| shape == Shape::Fan),
            },
            omitted: outside(order, &positions, window.focus),
            ..GraphPicture::default()
        };
        picture.connect(&Successors::among(order.view, &instances), &instances, self.size);
        let has_arrow = |id| picture.dependencies().any(|to| picture.nodes[to].id == id);
        picture.stubs = self.selected.map(|at| stubs(order, at, has_arrow)).unwrap_or_default();
        picture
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
const SIZE_MAX: (u16, u16) = (400, 120);

/// The most crossings that a reader can follow.
const CROSSINGS_MAX: usize = 2;

/// How many instances the selection may need, with itself, in lanes that show only a part of the graph.
const NEEDED_IN_LANES: usize = 4;
