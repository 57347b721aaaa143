//! The pane 'Deliverable': messages and timers that a person can trigger.

pub mod deliverables;

use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::area::{SizeClass, take_top};
use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::{brief, cell, column, number, right, whole};
use crate::command::action::Action;
use crate::command::action::PlayerAction;
use crate::command::keys::KeyContext;
use crate::command::keys::press::char;
use crate::command::keys::table::{ENTER, TableRow, bind};
use crate::command::offer::{ClusterPart, Offer};
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation, Severity};
use crate::model::selection::FocusedItem;
use crate::panes::deliverable::deliverables::{Deliverable, Deliverables};
use crate::widgets::draw::phases::kind_style;
use crate::widgets::draw::{
    clock, dependencies, draw_lines, framed, legend, offers, row_of, welcome,
};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, ListFilter, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_core::script::command::{MessageSelector, ScriptCommand};
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::network::filter::Filter;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Message;

const CONTEXT: KeyContext = KeyContext::Pane("messages");

/// The keys of the pane.
const KEYS: &[TableRow] = &[
    bind(
        CONTEXT,
        &[ENTER],
        Action::Pane(PaneKey::Open),
        "deliver",
        "Deliver the selected message, or fire the selected timer",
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
        &[char('h')],
        Action::Pane(PaneKey::Hold),
        "hold kind",
        "Hold all messages of the selected kind",
    ),
];

/// The list of messages and timers that the user can trigger.
#[derive(Clone, Debug, Default)]
pub struct DeliverablePane {
    /// The rows and the selection.
    pub list: Deliverables,
    filter: ListFilter,
}

impl Pane for DeliverablePane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Deliverable"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        let is_barred = |id: &ReplicaId| {
            cx.challenge_in_force().is_some_and(|active| !active.is_possible(&format!("wake {id}")))
        };
        self.list.hide_timers(cx.view().ids().filter(is_barred).collect());
        self.list.sync(cx.view(), self.filter.query(), place.height(HEADINGS));
        // Without a visible cursor, a click chooses even the next message.
        let next = if cx.has_move_buttons() { None } else { cx.player().next_input() };
        let next = next.map(|input| match input {
            PendingInput::Deliver(id) => Deliverable::Message(id),
            PendingInput::Wake(replica) => Deliverable::Timer(replica),
        });
        cx.selection_mut().is_input_chosen = self.list.follow(next, place.height(HEADINGS));
        cx.selection_mut().input = self.list.selected().map(Deliverable::input);
    }

    fn navigate(&mut self, to: &Navigation, cx: &mut PaneContext) {
        if let Navigation::Deliverable(id) = to {
            self.filter = ListFilter::default();
            self.list.choose(cx.view(), Deliverable::Message(*id));
        }
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => self.list.move_by(to.by(place.height(HEADINGS))),
            PaneKey::Open => {
                if let Some(selected) = self.list.selected() {
                    return Handled::action(selected.input());
                }
            }
            PaneKey::Drop => return self.change_message(cx, ScriptCommand::Drop),
            PaneKey::Duplicate => return self.change_message(cx, ScriptCommand::Dup),
            PaneKey::Hold => {
                let selected = self.list.selected_message(cx.view());
                if let Some(kind) = selected.map(|flight| flight.envelope.message.kind()) {
                    let rule = Filter { kind: Some(kind), ..Filter::default() };
                    return Handled::action(ScriptCommand::Hold(rule));
                }
            }
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, cx: &Context) -> Option<bool> {
        match command {
            PaneKey::Go(_) => Some(true),
            PaneKey::Open => Some(self.list.selected().is_some()),
            PaneKey::Drop | PaneKey::Duplicate | PaneKey::Hold => {
                Some(self.list.selected_message(cx.view()).is_some())
            }
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, _cx: &mut PaneContext) -> Option<Clicked> {
        let index = self.list.place.offset + place.row_at(at, HEADINGS)?;
        (index < self.list.rows().len()).then(|| self.list.select(index))?;
        Some(Clicked::Item(index))
    }

    fn filter(&self) -> Option<&ListFilter> {
        Some(&self.filter)
    }

    fn filter_mut(&mut self) -> Option<&mut ListFilter> {
        Some(&mut self.filter)
    }

    fn filter_changed(&mut self, _cx: &mut PaneContext) {
        self.list.reset();
    }

    fn focused_item(&self, cx: &Context) -> FocusedItem {
        let replica = self.list.selected().and_then(|selected| selected.replica(cx.view()));
        FocusedItem { replica, entry: None, previews: true }
    }

    fn selected_part(&self, _cx: &Context) -> Option<ClusterPart> {
        self.list.selected().map(|selected| ClusterPart::Input(selected.input()))
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        Some(match self.list.selected()? {
            Deliverable::Message(id) => cx.view().in_flight.get(id)?.envelope.to_string(),
            Deliverable::Timer(replica) => {
                let (_, timer) = cx.view().replica(replica).timer?;
                format!("{replica} timer {timer}")
            }
        })
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let theme = cx.theme();
        let messages = self.list.messages;
        let timers = self.list.rows().len() - messages;
        let mut remark = counted(messages, "message");
        if timers > 0 {
            remark = format!("{remark}, {}", counted(timers, "timer"));
        }
        let mut rows = framed(frame, place, theme, &self.filter.title("Deliverable"), &remark);
        if self.list.rows().is_empty() {
            return render_nothing(frame, rows, cx);
        }
        let heading = take_top(&mut rows, HEADINGS);
        let position = self.list.place;
        let below =
            self.list.rows().len().saturating_sub(position.offset + usize::from(rows.height));
        let hidden =
            [("↑", position.offset), ("↓", below)].into_iter().filter(|(_, count)| *count > 0);
        let hidden: Vec<_> =
            hidden.map(|(arrow, count)| format!(" {arrow} {count} more ")).collect();
        legend::render(frame, place.area, Line::styled(hidden.concat(), theme.notable()));
        let seen = self.list.rows().iter().enumerate().skip(position.offset);
        let seen = seen.take(usize::from(rows.height));
        let visible = seen.clone().map(|(_, row)| row);
        let of = |wide| MessageColumns::of(cx, visible.clone(), rows.width, wide);
        // The dependencies matter more than the route and the age.
        let wide = (place.size == SizeClass::Large).then(|| of(true));
        let columns = wide.filter(|wide| wide.has_whole_deps).unwrap_or_else(|| of(false));
        draw_lines(frame, heading, vec![columns.heading(cx)]);
        let lines = seen.map(|(index, row)| {
            let selected = index == position.selected;
            let mark = if selected { glyphs::SELECTED } else { " " };
            let mut spans = vec![whole(mark, 1, theme.accent())];
            spans.extend(columns.row(cx, *row));
            row_of(theme, spans, selected && place.focused)
        });
        draw_lines(frame, rows, lines.collect());
    }
}

