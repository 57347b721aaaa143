//! A picture of the cluster: the replicas, their links, and the messages on them.

mod places;
mod traffic;

use std::sync::Arc;

use ratatui::Frame;
use ratatui::layout::{Position, Rect};
use ratatui::style::{Color, Style};
use ratatui::symbols;
use ratatui::text::{Line, Span};
use ratatui::widgets::Clear;
use ratatui::widgets::canvas::{self, Canvas};

use crate::command::UiCommand;
use crate::context::Context;
use crate::context::selection::FocusedItem;
use crate::draw::members;
use crate::draw::phases::kind_style;
use crate::draw::{framed, legend};
use crate::glyphs;
use crate::keys::KeyContext;
use crate::keys::table::{ENTER, TableRow, bind};
use crate::pane::{Handled, Pane, Placement};
use crate::panes::cluster::places::{Point, between};
use crate::panes::cluster::traffic::{CUT, Marker, MovingMessages};
use crate::text;
use epaxos_core::observe::links::LinkId;
use epaxos_core::observe::topology::Topology;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::message::MessageKind;

const CONTEXT: KeyContext = KeyContext::Pane("cluster");

/// The keys of the pane.
pub const KEYS: &[TableRow] = &[bind(
    CONTEXT,
    &[ENTER],
    UiCommand::Open,
    "propose",
    "Send new commands to the selected replica",
)];

/// The pane with the picture of the cluster.
#[derive(Clone, Debug, Default)]
pub struct ClusterPane {
    selected: usize,
    /// The place of each replica, and the topology for which they are computed.
    places: Vec<Point>,
    topology: Option<Arc<Topology>>,
    traffic: MovingMessages,
}

impl Pane for ClusterPane {
    fn key_context(&self) -> Option<KeyContext> {
        Some(CONTEXT)
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Cluster"]
    }

    fn sync(&mut self, place: Placement, cx: &mut Context) {
        let topology = &cx.view.conditions.topology;
        if self.places.len() != cx.replicas() || self.topology != *topology {
            self.places = places::of(cx.replicas(), topology.as_deref());
            self.topology.clone_from(topology);
        }
        self.selected = self.selected.min(cx.replicas() - 1);
        self.traffic.sync(cx.clock.filter(|_| !place.area.is_empty()), cx);
    }

    fn is_moving(&self) -> bool {
        self.traffic.is_moving()
    }

