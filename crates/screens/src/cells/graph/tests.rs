//! Tests of the painted cells of random graphs.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::style::Modifier;

use crate::cells::graph::geometry;
use crate::cells::graph::geometry::{DIRECTIONS, LabelArea, Point, point, signed};
use crate::cells::graph::paint::paint;
use crate::cells::graph::picture::{GraphPicture, PictureAnchor, PictureRequest, Shape};
use crate::cells::graph::surroundings::StubReason;
use crate::cells::graph::window::{ZOOM, ZOOM_MAX};
use crate::cells::theme::Theme;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::view::edges::depends;
use epaxos_observe::view::{InstanceView, View};
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::{Command, Operation, Payload, RequestId};
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::time::Time;

const AT: ReplicaId = ReplicaId(0);

/// The size of the picture on the Graph screen of a terminal with 120 columns and 40 rows.
const GRAPH_SCREEN: (u16, u16) = (72, 19);

type Pairs = BTreeSet<(InstanceId, InstanceId)>;

/// Returns a view in which R0 has committed `count` instances. Their leaders, keys and dependencies
/// range from a chain in one lane to a complete graph.
fn random_graph(random: &mut Rng, count: usize) -> (View, Vec<InstanceId>) {
    let replicas = [3, 5, 7, 9][random.usize(..4)];
    let mut view = View::new(ClusterConfig::new(replicas));
    let leaders = if random.bool() { replicas } else { random.usize(1..=replicas) };
    let mut ids: Vec<InstanceId> = Vec::new();
    for _ in 0..count {
        let leader = ReplicaId::from_index(random.usize(..leaders));
        let slot = ids.iter().filter(|id| id.replica == leader).count();
        ids.push(InstanceId::new(leader, slot as u64));
    }
    let keys = &["x", "hot", "k17", "a-rather-long-key"][..random.usize(1..=4)];
    let (reads, overlap) = ([0, 0, 30, 80][random.usize(..4)], [0, 1, 3, 12][random.usize(..4)]);
    let batch = if random.u8(..8) == 0 { 5 } else { 0 };
    let density = [100, 100, 70, 30][random.usize(..4)];
    for (index, id) in ids.iter().enumerate() {
        let key = keys[random.usize(..keys.len())];
        let is_read = random.u8(..100) < reads;
        let operation = if is_read { Operation::get(key) } else { Operation::put(key, "1") };
        let seen = ids.iter().take(index + 1 + random.usize(..=overlap));
        let deps =
            seen.filter(|other| *other != id && random.u8(..100) < density).copied().collect();
        let request = RequestId::anonymous(id.replica, id.slot);
        let more = (0..batch).map(|_| Operation::put(&random.u8(..100).to_string(), "1"));
        let operations = std::iter::once(operation).chain(more);
        let commands = operations.map(|operation| Command { request: request.clone(), operation });
        let instance = InstanceView {
            phase: Phase::Committed,
            ballot: Ballot::initial(id.replica),
            payload: Payload::Commands(commands.collect()),
            attributes: Attributes { seq: random.u64(1..=12), deps },
            path: None,
            since: 0,
            committed_in: None,
            cause: None,
            known: Time::default(),
            committed_after: None,
            executed_after: None,
            order: None,
            component: None,
            blocked_on: None,
        };
        view.replicas[0].instances.insert(*id, Box::new(instance));
        view.replicas[0].open.insert(*id);
    }
    (view, ids)
}

/// The cells of a picture.
struct Painted {
    buffer: Buffer,
    signs: BTreeMap<Point, char>,
    /// The labels, where their text is in the cells.
    labels: BTreeMap<InstanceId, LabelArea>,
    text: String,
}

impl Painted {
    fn new(picture: &GraphPicture, size: (u16, u16), ascii: bool, name: &str) -> Self {
        let mut buffer = Buffer::empty(Rect::new(0, 0, size.0, size.1));
        let area = buffer.area;
        paint(picture, &mut buffer, area, Theme::Dark, ascii);
        let rows = buffer.content.chunks(size.0.into());
        let rows: Vec<String> = rows.map(|row| row.iter().map(Cell::symbol).collect()).collect();
        let text = format!("{name}\n{}", rows.join("\n"));
        let mut labels = BTreeMap::new();
        for node in &picture.nodes {
            assert_eq!(node.label.split(' ').next(), Some(&*node.id.to_string()));
            let found = (0..).zip(&rows).find_map(|(y, row)| {
                let ends =
                    |start: &usize| !row[start + node.label.len()..].starts_with(char::is_numeric);
                let start = row.match_indices(&node.label).map(|(start, _)| start).find(ends)?;
                let (x, width) = (row[..start].chars().count(), node.label.chars().count());
                Some(LabelArea { x: signed(x), y, width: signed(width) })
            });
            labels.insert(node.id, found.unwrap_or_else(|| panic!("no {}: {text}", node.label)));
        }
        let cells = (0..)
            .zip(&rows)
            .flat_map(|(y, row)| (0..).zip(row.chars()).map(move |(x, sign)| (point(x, y), sign)));
        let is_edge = |(cell, sign): &(Point, char)| {
            (is_line(*sign) || direction(*sign).is_some())
                && !labels.values().any(|label| label.contains(*cell))
        };
        let signs = cells.filter(is_edge).collect();
        Self { buffer, signs, labels, text }
    }

