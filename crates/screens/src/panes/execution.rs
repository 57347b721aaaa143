//! The execution order: first the executed instances, then the waiting ones, one on each row. Lanes
//! lead from a dependency to the instances that depend on it, like in a graph of commits.
//!
//! ```text
//!  pos    instance command  seq deps       R0 R1 R2  path
//!    0 ◄╮   R1.0   put y 9    1 {}          X  X  X  fast
//!    1 ││ ┌ R0.0   put x 1    2 {R4.0}      X  X  C  slow    ┌ one component of several
//!    2 ●│ └ R4.0   put x 2    2 {R0.0}      X  X  A  slow    └
//!    3 ●┴   R2.0   get x      3 {R0.0 R4.0} X  C  .  fast    depends on the lanes that end here
//! ```

mod lanes;
mod list;

use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use crate::cells::area::{take_bottom, take_top};
use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::{cell, column, number, whole};
use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::keys::table::{ENTER, TableRow, bind};
use crate::command::pane_key::PaneKey;
use crate::model::checks::PropertyStatus;
use crate::model::context::{Context, Navigation};
use crate::model::following::Following;
use crate::model::selection::FocusedItem;
use crate::panes::execution::lanes::DependencyLanes;
use crate::panes::execution::list::ExecutionList;
use crate::widgets::draw::dependencies::listed;
use crate::widgets::draw::{Hold, draw_lines, framed_view, row_of};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, ListFilter, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_analysis::check::Property;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::{InstanceView, View};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

const CONTEXT: KeyContext = KeyContext::Pane("execution");

/// The keys of the pane.
const KEYS: &[TableRow] = &[bind(
    CONTEXT,
    &[ENTER],
    Action::Pane(PaneKey::Open),
    "open",
    "Show the details of the selected instance",
)];

/// The pane with the execution order.
#[derive(Clone, Debug, Default)]
pub(crate) struct ExecutionPane {
    list: ExecutionList,
}

impl Pane for ExecutionPane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Execution order"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        let height = place.rows(HEADINGS).height;
        let rows = usize::from(height - footer_height(height));
        self.list.sync(cx.view(), cx.timeline.switches(), &cx.selection, rows);
        if cx.shows_newest() {
            let length = self.list.len(cx.view());
            self.list.place.selected = length.saturating_sub(1);
            self.list.place.keep_in_view(length, rows);
        }
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => self.move_by(to.by(place.height(HEADINGS)), cx),
            PaneKey::Open => cx.navigate(Navigation::InstanceDetails),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, _cx: &Context) -> Option<bool> {
        matches!(command, PaneKey::Go(_) | PaneKey::Open).then_some(true)
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let height = place.rows(HEADINGS).height;
        let above = self.rows_above(cx, height - footer_height(height));
        let index = self.list.place.offset + place.row_at(at, HEADINGS + above)?;
        let id = *self.list.listed(cx.view(), index, 1).first()?;
        cx.selection_mut().select(id);
        Some(Clicked::Item(index))
    }

    fn filter(&self) -> Option<&ListFilter> {
        Some(&self.list.filter)
    }

    fn filter_mut(&mut self) -> Option<&mut ListFilter> {
        Some(&mut self.list.filter)
    }

    fn filter_changed(&mut self, _cx: &mut PaneContext) {
        self.list.reset();
    }

    fn focused_item(&self, cx: &Context) -> FocusedItem {
        let replica = Some(cx.selection.order_observer());
        FocusedItem { replica, ..FocusedItem::default() }
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        as_text(cx.view(), cx.selection.order_observer(), cx.selection.instance?)
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let (view, list) = (cx.view(), &self.list);
        let observer = cx.selection.order_observer();
        let (count, executed) = (list.len(view), list.executed(view));
        // Without a chosen observer, the list shows the replica that has executed the most.
        let chosen = if cx.selection.observer.is_some() { "" } else { ", most advanced" };
        let (title, remark) = if view.config.external {
            ("Execution order unknown".to_owned(), counted(count, "instance"))
        } else {
            let epoch = view.replica(observer).membership.number();
            let epoch = if epoch > 0 { format!("epoch {epoch}: ") } else { String::new() };
            let remark = format!("{epoch}{executed} executed, {} waiting", count - executed);
            (format!("Execution order at {observer}{chosen}"), remark)
        };
        let title = list.filter.title(&title);
        let mut rows = framed_view(frame, place, cx, [&title, &remark], Hold::of_selection(cx));
        let heading = take_top(&mut rows, HEADINGS);
        let below = footer_height(rows.height);
        let footer = take_bottom(&mut rows, below);
        draw_lines(frame, footer, summary(cx, usize::from(footer.width), usize::from(below)));
        let above = self.rows_above(cx, rows.height);
        let previous = take_top(&mut rows, above);
        let seen = list.listed(view, list.place.offset, usize::from(rows.height));
        // The lanes must leave room for the other columns.
        let most = usize::from(rows.width) / 16;
        let lanes = DependencyLanes::of(view, observer, &seen, most);
        let columns = ExecutionColumns::of(cx, usize::from(rows.width), lanes.width(), &seen);
        draw_lines(frame, heading, vec![columns.heading(cx)]);
        draw_lines(frame, previous, columns.previous_epoch(cx, previous));
        if seen.is_empty() {
            let hint = "  No instance is known here yet. Propose a command.";
            return draw_lines(frame, rows, vec![Line::styled(hint, cx.theme().dim())]);
        }
        let drawn = seen.iter().enumerate();
        let drawn = drawn.map(|(row, id)| columns.row(cx, *id, place.focused, lanes.row(row)));
        draw_lines(frame, rows, drawn.collect());
    }
}

