//! The visible part of each log, and which of its entries have their attributes in a row beneath them.

use crate::cells::area::SizeClass;
use crate::cells::text;
use crate::model::context::Context;
use crate::panes::logs::column::{Column, tops};
use crate::widgets::pane::Placement;
use epaxos_observe::view::{InstanceView, ReplicaView};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::InstanceId;

/// Where the attributes of the entries stand.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum AttributePlace {
    /// At the end of each row.
    Beside,
    /// Beneath each entry.
    BeneathAll,
    /// Beneath the undecided entries, the selected one and the members of its cycle.
    BeneathSome,
    /// The pane is too low for them.
    Nowhere,
}

/// The visible part of one log.
pub(super) struct Visible<'a> {
    pub replica: &'a ReplicaView,
    /// The instances, each with whether it has a second row.
    instances: Vec<(InstanceId, bool)>,
    /// The number of instances below the visible ones.
    below: u64,
    /// Whether it has scrolled past a position that another column shows.
    is_shifted: bool,
    /// Whether the heading has the number of those below, because the rows are too few to spare one.
    counts_in_heading: bool,
}

impl<'a> Visible<'a> {
    /// Returns the entries, each with whether its attributes stand beneath it.
    pub(super) fn entries(&self) -> impl Iterator<Item = (InstanceId, &'a InstanceView, bool)> {
        let entry = |&(id, is_tall)| Some((id, self.replica.instance(id)?, is_tall));
        self.instances.iter().filter_map(entry)
    }

    /// Returns the instance of each row.
    pub(super) fn rows(&self) -> impl Iterator<Item = InstanceId> {
        let rows = |&(id, is_tall)| std::iter::repeat_n(id, 1 + usize::from(is_tall));
        self.instances.iter().flat_map(rows)
    }

    fn height(&self) -> usize {
        self.rows().count() + usize::from(self.below > 0 && !self.counts_in_heading)
    }

    /// Returns the end of the heading, which points to the instances out of sight.
    pub(super) fn marks(&self) -> String {
        let above = if self.is_shifted { " ↑" } else { "" };
        match self.below {
            below @ 1.. if self.counts_in_heading => format!("{above} ↓{}", text::brief(below, 3)),
            _ => above.to_owned(),
        }
    }

    /// Counts the instances that the column does not show.
    pub(super) fn note(&self, width: u16) -> Option<String> {
        let earlier = self.replica.membership.base().slots_beyond(&Dependencies::NONE);
        let (count, what) =
            match (self.below, self.replica.executed_total().saturating_sub(earlier)) {
                (0, executed @ 1..) if self.instances.is_empty() => (executed, "executed"),
                (0, _) => return None,
                _ if self.counts_in_heading => return None,
                (below, _) => (below, "more"),
            };
        let note = format!(" +{count} {what}");
        let fits = text::width(&note) <= usize::from(width);
        Some(if fits { note } else { format!(" +{}", text::brief(count, 5)) })
    }
}

/// Returns the part of each log that fits into these rows.
pub(super) fn visible(
    cx: &Context,
    place: Placement,
    rows: u16,
) -> (Vec<Visible<'_>>, AttributePlace) {
    let width = usize::from(place.rows(0).width) / cx.replicas();
    let counts_in_heading =
        place.size == SizeClass::Compact && !cx.settings.presenting && width >= HEADING_WITH_COUNT;
    let has_ends = cx.view().replicas.iter().any(|replica| replica.limit().is_some());
    let rows = u64::from(rows.saturating_sub(has_ends.into()));
    let columns: Vec<_> = cx.view().replicas.iter().map(Column::of).collect();
    let longest = columns.iter().map(|column| column.positions().count() as u64).max().unwrap_or(0);
    let attributes = match rows {
        _ if width >= BESIDE_FROM => AttributePlace::Beside,
        ..BENEATH_FROM => AttributePlace::Nowhere,
        _ if rows >= TALL || 2 * longest <= rows => AttributePlace::BeneathAll,
        _ => AttributePlace::BeneathSome,
    };
    let with_entries = |count| parts(cx, &columns, count, attributes, counts_in_heading);
    let fits = |parts: &Vec<Visible>| parts.iter().all(|part| part.height() as u64 <= rows);
    // Half as many entries as rows always fit.
    let most = if attributes == AttributePlace::BeneathAll { rows.div_ceil(2) } else { rows };
    let fitting = (rows / 2 + 1..=most).rev().map(with_entries).find(fits);
    (fitting.unwrap_or_else(|| with_entries(rows / 2)), attributes)
}

/// Returns the parts of the logs if each has room for `count` entries.
fn parts<'a>(
    cx: &Context,
    columns: &[Column<'a>],
    count: u64,
    attributes: AttributePlace,
    counts_in_heading: bool,
) -> Vec<Visible<'a>> {
    let kept = |column: &Column| {
        let id = cx.selection.instance?;
        // The story may dwell on a command for seconds, but a log only until it has executed it.
        let is_waiting = column.replica.open.contains(&id) && !cx.view().config.external;
        (!cx.selection.follow || is_waiting).then_some(id)
    };
    let tops = tops(columns, count, kept, !cx.view().config.external);
    let earliest = tops.iter().copied().min().unwrap_or_default();
    let parts = columns.iter().zip(tops).map(|(column, top)| {
        let left = column.count_from(top);
        let shown =
            if left > count { count.saturating_sub((!counts_in_heading).into()) } else { left };
        let ids = (top..top + shown).filter_map(|at| column.get(at));
        let instances: Vec<_> =
            ids.map(|id| (id, is_tall(cx, column.replica, id, attributes))).collect();
        Visible {
            replica: column.replica,
            below: left - instances.len() as u64,
            instances,
            is_shifted: top > earliest.max(column.positions().start),
            counts_in_heading,
        }
    });
    parts.collect()
}

/// Whether an entry has its attributes beneath it.
fn is_tall(cx: &Context, replica: &ReplicaView, id: InstanceId, place: AttributePlace) -> bool {
    let Some(known) = replica.instance(id).filter(|known| known.payload != Payload::Noop) else {
        return false;
    };
    // Under a load, the selection changes without the user.
    let selected = || if cx.shows_newest() { None } else { cx.selection.instance };
    let shares_cycle = |selected| {
        let own = replica.instance(selected).and_then(|own| own.component.as_ref());
        own.zip(known.component.as_ref()).is_some_and(|(one, other)| one.first() == other.first())
    };
    match place {
        AttributePlace::Beside | AttributePlace::Nowhere => false,
        AttributePlace::BeneathAll => true,
        AttributePlace::BeneathSome => {
            !known.phase.is_committed()
                || selected().is_some_and(|selected| selected == id || shares_cycle(selected))
        }
    }
}

/// The width of a heading such as ` R0 DOWN ↑ ↓123`.
const HEADING_WITH_COUNT: usize = 15;

/// The width of a column from which the attributes stand beside the commands.
const BESIDE_FROM: usize = 30;

/// The number of rows from which some entries have a second one, and from which all have.
const BENEATH_FROM: u64 = 4;
const TALL: u64 = 12;
