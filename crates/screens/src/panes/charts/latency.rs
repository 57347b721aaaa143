//! The chart of the latency: the median commit and the slowest command of each second.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use ratatui::widgets::Sparkline;

use crate::context::Context;
use crate::panes::charts::axis::TimeAxis;
use crate::panes::charts::figures::Figures;
use crate::panes::charts::scale::{EIGHTHS, Scale, round_time, short_time};
use epaxos_protocol::instance::Phase;

/// The latencies of one second.
struct Sample {
    second: u64,
    median: Option<u64>,
    slowest: Option<u64>,
    /// Whether commands were committed, or may have been.
    is_busy: bool,
}

/// Returns the title with the median of each path, the fullest form first.
pub fn headings(figures: &Figures, cx: &Context) -> [Line<'static>; 2] {
    let theme = cx.theme();
    let title = Line::from(Span::styled("latency", theme.strong()));
    let mut line = title.clone();
    line.extend(figures.medians(cx));
    [line, title]
}

/// Draws the chart, and returns its legend, the fullest form first.
pub fn render(frame: &mut Frame, chart: Rect, axis: &TimeAxis, cx: &Context) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let sample = |second| {
        let tally = cx.view.series.tally(second);
        Sample {
            second,
            median: tally.and_then(|tally| tally.latency(50, None)),
            slowest: tally.and_then(|tally| tally.slowest),
            is_busy: tally.is_some_and(|tally| tally.is_partial || tally.committed() > 0),
        }
    };
    let samples: Vec<_> = axis.seconds().map(sample).collect();
    let most = samples.iter().filter_map(|sample| sample.slowest).max();
    let most = match most {
        Some(most @ 1..) if !chart.is_empty() => most,
        _ => {
            axis.note(frame, chart, why_empty(&samples, cx), cx);
            return Vec::new();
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
    for sample in &samples {
        let columns = axis.columns(sample.second);
        let x = columns.start.midpoint(columns.end - 1);
        let (symbol, y, style) = match (sample.slowest, sample.median) {
            (Some(slowest @ 1..), _) => {
                ("•", scale.row(slowest, chart), theme.phase(Phase::Executed))
            }
            (_, Some(_)) => ("_", chart.bottom() - 1, theme.faint()),
            _ if sample.is_busy => ("?", chart.bottom() - 1, theme.dim()),
            _ => continue,
        };
        let cell = &mut frame.buffer_mut()[(x, y)];
        if cell.symbol() == " " {
            cell.set_symbol(symbol).set_style(style);
        }
    }
    axis.render_lines(frame, chart, cx);
    legends(most, scale, cx)
}

/// A timeout takes hundreds of times as long as a round trip. Only a logarithmic scale shows both.
fn scale(samples: &[Sample], most: u64) -> Scale {
    let medians = samples.iter().filter_map(|sample| sample.median);
    let least = medians.filter(|median| *median > 0).min().unwrap_or(most);
    if most / least >= LOGARITHMIC_FROM {
        Scale::around(least, most)
    } else {
        // A steady latency fills half of the chart.
        Scale::up_to(most.max(least.saturating_mul(2)))
    }
}

fn why_empty(samples: &[Sample], cx: &Context) -> &'static str {
    if cx.view.config.external {
        "The latencies of another implementation are unknown."
    } else if samples.iter().any(|sample| sample.median.is_some()) {
        "Simulated messages take no time. Try slow, or delay 5ms."
    } else if samples.iter().any(|sample| sample.is_busy) {
        "Unknown: the commands were open in a pause, or began unseen."
    } else {
        ""
    }
}

fn legends(peak: u64, scale: Scale, cx: &Context) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let peak = short_time(peak);
    let forms = [
        ("commit p50", format!("slowest command, peak {peak}"), "  log scale"),
        ("commit p50", format!("slowest {peak}"), "  log scale"),
        ("p50", format!("slowest {peak}"), "  log scale"),
        ("p50", format!("max {peak}"), "  log scale"),
        ("p50", "max".to_owned(), "  log"),
    ];
    let is_logarithmic = matches!(scale, Scale::Logarithmic { .. });
    let legend = |(bar, dot, logarithmic)| {
        Line::from(vec![
            Span::styled(format!("■ {bar}"), theme.phase(Phase::Committed)),
            Span::styled(format!("  • {dot}"), theme.phase(Phase::Executed)),
            Span::styled(if is_logarithmic { logarithmic } else { "" }, theme.dim()),
        ])
    };
    forms.map(legend).into()
}

/// The ratio of the longest to the shortest latency.
const LOGARITHMIC_FROM: u64 = 10;
