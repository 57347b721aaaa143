//! The percentiles of latencies and sizes. Each row names the unit of its count and of its values.

use hdrhistogram::Histogram;
use ratatui::text::{Line, Span};

use crate::cells::text;
use crate::cells::text::{cell, number};
use crate::model::context::Context;
use epaxos_observe::metrics::counters::Counters;
use epaxos_observe::metrics::series::Stage;
use epaxos_observe::text::count::noun;
use epaxos_protocol::terms::instance::Path;

/// The rows of the latencies, each with what it counts. The first two count the same commands.
const STAGES: [(&str, Stage, &str); 6] = [
    ("answer latency", Stage::Answer, "command"),
    ("commit latency", Stage::CommitOfAnswer, "command"),
    ("execute latency", Stage::Execution, "command"),
    ("fast path", Stage::Commit(Some(Path::Fast)), "commit"),
    ("slow path", Stage::Commit(Some(Path::Slow)), "commit"),
    ("recovered", Stage::Commit(Some(Path::Recovery)), "commit"),
];

/// Returns the table. Every replica executes each component, so the sizes are those of one replica.
pub(crate) fn lines(cx: &Context) -> Vec<Line<'static>> {
    let theme = cx.theme();
    if cx.view().config.external {
        return vec![Line::styled(
            "latencies, components and most counters are unknown",
            theme.dim(),
        )];
    }
    let mut heading =
        vec![number("count", NAME + COUNT, theme.heading()), " ".repeat(COUNTED).into()];
    heading.extend(["p50", "p90", "p99", "max"].map(|name| number(name, VALUE, theme.heading())));
    let mut lines = vec![Line::from(heading)];
    let mut row = |name, count: u64, counted: &str, values: &[String], unit: &str| {
        let mut line = Line::from(vec![
            cell(name, NAME, theme.text()),
            number(&text::brief(count, COUNT), COUNT, theme.text()),
            cell(&format!(" {counted}"), COUNTED, theme.dim()),
        ]);
        line.extend(values.iter().map(|value| number(value, VALUE, theme.text())));
        line.push_span(Span::styled(unit.to_owned(), theme.dim()));
        lines.extend((count > 0).then_some(line));
    };

    let total = cx.view().series.total();
    for (name, stage, counted) in STAGES {
        let count = total.reached(stage);
        let at = |percent| total.percentile(percent, stage).map_or("-".to_owned(), text::micros);
        row(name, count, &noun(&count, counted), &PERCENTS.map(u64::from).map(at), "");
    }
    let untimed = total.committed() - total.timed(Stage::Commit(None));
    row("untimed", untimed, &noun(&untimed, "commit"), &[], "open in a pause, or begun unseen");

    let furthest = cx.view().furthest_replica();
    let Counters { components, chain_depth, .. } = &cx.view().replica(furthest).counters;
    let mut sizes = Histogram::new_from(chain_depth);
    for (size, count) in components {
        sizes.record_n(*size, *count).expect("a histogram that can grow accepts any size");
    }
    let steps = format!("{} at {furthest}", noun(&chain_depth.len(), "step"));
    for (name, values, counted, unit) in [
        ("component size", &sizes, noun(&sizes.len(), "component"), " instances"),
        ("chain depth", chain_depth, steps, " components"),
    ] {
        let at = |percent: u8| values.value_at_percentile(percent.into()).to_string();
        row(name, values.len(), &counted, &PERCENTS.map(at), unit);
    }
    lines
}

const PERCENTS: [u8; 4] = [50, 90, 99, 100];

/// The widths of the columns. With the longest unit, they fill a terminal of 80 columns.
const NAME: usize = 16;
const COUNT: usize = 6;
const COUNTED: usize = 13;
const VALUE: usize = 8;
