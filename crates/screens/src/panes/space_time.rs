//! The space-time diagram of the papers: a line for each replica, time from left to right, and a slanted arrow for each
//! message. A colour is a command, and a letter is a phase.
//!
//! ```text
//!    ↓ put x 1 (R0.0)      ↑ ok
//! R0 P─────────────•───────X fast────     the leader, and its client
//!     \\           /       /  \
//! R1 ──\─P────────────────/────X─────     R1 pre-accepts, and later executes
//!       \                /      :
//! R2 ────P+R4.0──────────────────○───     R2 adds a dependency; its Commit is in flight
//! ```
//!
//! [`epaxos_analysis::diagram`] has the layout, which a slide shares.

pub(crate) mod cursor;

mod arrows;
mod geometry;
mod labels;
mod paint;
mod window;

use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use crate::cells::area::take_bottom;
use crate::cells::glyphs;
use crate::cells::text;
use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::keys::press::char;
use crate::command::keys::table::{ENTER, LEFT, RIGHT, TableRow, bind};
use crate::command::offer::ClusterPart;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation};
use crate::model::following::Following;
use crate::model::selection::{FocusedItem, SelectedEvent};
use crate::panes::space_time::cursor::Cursor;
use crate::panes::space_time::paint::Painter;
use crate::panes::space_time::window::Window;
use crate::widgets::draw::step::{Arrival, Sender};
use crate::widgets::draw::{Hold, effects, framed_view, legend};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, ListFilter, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_analysis::diagram::{Diagram, Fate, Item};
use epaxos_analysis::explain::answer::ClauseLink;
use epaxos_analysis::export::space_time::DiagramPart;
use epaxos_core::script::command::{MessageSelector, ScriptCommand};
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::events::log::instance_of;
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::network::filter::Filter;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_protocol::terms::quorum::ReplicaSet;

const CONTEXT: KeyContext = KeyContext::Pane("space-time");

/// The keys of the pane.
const KEYS: &[TableRow] = &[
    bind(
        CONTEXT,
        &[ENTER],
        Action::Pane(PaneKey::Open),
        "open",
        "Describe the selected step, or deliver the selected message",
    ),
    bind(
        CONTEXT,
        &[char('h')],
        Action::Pane(PaneKey::Cone),
        "dim",
        "Dim the steps that are concurrent with the selected one",
    ),
    bind(
        CONTEXT,
        &[char('+'), char('=')],
        Action::Pane(PaneKey::ZoomIn),
        "zoom",
        "Zoom in, with more space for each step",
    ),
    bind(
        CONTEXT,
        &[char('-')],
        Action::Pane(PaneKey::ZoomOut),
        "",
        "Zoom out, with less space for each step",
    ),
    bind(
        CONTEXT,
        &[char('H')],
        Action::Pane(PaneKey::HideLane),
        "hide lane",
        "Hide the lane of the selected step",
    ),
    bind(
        CONTEXT,
        &[char('A')],
        Action::Pane(PaneKey::ShowLanes),
        "show lanes",
        "Show all lanes again",
    ),
    bind(CONTEXT, &[char('d')], Action::Pane(PaneKey::Drop), "drop", "Drop the selected message"),
    bind(
        CONTEXT,
        &[char('u')],
        Action::Pane(PaneKey::Duplicate),
        "duplicate",
        "Duplicate the selected message",
    ),
    bind(
        CONTEXT,
        &[LEFT],
        Action::Pane(PaneKey::Go(Movement::Left)),
        "",
        "Select the previous step",
    ),
    bind(
        CONTEXT,
        &[RIGHT, char('l')],
        Action::Pane(PaneKey::Go(Movement::Right)),
        "",
        "Select the next step, or a message in flight",
    ),
];

/// The space-time diagram.
#[derive(Clone, Debug, Default)]
pub struct SpaceTimePane {
    /// The displayed steps and the selection.
    pub cursor: Cursor,
    window: Window,
    /// Whether to dim the steps that are concurrent with the selected one.
    has_cone: bool,
}

