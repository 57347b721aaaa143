//! The picture of the graph in its frame, and the selection in it.

use std::borrow::Cow;
use std::sync::OnceLock;

use ratatui::layout::{Position, Rect};
use ratatui::text::Line;

use crate::cells::graph::geometry::point;
use crate::cells::graph::key_lanes::KeyLanes;
use crate::cells::graph::order::InstanceOrder;
use crate::cells::graph::paint::{as_text, paint};
use crate::cells::graph::picture::{GraphPicture, PictureAnchor, PictureRequest, PlacedNode};
use crate::cells::graph::vectors::replace_edges;
use crate::cells::text;
use crate::cells::theme::Theme;
use crate::command::offer::Offer;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Severity};
use crate::model::following::Following;
use crate::panes::graph::{border, key_frame};
use crate::widgets::draw::{Hold, draw_lines, framed_view, offers, room_for_remark};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::Placement;
use crate::widgets::pane_context::PaneContext;
use epaxos_protocol::terms::command::Key;
use epaxos_protocol::terms::id::InstanceId;

/// The picture of the graph. The pane lays it out when it draws it, and keeps it until its input
/// changes: reports can arrive far more often than frames.
#[derive(Clone, Debug, Default)]
pub(crate) struct GraphDiagram {
    /// The input of the picture: the number of switches between clusters, the version of the view, and
    /// the request.
    input: (u64, u64, PictureRequest),
    picture: OnceLock<GraphPicture>,
    /// The anchor of the previous picture.
    anchor: PictureAnchor,
    /// The picture under a load, for the same input.
    key_lanes: OnceLock<KeyLanes>,
    /// The keys that had a lane in the previous one.
    keys: Vec<Key>,
    /// The instance whose component the user has opened as a ring.
    ring: Option<InstanceId>,
}

impl GraphDiagram {
    /// Discards the picture if its input has changed.
    pub(crate) fn sync(&mut self, place: Placement, cx: &Context) {
        let input = self.input(size(place), cx);
        if input != self.input {
            self.input = input;
            self.anchor = self.picture.take().map_or(self.anchor, |picture| picture.anchor);
            if let Some(lanes) = self.key_lanes.take() {
                self.keys = lanes.keys();
            }
        }
    }

    fn input(&self, size: (u16, u16), cx: &Context) -> (u64, u64, PictureRequest) {
        let request = PictureRequest {
            size,
            observer: cx.selection.observer,
            executor: cx.selection.order_observer(),
            selected: cx.selection.instance,
            rival: cx.derived.subject.story().and_then(|story| story.rival),
            follows: cx.selection.follow,
            zoom: cx.derived.neighbourhood.depth(),
            ring: self.ring,
        };
        (cx.timeline.switches(), cx.view().version, request)
    }

