//! The grid of instances: a row for each command leader and a column for each slot. A cell shows
//! the phase on each replica as a letter, or the phase and the path as one replica knows them.

use std::ops::Range;

use ratatui::layout::Position;
use ratatui::text::{Line, Span};

use crate::cells::area::{SizeClass, inner, take_top};
use crate::cells::text::{brief, cell, number, whole};
use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::keys::table::{ENTER, RIGHT, TableRow, bind};
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation};
use crate::model::following::Following;
use crate::model::selection::FocusedItem;
use crate::widgets::draw::phases::counts;
use crate::widgets::draw::{Hold, draw_lines, framed_view, instance, legend};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, ListFilter, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

const CONTEXT: KeyContext = KeyContext::Pane("instances");

/// The keys of the pane.
const KEYS: &[TableRow] = &[
    bind(
        CONTEXT,
        &[ENTER],
        Action::Pane(PaneKey::Open),
        "open",
        "Show the details of the selected instance",
    ),
    bind(CONTEXT, &[RIGHT], Action::Pane(PaneKey::Go(Movement::Right)), "", "Select the next slot"),
];

/// The grid of instances.
#[derive(Clone, Debug, Default)]
pub(crate) struct InstancesPane {
    filter: ListFilter,
    /// The first visible slot.
    first_slot: u64,
}

impl Pane for InstancesPane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Instances", "Replicas and instances"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        self.keep_in_view(place, cx);
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => self.go(to, place, cx),
            PaneKey::Open => cx.navigate(Navigation::InstanceDetails),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, cx: &Context) -> Option<bool> {
        match command {
            PaneKey::Go(_) => Some(true),
            PaneKey::Open => Some(cx.selection.instance.is_some()),
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let row = place.row_at(at, HEADINGS)?;
        let leader = ReplicaId::from_index(leaders(place, cx).nth(row)?);
        let slot = self.slot_at(at.x, place, cx)?;
        cx.selection_mut().select(InstanceId::new(leader, slot));
        Some(Clicked::Item(
            row.saturating_mul(1_000_003).saturating_add(usize::try_from(slot).ok()?),
        ))
    }

    fn filter(&self) -> Option<&ListFilter> {
        Some(&self.filter)
    }

    fn filter_mut(&mut self) -> Option<&mut ListFilter> {
        Some(&mut self.filter)
    }

    fn filter_changed(&mut self, cx: &mut PaneContext) {
        self.select_match(cx);
    }

    fn focused_item(&self, cx: &Context) -> FocusedItem {
        let replica = cx.selection.instance.map(|selected| selected.replica);
        FocusedItem { replica, ..FocusedItem::default() }
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        instance::as_text(cx.view(), cx.selection.instance?)
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let theme = cx.theme();
        let leaders = leaders(place, cx);
        let seen = match cx.selection.observer {
            _ if leaders.len() < cx.replicas() => {
                format!("{} of {} rows", leaders.len(), cx.replicas())
            }
            Some(observer) => format!("as {observer} sees them"),
            None => "one letter per replica".to_owned(),
        };
        let is_large = place.size == SizeClass::Large;
        let title = if is_large { "Instances" } else { "Replicas and instances" };
        let title = self.filter.title(title);
        let mut rows = framed_view(frame, place, cx, [&title, &seen], Hold::of_selection(cx));
        let heading = take_top(&mut rows, HEADINGS);
        let shown = self.slots(place, cx);
        let mut titles = if is_large {
            vec![cell("leader", lead(place.size), theme.heading())]
        } else {
            vec![whole("id  P A C   X inbox", lead(place.size), theme.heading())]
        };
        for slot in shown.clone() {
            titles.push(cell(&format!(" .{slot}"), width(cx), theme.heading()));
        }
        draw_lines(frame, heading, vec![Line::from(titles)]);
        if is_large {
            legend::render(frame, place.area, legend::phases(theme));
        }
        let lines = leaders.map(ReplicaId::from_index).map(|leader| {
            let mut spans = leader_cells(cx, leader, place.size);
            for slot in shown.clone() {
                let id = InstanceId::new(leader, slot);
                if self.matches(cx.view(), id) {
                    spans.extend(instance_cell(cx, id));
                } else {
                    spans.push(Span::raw(" ".repeat(width(cx))));
                }
            }
            Line::from(spans)
        });
        draw_lines(frame, rows, lines.collect());
    }
}

impl InstancesPane {
    /// Scrolls the grid so that the selected instance is visible, or under a load the newest.
    fn keep_in_view(&mut self, place: Placement, cx: &Context) {
        let Some(selected) = cx.selection.instance else { return };
        let columns = columns(place, cx);
        let end = last_slot(cx.view()).unwrap_or(0);
        let kept = if cx.shows_newest() { end } else { selected.slot };
        let least = (kept + 1).saturating_sub(columns);
        self.first_slot = self.first_slot.clamp(least, kept.max(least));
        self.first_slot = self.first_slot.min((end + 1).saturating_sub(columns).max(least));
    }