    /// Returns the instance at which the arrowhead in a cell points.
    fn target(&self, cell: Point) -> Option<InstanceId> {
        let next = cell + direction(*self.signs.get(&cell)?)?;
        self.labels.iter().find(|(_, label)| label.contains(next)).map(|(id, _)| *id)
    }

    /// Whether the sign in a cell reaches the next cell.
    fn touches(&self, cell: Point, next: Point) -> bool {
        let signs = ["─┄╯╮┤.", "─┄╰╭├.", "│┆╯╰┤├.", "│┆╮╭┤├."][geometry::direction(next - cell)];
        self.signs.get(&cell).is_some_and(|sign| signs.contains(*sign))
    }

    /// Checks the cells of each edge, and returns the dependencies that they show.
    fn edges(&self, picture: &GraphPicture) -> Pairs {
        let (mut shown, mut explained, text) = (Pairs::new(), BTreeSet::new(), &self.text);
        for edge in &picture.edges {
            let (from, to) = (picture.nodes[edge.from].id, picture.nodes[edge.to].id);
            let [source, ref line @ .., head, target] = edge.cells[..] else { panic!("{text}") };
            assert!(
                self.labels[&from].contains(source) && self.touches(line[0], source),
                "{from}: {text}"
            );
            assert_eq!(self.target(head), Some(to), "from {from}: {text}");
            assert!(self.touches(head - (target - head), head), "the head at {to} floats: {text}");
            for three in edge.cells[..edge.cells.len() - 1].windows(3) {
                let [before, cell, after] = *three else { unreachable!() };
                let way = after - cell;
                let is_crossed =
                    cell - before == way && self.touches(cell, cell + point(way.y, way.x));
                let is_drawn = self.touches(cell, before) && self.touches(cell, after);
                assert!(is_drawn || is_crossed, "{from} to {to} has a gap: {text}");
            }
            shown.insert((from, to));
            explained.extend(edge.cells.iter().copied());
        }
        assert!(self.signs.keys().all(|cell| explained.contains(cell)), "a stray sign: {text}");
        shown
    }

    /// Returns the instances at which the bold arrowheads point.
    fn bright_targets(&self) -> BTreeSet<InstanceId> {
        let is_bold = |cell: &&Point| {
            let at = (u16::try_from(cell.x).unwrap(), u16::try_from(cell.y).unwrap());
            self.buffer[at].modifier.contains(Modifier::BOLD)
        };
        self.signs.keys().filter(is_bold).filter_map(|cell| self.target(*cell)).collect()
    }
}

fn is_line(sign: char) -> bool {
    matches!(sign, '─'..='╿' | '.')
}

fn direction(sign: char) -> Option<Point> {
    ["◄◁", "►▷", "▲△", "▼▽"]
        .iter()
        .position(|heads| heads.contains(sign))
        .map(|way| DIRECTIONS[way])
}

/// Returns for each instance the set of those that a path leads to, with one bit for each.
fn closure(pairs: &Pairs, ids: &[InstanceId]) -> Vec<u64> {
    let index = |id| ids.binary_search(id).unwrap();
    let mut reach: Vec<u64> = (0..ids.len()).map(|own| 1 << own).collect();
    for (from, to) in pairs {
        reach[index(from)] |= 1 << index(to);
    }
    for via in 0..ids.len() {
        let further = reach[via];
        reach.iter_mut().filter(|set| **set >> via & 1 == 1).for_each(|set| *set |= further);
    }
    reach
}