    fn handle(&mut self, command: UiCommand, _place: Placement, cx: &mut Context) -> Handled {
        match command {
            UiCommand::Go(to) => {
                self.selected =
                    self.selected.saturating_add_signed(to.by(1)).min(cx.replicas() - 1);
            }
            UiCommand::Open => cx.open_prompt_at(ReplicaId::from_index(self.selected)),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: UiCommand, cx: &Context) -> Option<bool> {
        match command {
            UiCommand::Go(_) => Some(true),
            UiCommand::Open => Some(!cx.is_read_only()),
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut Context) -> Option<usize> {
        let map = Map::of(&self.places, place.rows(0), cx);
        self.selected = (0..self.places.len()).find(|index| map.label(*index).contains(at))?;
        Some(self.selected)
    }

    fn focused_item(&self, _cx: &Context) -> FocusedItem {
        FocusedItem {
            replica: Some(ReplicaId::from_index(self.selected)),
            ..FocusedItem::default()
        }
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &Context) {
        let theme = cx.theme();
        let remark = match cx.view.in_flight.len() {
            0 => String::new(),
            count => format!("{} in flight", text::brief(count as u64, 5)),
        };
        let area = framed(frame, place, theme, "Cluster", &remark);
        if area.is_empty() || self.places.len() != cx.replicas() {
            return;
        }
        legend::render(frame, place.area, Line::styled(" ● request  ○ reply ", theme.dim()));
        let map = Map::of(&self.places, area, cx);
        let mut markers = self.traffic.markers(cx);
        markers.retain(|marker| map.has(marker.link));
        map.render_links(frame, &markers, cx);
        for cut in cx.view.conditions.cuts.iter().filter(|cut| map.has(**cut)) {
            map.put(frame, map.on(*cut, CUT), Line::styled("✗", theme.bad()));
        }
        for Marker { link, kind, along } in markers {
            let style = kind_style(theme, kind).patch(theme.strong());
            map.put(frame, map.on(link, along), Line::styled(sign(kind), style));
        }
        for id in cx.view.ids() {
            let Some(state) = cx.view.member_state(id) else { continue };
            // The word stands above the name. In the top row it stands beside it, clear of the links.
            let [x, y] = map.points[id.index()];
            let aside = if x > f64::from(map.area.width) * 0.6 { -8.0 } else { 8.0 };
            let point = if y < 1.0 { [x + aside, y] } else { [x, y - 1.0] };
            map.put(frame, point, Line::styled(state.to_string(), members::style(cx, state)));
        }
        for id in ReplicaId::all(cx.replicas()) {
            let is_selected = place.framed && id.index() == self.selected;
            map.put(frame, map.points[id.index()], label(cx, id, is_selected, map.site));
        }
    }
}

/// The picture in an area. Its unit is a cell.
struct Map {
    area: Rect,
    /// The centre of each replica.
    points: Vec<Point>,
    /// The width of the name of a site.
    site: usize,
}

impl Map {
    fn of(places: &[Point], area: Rect, cx: &Context) -> Self {
        // A cell is twice as high as wide, and a ring should not look flat.
        let width = area.width.min(area.height.saturating_mul(4));
        let area = Rect { x: area.x + (area.width - width) / 2, width, ..area };
        let site =
            cx.view.conditions.topology.as_ref().map_or(0, |_| usize::from(width / 10).max(2));
        let margin = if site > 0 { 4.0 } else { 3.0 };
        let (width, height) = (f64::from(area.width), f64::from(area.height));
        let point = |[x, y]: &Point| {
            [(margin + x * (width - 2.0 * margin)).round(), (y * (height - 1.0)).round() + 0.5]
        };
        Self { area, points: places.iter().map(point).collect(), site }
    }

    fn has(&self, link: LinkId) -> bool {
        link.from.max(link.to).index() < self.points.len()
    }

    fn on(&self, link: LinkId, along: f64) -> Point {
        between(self.points[link.from.index()], self.points[link.to.index()], along)
    }

    /// Returns the cells of a text of this width around a point.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "casts saturate")]
    fn cells(&self, [x, y]: Point, width: u16) -> Rect {
        let (x, y) = ((x - f64::from(width) / 2.0).round() as u16, y as u16);
        Rect::new(self.area.x.saturating_add(x), self.area.y.saturating_add(y), width, 1)
            .clamp(self.area)
    }

    fn label(&self, index: usize) -> Rect {
        self.cells(self.points[index], 6)
    }

    fn put(&self, frame: &mut Frame, point: Point, line: Line) {
        let cells = self.cells(point, u16::try_from(line.width()).unwrap_or(u16::MAX));
        frame.render_widget(Clear, cells);
        frame.render_widget(line, cells);
    }

    /// Draws the links that work, and the trail of each message. Of many replicas, only neighbours
    /// have a line while their link is idle.
    fn render_links(&self, frame: &mut Frame, markers: &[Marker], cx: &Context) {
        let (replicas, cuts) = (cx.replicas(), &cx.view.conditions.cuts);
        let (width, height) = (f64::from(self.area.width), f64::from(self.area.height));
        let line = |link, from: f64, to, style: Style| {
            let ([x1, y1], [x2, y2]) = (self.on(link, from.max(0.0)), self.on(link, to));
            canvas::Line::new(x1, height - y1, x2, height - y2, style.fg.unwrap_or(Color::Reset))
        };
        let is_drawn = |link: &LinkId| {
            let is_neighbour =
                [1, replicas - 1].contains(&link.from.index().abs_diff(link.to.index()));
            let is_used = [link.from, link.to].iter().all(|id| !cx.view.replica(*id).is_removed());
            is_used
                && (cx.view.quorums().replicas() <= MESH_MAX || is_neighbour || cuts.contains(link))
        };
        let canvas = Canvas::default()
            .marker(symbols::Marker::Braille)
            .x_bounds([0.0, width])
            .y_bounds([0.0, height])
            .paint(|context| {
                // Each replica draws its half of a link.
                for link in LinkId::all(replicas).filter(is_drawn) {
                    let is_cut = cuts.contains(&link) || cuts.contains(&link.reversed());
                    if cx.view.replica(link.from).up {
                        let is_broken = is_cut || !cx.view.replica(link.to).up;
                        let end = if is_broken { STUB } else { 0.5 };
                        context.draw(&line(link, 0.0, end, cx.theme().faint()));
                    }
                }
                context.layer();
                for Marker { link, kind, along } in markers {
                    context.draw(&line(
                        *link,
                        along - TRAIL,
                        *along,
                        kind_style(cx.theme(), *kind),
                    ));
                }
            });
        frame.render_widget(canvas, self.area);
    }
}

/// Returns the sign of a message: a dot for a request or a circle for a reply, and its first letter.
fn sign(kind: MessageKind) -> String {
    let name = kind.name();
    format!("{}{}", if name.ends_with("Reply") { '○' } else { '●' }, &name[..1])
}

fn label(cx: &Context, id: ReplicaId, is_selected: bool, site: usize) -> Line<'static> {
    let (theme, replica) = (cx.theme(), cx.view.replica(id));
    let (fault, style) = match (&replica.unreachable, replica.up) {
        _ if replica.is_removed() => ("", theme.dim()),
        (Some(_), _) => ("?", theme.bad()),
        (None, false) => ("✗", theme.bad()),
        (None, true) => ("", theme.title(id == cx.selection.target)),
    };
    let name = cx.view.conditions.topology.as_ref().map(|topology| topology.site(id));
    let name = name.map(|name| format!(" {}", text::cut(name, site))).unwrap_or_default();
    let (mark, style) =
        if is_selected { (glyphs::SELECTED, style.patch(theme.selection())) } else { (" ", style) };
    let (end, style) =
        if cx.is_replica_changed(id) { ("*", theme.changed(style)) } else { (" ", style) };
    let name = Span::styled(format!("{fault}{id}{name}"), style);
    Line::from(vec![Span::styled(mark, theme.accent()), name, Span::raw(end)])
}

/// The most replicas whose links are all drawn.
const MESH_MAX: usize = 5;

/// The share of a broken link that remains at each end.
const STUB: f64 = 0.28;

/// The share of a link that the trail of a message covers.
const TRAIL: f64 = 0.4;
