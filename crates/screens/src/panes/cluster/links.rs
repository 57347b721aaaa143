//! Draws the links and their cuts.

use ratatui::layout::Position;
use ratatui::style::{Color, Style};
use ratatui::symbols;
use ratatui::text::Line;
use ratatui::widgets::canvas::{self, Canvas};

use crate::cells::graph::shapes::Shape;
use crate::model::connectivity;
use crate::model::context::Context;
use crate::panes::cluster::map::Map;
use crate::panes::cluster::places::between;
use crate::panes::cluster::traffic::{Marker, cut_at};
use crate::widgets::draw::phases::kind_style;
use crate::widgets::frame::Frame;
use epaxos_observe::network::links::LinkId;

/// Draws the links. Those between the sides of a partition are absent, and any other cut breaks its link once.
pub(super) fn render(
    frame: &mut Frame,
    map: &Map,
    markers: &[Marker],
    selected: Option<LinkId>,
    cx: &Context,
) {
    let (sides, cuts) = (connectivity::sides(cx.view()), &cx.view().conditions.cuts);
    let side = |id| sides.iter().position(|side| side.contains(id));
    let exists = |link: &LinkId| {
        let is_used = [link.from, link.to].iter().all(|id| !cx.view().replica(*id).is_removed());
        is_used && side(link.from) == side(link.to)
    };
    let links: Vec<LinkId> = LinkId::all(map.points.len()).filter(exists).collect();
    let strokes = strokes(&links, markers, selected, cx);
    if frame.wants_shapes() {
        for stroke in strokes {
            frame.add_shape(stroke.shape(map));
        }
    } else {
        render_dots(frame, map, &strokes);
    }
    for link in links.into_iter().filter(|link| cuts.contains(link)) {
        map.put(frame, map.on(link, cut_at(link, cuts)), Line::styled("✗", cx.theme().bad()));
    }
}

/// A line along a part of a link.
struct Stroke {
    role: &'static str,
    link: LinkId,
    /// The shares of the link before its two ends.
    ends: [f64; 2],
    style: Style,
}

impl Stroke {
    /// A vector can begin behind the box of its replica, and so touches it.
    fn shape(&self, map: &Map) -> Shape {
        let [from, to] = self.ends.map(|share| map.on(self.link, share));
        let from = if self.ends[0] > 0.0 { from } else { map.point(self.link.from) };
        Shape::line(self.role, &[map.place(from), map.place(to)], self.style)
    }
}

/// Returns the links, and the trail of each message of the story. Of many replicas, an idle link has no line.
fn strokes(
    links: &[LinkId],
    markers: &[Marker],
    selected: Option<LinkId>,
    cx: &Context,
) -> Vec<Stroke> {
    let view = cx.view();
    let theme = cx.theme();
    let markers = || markers.iter().filter(|marker| !marker.is_background(cx));
    let is_mesh = view.quorums().replicas() <= MESH_MAX;
    let mut strokes = Vec::new();
    // Each replica draws its half of a link.
    for link in links.iter().copied().filter(|link| view.replica(link.from).up) {
        let both = [link, link.reversed()];
        let is_cut = both.iter().any(|own| view.conditions.cuts.contains(own));
        if is_mesh || is_cut || markers().any(|marker| both.contains(&marker.link)) {
            let end = if is_cut || !view.replica(link.to).up { STUB } else { 0.5 };
            strokes.push(Stroke { role: "link", link, ends: [0.0, end], style: theme.faint() });
        }
    }
    strokes.extend(selected.map(|link| Stroke {
        role: "trail",
        link,
        ends: [0.0, 1.0],
        style: theme.accent(),
    }));
    strokes.extend(markers().map(|marker| Stroke {
        role: "trail",
        link: marker.link,
        ends: [(marker.along - TRAIL).max(0.0), marker.along],
        style: kind_style(theme, marker.kind),
    }));
    strokes
}

fn render_dots(frame: &mut Frame, map: &Map, strokes: &[Stroke]) {
    let height = f64::from(map.area.height);
    let canvas = Canvas::default()
        .marker(symbols::Marker::Braille)
        .x_bounds([0.0, f64::from(map.area.width)])
        .y_bounds([0.0, height])
        .paint(|context| {
            for Stroke { link, ends, style, .. } in strokes {
                let [[x1, y1], [x2, y2]] = ends.map(|share| map.on(*link, share));
                let color = style.fg.unwrap_or(Color::Reset);
                context.draw(&canvas::Line::new(x1, height - y1, x2, height - y2, color));
            }
        });
    frame.render_widget(canvas, map.area);
}

/// Returns the link that passes nearest to a cell, if one touches it. The link need not have a line.
pub(super) fn at(cell: Position, map: &Map, cx: &Context) -> Option<LinkId> {
    let x = f64::from(cell.x) - f64::from(map.area.x) + 0.5;
    let y = f64::from(cell.y) - f64::from(map.area.y) + 0.5;
    let distance = |link: LinkId| {
        let (from, to) = (map.point(link.from), map.point(link.to));
        // A cell is twice as high as wide.
        let way = [to[0] - from[0], 2.0 * (to[1] - from[1])];
        let along = (x - from[0]) * way[0] + 2.0 * (y - from[1]) * way[1];
        let share = along / way[0].hypot(way[1]).powi(2).max(f64::EPSILON);
        let nearest = between(from, to, share.clamp(0.0, 1.0));
        (x - nearest[0]).hypot(2.0 * (y - nearest[1]))
    };
    let is_used = |link: &LinkId| link.from < link.to && !cx.view().replica(link.to).is_removed();
    let links = LinkId::all(map.points.len()).filter(is_used).map(|link| (distance(link), link));
    let (distance, link) = links.min_by(|one, other| one.0.total_cmp(&other.0))?;
    (distance <= REACH).then_some(link)
}

/// How far a click may be from a link, in columns.
const REACH: f64 = 2.0;

/// The most replicas whose links are all drawn.
const MESH_MAX: usize = 5;

/// The share of a broken link that remains at each end.
const STUB: f64 = 0.28;

/// The share of a link that the trail of a message covers.
const TRAIL: f64 = 0.4;
