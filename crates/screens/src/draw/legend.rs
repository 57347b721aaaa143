//! Legends on the lower edge of a pane's frame.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use ratatui::widgets::Clear;

use crate::draw::phases::COUNTED;
use crate::theme::Theme;
use epaxos_protocol::instance::Phase;

/// Draws a legend at the right end of the lower edge, if it fits.
pub fn render(frame: &mut Frame, area: Rect, legend: Line) {
    let width = u16::try_from(legend.width()).unwrap_or(u16::MAX);
    if width.saturating_add(4) <= area.width && area.height > 1 {
        let edge = Rect { x: area.right() - width - 2, y: area.bottom() - 1, width, height: 1 };
        // Without `Clear`, the letters would keep the style of the frame.
        frame.render_widget(Clear, edge);
        frame.render_widget(legend, edge);
    }
}

/// Returns the meaning of the letters of phases.
pub fn phases(theme: Theme) -> Line<'static> {
    let meaning =
        |phase: Phase| Span::styled(format!(" {} {phase} ", phase.letter()), theme.phase(phase));
    COUNTED.map(meaning).into_iter().collect()
}
