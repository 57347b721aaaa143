//! The picture of the graph in its frame, and the selection in it.

use std::borrow::Cow;
use std::sync::OnceLock;

use ratatui::Frame;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use crate::command::Movement;
use crate::context::{Context, Severity};
use crate::draw::{draw_lines, framed};
use crate::glyphs;
use crate::graph::geometry::point;
use crate::graph::order::InstanceOrder;
use crate::graph::paint::{as_text, paint};
use crate::graph::picture::{GraphPicture, Omissions, PictureAnchor, PictureRequest, PlacedNode};
use crate::graph::relation::KnownInstance;
use crate::pane::Placement;
use crate::text;
use epaxos_core::observe::count::counted;
use epaxos_core::observe::edges::{EdgeLimits, dependencies};
use epaxos_core::observe::interference::AccessedKeys;
use epaxos_protocol::attributes::Dependencies;
use epaxos_protocol::command::Payload;
use epaxos_protocol::id::InstanceId;

/// The picture of the graph. The pane lays it out when it draws it, and keeps it until its input
/// changes: reports can arrive far more often than frames.
#[derive(Clone, Debug, Default)]
pub struct GraphDiagram {
    /// The input of the picture: the number of switches between clusters, the version of the view, and
    /// the request.
    input: (u64, u64, PictureRequest),
    picture: OnceLock<GraphPicture>,
    /// The anchor of the previous picture.
    anchor: PictureAnchor,
    /// The instance whose component the user has opened as a ring.
    ring: Option<InstanceId>,
}

impl GraphDiagram {
    /// Discards the picture if its input has changed.
    pub fn sync(&mut self, place: Placement, cx: &Context) {
        let input = self.input(size(place), cx);
        if input != self.input {
            self.input = input;
            self.anchor = self.picture.take().map_or(self.anchor, |picture| picture.anchor);
        }
    }

    fn input(&self, size: (u16, u16), cx: &Context) -> (u64, u64, PictureRequest) {
        let request = PictureRequest {
            size,
            observer: cx.selection.observer,
            executor: cx.selection.order_observer(),
            selected: cx.selection.instance,
            follows: cx.selection.follow,
            zoom: cx.neighbourhood.depth(),
            ring: self.ring,
        };
        (cx.timeline.switches, cx.view.version, request)
    }

    fn picture(&self, size: (u16, u16), cx: &Context) -> Cow<'_, GraphPicture> {
        let input = self.input(size, cx);
        let new = || GraphPicture::new(&cx.view, input.2, self.anchor);
        if input == self.input {
            Cow::Borrowed(self.picture.get_or_init(new))
        } else {
            Cow::Owned(new())
        }
    }

    /// Returns the picture as text, in the size of the pane.
    pub fn as_text(&self, cx: &Context) -> String {
        let size = self.input.2.size;
        let lines = as_text(&self.picture(size, cx), size, cx.settings.ascii);
        if lines.is_empty() { EMPTY.to_owned() } else { lines.join("\n") }
    }

    /// Whether the selected instance is in a component with others.
    pub fn has_component(&self, cx: &Context) -> bool {
        let picture = self.picture(self.input.2.size, cx);
        picture.selected_node().is_some_and(|node| node.component.is_some())
    }

    /// Shows the selected component as a ring, or the lanes again.
    pub fn open_or_close_ring(&mut self, place: Placement, cx: &mut Context) {
        let picture = self.picture(size(place), cx);
        let Some(&PlacedNode { id, component, .. }) = picture.selected_node() else { return };
        if picture.is_ring {
            self.ring = None;
        } else if component.is_some() {
            self.ring = Some(id);
            cx.selection.select(id);
        } else {
            cx.notify(format!("{id} is in no cycle, so it has no ring"), Severity::Plain);
        }
    }

    /// Selects another instance: left and right in the order of execution, up and down in the picture.
    /// At the end of the order, the selection follows new instances.
    pub fn go(&self, to: Movement, place: Placement, cx: &mut Context) {
        let picture = self.picture(size(place), cx);
        let by = to.by(picture.nodes.len());
        if matches!(to, Movement::Up | Movement::Down) && picture.selected.is_some() {
            if let Some(id) = above_or_below(&picture, to == Movement::Down) {
                cx.selection.select(id);
            }
            return;
        }
        let selected = cx.selection.instance;
        let executor = cx.selection.order_observer();
        let order = InstanceOrder::new(&cx.view, cx.selection.observer, executor, selected);
        let Some(last) = order.count().checked_sub(1) else { return };
        let here = selected.and_then(|id| order.position(id)).unwrap_or(last);
        let there = here.saturating_add_signed(by).min(last);
        let leaves_ring = picture.is_ring && order.component(there) != order.component(here);
        let id =
            match picture.nodes.first().zip(picture.nodes.last()) {
                Some((first, last)) if leaves_ring || picture.is_ring && there == here => {
                    if by > 0 { first.id } else { last.id }
                }
                _ => order.id(there),
            };
        cx.selection.select(id);
        cx.selection.follow = by > 0 && there == last && !picture.is_ring;
    }

    /// Selects the node at a position. Returns a number that identifies it.
    pub fn click(&self, at: Position, place: Placement, cx: &mut Context) -> Option<usize> {
        let area = place.rows(0);
        let cell = point(at.x.into(), at.y.into()) - point(area.x.into(), area.y.into());
        let picture = self.picture(size(place), cx);
        let id = picture.nodes.iter().find(|node| node.area.contains(cell))?.id;
        cx.selection.select(id);
        Some(
            usize::try_from(id.slot)
                .ok()?
                .wrapping_mul(cx.replicas())
                .wrapping_add(id.replica.index()),
        )
    }

    /// Draws the picture and its frame. `key` opens and closes a ring.
    pub fn render(&self, frame: &mut Frame, place: Placement, key: &str, cx: &Context) {
        let theme = cx.theme();
        let picture = self.picture(size(place), cx);
        let observer = cx.selection.observer.filter(|_| !cx.view.config.external);
        let at = observer.map(|observer| format!(" at {observer}")).unwrap_or_default();
        let ring = picture.selected_node().filter(|_| picture.is_ring);
        let ring = ring.map(|it| format!(": component of {}", it.members)).unwrap_or_default();
        let title = format!("Dependencies{at}{ring}");
        let room = usize::from(place.area.width).saturating_sub(text::width(&title) + 7);
        let mut remark = omitted_edges(picture.omitted, room);
        let offer = format!("{remark}  {key} {}", if picture.is_ring { "lanes" } else { "ring" });
        let is_offered = place.framed && !key.is_empty() && self.has_component(cx);
        if is_offered && text::width(&offer) <= room {
            offer.trim_start().clone_into(&mut remark);
        }
        let area = framed(frame, place, theme, &title, &remark);
        if picture.nodes.is_empty() {
            let lines = text::wrap(EMPTY, usize::from(area.width)).into_iter();
            draw_lines(frame, area, lines.map(|line| Line::styled(line, theme.dim())).collect());
        }
        paint(&picture, frame.buffer_mut(), area, theme, cx.settings.ascii);
        let bottom = Rect { y: area.bottom(), height: u16::from(place.area.height > 1), ..area };
        render_footer(frame, bottom, &picture, cx);
    }
}

