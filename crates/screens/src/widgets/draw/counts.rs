//! The counters of the replicas, as all tables show them.

use std::iter;

use ratatui::text::Span;

use crate::cells::text::{brief, number};
use crate::cells::theme::Theme;
use crate::model::context::Context;
use epaxos_observe::metrics::counters::Counters;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;

/// The sum of all replicas, and then the count of each. `None` is unknown.
pub(crate) type Counts = Vec<Option<u64>>;

/// Returns a counter. That of a replica that the monitor has never reached is unknown.
pub(crate) fn of(view: &View, counter: impl Fn(&Counters) -> u64) -> Counts {
    with_sum(view, |id| Some(counter(&view.replica(id).counters)))
}

/// Returns the commands that the replicas have led.
pub(crate) fn led(view: &View) -> Counts {
    with_sum(view, |id| view.series.led_by(id))
}

/// Returns the messages of these kinds that were sent.
pub(crate) fn sent(view: &View, kinds: &[MessageKind]) -> Counts {
    of(view, |own| kinds.iter().map(|kind| own.sends[kind.index()]).sum())
}

/// Returns those that were received.
pub(crate) fn received(view: &View, kinds: &[MessageKind]) -> Counts {
    of(view, |own| kinds.iter().map(|kind| own.receives[kind.index()]).sum())
}

/// Returns the kinds that have occurred. A monitor that has attached later may see only an arrival.
pub(crate) fn kinds(view: &View) -> Vec<MessageKind> {
    let has_occurred = |kind: &MessageKind| {
        let mut all = view.replicas.iter().map(|replica| &replica.counters);
        all.any(|own| own.sends[kind.index()] + own.receives[kind.index()] > 0)
    };
    MessageKind::ALL.into_iter().filter(has_occurred).collect()
}

/// Returns the headings of counts, in cells of this width.
pub(crate) fn headings(cx: &Context, width: usize) -> impl Iterator<Item = Span<'static>> {
    let names = iter::once("all".to_owned()).chain(cx.view().ids().map(|id| id.to_string()));
    names.map(move |name| number(&name, width, cx.theme().heading()))
}

/// Returns the cells below them.
pub(crate) fn cells(
    counts: Counts,
    width: usize,
    theme: Theme,
) -> impl Iterator<Item = Span<'static>> {
    let styles = iter::once(theme.strong()).chain(iter::repeat(theme.text()));
    counts
        .into_iter()
        .zip(styles)
        .map(move |(count, style)| number(&text(count, width), width, style))
}

/// Formats a count in fewer than `columns` characters.
pub(crate) fn text(count: Option<u64>, columns: usize) -> String {
    count.map_or("?".to_owned(), |count| brief(count, columns))
}

fn with_sum(view: &View, count: impl Fn(ReplicaId) -> Option<u64>) -> Counts {
    let is_seen = |id| view.replica(id).steps > 0 || view.replica(id).unreachable.is_none();
    let mut counts: Counts =
        view.ids().map(|id| if is_seen(id) { count(id) } else { None }).collect();
    counts.insert(0, counts.iter().flatten().copied().reduce(|sum, count| sum + count));
    counts
}
