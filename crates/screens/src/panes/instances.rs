//! The log as the paper pictures it: an array with a row for each command leader and a column for each slot. It shows
//! what one replica knows, or what all do.

mod cell;

use std::ops::Range;

use ratatui::layout::{Position, Rect};
use ratatui::text::Line;

use crate::cells::area::{inner, split, take_top};
use crate::cells::glyphs;
use crate::cells::text;
use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::keys::table::{ENTER, RIGHT, TableRow, bind};
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation};
use crate::model::following::Following;
use crate::model::selection::FocusedItem;
use crate::widgets::draw::{Hold, draw_lines, framed_view, instance, legend};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, ListFilter, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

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
        &["Instances"]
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
        let row = place.row_at(at, HEADINGS)? / cell_height(place, cx);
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
            None => "a letter for each replica while they differ".to_owned(),
        };
        let title = self.filter.title("Instances");
        let mut rows = framed_view(frame, place, cx, [&title, &seen], Hold::of_selection(cx));
        legend::render_for_entries(frame, place.area, theme);
        let width = cell_width(place, cx);
        let mut titles = Line::from(text::cell("leader", LEAD, theme.heading()));
        for slot in self.slots(place, cx) {
            titles.push_span(text::cell(&format!(" slot {slot}"), width, theme.heading()));
        }
        draw_lines(frame, take_top(&mut rows, HEADINGS), vec![titles]);
        let cells = |count: usize| u16::try_from(count).unwrap_or(u16::MAX);
        for leader in leaders.map(ReplicaId::from_index) {
            let (name, mut row) =
                split(take_top(&mut rows, cells(cell_height(place, cx))), cells(LEAD));
            draw_lines(frame, name, vec![Line::styled(leader.to_string(), theme.strong())]);
            for id in self.slots(place, cx).map(|slot| InstanceId::new(leader, slot)) {
                let own;
                (own, row) = split(row, cells(width));
                if self.matches(cx.view(), id) {
                    render_cell(frame, own, id, cx);
                }
            }
        }
    }
}

fn render_cell(frame: &mut Frame, area: Rect, id: InstanceId, cx: &Context) {
    let (mark, area) = split(area, 1);
    let columns = usize::from(area.width).saturating_sub(1);
    let mut lines = cell::lines(cx, id, columns, area.height.into());
    if cx.selection.instance == Some(id) {
        draw_lines(frame, mark, vec![Line::styled(glyphs::SELECTED, cx.theme().accent())]);
        if let Some(first) = lines.first_mut() {
            first.style = first.style.patch(cx.theme().selection());
        }
    }
    draw_lines(frame, area, lines);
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
        let start = usize::from(inner(place.area).x) + LEAD;
        let column = usize::from(x).checked_sub(start)? / cell_width(place, cx);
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

/// Returns the number of rows of a cell.
fn cell_height(place: Placement, cx: &Context) -> usize {
    (place.height(HEADINGS) / cx.replicas()).clamp(1, CELL_ROWS_MAX)
}

/// Returns the width of a cell. While the slots are few, they share the pane.
fn cell_width(place: Placement, cx: &Context) -> usize {
    let slots = last_slot(cx.view()).map_or(1, |last| last.saturating_add(1));
    let room = usize::from(inner(place.area).width).saturating_sub(LEAD);
    let attributes = if cell_height(place, cx) > 1 { 0 } else { ATTRIBUTES };
    let least = cx.replicas() + COMMAND + attributes;
    (room / usize::try_from(slots).unwrap_or(usize::MAX))
        .clamp(least, CELL_COLUMNS_MAX)
        .min(room)
        .max(1)
}

/// Returns the number of slots that fit into the pane, at least 1.
fn columns(place: Placement, cx: &Context) -> u64 {
    let room = usize::from(inner(place.area).width).saturating_sub(LEAD);
    (room / cell_width(place, cx)).max(1) as u64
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

/// The width of the column with the names of the leaders.
const LEAD: usize = 7;

/// The least columns of a cell for its marks and a short command, and for attributes beside it.
const COMMAND: usize = 12;
const ATTRIBUTES: usize = 7;

const CELL_COLUMNS_MAX: usize = 44;
const CELL_ROWS_MAX: usize = 4;

/// The number of rows with the titles of the columns.
const HEADINGS: u16 = 1;

/// How many of the latest slots the filter searches.
const RECENT_SLOTS: u64 = 5_000;
