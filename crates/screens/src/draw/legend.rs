//! Legends on the lower edge of a pane's frame.

use std::time::Duration;

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use ratatui::widgets::Clear;

use crate::context::Context;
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

/// Returns how much slower than the user's clock those of the replicas run, if they do.
pub fn slowdown(cx: &Context) -> Option<f64> {
    let factor = cx.view.conditions.slow.in_real_time(Duration::from_secs(1)).as_secs_f64();
    (factor > 1.0).then_some(factor)
}

/// Names the clock of latencies, if it differs from that of the user.
pub fn clock(cx: &Context) -> Line<'static> {
    let name =
        |factor| format!(" latencies: replicas' clocks, {factor}× slower; rates: your clock ");
    Line::styled(slowdown(cx).map(name).unwrap_or_default(), cx.theme().dim())
}