/// Draws the numbers of instances outside the picture at the ends of a row, and a legend between them.
fn render_footer(frame: &mut Frame, row: Rect, picture: &GraphPicture, cx: &Context) {
    let columns = usize::from(row.width);
    let [left, right] =
        outside(picture.omitted, columns, cx).map(|it| Line::styled(it, cx.theme().dim()));
    let (start, end) = (left.width(), columns.saturating_sub(right.width()));
    let legend = legends(picture, cx).into_iter().find(|legend| start + legend.width() <= end);
    let legend = legend.map(|it| (((columns - it.width()) / 2).clamp(start, end - it.width()), it));
    for (column, line) in [(0, left), (end, right)].into_iter().chain(legend) {
        let column = u16::try_from(column).unwrap_or(row.width);
        if !row.is_empty() {
            frame.buffer_mut().set_line(row.x + column, row.y, &line, row.width - column);
        }
    }
}

/// Returns the columns and rows within the frame.
fn size(place: Placement) -> (u16, u16) {
    let area = place.rows(0);
    (area.width, area.height)
}

/// Returns the instance that is nearest to the selected one in the next row of labels.
fn above_or_below(picture: &GraphPicture, is_below: bool) -> Option<InstanceId> {
    let own = picture.selected_node()?.area.middle();
    let ways = picture.nodes.iter().map(|node| (node.area.middle() - own, node.id));
    let beyond = ways.filter(|(way, _)| if is_below { way.y > 0 } else { way.y < 0 });
    beyond.min_by_key(|(way, _)| (way.y.abs(), way.x.abs())).map(|(_, id)| id)
}

/// Says which edges between the nodes the picture lacks, in at most `columns` if possible.
fn omitted_edges(omitted: Omissions, columns: usize) -> String {
    let (long, short) = match omitted {
        Omissions { unrouted: 0, implied: 0, .. } => return String::new(),
        Omissions { unrouted: 0, implied, .. } => {
            (format!("{} omitted", counted(implied, "implied edge")), "implied omitted".to_owned())
        }
        Omissions { unrouted, implied, .. } => {
            let all = format!("{} omitted", counted(unrouted + implied, "edge"));
            (format!("{all}, {unrouted} for lack of room"), all)
        }
    };
    if text::width(&long) <= columns { long } else { short }
}

