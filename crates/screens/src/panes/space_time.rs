//! The space-time diagram: a lane for each replica, one for the clients, and a row for each event.
//! An arrow in the row leads from the sender of the delivered message to its receiver.
//!
//! ```text
//!        client  R0         R1         R2       the lanes
//!  #0     ├─put x 1─►P                          a proposal
//!  #1     │       ├─PreAcc R0.0─►P              delivered; P: R1 has pre-accepted the instance
//!  #2     │       ├─PreAcc R0.0────────────x│   dropped
//!  now    │┄┄┄┄┄┄┄│┄┄┄┄┄┄┄┄┄┄│┄┄┄┄┄┄┄┄┄│
//!         │       │◁┄OK R0.0┄┄┄│         │      in flight; DIFF if it differs from the proposal
//! ```

pub(crate) mod rows;

mod arrow;
mod diagram;
mod event_row;
mod labels;
mod lanes;
mod lifelines;
mod overview;

use ratatui::layout::Position;

use crate::cells::area::{SizeClass, take_top};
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
use crate::panes::space_time::diagram::Diagram;
use crate::panes::space_time::lanes::Lanes;
use crate::panes::space_time::rows::{DiagramItem, OVERVIEW_EVENTS, SpaceTime, Zoom};
use crate::widgets::draw::Hold;
use crate::widgets::draw::framed_view;
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, ListFilter, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_analysis::explain::answer::ClauseLink;
use epaxos_analysis::export::space_time::DiagramPart;
use epaxos_core::script::command::{MessageSelector, ScriptCommand};
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::events::log::instance_of;
use epaxos_observe::network::filter::Filter;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::InstanceId;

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
        &[char('b')],
        Action::Pane(PaneKey::Fold),
        "fold",
        "Show the deliveries of a broadcast in one row",
    ),
    bind(
        CONTEXT,
        &[char('H')],
        Action::Pane(PaneKey::HideLane),
        "hide lane",
        "Hide the selected lane",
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
        "Select the lane on the left",
    ),
    bind(
        CONTEXT,
        &[RIGHT, char('l')],
        Action::Pane(PaneKey::Go(Movement::Right)),
        "",
        "Select the lane on the right",
    ),
];

/// The space-time diagram.
#[derive(Clone, Debug, Default)]
pub struct SpaceTimePane {
    /// The rows, the selection and the zoom.
    pub rows: SpaceTime,
    filter: ListFilter,
    /// How often the displayed cluster had been replaced when the rows were built.
    switches: u64,
    /// Whether the monitor was in presentation mode at the last update.
    presenting: bool,
}

impl SpaceTimePane {
    /// Returns the instance of the selected event.
    fn event_instance(&self, view: &View) -> Option<InstanceId> {
        match self.rows.flight(view) {
            Some(flight) => flight.envelope.message.instance().real(),
            None => instance_of(self.rows.entry(view)?),
        }
    }

    /// Returns the filter, the lanes and the selection, for an export.
    pub(crate) fn settings(&self, cx: &Context) -> DiagramPart {
        let lanes = self.rows.lanes(cx.replicas());
        DiagramPart {
            filter: self.filter.query().clone(),
            hidden: cx.view().ids().filter(|id| !lanes.contains(id)).collect(),
            selected: if self.rows.follow { None } else { self.rows.row().map(|row| row.entry) },
            ..DiagramPart::default()
        }
    }

    fn selected_event(&self) -> Option<SelectedEvent> {
        match self.rows.selected_item() {
            DiagramItem::Row(_) => self.rows.row().map(|row| SelectedEvent::Entry(row.entry)),
            DiagramItem::Flight(id) => Some(SelectedEvent::Message(id)),
        }
    }

    /// Selects the instance of the selected event. The instance follows new ones while the diagram
    /// does.
    fn select_instance(&self, cx: &mut PaneContext) {
        if let Some(instance) = self.event_instance(cx.view()) {
            cx.selection_mut().select(instance);
        }
        cx.selection_mut().set_following(self.rows.follow);
    }

    /// Discards the rows if the displayed cluster is another one than before.
    fn follow_switches(&mut self, cx: &Context) {
        if self.switches != cx.timeline.switches() {
            self.switches = cx.timeline.switches();
            self.rows.reset();
        }
    }

    /// Moves up and down among events, left and right among lanes.
    fn go(&mut self, to: Movement, place: Placement, cx: &mut PaneContext) {
        match to {
            Movement::Left | Movement::Right => {
                return self.rows.go_to_lane(to.by(1), cx.replicas());
            }
            Movement::PageUp | Movement::PageDown | Movement::HalfUp | Movement::HalfDown => {
                let (lines, _) = self.rows.division(place.height(HEADINGS));
                self.rows.move_by(to.by(self.rows.page(lines)));
            }
            Movement::Up | Movement::Down | Movement::Top | Movement::Bottom => {
                self.rows.move_by(to.by(1));
            }
        }
        self.select_instance(cx);
    }

    /// Delivers the selected message if it is in flight. Otherwise shows the description of the
    /// selected event.
    fn open(&self, cx: &mut PaneContext) -> Handled {
        match self.rows.flight(cx.view()).map(|flight| flight.envelope.id) {
            Some(id) => return Handled::action(PendingInput::Deliver(id)),
            None => cx.navigate(Navigation::EventDetails),
        }
        Handled::Done
    }

    /// Returns the item in a line below the heading, as its index in the list that consists of the
    /// rows and the messages in flight.
    fn item_at(&self, line: usize, height: usize) -> Option<usize> {
        let (lines, flights) = self.rows.division(height);
        let rows = self.rows.rows().len();
        let Some(below) = line.checked_sub(lines) else {
            let among = match self.rows.zoom() {
                Zoom::Overview => line * OVERVIEW_EVENTS,
                zoom => line / zoom.lines(),
            };
            return Some(self.rows.place().offset + among).filter(|index| *index < rows);
        };
        // The first line below the events separates them from the messages.
        below.checked_sub(1).filter(|among| *among < flights).map(|among| rows + among)
    }

