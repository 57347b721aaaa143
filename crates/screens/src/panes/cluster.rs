//! A picture of the cluster: the replicas, their links, and the messages on them. Its detail grows with
//! its room: signs, then the names of the messages, then a box for each replica.

mod attempts;
mod border;
mod card;
mod labels;
mod links;
mod map;
mod message_shapes;
mod places;
mod traffic;

use std::sync::Arc;

use ratatui::layout::{Position, Size};
use ratatui::text::{Line, Span};
use ratatui::widgets::Clear;

use crate::cells::glyphs;
use crate::cells::graph::shapes::Shape;
use crate::cells::text;
use crate::command::action::Action;
use crate::command::action::ScreenAction;
use crate::command::keys::KeyContext;
use crate::command::keys::table::{ENTER, TableRow, bind};
use crate::command::offer::{ClusterPart, Offer};
use crate::command::pane_key::PaneKey;
use crate::model::connectivity;
use crate::model::context::{Context, Ticked};
use crate::model::course::animation::Quiz;
use crate::model::selection::FocusedItem;
use crate::panes::cluster::attempts::Attempts;
use crate::panes::cluster::border::Border;
use crate::panes::cluster::card::Card;
use crate::panes::cluster::labels::Label;
use crate::panes::cluster::map::Map;
use crate::panes::cluster::places::Point;
use crate::panes::cluster::traffic::{Marker, MovingMessages};
use crate::widgets::draw::members;
use crate::widgets::draw::phases::kind_style;
use crate::widgets::draw::{framed, legend, offers};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::network::links::LinkId;
use epaxos_observe::network::topology::Topology;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};

const CONTEXT: KeyContext = KeyContext::Pane("cluster");

/// The keys of the pane.
const KEYS: &[TableRow] = &[bind(
    CONTEXT,
    &[ENTER],
    Action::Pane(PaneKey::Open),
    "propose",
    "Send new commands to the selected replica",
)];

/// The pane with the picture of the cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClusterPane {
    selected: usize,
    /// The link that the user has clicked. It is selected in place of the replica.
    link: Option<LinkId>,
    /// The message that the user has clicked. In a challenge, a second click delivers it.
    picked: Option<MessageId>,
    /// The place of each replica, and the topology for which they are computed.
    places: Vec<Point>,
    topology: Option<Arc<Topology>>,
    traffic: MovingMessages,
    border: Border,
    attempts: Attempts,
    /// Whether the replicas have boxes.
    has_cards: bool,
}

impl Pane for ClusterPane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Cluster"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        let topology = &cx.view().conditions.topology;
        if self.places.len() != cx.replicas() || self.topology != *topology {
            self.places = places::of(cx.replicas(), topology.as_deref());
            self.topology.clone_from(topology);
        }
        self.selected = self.selected.min(cx.replicas() - 1);
        self.link.take_if(|link| link.from.max(link.to) > cx.last_replica());
        self.picked.take_if(|id| cx.view().in_flight.get(*id).is_none());
        let moves =
            !place.area.is_empty() && !cx.settings.reduces_motion && cx.animation().is_none();
        self.traffic.sync(cx.picture_clock().filter(|_| moves), cx);
        let map = Map::of(&self.places, place.rows(0), cx);
        self.border.sync(connectivity::sides(cx.view()), &map);
        self.has_cards = map.card.is_some();
        if self.has_cards {
            self.attempts.sync(cx.view(), cx.timeline.switches());
        }
    }

    fn changes_with(&mut self, _ticked: Ticked, cx: &Context) -> bool {
        self.has_cards && cx.derived.timers.is_running()
    }

    fn is_moving(&self) -> bool {
        self.traffic.is_moving()
    }

    fn handle(&mut self, command: PaneKey, _place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => {
                self.link = None;
                self.selected =
                    self.selected.saturating_add_signed(to.by(1)).min(cx.replicas() - 1);
            }
            PaneKey::Open => {
                let replica = ReplicaId::from_index(self.selected);
                return Handled::action(ScreenAction::OpenPromptAt(replica));
            }
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, cx: &Context) -> Option<bool> {
        match command {
            PaneKey::Go(_) => Some(true),
            PaneKey::Open => Some(!cx.is_read_only()),
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let map = Map::of(&self.places, place.rows(0), cx);
        let markers = self.markers(&map, cx);
        let clicked = if cx.front_end().is_in_browser() {
            message_shapes::at(at, &map, &message_shapes::of(&map, &markers, cx))
        } else {
            let labels = labels::of(&map, &markers, &self.border, cx);
            labels.iter().rfind(|label| label.cells.contains(at)).map(|label| label.marker.id)
        };
        if let Some(id) = clicked {
            let is_second_click = self.picked.replace(id) == Some(id);
            return Some(Clicked::Action(if is_second_click && cx.showing().is_of_challenge() {
                PendingInput::Deliver(id).into()
            } else {
                ScreenAction::PickMessage(id).into()
            }));
        }
        let replica = map.replicas().position(|cells| cells.contains(at));
        self.link = links::at(at, &map, cx).filter(|_| replica.is_none());
        self.selected = replica?;
        replica.map(Clicked::Item)
    }

    fn focused_item(&self, _cx: &Context) -> FocusedItem {
        FocusedItem {
            replica: Some(ReplicaId::from_index(self.selected)),
            ..FocusedItem::default()
        }
    }

    fn selected_part(&self, _cx: &Context) -> Option<ClusterPart> {
        Some(
            self.link.map_or(
                ClusterPart::Replica(ReplicaId::from_index(self.selected)),
                ClusterPart::Link,
            ),
        )
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let theme = cx.theme();
        let area = framed(frame, place, theme, "Cluster", &self.remark(cx));
        let slow = Offer::typed("type slow", ["slow".to_owned()]);
        offers::mark_in_title(frame, place.area, (!cx.is_read_only()).then_some(slow), cx);
        if area.is_empty() || self.places.len() != cx.replicas() {
            return;
        }
        let map = Map::of(&self.places, area, cx);
        legend::render(frame, place.area, self.legend(cx));
        let markers = self.markers(&map, cx);
        links::render(frame, &map, &markers, self.link.filter(|_| place.framed), cx);
        self.border.render(frame, theme.bad());
        if frame.wants_shapes() {
            for disc in message_shapes::of(&map, &markers, cx) {
                disc.draw(frame, &map, cx);
            }
        } else {
            self.render_labels(frame, &map, &markers, cx);
        }
        self.render_replicas(frame, &map, place, cx);
    }
}