impl ExecutionPane {
    /// Returns how many of these rows the list leaves to the start of the epoch, and to the last instances
    /// before it.
    fn rows_above(&self, cx: &Context, rows: u16) -> u16 {
        let replica = cx.view().replica(cx.selection.order_observer());
        if replica.membership.epoch.is_none() || self.list.filter.is_active() {
            return 0;
        }
        let free = usize::from(rows).saturating_sub(self.list.len(cx.view()).max(1));
        u16::try_from(free.min(1 + replica.before_cut.len())).unwrap_or(0)
    }

    /// Moves in the list, and selects the instance there. At its end, the selection follows new
    /// instances.
    fn move_by(&mut self, by: isize, cx: &mut PaneContext) {
        let length = self.list.len(cx.view());
        self.list.place.go(by, length);
        let index = self.list.place.selected;
        if let Some(id) = self.list.listed(cx.view(), index, 1).first() {
            cx.selection_mut().select(*id);
        }
        cx.selection_mut().after_move(by, index + 1 == length);
    }
}

/// Returns an instance with its position in the execution order of a replica.
fn as_text(view: &View, observer: ReplicaId, id: InstanceId) -> Option<String> {
    let observer = if view.config.external { view.best_informed(id)? } else { observer };
    let known = view.replica(observer).instances.get(id)?;
    let order = known.order.map(|order| format!("position {order}"));
    let order = order.unwrap_or_else(|| known.phase.to_string());
    let path = known.path.map_or_else(String::new, |path| format!(" {path}"));
    let members = known.component.as_deref().filter(|members| members.len() > 1);
    let members = members.map_or_else(String::new, |members| {
        let named = members.iter().take(COPIED_MEMBERS).map(ToString::to_string);
        let named = named.collect::<Vec<_>>().join(" ");
        let more = match members.len().saturating_sub(COPIED_MEMBERS) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        format!(" in one component with {named}{more}")
    });
    let (payload, attributes) = (&known.payload, &known.attributes);
    Some(format!("{observer} {order} {id} {payload} {attributes}{path}{members}"))
}

/// Returns the number of rows below the list in a pane of this height.
fn footer_height(height: u16) -> u16 {
    match height {
        0..4 => 0,
        4..9 => 1,
        _ => 2,
    }
}

/// The widths of the columns.
struct ExecutionColumns {
    order: usize,
    lanes: usize,
    instance: usize,
    seq: usize,
    command: usize,
    deps: usize,
    /// The phase on one replica. If the commands need the room, the letters touch.
    letter: usize,
}

