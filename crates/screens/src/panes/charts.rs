//! The dashboard: what the clients experience now, two charts on one time axis, and the work of each replica.

mod axis;
mod commands;
pub(super) mod figures;
mod latency;
mod marks;
mod scale;
mod work;

use ratatui::layout::{Margin, Position, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Block, Clear};

use crate::cells::area::{SizeClass, split, take_top};
use crate::command::action::{Action, ScreenAction};
use crate::command::ids::PaneId;
use crate::command::offer::{Offer, OfferAction};
use crate::model::context::{Context, Ticked};
use crate::panes::charts::axis::TimeAxis;
use crate::panes::charts::figures::Figures;
use crate::panes::charts::work::Rows;
use crate::widgets::draw::{draw_lines, offers};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Pane, Placement};

/// The pane.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChartsPane {}

impl Pane for ChartsPane {
    fn titles(&self) -> &'static [&'static str] {
        &["Charts"]
    }

    /// The time axis and the rate follow the clock.
    fn changes_with(&mut self, _ticked: Ticked, cx: &Context) -> bool {
        cx.derived.charts.has_moved
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let theme = cx.theme();
        let figures = Figures::of(cx);
        let lines = figures.lines(place.area.width.saturating_sub(MARGINS));
        let (rows, areas) = layout(place.area, lines.len(), cx);
        let [top, legend, commands, middle, latency, labels, heading, work, bottom] = areas;
        frame.render_widget(Block::bordered().border_style(theme.border(place.framed)), place.area);
        for (row, line) in top.rows().zip(lines) {
            caption(frame, row, [line]);
        }
        offers::mark(frame, top, figures.question().as_deref().map(Offer::line), cx);

        let lacks_sites =
            place.size == SizeClass::Compact && cx.view().conditions.topology.is_some();
        let label = if lacks_sites { "sites, numbers" } else { "numbers" };
        let numbers = cx.offer_in_pane(place.focused, ScreenAction::FocusNext, label);
        let rest =
            caption(frame, legend, [Line::styled(numbers.text(), theme.dim()).right_aligned()]);
        offers::mark(frame, legend, [numbers], cx);
        caption(frame, rest, commands::headings(figures.fast_share(), cx));

        let axis = TimeAxis::new(commands, cx);
        commands::render(frame, commands, &axis, cx);
        divide(frame, middle, place, cx);
        let headings = latency::render(frame, latency, &axis, &figures, cx);
        let rest = caption(frame, middle, headings);
        if cx.view().series.request_count() > 0 {
            let hints = ["clients lists the slowest", "clients"];
            caption(frame, rest, hints.map(|it| Line::styled(it, theme.dim()).right_aligned()));
            let list = Action::Screen(ScreenAction::Enlarge(PaneId::Clients));
            offers::mark(frame, rest, [Offer::line("clients")], cx);
            offers::mark(
                frame,
                top,
                [Offer::new("p99", Vec::new(), OfferAction::Execute(list))],
                cx,
            );
        }
        axis.render(frame, labels, cx);

        divide(frame, heading, place, cx);
        let kinds = work::render(frame, work, rows, cx);
        let rest = caption(frame, heading, [kinds.right_aligned()]);
        caption(frame, rest, ["commands led", "led"].map(Line::from));
        let period = Span::styled(format!(", {}", figures::whole_run(cx)), theme.dim());
        let title = |words| Line::from(vec![Span::styled(words, theme.strong()), period.clone()]);
        let rest = caption(frame, bottom, ["msgs sent/received", "sent/received"].map(title));
        caption(frame, rest, figures::savings(cx).map(Line::right_aligned));
    }
}

/// Returns the number of steps up to the moment at a position in the charts of a pane.
pub(crate) fn position_at(at: Position, pane: Rect, cx: &Context) -> Option<u64> {
    let lines = Figures::of(cx).lines(pane.width.saturating_sub(MARGINS));
    let (_, [_, _, commands, _, latency, labels, ..]) = layout(pane, lines.len(), cx);
    if ![commands, latency, labels].iter().any(|area| area.contains(at)) {
        return None;
    }
    TimeAxis::new(commands, cx).steps_at(at.x)
}

/// Returns the rows of the table, and the parts of the pane from its upper edge to its lower one.
fn layout(pane: Rect, figure_lines: usize, cx: &Context) -> (Rows, [Rect; 9]) {
    let replicas = u16::try_from(cx.view().replicas.len()).unwrap_or(u16::MAX);
    let (rows, table, labels) = match pane.height.saturating_sub(FIXED_ROWS + replicas) {
        // The smallest terminal has room only for the sums.
        0..LEAST => (Rows::Folded, 1 + u16::from(pane.height > FIXED_ROWS + LEAST), 1),
        LEAST..AMPLE => (Rows::Replicas, replicas, 1),
        _ => (Rows::Both, replicas + 1, 2),
    };
    // The charts give up the row for a second line, so that a stall does not move the table.
    let top = 1 + u16::from(figure_lines > 1);
    let charts = (pane.height + 2).saturating_sub(FIXED_ROWS + top + labels + table);
    let latency = (charts * 4 / 9).max(1);
    let heights = [top, 1, charts.saturating_sub(latency), 1, latency, labels, 1, table, 1];
    let mut rest = pane.inner(Margin::new(1, 0));
    (rows, heights.map(|height| take_top(&mut rest, height)))
}

/// Draws a line across the pane.
fn divide(frame: &mut Frame, row: Rect, place: Placement, cx: &Context) {
    let line = format!("├{}┤", "─".repeat(usize::from(row.width)));
    let across = Rect { x: place.area.x, width: place.area.width, ..row };
    draw_lines(frame, across, vec![Line::styled(line, cx.theme().border(place.framed))]);
}

/// Draws the first form that fits into a row, with a space on each side. Returns the rest of the row.
fn caption(frame: &mut Frame, row: Rect, forms: impl IntoIterator<Item = Line<'static>>) -> Rect {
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

/// The rows of two edges, three headings and the axis.
const FIXED_ROWS: u16 = 6;

/// With fewer rows for both charts, the table is folded into its sums.
const LEAST: u16 = 6;

/// With this many, the table also gets a row of sums, and the marks a row of their own.
const AMPLE: u16 = 9;

/// The columns of the frame and the spaces around a caption.
const MARGINS: u16 = 4;
