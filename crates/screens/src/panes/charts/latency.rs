//! The chart of the latency: the median commit of each second, and the longest wait of a client.

use std::time::Duration;

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};
use ratatui::widgets::Sparkline;

use crate::model::context::Context;
use crate::panes::charts::axis::TimeAxis;
use crate::panes::charts::figures::Figures;
use crate::panes::charts::scale::{EIGHTHS, Scale, micros, round_time, short_time};
use crate::widgets::frame::Frame;
use epaxos_observe::metrics::series::{LONG_WAIT, Stage};
use epaxos_protocol::terms::instance::Phase;

/// The latencies of one second.
struct Sample {
    second: u64,
    median: Option<u64>,
    /// It includes the clients that still wait, so that a stall shows while it lasts.
    longest: Option<u64>,
    /// Whether commands were committed, or may have been.
    is_busy: bool,
}

/// Draws the chart, and returns its heading, the fullest form first.
pub(crate) fn render(
    frame: &mut Frame,
    chart: Rect,
    axis: &TimeAxis,
    figures: &Figures,
    cx: &Context,
) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let sample = |second| {
        let series = &cx.view().series;
        let tally = series.tally(second);
        let answered = tally.and_then(|tally| tally.percentile(100, Stage::Answer));
        // A short wait gets its dot with its answer.
        let is_known = tally.is_none_or(|tally| !tally.is_partial);
        let open = series.wait_after(second).filter(|wait| is_known && *wait > LONG_WAIT);
        Sample {
            second,
            median: tally.and_then(|tally| tally.latency(50, None)),
            longest: answered.max(open.map(micros)),
            is_busy: tally.is_some_and(|tally| tally.is_partial || tally.committed() > 0),
        }
    };
    let samples: Vec<_> = axis.seconds().map(sample).collect();
    let peak = samples.iter().filter_map(|sample| sample.longest).max();
    let most = match samples.iter().map(|sample| sample.median).fold(peak, Ord::max) {
        Some(most @ 1..) if !chart.is_empty() => most,
        _ => {
            axis.note(frame, chart, why_empty(&samples, cx), cx);
            return vec![Line::styled("latency", theme.strong())];
        }
    };
    let scale = scale(&samples, most);
    scale.render(frame, chart, round_time, theme);
    let heights = samples.iter().flat_map(|sample| {
        let height = scale.height(sample.median.unwrap_or(0), chart.height);
        axis.columns(sample.second).map(move |_| height)
    });
    let bars = Sparkline::default().data(heights).max(u64::from(chart.height) * EIGHTHS);
    frame.render_widget(bars.style(theme.phase(Phase::Committed)), axis.plot(chart));
    axis.render_lines(frame, chart, cx);
    for Sample { second, median, longest, is_busy } in samples {
        if let Some(wait @ 1..) = longest {
            axis.put(frame, second, scale.row(wait, chart), "●", style(wait, cx));
        } else if is_busy && median.is_none_or(|median| median == 0) {
            let symbol = if median.is_some() { "_" } else { "?" };
            axis.put(frame, second, chart.bottom() - 1, symbol, theme.dim());
        }
    }
    headings(peak, scale, figures, cx)
}

/// Returns the style of a wait in microseconds. Slow motion alone does not make it long.
fn style(wait: u64, cx: &Context) -> Style {
    let is_long = cx.view().conditions.slow.on_clocks(Duration::from_micros(wait)) > LONG_WAIT;
    if is_long { cx.theme().bad() } else { cx.theme().phase(Phase::Executed) }
}

/// A timeout takes hundreds of times as long as a round trip. Only a logarithmic scale shows both.
fn scale(samples: &[Sample], most: u64) -> Scale {
    let medians = samples.iter().filter_map(|sample| sample.median);
    let least = medians.filter(|median| *median > 0).min().unwrap_or(most.div_ceil(2));
    if most / least >= LOGARITHMIC_FROM {
        Scale::around(least, most)
    } else {
        // A steady latency fills half of the chart.
        Scale::up_to(most.max(least.saturating_mul(2)))
    }
}

fn why_empty(samples: &[Sample], cx: &Context) -> &'static str {
    if cx.view().config.external {
        "The latencies of another implementation are unknown."
    } else if samples.iter().any(|sample| sample.median.is_some()) {
        "Simulated messages take no time. Try slow, or delay 5ms."
    } else if samples.iter().any(|sample| sample.is_busy) {
        "Unknown: the commands were open in a pause, or began unseen."
    } else {
        ""
    }
}

fn headings(
    peak: Option<u64>,
    scale: Scale,
    figures: &Figures,
    cx: &Context,
) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let medians = figures.medians();
    let dots = style(peak.unwrap_or(0), cx);
    let peak = peak.map_or("-".to_owned(), short_time);
    let forms = [
        ("latency  ", "longest wait for an answer, peak", "commit p50", true, "  log scale"),
        ("latency  ", "longest wait", "commit p50", true, "  log"),
        ("", "longest wait", "commit", true, "  log"),
        ("latency  ", "longest wait", "commit p50", false, "  log"),
        ("latency  ", "max", "p50", false, ""),
    ];
    let is_logarithmic = matches!(scale, Scale::Logarithmic { .. });
    let heading = |(title, dot, bar, has_medians, logarithmic)| {
        let mut line = Line::from(vec![
            Span::styled(title, theme.strong()),
            Span::styled(format!("● {dot} {peak}"), dots),
            Span::styled(format!("  ■ {bar}"), theme.phase(Phase::Committed)),
        ]);
        if has_medians {
            line.extend(medians.iter().cloned());
        }
        line.extend(is_logarithmic.then(|| Span::styled(logarithmic, theme.dim())));
        line
    };
    forms.map(heading).into_iter().chain([Line::styled("latency", theme.strong())]).collect()
}

/// The ratio of the longest to the shortest latency.
const LOGARITHMIC_FROM: u64 = 10;