impl DeliverablePane {
    /// Returns a command for the selected message.
    fn change_message(
        &self,
        cx: &mut PaneContext,
        command: fn(MessageSelector) -> ScriptCommand,
    ) -> Handled {
        match self.list.selected() {
            Some(Deliverable::Message(id)) => {
                return Handled::action(command(MessageSelector::Id(id)));
            }
            Some(Deliverable::Timer(_)) => cx.notify("a timer can only be fired", Severity::Bad),
            None => {}
        }
        Handled::Done
    }
}

/// Draws the text of an empty list, with the way to fill it.
fn render_nothing(frame: &mut Frame, area: Rect, cx: &DrawContext) {
    let (state, advice, offer) = match (cx.view().conditions.paused, cx.is_read_only()) {
        (_, true) => ("Nothing is held.", "", None),
        _ if cx.challenge_in_force().is_some() || cx.failed_test.is_some() => {
            ("No message is in flight.", "", None)
        }
        (true, _) => {
            ("Nothing is held.", "Propose a command, such as ", Some(Offer::line(welcome::WRITE)))
        }
        (false, _) => {
            let pause = cx.offer(PlayerAction::PauseOrRun, "holds every message");
            ("Nothing is held.", "", (!cx.stands_still()).then_some(pause))
        }
    };
    let advice = offer.as_ref().map(|offer| format!("{advice}{}.", offer.text()));
    let lines = [state.to_owned()].into_iter().chain(advice);
    draw_lines(frame, area, lines.map(|line| Line::styled(line, cx.theme().dim())).collect());
    offers::mark(frame, area, offer, cx);
}

