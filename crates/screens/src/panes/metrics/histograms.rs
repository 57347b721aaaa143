//! The percentiles of latencies and sizes. Each row names the unit of its count and of its values.

use hdrhistogram::Histogram;
use ratatui::text::{Line, Span};

use crate::context::Context;
use crate::text::{self, cell, number};
use crate::theme::Theme;
use epaxos_core::observe::count::noun;
use epaxos_core::observe::counters::Counters;
use epaxos_protocol::instance::Path;

/// Returns the table. Only its leader measures a command, so the latencies are those of all replicas.
/// Every replica executes each component, so the sizes are those of one replica.
pub fn lines(cx: &Context, total: &Counters) -> Vec<Line<'static>> {
    if cx.view.config.external {
        return vec![Line::styled("latencies and components are unknown", cx.theme().dim())];
    }
    let (theme, at) = (cx.theme(), cx.view.furthest_replica());
    let Counters { components, chain_depth, .. } = &cx.view.replica(at).counters;
    let mut sizes = Histogram::new_from(chain_depth);
    for (size, count) in components {
        sizes.record_n(*size, *count).expect("a histogram that can grow accepts any size");
    }
    let latency = |name, values: &Histogram<u64>| {
        row(theme, name, values, &noun(&values.len(), "command"), None)
    };
    let steps = format!("{} at {at}", noun(&chain_depth.len(), "step"));
    let style = theme.heading();
    let mut heading = vec![number("count", NAME + COUNT, style), cell("", COUNTED, style)];
    heading.extend(["p50", "p90", "p99", "max"].map(|name| number(name, VALUE, style)));
    let mut lines = vec![
        Line::from(heading),
        latency("commit latency", &total.commit_latency),
        latency("  fast path", &total.commit_latency_by_path[Path::Fast as usize]),
        latency("  slow path", &total.commit_latency_by_path[Path::Slow as usize]),
        latency("execute latency", &total.execute_latency),
        row(theme, "component size", &sizes, &noun(&sizes.len(), "component"), Some("instances")),
        row(theme, "chain depth", chain_depth, &steps, Some("components")),
    ];
    let untimed = cx.view.series.untimed;
    if untimed > 0 {
        let why =
            format!(" {}: open in a pause, or simulated without delay", noun(&untimed, "command"));
        let count = number(&text::brief(untimed, COUNT), COUNT, theme.text());
        lines.insert(
            5,
            Line::from(vec![
                cell("untimed", NAME, theme.text()),
                count,
                Span::styled(why, theme.dim()),
            ]),
        );
    }
    lines
}

/// Returns one row. Values without a `unit` are times.
fn row(
    theme: Theme,
    name: &str,
    values: &Histogram<u64>,
    counted: &str,
    unit: Option<&str>,
) -> Line<'static> {
    let style = if values.is_empty() { theme.dim() } else { theme.text() };
    let at = |quantile| match unit {
        _ if values.is_empty() => "-".to_owned(),
        Some(_) => values.value_at_quantile(quantile).to_string(),
        None => text::micros(values.value_at_quantile(quantile)),
    };
    let mut spans = vec![
        cell(name, NAME, theme.text()),
        number(&text::brief(values.len(), COUNT), COUNT, style),
        cell(&format!(" {counted}"), COUNTED, theme.dim()),
    ];
    spans.extend([0.5, 0.9, 0.99, 1.0].map(|quantile| number(&at(quantile), VALUE, style)));
    spans.extend(unit.map(|unit| Span::styled(format!(" {unit}"), theme.dim())));
    Line::from(spans)
}

/// The widths of the columns. With the longest unit, they fill a terminal of 80 columns.
const NAME: usize = 16;
const COUNT: usize = 6;
const COUNTED: usize = 13;
const VALUE: usize = 8;
