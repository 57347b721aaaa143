//! The lines of frame that panes share in a small terminal. The lower pane draws them, with its title.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::screens::layout::Layout;

/// Returns the upper edge of a pane, if it is also the lower edge of another one.
pub(super) fn above(area: Rect, layout: &Layout) -> Option<Rect> {
    let edge = area.rows().next()?;
    let mut others = layout.panes.iter().map(|(_, other)| other);
    others.any(|other| other.y < edge.y && other.intersects(edge)).then_some(edge)
}

/// Connects a shared edge with the sides of the frames above it.
pub(super) fn join(buffer: &mut Buffer, edge: Rect) {
    for (column, joint) in [(edge.left(), "├"), (edge.right() - 1, "┤")] {
        if buffer[(column, edge.y - 1)].symbol() == "│" {
            buffer[(column, edge.y)].set_symbol(joint);
        }
    }
}
