//! Drawing helpers that all panes and windows use.

pub mod answer;
pub(crate) mod clock;
pub(crate) mod command_name;
pub mod dependencies;
pub(crate) mod guide;
pub mod instance;
pub(crate) mod legend;
pub(crate) mod markup;
pub(crate) mod members;
pub(crate) mod offers;
pub mod phases;
pub mod reason;
pub(crate) mod situation;
pub(crate) mod story;
pub(crate) mod things;
mod values;
pub(crate) mod welcome;

use ratatui::Frame;
use ratatui::layout::{Alignment, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Block, Paragraph};

use crate::area::inner;
use crate::command::{Movement, UiCommand};
use crate::context::Context;
use crate::offer::Offer;
use crate::pane::Placement;
use crate::theme::Theme;

pub use crate::text;

/// Draws the frame of a pane, with a title on the left and a remark on the right. Returns the area
/// inside the frame.
pub fn framed(
    frame: &mut Frame,
    place: Placement,
    theme: Theme,
    title: &str,
    remark: &str,
) -> Rect {
    let Placement { area, framed, .. } = place;
    let room = usize::from(area.width).saturating_sub(4);
    let title = text::cut(title, room);
    let left = room.saturating_sub(text::width(&title) + 3);
    let mut block = Block::bordered()
        .border_style(theme.border(framed))
        .title(Line::styled(format!(" {title} "), theme.title(framed)));
    // A remark that does not fit is omitted, because a truncated one could mislead.
    if !remark.is_empty() && text::width(remark) <= left {
        let remark = Line::styled(format!(" {remark} "), theme.dim());
        block = block.title(remark.alignment(Alignment::Right));
    }
    frame.render_widget(block, area);
    inner(area)
}

/// Like [`framed`], for a list of events. Its remark ends with whether it follows new ones, or else with
/// the offer to do so.
pub(crate) fn framed_list(
    frame: &mut Frame,
    place: Placement,
    cx: &Context,
    [title, remark]: [&str; 2],
    follows: bool,
) -> Rect {
    let follow = UiCommand::Go(Movement::Bottom);
    let offer = (!follows).then(|| cx.offer_in_pane(place.focused, follow, "follow"));
    let state = offer.as_ref().map_or_else(|| "following".to_owned(), Offer::text);
    let rows = framed(frame, place, cx.theme(), title, &format!("{remark}  {state}"));
    offers::mark_in_title(frame, place.area, offer, cx);
    rows
}

/// Draws lines from the top of an area.
pub fn draw_lines(frame: &mut Frame, area: Rect, lines: Vec<Line>) {
    // A paragraph would look at each character twice.
    let area = area.intersection(frame.area());
    for (y, line) in (area.top()..area.bottom()).zip(lines) {
        if line.alignment.is_some() {
            frame.render_widget(Paragraph::new(line), Rect { y, height: 1, ..area });
        } else {
            frame.buffer_mut().set_line(area.x, y, &line, area.width);
        }
    }
}

/// Returns a row of a list. A selected row has a single style, so that it reads as one unit.
pub fn row_of(theme: Theme, spans: Vec<Span<'_>>, selected: bool) -> Line<'_> {
    let style = if selected { theme.selection() } else { theme.text() };
    let spans = spans.into_iter().map(|span| if selected { span.style(style) } else { span });
    Line::from(spans.collect::<Vec<_>>()).style(style)
}

/// Returns lines as text, without trailing spaces.
pub fn plain(lines: &[Line]) -> String {
    let lines = lines.iter().map(|line| line.to_string().trim_end().to_owned());
    lines.collect::<Vec<_>>().join("\n")
}

/// The width of copied panes, in columns.
pub const COPIED_COLUMNS: usize = 120;

/// The height of copied panes, in rows.
pub const COPIED_ROWS: usize = 200;