/// The widths of the columns. They fit the visible rows, so that long names never touch.
struct MessageColumns {
    /// Whether the route has its own column, and the age and the reason for the hold are shown.
    wide: bool,
    /// The name of the message; also its receiver if the route has no column.
    id: usize,
    route: usize,
    instance: usize,
    seq: usize,
    /// All columns that the others leave.
    deps: usize,
    has_whole_deps: bool,
    /// What holds the message; 0 if only the pause holds the visible messages.
    held: usize,
    /// The marks before the name: that of the selected row and, without the column `held`, that of
    /// a message that a rule or a delay holds.
    marks: usize,
}

impl MessageColumns {
    fn of<'a>(
        cx: &Context,
        seen: impl Iterator<Item = &'a Deliverable> + Clone,
        width: u16,
        wide: bool,
    ) -> Self {
        let flights = seen.clone().filter_map(|row| match row {
            Deliverable::Message(id) => cx.view().in_flight.get(*id),
            Deliverable::Timer(_) => None,
        });
        let attributes = flights.clone().filter_map(|flight| flight.envelope.message.attributes());
        let longest =
            column(attributes.clone().map(|attributes| attributes.deps.to_string()), 1) - 1;
        let seq = column(attributes.map(|attributes| attributes.seq.to_string()), SEQ);
        let is_held = flights.clone().any(|flight| !held_by(cx, flight).is_empty());
        let held = if wide && is_held { 1 + HELD } else { 0 };
        let age = if wide { AGE } else { 0 };
        let names = flights
            .clone()
            .map(|flight| if wide { flight.envelope.id.to_string() } else { route_of(flight) });
        let instances = seen.filter_map(|row| match row {
            Deliverable::Message(id) => {
                Some(cx.view().in_flight.get(*id)?.envelope.message.instance())
            }
            Deliverable::Timer(replica) => Some(cx.view().replica(*replica).timer?.1.instance),
        });
        let id = column(names, if wide { 6 } else { 9 });
        let route = if wide { ROUTE } else { 0 };
        let instance = column(instances.map(text::instance), 5);
        let marks = if !wide && is_held { 3 } else { 2 };
        let used = marks + id + route + KIND + instance + age + held;
        let free = usize::from(width).saturating_sub(used);
        let briefs = flights.map(|flight| brief_deps(cx, &flight.envelope.message).0.len());
        // Long names leave little room, and an added dependency says more than the sequence number.
        let is_crowded = seq + longest > free && seq + briefs.max().unwrap_or(0) > free;
        let seq = if is_crowded { 0 } else { seq };
        let deps = free.saturating_sub(seq);
        let has_whole_deps = !is_crowded && longest.max("deps".len()) <= deps;
        Self { wide, id, route, instance, seq, deps, has_whole_deps, held, marks }
    }

    fn heading(&self, cx: &Context) -> Line<'static> {
        let style = cx.theme().heading();
        let id = if self.wide { "id".to_owned() } else { format!("id{}to", glyphs::TO) };
        let mut spans = vec![
            cell("", self.marks, style),
            cell(&id, self.id, style),
            cell("route", self.route, style),
            cell("kind", KIND, style),
            cell("inst", self.instance, style),
            self.seq_cell("seq", style),
            whole("deps", self.deps, style),
        ];
        if self.wide {
            spans.extend([number("age", AGE, style), whole(" held", self.held, style)]);
        }
        Line::from(spans)
    }

    /// Returns the cells of `seq` and `deps`; blank for a message without attributes.
    fn attributes(&self, cx: &Context, message: &Message) -> [Span<'static>; 2] {
        let style = cx.theme().text();
        let attributes = message.attributes();
        let seq = attributes.map(|attributes| attributes.seq.to_string()).unwrap_or_default();
        let mut deps = attributes.map(|attributes| attributes.deps.to_string()).unwrap_or_default();
        let mut deps_style = style;
        if deps.len() > self.deps {
            (deps, deps_style) = brief_deps(cx, message);
        }
        [self.seq_cell(&seq, style), whole(&deps, self.deps, deps_style)]
    }

    fn seq_cell(&self, seq: &str, style: Style) -> Span<'static> {
        cell(&right(seq, self.seq.saturating_sub(1)), self.seq, style)
    }

    fn row(&self, cx: &Context, row: Deliverable) -> Vec<Span<'static>> {
        match row {
            Deliverable::Message(id) => match cx.view().in_flight.get(id) {
                Some(flight) if self.wide => self.wide_row(cx, flight),
                Some(flight) => self.narrow_row(cx, flight),
                None => Vec::new(),
            },
            Deliverable::Timer(replica) => self.timer_row(cx, replica),
        }
    }

    fn wide_row(&self, cx: &Context, flight: &Flight) -> Vec<Span<'static>> {
        let theme = cx.theme();
        let envelope = &flight.envelope;
        let message = &envelope.message;
        let route = format!("{}{}{}", envelope.id.sender, glyphs::TO, envelope.to);
        let age = cx.view().log.len().saturating_sub(flight.entry + 1);
        let [seq, deps] = self.attributes(cx, message);
        vec![
            Span::raw(" "),
            cell(&envelope.id.to_string(), self.id, name_style(cx, flight)),
            cell(&route, self.route, theme.text()),
            cell(message.kind().name(), KIND, kind_style(theme, message.kind())),
            cell(&text::instance(message.instance()), self.instance, theme.text()),
            seq,
            deps,
            number(&brief(age, AGE), AGE, theme.dim()),
            whole(&format!(" {}", held_by(cx, flight)), self.held, theme.notable()),
        ]
    }

    fn narrow_row(&self, cx: &Context, flight: &Flight) -> Vec<Span<'static>> {
        let theme = cx.theme();
        let message = &flight.envelope.message;
        // The column `held` does not fit.
        let mark = if held_by(cx, flight).is_empty() { " " } else { "h" };
        let [seq, deps] = self.attributes(cx, message);
        vec![
            cell(mark, self.marks - 1, theme.notable()),
            cell(&route_of(flight), self.id, name_style(cx, flight)),
            cell(message.kind().name(), KIND, kind_style(theme, message.kind())),
            cell(&text::instance(message.instance()), self.instance, theme.text()),
            seq,
            deps,
        ]
    }

    fn timer_row(&self, cx: &Context, id: ReplicaId) -> Vec<Span<'static>> {
        let theme = cx.theme();
        let Some((_, timer)) = cx.view().replica(id).timer else { return Vec::new() };
        let ahead = clock::until_timer(cx, id).as_millis();
        let ahead = if ahead == 0 { "due now".to_owned() } else { format!("in {ahead}ms") };
        let name = if self.wide { "timer".to_owned() } else { format!("timer {id}") };
        vec![
            cell("", self.marks - 1, theme.text()),
            cell(&name, self.id, theme.notable()),
            cell(&id.to_string(), self.route, theme.text()),
            cell(timer.kind.name(), KIND, theme.text()),
            cell(&text::instance(timer.instance), self.instance, theme.text()),
            whole(&ahead, self.seq + self.deps, theme.dim()),
        ]
    }
}

