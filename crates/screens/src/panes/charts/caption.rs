//! Words on a line of the dashboard's frame.

use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use ratatui::widgets::Clear;

use crate::cells::area::split;
use crate::widgets::draw::draw_lines;
use crate::widgets::frame::Frame;

/// Draws the first form that fits into a row, with a space on each side. Returns the rest of the row.
pub(super) fn caption(
    frame: &mut Frame,
    row: Rect,
    forms: impl IntoIterator<Item = Line<'static>>,
) -> Rect {
    let fits = |form: &Line| form.width() + 2 <= usize::from(row.width);
    let Some(mut line) = forms.into_iter().find(fits) else { return row };
    line.spans.insert(0, Span::raw(" "));
    let width = u16::try_from(line.width() + 1).unwrap_or(row.width);
    let (own, rest) = if line.alignment.take().is_some() {
        let (rest, own) = split(row, row.width - width);
        (own, rest)
    } else {
        split(row, width)
    };
    // Without `Clear`, the letters would keep the style of the frame.
    frame.render_widget(Clear, own);
    draw_lines(frame, own, vec![line]);
    rest
}