impl Pane for SpaceTimePane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Space-time"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        self.cursor.sync(cx.view(), cx.timeline.switches());
        self.window.sync(&self.cursor, parts(place)[0], cx);
        cx.selection_mut().event = self.cursor.item(cx.view()).map(|item| match item {
            Item::Step(id) => SelectedEvent::Entry(id),
            Item::Flight(id) => SelectedEvent::Message(id),
        });
        let held = cx.selection.flight(cx.view()).filter(|flight| flight.held.is_some());
        cx.selection_mut().input = held.map(|flight| PendingInput::Deliver(flight.envelope.id));
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => {
                self.cursor.move_by(cx.view(), to.by(usize::from(place.area.width) / 3));
                self.lead_other_views(cx);
            }
            PaneKey::Open => match self.cursor.item(cx.view()) {
                Some(Item::Flight(id)) => return Handled::action(PendingInput::Deliver(id)),
                _ => cx.navigate(Navigation::EventDetails),
            },
            PaneKey::Drop | PaneKey::Duplicate | PaneKey::Hold => {
                return change_message(command, cx);
            }
            PaneKey::Cone => self.has_cone = !self.has_cone,
            PaneKey::ZoomIn | PaneKey::ZoomOut => {
                self.window.zoom(command == PaneKey::ZoomIn, parts(place)[0]);
            }
            PaneKey::HideLane => self.hide_lane(cx.view()),
            PaneKey::ShowLanes => self.cursor.steps.set_hidden(ReplicaSet::NONE),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, cx: &Context) -> Option<bool> {
        match command {
            PaneKey::Open | PaneKey::HideLane => Some(self.cursor.item(cx.view()).is_some()),
            PaneKey::Drop | PaneKey::Duplicate | PaneKey::Hold => {
                Some(cx.selection.flight(cx.view()).is_some())
            }
            PaneKey::ShowLanes => Some(!self.cursor.steps.hidden().is_empty()),
            PaneKey::Go(_) | PaneKey::Cone | PaneKey::ZoomIn | PaneKey::ZoomOut => Some(true),
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let item = self.window.geometry(&self.cursor, parts(place)[0], cx).mark_at(at)?.item;
        self.cursor.select(cx.view(), item);
        self.lead_other_views(cx);
        let number = match item {
            Item::Step(id) => id,
            Item::Flight(id) => u64::MAX - cx.view().in_flight.get(id)?.sent,
        };
        // The number only tells two clicks apart.
        Some(Clicked::Item(usize::try_from(number % u64::from(u32::MAX)).ok()?))
    }

    fn navigate(&mut self, to: &Navigation, cx: &mut PaneContext) {
        let item = match to {
            Navigation::Event(entry) | Navigation::Link(ClauseLink::Entry(entry)) => {
                Item::Step(*entry)
            }
            Navigation::Link(ClauseLink::Message(id)) => Item::Flight(*id),
            Navigation::LastStep => return self.cursor.release(),
            // A user who delivers the messages in flight one by one keeps the cursor among them.
            Navigation::Continue => return self.cursor.steps.release(),
            _ => return,
        };
        // The step can be newer than the list.
        self.cursor.sync(cx.view(), cx.timeline.switches());
        self.cursor.select(cx.view(), item);
        if let Navigation::Link(_) = to {
            self.select_instance(cx);
        }
    }

    fn filter(&self) -> Option<&ListFilter> {
        Some(&self.cursor.steps.filter)
    }

    fn filter_mut(&mut self) -> Option<&mut ListFilter> {
        Some(&mut self.cursor.steps.filter)
    }

    fn filter_changed(&mut self, _cx: &mut PaneContext) {
        self.cursor.steps.reset();
    }

    fn focused_item(&self, cx: &Context) -> FocusedItem {
        cx.selection.event_item(cx.view())
    }

    fn selected_part(&self, cx: &Context) -> Option<ClusterPart> {
        let held = cx.selection.flight(cx.view()).filter(|flight| flight.held.is_some())?;
        Some(ClusterPart::Input(PendingInput::Deliver(held.envelope.id)))
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        cx.selection.event_text(cx.view())
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let [picture, below] = parts(place);
        let geometry = self.window.geometry(&self.cursor, picture, cx);
        let title = self.cursor.steps.filter.title("Space-time");
        let remark = self.remark(&geometry.diagram, cx.view());
        framed_view(frame, place, cx, [&title, &remark], Hold::when(!self.cursor.steps.follow));
        let cursor = self.cursor.item(cx.view());
        let step = self.cursor.steps.selected_step(cx.view());
        let cone = if self.has_cone { step.map(|entry| entry.moment) } else { None };
        let names = Rect { width: geometry.area.x - picture.x, ..picture };
        Painter { cx, geometry: &geometry, cursor, cone }.paint(frame, names);
        frame.render_widget(caption(cursor, below.width.into(), cx), below);
        let columns = usize::from(place.area.width).saturating_sub(4);
        legend::render(
            frame,
            place.area,
            labels::legend(&geometry.diagram.marks, cx.theme(), columns),
        );
    }
}

impl SpaceTimePane {
    /// Returns the filter, the lanes and the selection, for an export.
    pub(crate) fn settings(&self, cx: &Context) -> DiagramPart {
        DiagramPart {
            filter: self.cursor.steps.filter.query().clone(),
            hidden: self.cursor.steps.hidden().iter().collect(),
            selected: self.cursor.steps.held_step(cx.view()),
            ..DiagramPart::default()
        }
    }

    /// Lets the trace and the logs follow the cursor.
    fn lead_other_views(&self, cx: &mut PaneContext) {
        self.select_instance(cx);
        match self.cursor.steps.held_step(cx.view()) {
            Some(step) => cx.navigate(Navigation::Event(step)),
            None => cx.navigate(Navigation::Continue),
        }
    }