/// Returns what the dependencies of a message add to the proposal, for a narrow cell.
fn brief_deps(cx: &Context, message: &Message) -> (String, Style) {
    let theme = cx.theme();
    let Some(attributes) = message.attributes() else { return (String::new(), theme.text()) };
    match dependencies::added(cx.view(), message.instance(), &attributes.deps) {
        Some(added) => (added, theme.notable().patch(theme.strong())),
        None if dependencies::is_same_reply(cx.view(), message) => {
            ("same".to_owned(), theme.text())
        }
        None => (counted(attributes.deps.iter().count(), "dep"), theme.text()),
    }
}

/// Returns the name and the receiver of a message, such as `R1-0→R4`.
fn route_of(flight: &Flight) -> String {
    format!("{}{}{}", flight.envelope.id, glyphs::TO, flight.envelope.to)
}

/// Returns what holds a message apart from the pause: a rule or a delay. The column has room for
/// four letters, so a delayed message is "late".
fn held_by(cx: &Context, flight: &Flight) -> &'static str {
    match flight.held {
        Some(HeldBy::Rule) => "rule",
        Some(HeldBy::Delay(_)) if !cx.view().conditions.is_only_slowed(&flight.envelope) => "late",
        _ => "",
    }
}

/// Returns the style of a message name. It highlights the messages that the last step sent.
fn name_style(cx: &Context, flight: &Flight) -> Style {
    let theme = cx.theme();
    if cx.is_changed(flight.entry) { theme.changed(theme.text()) } else { theme.text() }
}

const ROUTE: usize = 6;

const KIND: usize = 15;

const SEQ: usize = 4;

/// The width of the column `age`: the number of log entries since the message was sent.
const AGE: usize = 4;

const HELD: usize = 4;

/// The number of rows with the titles of the columns.
const HEADINGS: u16 = 1;