impl ClusterPane {
    fn markers(&self, map: &Map, cx: &Context) -> Vec<Marker> {
        let mut markers = self.traffic.markers(cx);
        markers.retain(|marker| map.has(marker.link));
        // A cut stops a message in the middle of its link, unless the border comes first.
        for Marker { link, along, .. } in &mut markers {
            if cx.view().conditions.cuts.contains(link) {
                *along *= self
                    .border
                    .crossing(map, map.on(*link, 0.0), map.on(*link, 0.5))
                    .unwrap_or(1.0);
            }
        }
        // The messages of the subject get their room first, and then those of its rival.
        if let Some(story) = cx.running_story() {
            markers.sort_by_key(|marker| (marker.instance != story.id, marker.is_background(cx)));
        } else if let Some(animation) = cx.animation() {
            markers.sort_by_key(|marker| !animation.moves(marker.id));
        }
        markers
    }

    fn remark(&self, cx: &Context) -> String {
        match cx.view().in_flight.len() {
            // The boxes show the present, and would seem to be ahead of the messages.
            _ if self.has_cards && !cx.is_stepping() && !cx.view().conditions.delays_any() => {
                "messages are replayed; type slow to see them live".to_owned()
            }
            0 => String::new(),
            count => format!("{} in flight", text::brief(count as u64, 5)),
        }
    }

    /// Returns the meaning of the signs.
    fn legend(&self, cx: &Context) -> Line<'static> {
        let signs = match (self.has_cards, cx.running_story()) {
            (false, _) => " ● request  ○ reply ",
            _ if cx.showing().quiz() == Quiz::Open => " ■ vote  ≠ differing reply ",
            (true, None) => " ■ vote  ≠ differing reply  □ missing ",
            (true, Some(_)) => " • other commands  ■ vote  ≠ differing reply  □ missing ",
        };
        Line::styled(signs, cx.theme().dim())
    }

    fn render_labels(&self, frame: &mut Frame, map: &Map, markers: &[Marker], cx: &Context) {
        let theme = cx.theme();
        for Label { marker, text, cells } in labels::of(map, markers, &self.border, cx) {
            let is_next = cx.is_stepping()
                && !cx.showing().is_lesson()
                && cx.selection.input == Some(PendingInput::Deliver(marker.id));
            let style = kind_style(theme, marker.kind).patch(theme.strong());
            let style = match () {
                () if marker.is_background(cx) => theme.dim(),
                () if is_next && self.has_cards => style.patch(theme.selection()),
                () => style,
            };
            frame.render_widget(Clear, cells);
            frame.render_widget(Line::styled(text, style), cells);
        }
    }

    fn render_replicas(&self, frame: &mut Frame, map: &Map, place: Placement, cx: &Context) {
        for id in cx.view().ids().filter(|_| map.card.is_none()) {
            let Some(state) = cx.view().member_state(id) else { continue };
            // The word stands above the name. In the top row it stands beside it, clear of the links.
            let [x, y] = map.point(id);
            let aside = if x > f64::from(map.area.width) * 0.6 { -8.0 } else { 8.0 };
            let point = if y < 1.0 { [x + aside, y] } else { [x, y - 1.0] };
            map.put(frame, point, Line::styled(state.to_string(), members::style(cx, state)));
        }
        for (id, cells) in cx.view().ids().zip(map.replicas()) {
            let is_selected = place.framed && self.link.is_none() && id.index() == self.selected;
            let name = label(cx, id, is_selected, map.site);
            if map.card.is_some() {
                Card { id, attempts: &self.attempts, cx }.render(frame, cells, name);
            } else {
                let width = u16::try_from(name.width()).unwrap_or_default() + 2;
                let around = map.cells(map.point(id), Size::new(width, 1));
                frame.add_shape(Shape::frame(around, cx.theme().dim()));
                map.put(frame, map.point(id), name);
            }
        }
    }
}

fn label(cx: &Context, id: ReplicaId, is_selected: bool, site: usize) -> Line<'static> {
    let (theme, replica) = (cx.theme(), cx.view().replica(id));
    let (fault, style) = match (&replica.unreachable, replica.up) {
        _ if replica.is_removed() => ("", theme.dim()),
        (Some(_), _) => ("?", theme.bad()),
        (None, false) => ("✗", theme.bad()),
        (None, true) => ("", theme.title(id == cx.selection.target)),
    };
    let name = cx.view().conditions.topology.as_ref().map(|topology| topology.site(id));
    let name = name.map(|name| format!(" {}", text::cut(name, site))).unwrap_or_default();
    let (mark, style) =
        if is_selected { (glyphs::SELECTED, style.patch(theme.selection())) } else { (" ", style) };
    let (end, style) =
        if cx.is_replica_changed(id) { ("*", theme.changed(style)) } else { (" ", style) };
    let name = Span::styled(format!("{fault}{id}{name}"), style);
    Line::from(vec![Span::styled(mark, theme.accent()), name, Span::raw(end)])
}
