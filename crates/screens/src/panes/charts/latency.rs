//! The chart of the latency: the median and the tail of the answers, and the median of their commits.

use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use crate::model::context::Context;
use crate::panes::charts::axis::TimeAxis;
use crate::panes::charts::figures::Figures;
use crate::panes::charts::plot::{self, Curve};
use crate::panes::charts::scale::{Scale, micros, round_time, short_time};
use crate::widgets::frame::Frame;
use epaxos_observe::metrics::series::{LONG_WAIT, Stage, Tally};
use epaxos_protocol::terms::instance::Phase;

/// Draws the chart, and returns its heading.
pub(crate) fn render(
    frame: &mut Frame,
    chart: Rect,
    axis: &TimeAxis,
    figures: &Figures,
    cx: &Context,
) -> Line<'static> {
    let theme = cx.theme();
    let mut heading = Line::from(Span::styled("latency", theme.strong()));
    let percentile = |name: &str, percent, stage, style| {
        let of_second =
            |second| Some((second, cx.view().series.tally(second)?.percentile(percent, stage)?));
        let present = figures.latency(percent, stage);
        Curve {
            label: present.map(|time| (format!("{name} {}", short_time(time)), time)),
            style,
            values: axis.seconds().filter_map(of_second).collect(),
        }
    };
    let curves = [
        percentile("p99", 99, Stage::Answer, theme.tail()),
        percentile("p50", 50, Stage::Answer, theme.phase(Phase::Executed)),
        oldest_client(axis, cx),
        percentile("commit", 50, Stage::CommitOfAnswer, theme.phase(Phase::Committed)),
    ];
    let Some(most @ 1..) =
        curves.iter().filter_map(Curve::most).max().filter(|_most| !chart.is_empty())
    else {
        plot::note(frame, chart, why_empty(axis, cx), cx);
        return heading;
    };
    let scale = scale(&curves[3], most);
    scale.render(frame, chart, round_time, theme);
    plot::render(frame, chart, axis, (&curves, scale), BRIDGED, cx);
    if matches!(scale, Scale::Logarithmic { .. }) {
        heading.push_span(Span::styled(", log scale", theme.dim()));
    }
    heading
}

/// Returns the long waits of clients without an answer, so that a stall shows while it lasts.
fn oldest_client(axis: &TimeAxis, cx: &Context) -> Curve {
    let series = &cx.view().series;
    // Slow motion alone does not make a wait long.
    let long = cx.view().conditions.slow.in_real_time(LONG_WAIT);
    let of_second = |second| {
        let is_known = series.tally(second).is_none_or(|tally| !tally.is_partial);
        let wait = series.wait_after(second).filter(|wait| is_known && *wait > long)?;
        Some((second, micros(wait)))
    };
    let values: Vec<_> = axis.seconds().filter_map(of_second).collect();
    let present = values.last().filter(|(second, _)| second == axis.seconds().end());
    let label = match (present, values.last()) {
        (Some((_, wait)), _) => Some((format!("waiting {}", short_time(*wait)), *wait)),
        (None, last) => last.map(|(_, wait)| ("waiting".to_owned(), *wait)),
    };
    Curve { label, style: cx.theme().bad(), values }
}

/// A timeout takes hundreds of times as long as a round trip. Only a logarithmic scale shows both.
fn scale(lowest: &Curve, most: u64) -> Scale {
    let times = lowest.values.iter().map(|(_, time)| *time).filter(|time| *time > 0);
    let least = times.min().unwrap_or(most.div_ceil(2));
    if most / least >= LOGARITHMIC_FROM {
        Scale::around(least, most)
    } else {
        // A steady latency lies in the middle of the chart.
        Scale::up_to(most.max(least.saturating_mul(2)))
    }
}

fn why_empty(axis: &TimeAxis, cx: &Context) -> &'static str {
    let any = |test: fn(&Tally) -> bool| {
        axis.seconds().filter_map(|second| cx.view().series.tally(second)).any(test)
    };
    if cx.view().config.external {
        "The latencies of another implementation are unknown."
    } else if any(|tally| tally.timed(Stage::Answer) > 0) {
        "Simulated messages take no time. Try slow, or delay 5ms."
    } else if any(|tally| tally.is_partial || tally.reached(Stage::Answer) > 0) {
        "Unknown: the commands were open in a pause, or began unseen."
    } else {
        ""
    }
}

/// The ratio of the longest to the shortest latency.
const LOGARITHMIC_FROM: u64 = 10;

/// A light load leaves this many seconds without an answer.
const BRIDGED: u64 = 2;