    /// Returns the visible slots.
    fn slots(&self, place: Placement, cx: &Context) -> Range<u64> {
        let last = last_slot(cx.view()).unwrap_or(0);
        let end = self.first_slot.saturating_add(columns(place, cx));
        self.first_slot..end.min(last.saturating_add(1))
    }

    /// Returns the slot at a column of the screen.
    fn slot_at(&self, x: u16, place: Placement, cx: &Context) -> Option<u64> {
        let start = usize::from(inner(place.area).x) + lead(place.size);
        let column = usize::from(x).checked_sub(start)? / width(cx);
        let slot = self.first_slot.saturating_add(column as u64);
        self.slots(place, cx).contains(&slot).then_some(slot)
    }

    /// Moves the selection. With a filter, it moves from a matching instance to another.
    fn go(&mut self, to: Movement, place: Placement, cx: &mut PaneContext) {
        let Some(selected) = cx.selection.instance else { return };
        let page = columns(place, cx);
        if self.filter.is_active() {
            if let Some(id) = self.next_match(cx.view(), selected, to, page) {
                cx.selection_mut().select(id);
            }
            return;
        }
        let InstanceId { replica, slot } = selected;
        let last = last_slot(cx.view()).unwrap_or(0);
        let last_row = cx.replicas().saturating_sub(1);
        let row = |by: isize| {
            ReplicaId::from_index(replica.index().saturating_add_signed(by).min(last_row))
        };
        let half = (page / 2).max(1);
        let (replica, slot) = match to {
            Movement::Up => (row(-1), slot),
            Movement::Down => (row(1), slot),
            Movement::Left => (replica, slot.saturating_sub(1)),
            Movement::Right => (replica, slot + 1),
            Movement::PageUp => (replica, slot.saturating_sub(page)),
            Movement::PageDown => (replica, slot.saturating_add(page)),
            Movement::HalfUp => (replica, slot.saturating_sub(half)),
            Movement::HalfDown => (replica, slot.saturating_add(half)),
            Movement::Top => (replica, 0),
            Movement::Bottom => (replica, last),
        };
        cx.selection_mut().select(InstanceId::new(replica, slot.min(last)));
        cx.selection_mut().after_move(to.by(1), to == Movement::Bottom);
    }

    /// Whether an instance matches the filter.
    fn matches(&self, view: &View, id: InstanceId) -> bool {
        let query = self.filter.query();
        let known = || view.replicas.iter().find_map(|replica| replica.instances.get(id));
        let text = || known().map_or_else(String::new, |known| format!("{id} {}", known.payload));
        query.is_empty()
            || known().is_some() && query.matches(&EventFields::of_instance(id, view), text)
    }

    /// Returns the matching slots of a row, among the latest [`RECENT_SLOTS`].
    fn matching_slots(&self, view: &View, row: ReplicaId) -> Vec<u64> {
        let end = last_slot(view).map_or(0, |last| last + 1);
        let slots = end.saturating_sub(RECENT_SLOTS)..end;
        slots.filter(|slot| self.matches(view, InstanceId::new(row, *slot))).collect()
    }

    /// Selects the first matching instance, unless the selected one matches.
    fn select_match(&self, cx: &mut PaneContext) {
        let matches = |id| self.matches(cx.view(), id);
        if !self.filter.is_active() || cx.selection.instance.is_some_and(matches) {
            return;
        }
        let rows = ReplicaId::all(cx.replicas());
        let first = |row| Some(InstanceId::new(row, *self.matching_slots(cx.view(), row).first()?));
        if let Some(id) = rows.filter_map(first).min_by_key(|id| (id.slot, id.replica)) {
            cx.selection_mut().select(id);
        }
    }

    /// Returns the matching instance that a movement leads to.
    fn next_match(
        &self,
        view: &View,
        from: InstanceId,
        to: Movement,
        page: u64,
    ) -> Option<InstanceId> {
        let InstanceId { replica, slot } = from;
        let nearest = |row: ReplicaId| {
            let slots = self.matching_slots(view, row).into_iter();
            slots.min_by_key(|own| own.abs_diff(slot)).map(|slot| InstanceId::new(row, slot))
        };
        match to {
            Movement::Up => ReplicaId::all(replica.index()).rev().find_map(nearest),
            Movement::Down => {
                let rows = view.ids();
                rows.skip(replica.index() + 1).find_map(nearest)
            }
            _ => {
                let slots = self.matching_slots(view, replica);
                let here = slots.partition_point(|own| *own < slot);
                let by = to.by(usize::try_from(page).unwrap_or(usize::MAX));
                let there = here.saturating_add_signed(by).min(slots.len().saturating_sub(1));
                slots.get(there).map(|slot| InstanceId::new(replica, *slot))
            }
        }
    }
}

/// Returns the width of a cell.
fn width(cx: &Context) -> usize {
    match cx.selection.observer {
        Some(_) => 12,
        None => (cx.replicas() + 3).max(7),
    }
}