impl ExecutionColumns {
    fn of(cx: &Context, width: usize, lanes: usize, seen: &[InstanceId]) -> Self {
        let replicas = cx.view().replicas.len();
        let observer = cx.selection.order_observer();
        let known = || seen.iter().filter_map(|id| cx.view().known_at(observer, *id));
        let orders = known().filter_map(|known| known.order);
        let order = column(orders.map(|order| order.to_string()), ORDER);
        let seq = column(known().map(|known| known.attributes.seq.to_string()), SEQ);
        let instance = column(seen.iter().map(ToString::to_string), INSTANCE);
        let command = column(known().map(|known| known.payload.to_string()), 0);
        let deps =
            column(known().map(|known| listed(cx.view(), observer, &known.attributes.deps)), 0);
        let free = width.saturating_sub(1 + order + 1 + lanes + 2 + instance + seq + 1 + PATH);
        let is_tight = free < 3 * replicas + 2 * command.min(COMMAND);
        let (letter, letters) = if is_tight { (1, 1 + replicas) } else { (3, 3 * replicas) };
        let rest = free.saturating_sub(letters);
        // A long command takes the room that the dependencies leave.
        let command =
            (rest / 2).clamp(0, 24).max(command.min(rest.saturating_sub(deps.min(rest / 3))));
        Self { order, lanes, instance, seq, command, deps: rest - command, letter }
    }

    /// Returns the blank before letters that touch.
    fn gap(&self) -> Span<'static> {
        Span::raw(if self.letter == 1 { " " } else { "" })
    }

    fn heading(&self, cx: &Context) -> Line<'static> {
        let theme = cx.theme();
        let style = theme.heading();
        let mut spans = vec![
            number("pos", 1 + self.order, style),
            cell("", 1 + self.lanes + 2, style),
            cell("instance", self.instance, style),
            cell("command", self.command, style),
            number("seq", self.seq, style),
            cell(" deps", 1 + self.deps, style),
            self.gap(),
        ];
        for id in ReplicaId::all(cx.replicas()) {
            let up = cx.view().replica(id).up;
            let name = if self.letter == 1 { id.0.to_string() } else { format!(" {id}") };
            spans.push(Span::styled(name, if up { style } else { theme.bad() }));
        }
        spans.push(whole(" path", PATH, style));
        Line::from(spans)
    }

    /// Returns the last instances of the previous epoch that fit into an area, and the line below them.
    fn previous_epoch(&self, cx: &Context, area: Rect) -> Vec<Line<'static>> {
        let (theme, replica) = (cx.theme(), cx.view().replica(cx.selection.order_observer()));
        let Some(rows) = area.height.checked_sub(1) else { return Vec::new() };
        let row = |(id, known): &(InstanceId, InstanceView)| {
            Line::from(vec![
                cell("", 1 + self.order + 1 + self.lanes, theme.dim()),
                cell(bracket(known.component.as_deref(), *id), 2, theme.dim()),
                cell(&id.to_string(), self.instance, theme.dim()),
                Span::styled(
                    text::cut(&known.payload.to_string(), usize::from(area.width)),
                    theme.dim(),
                ),
            ])
        };
        let (number, base) = (replica.membership.number(), replica.membership.base());
        let words = format!("── epoch {number}, whose start took the slots {base} ");
        let rule = format!("{words:─<0$}", usize::from(area.width));
        let last = replica.before_cut.iter().rev().take(rows.into()).rev();
        last.map(row).chain([Line::styled(rule, theme.membership())]).collect()
    }

    /// Returns the row of an instance. A selected one is highlighted if the pane has the focus.
    fn row(&self, cx: &Context, id: InstanceId, focused: bool, lanes: &str) -> Line<'static> {
        let theme = cx.theme();
        let selected = cx.selection.instance == Some(id);
        let observer = cx.selection.order_observer();
        // An instance that the observer does not know appears as another replica knows it.
        let here = cx.view().known_at(observer, id);
        let at = here.map(|_| observer).or_else(|| cx.view().best_informed(id));
        let Some((at, known)) = at.and_then(|at| Some((at, cx.view().known_at(at, id)?))) else {
            return Line::styled(format!(" {observer} does not know {id}"), theme.dim());
        };
        let unexecuted = if cx.view().config.external { "?" } else { "-" };
        let order = here.and_then(|here| here.order);
        let order = order.map_or_else(|| unexecuted.to_owned(), |order| order.to_string());
        let mark = if selected { glyphs::SELECTED } else { " " };
        let mut spans = vec![
            whole(mark, 1, theme.accent()),
            number(&order, self.order, theme.dim()),
            Span::raw(" "),
            whole(lanes, self.lanes, theme.dim()),
            cell(bracket(known.component.as_deref(), id), 2, theme.notable()),
            cell(&id.to_string(), self.instance, theme.strong()),
            whole(&known.payload.to_string(), self.command, theme.text()),
            number(&known.attributes.seq.to_string(), self.seq, theme.text()),
            Span::raw(" "),
            whole(&listed(cx.view(), at, &known.attributes.deps), self.deps, theme.text()),
            self.gap(),
        ];
        let epoch = here
            .map(|_| cx.view().replica(observer).membership.number())
            .or_else(|| cx.view().epoch_of(id));
        for replica in &cx.view().replicas {
            let here = replica.instance(id).filter(|_| Some(replica.membership.number()) == epoch);
            let phase = here.map_or(Phase::Initial, |here| here.phase);
            let style = theme.phase(phase);
            let changed = here.is_some_and(|here| cx.is_changed(here.since));
            let style = if changed { theme.changed(style) } else { style };
            spans.push(Span::raw(" ".repeat(self.letter - 1)));
            spans.push(Span::styled(phase.letter().to_string(), style));
        }
        spans.push(match (known.path, cx.view().replica(observer).waits_for(id)) {
            (_, Some(on)) => whole(&format!(" ◄{on}"), PATH, theme.bad()),
            (Some(path), None) => whole(&format!(" {path}"), PATH, theme.path(path)),
            (None, None) if here.is_none() => whole(" elsewhere", PATH, theme.dim()),
            (None, None) => whole(&format!(" {}", known.phase), PATH, theme.phase(known.phase)),
        });
        row_of(theme, spans, selected && focused)
    }
}

