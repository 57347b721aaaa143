//! The lines at the ends of a log: the start of its epoch above it, and its limit or the cut below it.

use ratatui::style::Style;
use ratatui::text::Line;

use crate::cells::text;
use crate::model::context::Context;
use crate::panes::logs::column::Column;
use epaxos_observe::view::{InstanceView, ReplicaView, View};
use epaxos_protocol::terms::epoch::{Standing, member_list};
use epaxos_protocol::terms::id::InstanceId;

/// Returns how many of these rows lie above the logs: the start of the epoch, and as much of the
/// previous one as the present logs leave room for.
pub(super) fn rows_above(view: &View, rows: u16) -> u16 {
    if view.epoch().is_none() {
        return 0;
    }
    let most = |count: fn(&ReplicaView) -> usize| {
        let present = view.replicas_in(view.epoch_number()).map(|id| count(view.replica(id)));
        u16::try_from(present.max().unwrap_or(0)).unwrap_or(u16::MAX)
    };
    let used = most(|it| 1 + it.instances.len() + usize::from(it.limit().is_some()));
    let behind = view.replicas.iter().filter(|it| is_behind(view, it));
    let behind = behind.map(|it| it.executed.len() + it.open.len()).max().unwrap_or(0);
    let behind = u16::try_from(behind).unwrap_or(u16::MAX).min(BEHIND_MAX);
    1 + most(|it| it.before_cut.len()).max(behind).min(rows.saturating_sub(used))
}

/// Whether the log of a replica belongs to an epoch that has ended.
fn is_behind(view: &View, replica: &ReplicaView) -> bool {
    replica.membership.number() < view.epoch_number()
        && replica.membership.standing != Standing::Joining
}

/// Returns the end of a log of an earlier epoch, if it stands in these rows above the start of the latest
/// one. A log that does not fit stays below with its own start, unless its replica is removed and the
/// user has selected nothing in its hidden part.
pub(super) fn ended<'a>(
    cx: &Context,
    replica: &'a ReplicaView,
    rows: u16,
) -> Option<Vec<(InstanceId, &'a InstanceView)>> {
    let column = (rows > 0 && is_behind(cx.view(), replica)).then(|| Column::of(replica))?;
    let all = column.positions();
    let first = all.end.saturating_sub(rows.into()).max(all.start);
    let selected = cx.selection.instance.and_then(|id| column.position(id));
    let hides_nothing =
        first == all.start || replica.is_removed() && selected.is_none_or(|at| at >= first);
    let ids = (first..all.end).filter_map(|at| column.get(at));
    hides_nothing.then(|| ids.filter_map(|id| Some((id, replica.instance(id)?))).collect())
}

/// Returns the last instances of the previous epoch that fit into these rows.
pub(super) fn previous(
    replica: &ReplicaView,
    rows: u16,
) -> impl Iterator<Item = (InstanceId, &InstanceView)> {
    replica.before_cut.iter().rev().take(rows.into()).rev().map(|(id, known)| (*id, known))
}

/// Returns the line above a log.
pub(super) fn start(cx: &Context, replica: &ReplicaView, width: u16) -> Line<'static> {
    if replica.membership.standing == Standing::Joining {
        return Line::default();
    }
    let number = replica.membership.number();
    let is_latest = number == cx.view().epoch_number();
    let style = if is_latest { cx.theme().membership() } else { cx.theme().dim() };
    rule("─", &[format!("epoch {number}"), format!("e{number}")], width, style)
}

/// Returns the line below a sealed log.
pub(super) fn end(cx: &Context, replica: &ReplicaView, width: u16) -> Option<Line<'static>> {
    let limit = replica.limit()?;
    let (line, word) =
        if replica.membership.decision().is_some() { ("═", "cut") } else { ("╌", "limit") };
    let style = if replica.is_removed() { cx.theme().dim() } else { cx.theme().membership() };
    Some(rule(line, &[format!("{word} {limit}"), word.to_owned()], width, style))
}

/// Returns a line with the first label that fits.
fn rule(line: &str, labels: &[String], width: u16, style: Style) -> Line<'static> {
    let room = usize::from(width).saturating_sub(1);
    let label = labels.iter().find(|it| text::width(it) <= room).cloned().unwrap_or_default();
    let rest = line.repeat(room.saturating_sub(text::width(&label) + 2));
    Line::styled(format!(" {label} {rest}"), style)
}

/// Describes the latest cut, which a narrow column has no room for.
pub(super) fn remark(view: &View, columns: usize) -> Option<String> {
    if let Some(next) = view.next_epoch() {
        return Some(format!("cut {}, then members {}", next.cut(), member_list(&next.members)));
    }
    let epoch = view.epoch()?;
    let start = format!("epoch {} began after the cut {}", epoch.number, epoch.cut());
    // Dependencies name these slots, and no log has an entry for them.
    let slots = format!("{start}, in the slots {}", epoch.base());
    Some(if text::width(&slots) <= columns { slots } else { start })
}

/// The number of entries of an earlier epoch for which the logs make room.
const BEHIND_MAX: u16 = 8;