    /// Returns the number of events and the options of the diagram.
    fn remark(&self, view: &View) -> String {
        let list = &self.rows;
        let count = list.rows().len();
        let mut parts = vec![if list.is_filtered() {
            format!("{count} of {}", counted(view.log.len(), "event"))
        } else {
            counted(count, "event")
        }];
        let truncated = view.log.truncated();
        if truncated > 0 {
            parts.push(format!("{truncated} truncated"));
        }
        if !list.hidden().is_empty() {
            let hidden: Vec<_> = list.hidden().iter().map(ToString::to_string).collect();
            parts.push(format!("without {}", hidden.join(" ")));
        }
        if list.folds() {
            parts.push("folded".to_owned());
        }
        if list.cone {
            parts.push("cone".to_owned());
        }
        let zoom = match list.zoom() {
            Zoom::Overview => "overview",
            Zoom::One => "1:1",
            Zoom::Two => "1:2",
            Zoom::Three => "1:3",
        };
        parts.push(zoom.to_owned());
        parts.join("  ")
    }
}

impl Pane for SpaceTimePane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Space-time"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        self.follow_switches(cx);
        if self.presenting != cx.settings.presenting {
            self.presenting = cx.settings.presenting;
            self.rows.reset_zoom();
        }
        let zoom = if place.size == SizeClass::Large { Zoom::Two } else { Zoom::One };
        let zoom = if self.presenting { zoom.larger() } else { zoom };
        self.rows.sync(cx.view(), place.height(HEADINGS), zoom);
        cx.selection_mut().event = self.selected_event();
        let held = self.rows.flight(cx.view()).filter(|flight| flight.held.is_some());
        let input = held.map(|flight| PendingInput::Deliver(flight.envelope.id));
        cx.selection_mut().input = input;
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => self.go(to, place, cx),
            PaneKey::Open => return self.open(cx),
            PaneKey::Drop | PaneKey::Duplicate | PaneKey::Hold => {
                return change_message(command, cx);
            }
            PaneKey::Cone => self.rows.cone = !self.rows.cone,
            PaneKey::Fold => self.rows.fold(),
            PaneKey::ZoomIn | PaneKey::ZoomOut => {
                self.rows.zoom_by(command == PaneKey::ZoomIn);
            }
            PaneKey::HideLane => self.rows.hide(cx.replicas()),
            PaneKey::ShowLanes => self.rows.show_all(),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, cx: &Context) -> Option<bool> {
        match command {
            PaneKey::Open => Some(!self.rows.rows().is_empty()),
            PaneKey::Drop | PaneKey::Duplicate | PaneKey::Hold => {
                Some(cx.selection.flight(cx.view()).is_some())
            }
            PaneKey::ShowLanes => Some(!self.rows.hidden().is_empty()),
            PaneKey::Go(_)
            | PaneKey::Cone
            | PaneKey::Fold
            | PaneKey::ZoomIn
            | PaneKey::ZoomOut
            | PaneKey::HideLane => Some(true),
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let line = place.row_at(at, HEADINGS)?;
        let index = self.item_at(line, place.height(HEADINGS))?;
        self.rows.select(index);
        self.select_instance(cx);
        Some(Clicked::Item(index))
    }

    fn navigate(&mut self, to: &Navigation, cx: &mut PaneContext) {
        match to {
            Navigation::Event(entry) => {
                // The event can be newer than the rows.
                self.follow_switches(cx);
                self.rows.sync_rows(cx.view());
                self.rows.select_entry(*entry);
            }
            Navigation::Link(link) => {
                match link {
                    ClauseLink::Entry(entry) => self.rows.select_entry(*entry),
                    ClauseLink::Message(id) => self.rows.select_flight(*id),
                    ClauseLink::Instance(..) | ClauseLink::Replica(_) => return,
                }
                self.select_instance(cx);
            }
            Navigation::LastStep => self.rows.release(),
            // A user who delivers the messages in flight one by one keeps the cursor among them.
            Navigation::Continue if self.rows.is_held() => self.rows.release(),
            _ => {}
        }
    }

    fn filter(&self) -> Option<&ListFilter> {
        Some(&self.filter)
    }

    fn filter_mut(&mut self) -> Option<&mut ListFilter> {
        Some(&mut self.filter)
    }

    fn filter_changed(&mut self, _cx: &mut PaneContext) {
        self.rows.set_query(self.filter.query().clone());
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
        let title = self.filter.title("Space-time");
        let remark = self.remark(cx.view());
        let mut body =
            framed_view(frame, place, cx, [&title, &remark], Hold::when(self.rows.is_held()));
        // The names of the lanes stay in place while the rows scroll.
        let heading = take_top(&mut body, HEADINGS);
        let (rows, focused) = (&self.rows, place.focused);
        let diagram = Diagram { rows, cx, lanes: Lanes::of(rows, cx.view(), body), focused };
        diagram.render_heading(frame.buffer_mut(), heading);
        let (height, flights) = rows.division(usize::from(body.height));
        let events = take_top(&mut body, u16::try_from(height).unwrap_or(u16::MAX));
        if rows.zoom() == Zoom::Overview {
            overview::render(frame, events, &diagram);
        } else {
            event_row::render(frame.buffer_mut(), events, &diagram);
        }
        diagram.render_now(frame.buffer_mut(), body, flights);
    }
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

/// The number of lines above the rows, for the names of the lanes.
const HEADINGS: u16 = 1;