    /// Selects the instance at the cursor. It follows new ones while the cursor is at the newest step.
    fn select_instance(&self, cx: &mut PaneContext) {
        let view = cx.view();
        let (instance, follows) = if let Some(Item::Flight(id)) = self.cursor.item(view) {
            let flight = view.in_flight.get(id);
            (flight.and_then(|flight| flight.envelope.message.instance().real()), false)
        } else {
            let step = self.cursor.steps.selected_step(view);
            (step.and_then(|entry| instance_of(entry)), self.cursor.steps.follow)
        };
        if let Some(instance) = instance {
            cx.selection_mut().select(instance);
        }
        cx.selection_mut().set_following(follows);
    }

    /// Hides the lane of the selected step, unless it is the only one.
    fn hide_lane(&mut self, view: &View) {
        let mut hidden = self.cursor.steps.hidden();
        if let Some(entry) = self.cursor.steps.selected_step(view)
            && hidden.len() + 1 < view.replicas.len()
        {
            hidden.insert(entry.lane());
            self.cursor.steps.set_hidden(hidden);
        }
    }

    /// Says what the picture leaves out.
    fn remark(&self, diagram: &Diagram, view: &View) -> String {
        let mut parts = Vec::new();
        let steps = &self.cursor.steps;
        if steps.is_filtered() {
            parts.push(format!(
                "{} of {}",
                steps.len(view),
                counted(view.log.iter().len(), "step")
            ));
        }
        let has_lane = |id: &_| diagram.lanes.iter().any(|lane| lane.replica == *id);
        let absent: ReplicaSet = view.ids().filter(|id| !has_lane(id)).collect();
        if !absent.is_empty() {
            parts.push(format!("without {}", text::listed(absent)));
        }
        let drawn = diagram.marks.iter().filter(|mark| mark.has_fate(Fate::InFlight)).count();
        if drawn > 0 && drawn < view.in_flight.len() {
            parts.push(format!("{drawn} of {} in flight", view.in_flight.len()));
        }
        if self.has_cone {
            parts.push("concurrent steps are dim".to_owned());
        }
        if parts.is_empty() { "a colour is a command".to_owned() } else { parts.join(", ") }
    }
}

/// Returns the areas of the picture and of the line below it. That line gives way to a pane with the same step.
fn parts(place: Placement) -> [Rect; 2] {
    let mut picture = place.rows(0);
    let has_caption = !place.elsewhere.step && picture.height > CAPTION_FROM;
    let caption = take_bottom(&mut picture, has_caption.into());
    [picture, caption]
}

/// Says what has happened at the cursor.
fn caption(cursor: Option<Item>, columns: usize, cx: &Context) -> Line<'static> {
    let view = cx.view();
    let theme = cx.theme();
    let entry =
        cursor.and_then(|item| if let Item::Step(id) = item { view.log.get(id) } else { None });
    let flight = cursor
        .and_then(|item| if let Item::Flight(id) = item { view.in_flight.get(id) } else { None });
    let (name, arrival) = match (entry, flight) {
        (Some(entry), _) => (format!("#{}", entry.id), Arrival::of_step(cx, entry)),
        (None, Some(flight)) => {
            let arrival = Arrival::of_message(cx, &flight.envelope, Some(flight.entry));
            (flight.envelope.id.to_string(), arrival)
        }
        (None, None) => {
            return Line::styled(" Each step appears on the line of its replica.", theme.dim());
        }
    };
    let route = match arrival.from {
        Sender::Replica(from) => format!("{from} {} {}", glyphs::TO, arrival.to),
        Sender::Client => format!("client {} {}", glyphs::TO, arrival.to),
        Sender::Nobody => arrival.to.to_string(),
    };
    let instance = arrival.instance.map(|id| format!(" {id}")).unwrap_or_default();
    let what = format!(" {route} {}{instance}: ", text::cut(&arrival.name, columns / 3));
    let mut line = Line::from(vec![Span::styled(name, theme.dim()), Span::raw(what)]);
    match (entry, flight.and_then(|flight| flight.held)) {
        (Some(entry), _) => {
            line.extend(effects::line(cx, entry, columns.saturating_sub(line.width())));
        }
        (None, Some(HeldBy::Pause | HeldBy::Rule)) => line.push_span("held"),
        (None, _) => line.push_span("in flight"),
    }
    line
}

/// Drops or duplicates the selected message, or holds all messages of its kind.
fn change_message(command: PaneKey, cx: &Context) -> Handled {
    let Some(flight) = cx.selection.flight(cx.view()) else { return Handled::Done };
    let message = MessageSelector::Id(flight.envelope.id);
    let command = match command {
        PaneKey::Drop => ScriptCommand::Drop(message),
        PaneKey::Duplicate => ScriptCommand::Dup(message),
        _ => {
            let kind = flight.envelope.message.kind();
            ScriptCommand::Hold(Filter { kind: Some(kind), ..Filter::default() })
        }
    };
    Handled::action(command)
}

/// The number of rows that the picture needs more than a caption.
const CAPTION_FROM: u16 = 5;
