//! The time axis that both charts share.

use std::ops::{Range, RangeInclusive};

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Line;

use crate::cells::area::split;
use crate::cells::text;
use crate::model::context::Context;
use crate::model::showing::Showing;
use crate::panes::charts::marks::{self, LabelRow, Placed};
use crate::panes::charts::scale::{LABELS, VALUES};
use crate::widgets::draw::offers::columns;
use crate::widgets::frame::Frame;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::metrics::series::Series;

/// Each second has the same whole number of columns. They narrow while the run is young, and then scroll.
pub(crate) struct TimeAxis<'a> {
    /// The run that the axis spans.
    series: &'a Series,
    left: u16,
    /// The columns of a second.
    each: u16,
    /// The seconds that have columns.
    span: Range<u64>,
    /// The second of the displayed position.
    present: u64,
}

impl<'a> TimeAxis<'a> {
    /// The recent past keeps the axis of the live cluster, so that a click also leads forward.
    pub(crate) fn new(chart: Rect, cx: &'a Context) -> Self {
        let own = Self::spanning(&cx.view().series, chart);
        let live = Self::spanning(&cx.timeline.live_or_shown().view.series, chart);
        let is_past = cx.timeline.position().0 == BranchId::MAIN;
        if is_past && live.span.contains(&own.present) {
            Self { present: own.present, ..live }
        } else {
            own
        }
    }

    fn spanning(series: &'a Series, chart: Rect) -> Self {
        let plot = split(split(chart, chart.width.saturating_sub(VALUES)).0, LABELS).1;
        let width = u64::from(plot.width);
        let present = series.last_second();
        let each = (width / (present + 1).clamp(SECONDS_MIN, Series::SECONDS_KEPT / 2)).max(1);
        let first = (present + 1).saturating_sub(width / each);
        Self {
            series,
            left: plot.x,
            each: u16::try_from(each).unwrap_or(1),
            span: first..first + width / each,
            present,
        }
    }

    /// Returns the seconds up to the displayed position.
    pub(crate) fn seconds(&self) -> RangeInclusive<u64> {
        self.span.start..=self.present
    }

    pub(crate) fn columns(&self, second: u64) -> Range<u16> {
        let start = self.left + u16::try_from(second - self.span.start).unwrap_or(0) * self.each;
        start..start + self.each
    }

    pub(crate) fn middle(&self, second: u64) -> u16 {
        self.columns(second).start + (self.each - 1) / 2
    }

    /// Returns the distance of a part of a second from the left end of the plot, in columns. A column has two dots.
    pub(crate) fn place(&self, second: u64, part: f64) -> f64 {
        f64::from(self.columns(second).start - self.left) + part * (f64::from(self.each) - 0.5)
    }

    /// Draws a sign from the middle of a second on.
    pub(crate) fn put(&self, frame: &mut Frame, second: u64, y: u16, sign: &str, style: Style) {
        let x = self.middle(second);
        let room = self.columns(self.span.end).start - x;
        frame.buffer_mut().set_stringn(x, y, sign, room.into(), Style::reset().patch(style));
    }

    /// Returns a chart without its labels.
    pub(crate) fn plot(&self, chart: Rect) -> Rect {
        let right = self.columns(self.span.end).start;
        split(split(chart, right - chart.x).0, self.left - chart.x).1
    }

    /// Returns the number of steps up to the end of the second in a column.
    pub(crate) fn steps_at(&self, x: u16) -> Option<u64> {
        let second = self.span.start + u64::from(x.checked_sub(self.left)? / self.each);
        Some(self.series.steps_until(second))
    }

    /// Draws the times and the marks. If they share one row, the marks come first.
    pub(crate) fn render(&self, frame: &mut Frame, area: Rect, cx: &Context) {
        if self.plot(area).is_empty() {
            return;
        }
        let mut row = LabelRow::new(area, area.bottom() - 1);
        marks::render(frame, &mut row, &self.marks(cx), cx.theme());
        if area.height > 1 {
            row = LabelRow::new(area, area.y);
        } else if row.is_free(area.x..self.left) && !row.is_free(self.left..area.right()) {
            // The marks may take the place of all other times.
            let start = text::right(&format!("{}s", self.span.start), usize::from(LABELS) - 1);
            row.put(frame, area.x, &Line::styled(start, cx.theme().dim()));
        }
        let mut steps = [1, 2, 5, 10].into_iter();
        let step = steps.find(|step| step * self.each >= TIME_COLUMNS).unwrap_or(10);
        let round = self.span.clone().filter(|second| second.is_multiple_of(step.into()));
        let round = round.map(|second| (second, format!("{second}s")));
        let state = match cx.showing() {
            _ if self.present < cx.view().series.present().as_secs() => "idle",
            Showing::Live | Showing::Demo => "now",
            _ => "here",
        };
        let present = [format!("{}s {state}", self.present), state.to_owned()];
        for (second, label) in present.map(|label| (self.present, label)).into_iter().chain(round) {
            let x = self.columns(second).start.min(area.right().saturating_sub(columns(&label)));
            if row.is_free(x.saturating_sub(2)..x + columns(&label) + 2) {
                row.put(frame, x, &Line::styled(label, cx.theme().dim()));
            }
        }
    }

    /// Continues each mark as a line through the blank cells of a chart.
    pub(crate) fn render_lines(&self, frame: &mut Frame, chart: Rect, cx: &Context) {
        for (x, mark) in self.marks(cx) {
            let style = if mark.is_fault { cx.theme().bad() } else { cx.theme().faint() };
            for y in chart.top()..chart.bottom() {
                let cell = &mut frame.buffer_mut()[(x, y)];
                if cell.symbol() == " " || cell.symbol() == "┊" && mark.is_fault {
                    cell.reset();
                    cell.set_symbol("┊").set_style(style);
                }
            }
        }
    }

    /// Returns the marks in sight, each with its column.
    fn marks(&self, cx: &'a Context) -> Vec<Placed<'a>> {
        let shown = cx.view().series.marks().filter(|(second, _)| self.seconds().contains(second));
        let mut marks: Vec<_> =
            shown.map(|(second, mark)| (self.columns(second).start, mark)).collect();
        marks.sort_by_key(|(x, _)| *x);
        marks.dedup();
        marks
    }
}

/// The seconds that the axis spans from the start.
const SECONDS_MIN: u64 = 20;

/// The least distance between two times.
const TIME_COLUMNS: u16 = 10;