/// Returns the bracket around a component with several members.
fn bracket(component: Option<&[InstanceId]>, id: InstanceId) -> &'static str {
    match component {
        Some([first, .., last]) if *first == id && *last != id => "┌",
        Some([_, .., last]) if *last == id => "└",
        Some([_, _, ..]) => "│",
        _ => "",
    }
}

/// Returns whether all replicas have the same order, and which instances wait.
fn summary(cx: &Context, columns: usize, rows: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    if cx.view().config.external {
        let notes = [
            " the executions of these replicas are not visible",
            " each letter follows from the replica's messages",
        ];
        let notes = notes.into_iter().take(rows);
        return notes.map(|note| Line::styled(text::cut(note, columns), theme.dim())).collect();
    }
    let (same, style) = match cx.checks().status(Property::Order) {
        PropertyStatus::Broken => ("interfering commands have DIFFERENT orders", theme.bad()),
        PropertyStatus::HeldAt(0) => ("the orders of the replicas are not compared", theme.dim()),
        _ => ("interfering commands have one order everywhere so far", theme.text()),
    };
    let waiting = cx.view().ids().filter_map(|id| {
        let replica = cx.view().replica(id);
        let blocked = |open: &&InstanceId| {
            replica.instances.get(**open).is_some_and(|known| known.phase == Phase::Committed)
        };
        let first = replica.open.iter().take(OPEN_LOOKED_AT).find(blocked)?;
        let on = replica.waits_for(*first)?;
        Some(format!("{id}: {first} waits for {on}"))
    });
    let waiting: Vec<String> = waiting.collect();
    let (blocked, blocked_style) = if waiting.is_empty() {
        ("no committed instance waits".to_owned(), theme.dim())
    } else {
        (waiting.join("   "), theme.notable())
    };
    let same = Line::styled(text::cut(&format!(" {same}"), columns), style);
    let blocked = Line::styled(text::cut(&format!(" {blocked}"), columns), blocked_style);
    // On a single row, the waiting instances matter more.
    if rows < 2 && waiting.is_empty() {
        return vec![same];
    }
    if rows < 2 { vec![blocked] } else { vec![same, blocked] }
}

/// The number of rows above the list.
const HEADINGS: u16 = 1;

/// How many members of a component are copied. A component can contain every command of a run.
const COPIED_MEMBERS: usize = 8;

const ORDER: usize = 4;

const INSTANCE: usize = 9;

/// The width of an ordinary command.
const COMMAND: usize = 10;

const SEQ: usize = 4;

const PATH: usize = 13;

/// The maximum number of instances searched for one that waits.
const OPEN_LOOKED_AT: usize = 200;