/// Returns the numbers of instances outside the picture, for the left and the right end of its frame.
fn outside(omitted: Omissions, columns: usize, cx: &Context) -> [String; 2] {
    let Omissions { earlier, later, waiting, .. } = omitted;
    let left =
        if earlier > 0 { format!(" {} {earlier} earlier ", glyphs::BACK) } else { String::new() };
    let right = match (later, waiting) {
        (0, 0) => return [left, String::new()],
        (_, 0) => format!("{later} later"),
        (0, _) => format!("{waiting} waiting"),
        _ => format!("{later} later, {waiting} waiting"),
    };
    let fits = text::width(&left) + text::width(&right) + 4 <= columns;
    // Replicas of another implementation do not reveal whether an instance still waits.
    let right =
        if fits && !cx.view.config.external { right } else { format!("{} more", later + waiting) };
    [left, format!(" {right} {} ", glyphs::SELECTED)]
}

/// Returns the forms of the explanation of the selected node's edges, the longest first.
fn legends(picture: &GraphPicture, cx: &Context) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let Some(&PlacedNode { id, .. }) = picture.selected_node() else { return Vec::new() };
    if picture.is_alone {
        // It may still list instances without a conflict, or truncated ones.
        let known = KnownInstance::of(&cx.view, cx.selection.observer, id).known;
        let lists_some = known.is_some_and(|(_, it)| it.attributes.deps != Dependencies::NONE);
        // The order lacks the instances that were executed before the monitor began.
        let has_edge = |(at, _)| !dependencies(&cx.view, at, id, EdgeLimits::NEAR).is_empty();
        let own = match (known.is_some_and(has_edge), lists_some) {
            (true, _) => "depends on earlier instances",
            (false, true) => "depends on no conflict in the log",
            (false, false) => "has no dependencies",
        };
        // Before the decision, other replicas may know more.
        let undecided = known.filter(|(_, it)| !it.phase.is_committed());
        let at = undecided.map(|(at, _)| format!(" at {at}")).unwrap_or_default();
        return vec![Line::styled(format!(" {id} {own}{at} "), theme.dim())];
    }
    let both = |dependencies: String, dependents: String| {
        Line::from(vec![
            Span::styled(format!(" {dependencies} "), theme.notable()),
            Span::styled(format!(" {dependents} "), theme.accent()),
        ])
    };
    let mut legends = causes(picture, id, cx);
    legends.extend([
        both(format!("{id} → what it waits for"), format!("what waits for it → {id}")),
        both("→ dependency".to_owned(), "dependent →".to_owned()),
    ]);
    legends
}

/// Returns the forms of a legend with the cause of each drawn edge of the selected node, the longest first.
/// Returns none if each of these nodes has one command on one key, since their labels then say it.
fn causes(picture: &GraphPicture, id: InstanceId, cx: &Context) -> Vec<Line<'static>> {
    let payload = |id| {
        KnownInstance::of(&cx.view, cx.selection.observer, id).known.map(|(_, it)| &it.payload)
    };
    let Some(own) = payload(id) else { return Vec::new() };
    let ends = picture.edges.iter().map(|it| (picture.nodes[it.from].id, picture.nodes[it.to].id));
    let mut edges: Vec<_> = ends
        .filter(|(from, to)| *from == id || *to == id)
        .filter_map(|(from, to)| {
            let other = if from == id { to } else { from };
            Some((to == id, other, payload(other)?))
        })
        .collect();
    if has_one_key(own) && edges.iter().all(|(.., theirs)| has_one_key(theirs)) {
        return Vec::new();
    }
    edges.sort_unstable_by_key(|(is_dependent, other, _)| (*is_dependent, *other));
    let (keys, theme) = (AccessedKeys::of(own), cx.theme());
    let spans = edges.iter().filter_map(|(is_dependent, other, theirs)| {
        let cause = text::cut(&keys.interference(theirs)?.to_string(), CAUSE_COLUMNS);
        Some(if *is_dependent {
            Span::styled(format!(" ← {other}: {cause} "), theme.accent())
        } else {
            Span::styled(format!(" → {other}: {cause} "), theme.notable())
        })
    });
    let spans: Vec<_> = spans.collect();
    let form = |shown: usize| {
        let more = (shown < spans.len()).then(|| format!(" +{} ", spans.len() - shown));
        let name = Span::styled(format!(" {id}"), theme.dim());
        let more = more.map(|more| Span::styled(more, theme.dim()));
        std::iter::once(name).chain(spans[..shown].iter().cloned()).chain(more).collect()
    };
    (1..=spans.len()).rev().map(form).collect()
}

fn has_one_key(payload: &Payload) -> bool {
    payload.commands().len() <= 1 && !payload.has_scan() && payload.accesses().nth(1).is_none()
}

/// The most columns for the cause of an edge.
const CAUSE_COLUMNS: usize = 24;

/// The text of a picture without nodes.
const EMPTY: &str = "Each instance appears here, with an arrow to each conflict that it waits for.";
