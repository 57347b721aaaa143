//! The dashboard: the present figures, two charts on one time axis, and the work of each replica.

mod axis;
mod commands;
pub(super) mod figures;
mod latency;
mod marks;
mod scale;
mod work;

use ratatui::Frame;
use ratatui::layout::{Margin, Position, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Block, Clear};

use crate::area::{SizeClass, inner, split, take_bottom, take_top};
use crate::command::UiCommand;
use crate::context::{Context, Ticked};
use crate::draw::{draw_lines, framed, offers};
use crate::pane::{Pane, Placement};
use crate::panes::charts::axis::TimeAxis;
use crate::panes::charts::figures::Figures;
use crate::panes::charts::work::Rows;

/// The pane.
#[derive(Clone, Debug, Default)]
pub struct ChartsPane {}

impl Pane for ChartsPane {
    fn titles(&self) -> &'static [&'static str] {
        &["Charts"]
    }

    /// The time axis and the rate follow the clock.
    fn changes_with(&mut self, _ticked: Ticked, cx: &Context) -> bool {
        cx.has_axis_moved
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &Context) {
        let theme = cx.theme();
        let figures = Figures::of(cx);
        let lines = figures.lines(place.area.width.saturating_sub(MARGINS), theme);
        let areas = Areas::of(place.area, lines.len(), cx);
        let lacks_sites = place.size == SizeClass::Compact && cx.view.conditions.topology.is_some();
        let label = if lacks_sites { "sites, numbers" } else { "shows numbers" };
        let numbers = cx.offer_in_pane(place.focused, UiCommand::FocusNext, label);
        let mut heading = areas.commands_heading;
        if areas.has_title {
            framed(frame, place, theme, "Charts", &numbers.text());
            offers::mark_in_title(frame, place.area, [numbers], cx);
            divide(frame, areas.commands_heading, place, cx);
        } else {
            let block = Block::bordered().border_style(theme.border(place.framed));
            frame.render_widget(block, place.area);
            let offer = Line::styled(numbers.text(), theme.dim());
            heading = caption(frame, heading, [offer.right_aligned()]);
            offers::mark(frame, areas.commands_heading, [numbers], cx);
        }
        for (row, line) in areas.figures.rows().zip(lines) {
            caption(frame, row, [line]);
        }
        caption(frame, heading, commands::headings(cx));

        let axis = TimeAxis::new(areas.commands, cx);
        commands::render(frame, areas.commands, &axis, cx);
        divide(frame, areas.latency_heading, place, cx);
        let legends = latency::render(frame, areas.latency, &axis, cx);
        let rest = caption(frame, areas.latency_heading, latency::headings(&figures, cx));
        caption(frame, rest, legends.into_iter().map(Line::right_aligned));
        axis.render(frame, areas.axis, cx);

        divide(frame, areas.work_heading, place, cx);
        let title = if areas.has_title { areas.work_heading } else { areas.lower_edge };
        let rest = caption(frame, title, work::titles(areas.has_title, cx));
        let rest = if areas.has_title { areas.lower_edge } else { rest };
        caption(frame, rest, figures::savings(cx).into_iter().map(Line::right_aligned));
        work::render(frame, areas.work, areas.rows, cx);
    }
}

/// Returns the number of steps up to the moment at a position in the charts of a pane.
pub(crate) fn position_at(at: Position, pane: Rect, cx: &Context) -> Option<u64> {
    let lines = Figures::of(cx).lines(pane.width.saturating_sub(MARGINS), cx.theme());
    let areas = Areas::of(pane, lines.len(), cx);
    if ![areas.commands, areas.latency, areas.axis].iter().any(|area| area.contains(at)) {
        return None;
    }
    TimeAxis::new(areas.commands, cx).steps_at(at.x)
}

/// The parts of the pane, from its top.
struct Areas {
    /// Without titles, the figures and the heading of the table lie on the frame.
    has_title: bool,
    figures: Rect,
    commands_heading: Rect,
    commands: Rect,
    latency_heading: Rect,
    latency: Rect,
    axis: Rect,
    work_heading: Rect,
    /// The table with its heading.
    work: Rect,
    rows: Rows,
    lower_edge: Rect,
}

impl Areas {
    fn of(pane: Rect, figure_lines: usize, cx: &Context) -> Self {
        let mut edges = pane.inner(Margin::new(1, 0));
        let mut rest = inner(pane);
        let replicas = u16::try_from(cx.view.replicas.len()).unwrap_or(u16::MAX);
        let second_line = u16::from(figure_lines > 1);
        let chart_rows = rest.height.saturating_sub(FIXED_ROWS + second_line + replicas);
        let has_title = chart_rows >= ROOMY;
        let (rows, table_rows) = match chart_rows {
            0..LEAST => (Rows::Sum, 1),
            LEAST..AMPLE => (Rows::Replicas, replicas),
            _ => (Rows::Both, replicas + 1),
        };
        let inside = take_top(&mut rest, u16::from(has_title) + second_line);
        let figures = if has_title { inside } else { take_top(&mut edges, 1 + second_line) };
        let work = take_bottom(&mut rest, table_rows + 1);
        let work_heading =
            if has_title { take_bottom(&mut rest, 1) } else { take_top(&mut { work }, 1) };
        let axis = take_bottom(&mut rest, 1 + u16::from(chart_rows >= AMPLE));
        let commands_heading = take_top(&mut rest, 1);
        let latency_rows = (rest.height.saturating_sub(1) * 4 / 9).max(1);
        let latency = take_bottom(&mut rest, latency_rows);
        let latency_heading = take_bottom(&mut rest, 1);
        Self {
            has_title,
            figures,
            commands_heading,
            commands: rest,
            latency_heading,
            latency,
            axis,
            work_heading,
            work,
            rows,
            lower_edge: take_bottom(&mut edges, 1),
        }
    }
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

/// The rows of three headings and the axis.
const FIXED_ROWS: u16 = 4;

/// The rows that both charts keep, even if the table then has only its sums.
const LEAST: u16 = 3;

/// From this many, they spare one for the sums and one for the marks.
const AMPLE: u16 = 9;

/// From this many, they also spare two for titles.
const ROOMY: u16 = 13;

/// The columns of the frame and the spaces around a caption.
const MARGINS: u16 = 4;