/// Returns the width of the columns before the cells.
fn lead(size: SizeClass) -> usize {
    if size == SizeClass::Large { 7 } else { 19 }
}

/// Returns the number of slots that fit into the pane, at least 1.
fn columns(place: Placement, cx: &Context) -> u64 {
    let inner = usize::from(inner(place.area).width).saturating_sub(lead(place.size));
    (inner / width(cx)).max(1) as u64
}

/// Returns the highest slot that any replica knows, over all rows.
fn last_slot(view: &View) -> Option<u64> {
    let rows = view.ids();
    let last = rows.flat_map(|row| {
        view.replicas
            .iter()
            .filter_map(move |replica| replica.instances.row(row).next_back().map(|(slot, _)| slot))
    });
    last.max()
}

/// Returns the indices of the visible rows. They include that of the selected instance.
fn leaders(place: Placement, cx: &Context) -> Range<usize> {
    let height = place.height(HEADINGS).min(cx.replicas());
    let end =
        cx.selection.instance.map_or(0, |id| id.replica.index() + 1).clamp(height, cx.replicas());
    end - height..end
}

fn leader_cells(cx: &Context, leader: ReplicaId, size: SizeClass) -> Vec<Span<'static>> {
    let theme = cx.theme();
    let name = leader.to_string();
    if size == SizeClass::Large {
        return vec![cell(&name, lead(size), theme.text())];
    }
    let inbox = cx.derived.held.to(leader);
    let waiting = if inbox == 0 { theme.dim() } else { theme.notable() };
    let here = if cx.selection.target == leader { theme.strong() } else { theme.text() };
    let up = cx.view().replica(leader).up;
    // A `!` after the name marks a replica that is down.
    let name = if up { name } else { format!("{name}!") };
    let mut spans = vec![whole(&name, 3, if up { here } else { theme.bad() })];
    spans.extend(counts(cx, leader, [2, 2, 2, 4]));
    spans.push(number(&brief(inbox, 5), 5, waiting));
    // The bracket of a selected instance needs a space before it.
    spans.push(Span::raw(" "));
    spans
}

/// Returns the cell of an instance, `width` columns wide.
fn instance_cell(cx: &Context, id: InstanceId) -> Vec<Span<'static>> {
    let theme = cx.theme();
    let mut spans = match cx.selection.observer {
        Some(observer) => known_by(cx, observer, id),
        None => known_by_all(cx, id),
    };
    if cx.selection.instance == Some(id) {
        spans = spans.into_iter().map(|span| span.style(theme.selection())).collect();
        spans.insert(0, Span::styled("[", theme.accent()));
        spans.push(Span::styled("]", theme.accent()));
    } else {
        spans.insert(0, Span::raw(" "));
    }
    let used: usize = spans.iter().map(Span::width).sum();
    spans.push(Span::raw(" ".repeat(width(cx).saturating_sub(used))));
    spans
}

/// Returns the phase and the path of an instance as one replica knows them.
fn known_by(cx: &Context, observer: ReplicaId, id: InstanceId) -> Vec<Span<'static>> {
    let theme = cx.theme();
    let replica = cx.view().replica(observer);
    let Some(instance) = replica.instances.get(id) else {
        let truncated = replica.truncated.contains(id);
        return vec![Span::styled(if truncated { TRUNCATED } else { "-" }, theme.dim())];
    };
    let letter = instance.phase.letter().to_string();
    let path = instance.path.map(|path| format!(" {path}")).unwrap_or_default();
    let style = theme.phase(instance.phase);
    let style = if cx.is_changed(instance.since) { theme.changed(style) } else { style };
    vec![Span::styled(letter, style), Span::styled(path, theme.dim())]
}

/// Returns the phase of an instance on each replica.
fn known_by_all(cx: &Context, id: InstanceId) -> Vec<Span<'static>> {
    let theme = cx.theme();
    let replicas = &cx.view().replicas;
    if replicas.iter().all(|replica| replica.instances.get(id).is_none()) {
        let truncated = replicas.iter().any(|replica| replica.truncated.contains(id));
        return vec![Span::styled(if truncated { TRUNCATED } else { "-" }, theme.dim())];
    }
    let letters = replicas.iter().zip(cx.view().instance(id)).map(|(replica, instance)| {
        if instance.is_none() && replica.truncated.contains(id) {
            return Span::styled(TRUNCATED, theme.dim());
        }
        let phase = instance.map_or(Phase::Initial, |instance| instance.phase);
        let style = theme.phase(phase);
        let changed = instance.is_some_and(|instance| cx.is_changed(instance.since));
        let style = if changed { theme.changed(style) } else { style };
        Span::styled(phase.letter().to_string(), style)
    });
    letters.collect()
}

/// The sign of a truncated instance.
const TRUNCATED: &str = "~";

/// The number of rows with the titles of the columns.
const HEADINGS: u16 = 1;

/// How many of the latest slots the filter searches.
const RECENT_SLOTS: u64 = 5_000;
