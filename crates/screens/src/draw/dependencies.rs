//! The dependencies of an instance as text.

use ratatui::text::Line;

use crate::context::Context;
use crate::context::neighbourhood::observer;
use crate::graph::paint::as_text;
use crate::graph::picture::SIZE_MAX;
use crate::text;
use epaxos_core::observe::view::View;
use epaxos_protocol::attributes::Dependencies;
use epaxos_protocol::id::InstanceId;

/// Formats dependencies for a table. One word replaces the rows that end with an instance that all
/// running replicas have truncated: every new instance has such rows, and they would hide its conflicts.
pub(crate) fn listed(view: &View, deps: &Dependencies) -> String {
    let replicas = view.replicas.iter().filter(|it| it.is_in(view.epoch_number()));
    let running = replicas.filter(|replica| replica.up).map(|replica| replica.truncated);
    let truncated = running.reduce(|one, other| one.intersection(&other)).unwrap_or_default();
    let retained: Dependencies = deps.iter().filter(|last| !truncated.contains(*last)).collect();
    if retained == *deps { deps.to_string() } else { format!("{retained} +truncated") }
}

/// Returns the picture of the dependency graph around an instance, as text below a heading. Empty if the
/// instance has no edge.
#[deprecated(note = "the pane `GraphPane` draws the graph")]
pub fn picture(cx: &Context, id: InstanceId, columns: usize, rows: usize) -> Vec<Line<'static>> {
    let Some(observer) = observer(&cx.view, id, cx.selection.observer) else { return Vec::new() };
    let narrow = |cells: usize| u16::try_from(cells).unwrap_or(u16::MAX);
    let size = (narrow(columns).min(SIZE_MAX.0), narrow(rows).min(SIZE_MAX.1));
    let Some(picture) = cx.neighbourhood.picture(&cx.view, id, observer, size) else {
        return Vec::new();
    };
    let title = format!("Dependencies at {observer} (a → b: a depends on b)");
    let title = Line::styled(text::cut(&title, columns), cx.theme().heading());
    let lines = as_text(&picture, size, cx.settings.ascii).into_iter().map(Line::raw);
    std::iter::once(title).chain(lines).collect()
}
