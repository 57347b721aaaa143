//! Thin lines over the time axis, each with its name and its present value at the right edge.

use ratatui::layout::Rect;
use ratatui::style::{Color, Style};
use ratatui::symbols::Marker;
use ratatui::text::Line;
use ratatui::widgets::canvas::{self, Canvas};

use crate::cells::area::split;
use crate::cells::text;
use crate::model::context::Context;
use crate::panes::charts::axis::TimeAxis;
use crate::panes::charts::scale::{LABELS, Scale};
use crate::widgets::draw::draw_lines;
use crate::widgets::frame::Frame;

/// One line of a chart.
pub(super) struct Curve {
    /// The words at the right edge, and the value beside which they belong.
    pub label: Option<(String, u64)>,
    pub style: Style,
    /// The seconds that have a value, in order.
    pub values: Vec<(u64, u64)>,
}

impl Curve {
    pub(super) fn most(&self) -> Option<u64> {
        self.values.iter().map(|(_, value)| *value).max()
    }

    /// Returns its unbroken pieces, in columns and shares of the height. Each spans its seconds whole.
    fn pieces(&self, axis: &TimeAxis, scale: Scale, bridged: u64) -> Vec<Vec<(f64, f64)>> {
        let piece = |values: &[(u64, u64)]| {
            let point =
                |(second, value): (u64, u64), part| (axis.place(second, part), scale.share(value));
            let middles = values.iter().map(|value| point(*value, 0.5));
            let ends = [point(values[0], 0.0), point(values[values.len() - 1], 1.0)];
            [ends[0]].into_iter().chain(middles).chain([ends[1]]).collect()
        };
        self.values.chunk_by(|one, next| next.0 - one.0 <= bridged + 1).map(piece).collect()
    }
}

/// Draws curves, the first one on top. A line leads across up to `bridged` seconds without a value.
pub(super) fn render(
    frame: &mut Frame,
    chart: Rect,
    axis: &TimeAxis,
    (curves, scale): (&[Curve], Scale),
    bridged: u64,
    cx: &Context,
) {
    let plot = axis.plot(chart);
    if plot.is_empty() {
        return;
    }
    // Unlike a chart, a canvas keeps the dots of all lines that pass through a cell.
    let canvas = Canvas::default().marker(Marker::Braille);
    let canvas = canvas.x_bounds([0.0, f64::from(plot.width) - 0.5]).y_bounds([0.0, 1.0]);
    let canvas = canvas.paint(|context| {
        for curve in curves.iter().rev() {
            let color = curve.style.fg.unwrap_or(Color::Reset);
            for piece in curve.pieces(axis, scale, bridged) {
                for (from, to) in piece.iter().zip(&piece[1..]) {
                    context.draw(&canvas::Line::new(from.0, from.1, to.0, to.1, color));
                }
            }
        }
    });
    frame.render_widget(canvas, plot);
    axis.render_lines(frame, chart, cx);
    render_labels(frame, split(chart, plot.right() - chart.x + 1).1, curves, scale);
}

/// Says why a chart is empty.
pub(super) fn note(frame: &mut Frame, chart: Rect, words: &str, cx: &Context) {
    let plot = split(chart, LABELS).1;
    let lines = text::wrap(words, usize::from(plot.width)).into_iter();
    draw_lines(frame, plot, lines.map(|line| Line::styled(line, cx.theme().dim())).collect());
}

/// Puts each label into the row of its value, or as near to it as the others allow.
fn render_labels(frame: &mut Frame, area: Rect, curves: &[Curve], scale: Scale) {
    let labels = curves.iter().filter_map(|curve| Some((curve.label.as_ref()?, curve.style)));
    let mut labels: Vec<_> = labels.take(area.height.into()).collect();
    labels.sort_by_key(|((_, value), _)| std::cmp::Reverse(*value));
    let mut first_free = area.y;
    let mut below = u16::try_from(labels.len()).unwrap_or(area.height);
    for ((words, value), style) in labels {
        let y = scale.row(*value, area).clamp(first_free, area.bottom() - below);
        draw_lines(frame, Rect { y, height: 1, ..area }, vec![Line::styled(words.clone(), style)]);
        first_free = y + 1;
        below -= 1;
    }
}
