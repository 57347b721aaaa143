//! The messages as vectors: a disc that travels along its link, and its name beside it.

use ratatui::layout::{Position, Rect, Size};

use crate::cells::graph::shapes::Shape;
use crate::cells::text;
use crate::model::context::Context;
use crate::panes::cluster::labels::{answered_command, wordings};
use crate::panes::cluster::map::Map;
use crate::panes::cluster::places::Point;
use crate::panes::cluster::traffic::Marker;
use crate::widgets::draw::phases::kind_style;
use crate::widgets::frame::Frame;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_protocol::terms::id::MessageId;

/// A message, and its name if that has room.
pub(super) struct Disc<'a> {
    marker: &'a Marker,
    centre: Point,
    name: Option<(String, Rect)>,
}

/// Places the messages. A broadcast is named once, and no name covers a box, a disc or another name.
pub(super) fn of<'a>(map: &Map, markers: &'a [Marker], cx: &Context) -> Vec<Disc<'a>> {
    let disc = |marker: &'a Marker| {
        let centre = centre(map, marker, markers);
        Disc { marker, centre, name: None }
    };
    let mut discs: Vec<Disc> = markers.iter().map(disc).collect();
    let mut named: Vec<_> =
        discs.iter_mut().filter(|disc| !disc.marker.is_background(cx)).collect();
    let mut taken: Vec<Rect> = map.replicas().collect();
    // A disc lies between two rows.
    let around = |[x, y]: Point| [-0.3, 0.3].map(|by| map.cells([x, y + by], Size::new(3, 1)));
    taken.extend(named.iter().flat_map(|disc| around(disc.centre)));
    let has_rivals = named.iter().any(|disc| disc.marker.instance != named[0].marker.instance);
    let mut broadcasts = Vec::new();
    for disc in named.iter_mut().take(NAMES_MAX) {
        let broadcast = (disc.marker.entry, disc.marker.kind, disc.marker.instance);
        if broadcasts.contains(&broadcast) {
            continue;
        }
        let answered = if has_rivals { answered_command(disc.marker, cx) } else { None };
        let [x, y] = disc.centre;
        let link = disc.marker.link;
        let is_level = (map.point(link.from)[1] - map.point(link.to)[1]).abs() < 1.0;
        let outward = if 2.0 * x < f64::from(map.area.width) { -1.0 } else { 1.0 };
        disc.name = answered.into_iter().chain(wordings(disc.marker, cx)).find_map(|name| {
            let width = u16::try_from(text::width(&name)).ok()?;
            let aside = outward * (f64::from(width) / 2.0 + 2.0);
            let mut places = [[x + aside, y], [x - aside, y], [x, y - 1.3], [x, y + 1.3]];
            // Beside a message on a level link, the name would hide the link.
            places.rotate_left(if is_level { 2 } else { 0 });
            let mut places = places.into_iter().map(|at| map.cells(at, Size::new(width, 1)));
            Some((name, places.find(|own| taken.iter().all(|other| !other.intersects(*own)))?))
        });
        broadcasts.extend(disc.name.is_some().then_some(broadcast));
        let with_blanks =
            |own: Rect| Rect { x: own.x.saturating_sub(1), width: own.width + 2, ..own };
        taken.extend(disc.name.as_ref().map(|(_, cells)| with_blanks(*cells)));
    }
    discs
}

/// Returns the place of a message. Messages that meet on a link pass each other on the right.
fn centre(map: &Map, marker: &Marker, all: &[Marker]) -> Point {
    // A cell is twice as high as wide.
    let way = |from: Point, to: Point| [to[0] - from[0], 2.0 * (to[1] - from[1])];
    let own = map.on(marker.link, marker.along);
    let push = |other: &Marker| {
        let [x, y] = way(own, map.on(other.link, other.along));
        let overlap = (DIAMETER.powi(2) - x * x - y * y).max(0.0).sqrt() / 2.0;
        if other.link == marker.link && other.id < marker.id { -overlap } else { overlap }
    };
    let both = [marker.link, marker.link.reversed()];
    let others = all.iter().filter(|other| other.id != marker.id && both.contains(&other.link));
    let aside = others.map(push).sum::<f64>().clamp(-DIAMETER, DIAMETER);
    let [x, y] = way(map.point(marker.link.from), map.point(marker.link.to));
    let share = aside / x.hypot(y).max(f64::EPSILON);
    [own[0] - share * y, own[1] + share * x / 2.0]
}

/// Returns the message whose name is in a cell, or else the nearest one whose disc reaches into it.
pub(super) fn at(cell: Position, map: &Map, discs: &[Disc]) -> Option<MessageId> {
    let distance = |disc: &Disc| {
        let [x, y] = map.place(disc.centre);
        (f64::from(cell.x) + 0.5 - x).hypot(2.0 * (f64::from(cell.y) + 0.5 - y))
    };
    let is_named = |disc: &&Disc| disc.name.as_ref().is_some_and(|(_, cells)| cells.contains(cell));
    let touching = discs.iter().filter(|disc| distance(disc) <= REACH);
    let nearest = touching.min_by(|one, other| distance(one).total_cmp(&distance(other)));
    discs.iter().find(is_named).or(nearest).map(|disc| disc.marker.id)
}

impl Disc<'_> {
    /// A request is filled, and a reply is hollow.
    pub(crate) fn draw(self, frame: &mut Frame, map: &Map, cx: &Context) {
        let Marker { id, kind, link, .. } = *self.marker;
        let centre = map.place(self.centre);
        if self.marker.is_background(cx) {
            return frame.add_shape(Shape::line("dot", &[centre], cx.theme().dim()));
        }
        let style = kind_style(cx.theme(), kind);
        let [disc, letter] =
            if kind.is_reply() { ["disc hollow", "letter"] } else { ["disc", "letter inverse"] };
        if cx.chosen_input() == Some(PendingInput::Deliver(id)) {
            frame.add_shape(Shape::line("halo", &[centre], cx.theme().accent()));
        }
        frame.add_shape(Shape::pointer(disc, centre, map.place(map.point(link.to)), style));
        frame.add_shape(Shape::text(
            letter,
            id.to_string(),
            kind.name()[..1].to_owned(),
            centre,
            style,
        ));
        if let Some((name, cells)) = self.name {
            let at = [f64::from(cells.x) + f64::from(cells.width) / 2.0, f64::from(cells.y) + 0.5];
            frame.add_shape(Shape::text("name", id.to_string(), name, at, style));
        }
    }
}

/// The room for a disc, in columns.
const DIAMETER: f64 = 2.4;

/// How far the middle of a clicked cell may be from that of a disc, in columns.
const REACH: f64 = 2.0;

/// More names would only hide each other.
const NAMES_MAX: usize = 16;
