//! The line of frame that the logs share with the panes below them in a small terminal.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::context::Context;
use crate::draw::legend;
use crate::draw::phases::COUNTED;
use crate::screens::layout::{Layout, PaneId};

/// Returns the cells of the line, if the layout has one.
pub(super) fn of(layout: &Layout) -> Option<Rect> {
    let logs = layout.pane(PaneId::Logs)?;
    logs.rows()
        .next_back()
        .filter(|edge| layout.pane(PaneId::Graph).is_some_and(|graph| graph.intersects(*edge)))
}

/// Joins the frames, and explains the letters of the logs where the titles leave room. If not all fit,
/// those of the selected instance remain.
pub(super) fn render(frame: &mut Frame, edge: Rect, cx: &Context) {
    let buffer = frame.buffer_mut();
    buffer[(edge.left(), edge.y)].set_symbol("├");
    buffer[(edge.right() - 1, edge.y)].set_symbol("┤");
    let is_free = |column: &u16| buffer[(*column, edge.y)].symbol() == "─";
    let free =
        (edge.left()..edge.right()).skip_while(|column| !is_free(column)).take_while(is_free);
    let free: Vec<u16> = free.collect();
    let Some(selected) = cx.selection.instance else { return };
    let known = cx.view.instance(selected);
    let mut legend = legend::phases(cx.theme());
    if legend.width() + 2 > free.len() {
        let is_shown = |phase| known.iter().flatten().any(|instance| instance.phase == phase);
        let parts = COUNTED.into_iter().zip(legend.spans);
        legend =
            parts.filter_map(|(phase, part)| is_shown(phase).then_some(part)).collect::<Line>();
    }
    while legend.width() + 2 > free.len() && !legend.spans.is_empty() {
        legend.spans.remove(0);
    }
    if let Some(last) = free.last() {
        // The legend belongs on the lower edge of a frame that ends after the free cells.
        legend::render(frame, Rect::new(edge.x, edge.y - 1, last + 2 - edge.x, 2), legend);
    }
}