    fn picture(&self, size: (u16, u16), cx: &Context) -> Cow<'_, GraphPicture> {
        let input = self.input(size, cx);
        let new = || GraphPicture::new(cx.view(), input.2, self.anchor);
        if input == self.input {
            Cow::Borrowed(self.picture.get_or_init(new))
        } else {
            Cow::Owned(new())
        }
    }

    /// Returns the lanes of the keys, if they take the place of the picture.
    fn key_lanes(&self, size: (u16, u16), cx: &Context) -> Option<Cow<'_, KeyLanes>> {
        let input = self.input(size, cx);
        let new = || {
            let order = InstanceOrder::new(cx.view(), input.2.observer, input.2.executor, None);
            KeyLanes::new(&order, size, &self.keys)
        };
        cx.shows_newest().then(|| {
            if input == self.input {
                Cow::Borrowed(self.key_lanes.get_or_init(new))
            } else {
                Cow::Owned(new())
            }
        })
    }

    /// Returns the picture as text, in the size of the pane.
    pub(crate) fn as_text(&self, cx: &Context) -> String {
        let size = self.input.2.size;
        let ascii = cx.settings.ascii;
        let lines = as_text(size, ascii, |buffer, area| match self.key_lanes(size, cx) {
            Some(lanes) => lanes.paint(buffer, area, Theme::Mono, None),
            None => _ = paint(&self.picture(size, cx), buffer, area, Theme::Mono, ascii),
        });
        if lines.is_empty() { EMPTY.to_owned() } else { lines.join("\n") }
    }

    /// Whether the selected instance is in a component with others.
    pub(crate) fn has_component(&self, cx: &Context) -> bool {
        // The user has selected nothing yet.
        if cx.shows_newest() {
            return false;
        }
        let picture = self.picture(self.input.2.size, cx);
        picture.selected_node().is_some_and(|node| node.component.is_some())
    }

    /// Shows the selected component as a ring, or the lanes again.
    pub(crate) fn open_or_close_ring(&mut self, place: Placement, cx: &mut PaneContext) {
        let picture = self.picture(size(place), cx);
        let Some(&PlacedNode { id, component, .. }) = picture.selected_node() else { return };
        if picture.is_ring() {
            self.ring = None;
        } else if component.is_some() {
            self.ring = Some(id);
            cx.selection_mut().select(id);
        } else {
            cx.notify(format!("{id} is in no cycle, so it has no ring"), Severity::Plain);
        }
    }

    /// Selects another instance: left and right in the order of execution, up and down in the picture.
    /// At the end of the order, the selection follows new instances.
    pub(crate) fn go(&self, to: Movement, place: Placement, cx: &mut PaneContext) {
        let picture = self.picture(size(place), cx);
        let by = to.by(picture.nodes.len());
        if matches!(to, Movement::Up | Movement::Down) && picture.selected.is_some() {
            if let Some(id) = above_or_below(&picture, to == Movement::Down) {
                cx.selection_mut().select(id);
            }
            return;
        }
        let selected = cx.selection.instance;
        let executor = cx.selection.order_observer();
        let order = InstanceOrder::new(cx.view(), cx.selection.observer, executor, selected);
        let Some(last) = order.count().checked_sub(1) else { return };
        let here = selected.and_then(|id| order.position(id)).unwrap_or(last);
        let there = here.saturating_add_signed(by).min(last);
        let leaves_ring = picture.is_ring() && order.component(there) != order.component(here);
        let id =
            match picture.nodes.first().zip(picture.nodes.last()) {
                Some((first, last)) if leaves_ring || picture.is_ring() && there == here => {
                    if by > 0 { first.id } else { last.id }
                }
                _ => order.id(there),
            };
        cx.selection_mut().select(id);
        cx.selection_mut().after_move(by, there == last && !picture.is_ring());
    }

    /// Selects the node at a position. Returns a number that identifies it.
    pub(crate) fn click(
        &self,
        at: Position,
        place: Placement,
        cx: &mut PaneContext,
    ) -> Option<usize> {
        let area = place.rows(0);
        let cell = point(at.x.into(), at.y.into()) - point(area.x.into(), area.y.into());
        let id = if let Some(lanes) = self.key_lanes(size(place), cx) {
            lanes.instance_at(cell)?
        } else {
            self.picture(size(place), cx).nodes.iter().find(|node| node.area.contains(cell))?.id
        };
        cx.selection_mut().select(id);
        Some(
            usize::try_from(id.slot)
                .ok()?
                .wrapping_mul(cx.replicas())
                .wrapping_add(id.replica.index()),
        )
    }

    /// Draws the picture and its frame.
    pub(crate) fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let theme = cx.theme();
        let observer = cx.selection.observer.filter(|_| !cx.view().config.external);
        let at = observer.map(|observer| format!(" at {observer}")).unwrap_or_default();
        if let Some(lanes) = self.key_lanes(size(place), cx) {
            return key_frame::render(frame, place, &format!("Dependencies{at}"), &lanes, cx);
        }
        let hold = Hold::of_selection(cx);
        if let Hold::Truncated(id) = hold {
            let area = framed_view(frame, place, cx, ["Dependencies", ""], hold);
            return note(
                frame,
                area,
                &format!("{id} is executed and truncated, and so are its edges."),
                cx,
            );
        }
        let picture = self.picture(size(place), cx);
        let area = place.rows(0);
        let is_told = paint(&picture, frame.buffer_mut(), area, theme, cx.settings.ascii);
        if frame.wants_shapes() {
            for edge in replace_edges(&picture, frame.buffer_mut(), area, theme) {
                frame.add_shape(edge);
            }
        }
        let title = format!("Dependencies{at}{}", border::component(&picture, is_told));
        let room = room_for_remark(place, cx, &title, hold);
        let label = if picture.is_ring() { "lanes" } else { "ring" };
        let is_offered = place.framed && self.has_component(cx);
        let offer = is_offered.then(|| cx.offer_in_pane(true, PaneKey::Open, label));
        let remark = border::remark(&picture, offer.as_ref().map(Offer::text), room);
        framed_view(frame, place, cx, [&title, &remark], hold);
        offers::mark_in_title(frame, place.area, offer, cx);
        if picture.nodes.is_empty() {
            note(frame, area, EMPTY, cx);
        }
        let bottom = Rect { y: area.bottom(), height: u16::from(place.area.height > 1), ..area };
        border::render_footer(frame, bottom, &picture, cx);
    }
}

fn note(frame: &mut Frame, area: Rect, sentence: &str, cx: &Context) {
    let lines = text::wrap(sentence, usize::from(area.width).saturating_sub(1)).into_iter();
    let lines = lines.map(|line| Line::styled(format!(" {line}"), cx.theme().dim()));
    draw_lines(frame, area, lines.collect());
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

/// The text of a picture without nodes.
const EMPTY: &str = "Each instance appears here, with an arrow to each one that it depends on.";
