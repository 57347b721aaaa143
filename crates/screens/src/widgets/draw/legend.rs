//! Legends on an edge of a pane's frame.

use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use ratatui::widgets::Clear;

use crate::cells::area::take_bottom;
use crate::cells::theme::Theme;
use crate::widgets::draw::phases::COUNTED;
use crate::widgets::frame::Frame;
use epaxos_protocol::terms::instance::Phase;

/// Draws a legend at the right end of the lower edge, if it fits.
pub(crate) fn render(frame: &mut Frame, mut area: Rect, legend: Line) {
    if area.height > 1 {
        render_on_edge(frame, take_bottom(&mut area, 1), legend);
    }
}

/// Draws a legend at the right end of an edge, if it fits.
pub(crate) fn render_on_edge(frame: &mut Frame, edge: Rect, legend: Line) {
    let width = u16::try_from(legend.width()).unwrap_or(u16::MAX);
    if width.saturating_add(4) <= edge.width {
        let edge = Rect { x: edge.right() - width - 2, width, ..edge };
        // Without `Clear`, the letters would keep the style of the frame.
        frame.render_widget(Clear, edge);
        frame.render_widget(legend, edge);
    }
}

/// Draws the meaning of the letters of phases, and that of the attributes if both leave room for the way back from an
/// enlarged pane.
pub(crate) fn render_for_entries(frame: &mut Frame, area: Rect, theme: Theme) {
    const WAY_BACK: usize = 28;
    let attributes = Span::styled(" seq {deps}, + added to the proposal ", theme.dim());
    let mut legend = phases(theme);
    if attributes.width() + legend.width() + WAY_BACK <= usize::from(area.width) {
        legend.spans.insert(0, attributes);
    }
    render(frame, area, legend);
}

/// Returns the meaning of the letters of phases.
pub(crate) fn phases(theme: Theme) -> Line<'static> {
    let meaning =
        |phase: Phase| Span::styled(format!(" {} {phase} ", phase.letter()), theme.phase(phase));
    COUNTED.map(meaning).into_iter().collect()
}
