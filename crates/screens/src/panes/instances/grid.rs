//! The visible slots of the grid, and the movement of the selection through it.

use std::ops::Range;

use crate::area::{SizeClass, inner};
use crate::command::Movement;
use crate::context::Context;
use crate::pane::Placement;
use crate::panes::instances::InstancesPane;
use epaxos_core::observe::fields::EventFields;
use epaxos_core::observe::view::View;
use epaxos_protocol::id::{InstanceId, ReplicaId};

impl InstancesPane {
    /// Scrolls the grid so that the selected instance is visible.
    pub(super) fn keep_in_view(&mut self, place: Placement, cx: &Context) {
        let Some(selected) = cx.selection.instance else { return };
        let columns = columns(place, cx);
        let least = (selected.slot + 1).saturating_sub(columns);
        self.first_slot = self.first_slot.clamp(least, selected.slot.max(least));
        let end = last_slot(&cx.view).unwrap_or(0);
        self.first_slot = self.first_slot.min((end + 1).saturating_sub(columns).max(least));
    }

    /// Returns the visible slots.
    pub(super) fn slots(&self, place: Placement, cx: &Context) -> Range<u64> {
        let last = last_slot(&cx.view).unwrap_or(0);
        let end = self.first_slot.saturating_add(columns(place, cx));
        self.first_slot..end.min(last.saturating_add(1))
    }

    /// Returns the slot at a column of the screen.
    pub(super) fn slot_at(&self, x: u16, place: Placement, cx: &Context) -> Option<u64> {
        let start = usize::from(inner(place.area).x) + lead(place.size);
        let column = usize::from(x).checked_sub(start)? / width(cx);
        let slot = self.first_slot.saturating_add(column as u64);
        self.slots(place, cx).contains(&slot).then_some(slot)
    }

    /// Moves the selection. With a filter, it moves from a matching instance to another.
    pub(super) fn go(&mut self, to: Movement, place: Placement, cx: &mut Context) {
        let Some(selected) = cx.selection.instance else { return };
        let page = columns(place, cx);
        if self.filter.is_active() {
            if let Some(id) = self.next_match(&cx.view, selected, to, page) {
                cx.selection.select(id);
            }
            return;
        }
        let InstanceId { replica, slot } = selected;
        let last = last_slot(&cx.view).unwrap_or(0);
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
        cx.selection.select(InstanceId::new(replica, slot.min(last)));
        cx.selection.follow = to == Movement::Bottom;
    }

    /// Whether an instance matches the filter.
    pub(super) fn matches(&self, view: &View, id: InstanceId) -> bool {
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
    pub(super) fn select_match(&self, cx: &mut Context) {
        let matches = |id| self.matches(&cx.view, id);
        if !self.filter.is_active() || cx.selection.instance.is_some_and(matches) {
            return;
        }
        let rows = ReplicaId::all(cx.replicas());
        let first = |row| Some(InstanceId::new(row, *self.matching_slots(&cx.view, row).first()?));
        if let Some(id) = rows.filter_map(first).min_by_key(|id| (id.slot, id.replica)) {
            cx.selection.select(id);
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
                let rows = ReplicaId::all(view.config.replicas());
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
pub(super) fn width(cx: &Context) -> usize {
    match cx.selection.observer {
        Some(_) => 12,
        None => (cx.replicas() + 3).max(7),
    }
}

/// Returns the width of the columns before the cells.
pub(super) fn lead(size: SizeClass) -> usize {
    if size == SizeClass::Large { 7 } else { 19 }
}

/// Returns the number of slots that fit into the pane, at least 1.
fn columns(place: Placement, cx: &Context) -> u64 {
    let inner = usize::from(inner(place.area).width).saturating_sub(lead(place.size));
    (inner / width(cx)).max(1) as u64
}

/// Returns the highest slot that any replica knows, over all rows.
fn last_slot(view: &View) -> Option<u64> {
    let rows = ReplicaId::all(view.config.replicas());
    let last = rows.flat_map(|row| {
        view.replicas
            .iter()
            .filter_map(move |replica| replica.instances.row(row).next_back().map(|(slot, _)| slot))
    });
    last.max()
}

/// How many of the latest slots the filter searches.
const RECENT_SLOTS: u64 = 5_000;