/// Checks that the cells of a picture show true dependencies, and that it counts the others.
fn check(view: &View, request: PictureRequest, ascii: bool, seed: u64) -> (GraphPicture, String) {
    let picture = GraphPicture::new(view, request, PictureAnchor::default());
    let painted = Painted::new(&picture, request.size, ascii, &format!("seed {seed}, {request:?}"));
    let (shown, text) = (painted.edges(&picture), &painted.text);
    let ids: Vec<InstanceId> = painted.labels.keys().copied().collect();
    let all = ids.iter().flat_map(|from| ids.iter().map(|to| (*from, *to)));
    let real: Pairs = all.filter(|(from, to)| depends(view, AT, *from, *to)).collect();
    assert!(shown.is_subset(&real), "{text}");
    let missing = real.difference(&shown).count();
    assert_eq!(missing, picture.omitted.implied + picture.omitted.unrouted, "{text}");
    let paths = closure(&real, &ids);
    assert!(picture.omitted.unrouted > 0 || closure(&shown, &ids) == paths, "{text}");
    let is_whole = picture.omitted.waiting == 0;
    for (one, other) in
        picture.nodes.iter().flat_map(|it| picture.nodes.iter().map(move |to| (it, to)))
    {
        let (from, to) = (one.id, other.id);
        let is_together = from == to || one.component.is_some() && one.component == other.component;
        let reach = |id| paths[ids.binary_search(&id).unwrap()];
        assert!(!is_whole || is_together == (reach(from) == reach(to)), "{from}, {to}: {text}");
        let is_left = painted.labels[&to].x < painted.labels[&from].x;
        assert!(is_together || is_left || !real.contains(&(from, to)), "{from} to {to}: {text}");
    }
    if let Some(own) = picture.selected_node().map(|node| node.id) {
        let is_own = |(from, to): &(InstanceId, InstanceId)| [from, to].contains(&&own);
        assert!(!picture.is_alone || !real.iter().any(is_own), "{text}");
        let awaited = shown.iter().filter(|pair| pair.0 == own).map(|pair| pair.1).collect();
        assert_eq!(painted.bright_targets(), awaited, "{text}");
    }
    (picture, painted.text)
}

fn request(size: (u16, u16), selected: InstanceId) -> PictureRequest {
    PictureRequest { size, selected: Some(selected), zoom: ZOOM, ..PictureRequest::default() }
}

#[test]
#[ignore = "long"]
fn long_a_thousand_graphs_have_all_dependencies_of_the_selection_and_edges_that_can_be_followed() {
    let (mut mutual, mut largest) = (0, 0);
    for seed in 0..1_000 {
        let mut random = Rng::with_seed(seed);
        let count = if seed % 2 == 0 { 12 } else { random.usize(1..=12) };
        let (view, ids) = random_graph(&mut random, count);
        let request = request(GRAPH_SCREEN, ids[random.usize(..count)]);
        let (picture, text) = check(&view, request, seed % 5 == 0, seed);
        assert!(picture.shape == Shape::Fan || picture.omitted.unrouted == 0, "{text}");
        assert!(picture.stubs.iter().all(|stub| stub.reason != StubReason::NoRoom), "{text}");
        let own = picture.selected_node().unwrap();
        let members = picture.nodes.iter().filter(|node| node.component == own.component);
        assert!(own.members.is_reached_by(members.count()), "{text}");
        let (closest, text) =
            check(&view, PictureRequest { zoom: ZOOM_MAX, ..request }, false, seed);
        assert_eq!(closest.nodes.len(), count, "{text}");
        let has = |from, to| picture.edges.iter().any(|edge| (edge.from, edge.to) == (from, to));
        mutual += picture.edges.iter().filter(|edge| has(edge.to, edge.from)).count();
        let components = picture.nodes.chunk_by(|one, next| one.component == next.component);
        let components = components.filter(|members| members[0].component.is_some());
        largest = components.map(<[_]>::len).fold(largest, usize::max);
    }
    assert!(mutual > 1_000 && largest == 12, "{mutual} mutual edges, {largest} members");
}

#[test]
#[ignore = "long"]
fn long_windows_and_rings_of_any_size_show_the_selection_and_true_edges() {
    let mut rings = 0;
    for seed in 0..300 {
        let mut random = Rng::with_seed(seed);
        let count = random.usize(1..=45);
        let (view, ids) = random_graph(&mut random, count);
        let any = (random.u16(12..130), random.u16(1..30));
        let size = [(42, 6), (68, 12), (120, 20), any][random.usize(..4)];
        let selected = ids[random.usize(..count)];
        let request = PictureRequest {
            zoom: random.usize(..=ZOOM_MAX),
            ring: random.bool().then_some(selected),
            follows: random.bool(),
            ..request(size, selected)
        };
        let (picture, text) = check(&view, request, seed % 5 == 0, seed);
        assert_eq!(picture.selected_node().map(|node| node.id), Some(selected), "{text}");
        assert_eq!(picture.nodes.len() as u64 + picture.omitted.waiting, count as u64);
        rings += usize::from(picture.is_ring());
    }
    assert!(rings > 30, "{rings}");
}
