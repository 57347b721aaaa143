//! The chart of the answers per second, and of the commits that have left the fast path.

use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::cells::text;
use crate::command::offer::Offer;
use crate::model::context::Context;
use crate::panes::charts::axis::TimeAxis;
use crate::panes::charts::figures::{Figures, stall_label};
use crate::panes::charts::marks::LabelRow;
use crate::panes::charts::paths;
use crate::panes::charts::plot::{self, Curve};
use crate::panes::charts::scale::{Scale, micros};
use crate::widgets::draw::offers;
use crate::widgets::frame::Frame;
use epaxos_observe::metrics::series::{Series, Stage};
use epaxos_protocol::terms::instance::{Path, Phase};

pub(crate) fn render(
    frame: &mut Frame,
    chart: Rect,
    axis: &TimeAxis,
    figures: &Figures,
    cx: &Context,
) {
    if chart.is_empty() {
        return;
    }
    if cx.view().log.is_empty() {
        // Commands conflict only if their messages take time.
        let lines = ["delay 100ms", "load 10/s conflict=80"];
        let both = lines.join(", then ");
        plot::note(frame, chart, &format!("To see both paths, type {both}."), cx);
        return offers::mark(frame, chart, [Offer::typed(both, lines.map(str::to_owned))], cx);
    }
    let series = &cx.view().series;
    let curves = curves(axis, figures, cx);
    let commits = counts(axis, series, Stage::Commit(None));
    let most = commits.iter().map(|(_, count)| *count).max().unwrap_or(0);
    // The answers after a stall come all at once. On their scale, the other seconds would be flat.
    let answers = counts(axis, series, Stage::Answer);
    let usual = answers.iter().map(|(_, count)| *count).filter(|count| *count <= 2 * most);
    let scale = Scale::up_to(usual.fold(most, u64::max).max(TOP_MIN));
    let notation =
        |count| if count == 0 { "0".to_owned() } else { format!("{}/s", text::brief(count, 4)) };
    scale.render(frame, chart, notation, cx.theme());
    plot::render(frame, chart, axis, (&curves, scale), 0, cx);
    for second in
        axis.seconds().filter(|second| series.tally(*second).is_some_and(|own| own.is_partial))
    {
        axis.put(frame, second, chart.bottom() - 1, "?", cx.theme().dim());
    }
    for (second, count) in answers.into_iter().filter(|(_, count)| *count > scale.top()) {
        // The top row is for the labels of the stalls.
        let y = chart.y + u16::from(chart.height > 2);
        let sign = format!("↑{}", text::brief(count, 5));
        axis.put(frame, second, y, &sign, cx.theme().phase(Phase::Executed));
    }
    render_stalls(frame, chart, axis, cx);
}

/// Returns the commands that have reached a stage in each second whose count is known.
fn counts(axis: &TimeAxis, series: &Series, stage: Stage) -> Vec<(u64, u64)> {
    let count = |second| match series.tally(second) {
        _ if series.is_filling(second) => None,
        Some(tally) => (!tally.is_partial).then(|| (second, tally.reached(stage))),
        None => Some((second, 0)),
    };
    axis.seconds().filter_map(count).collect()
}

fn curves(axis: &TimeAxis, figures: &Figures, cx: &Context) -> Vec<Curve> {
    let theme = cx.theme();
    let curve = |name: &str, stage, style| {
        let label = (format!("{name} {}", figures.rate(stage)), figures.whole_rate(stage));
        Curve { label: Some(label), style, values: counts(axis, &cx.view().series, stage) }
    };
    let answers = curve("answers", Stage::Answer, theme.phase(Phase::Executed));
    // Mostly the commits would only blur the line of the answers.
    let mut commits = curve("commits", Stage::Commit(None), theme.phase(Phase::Committed));
    let mut of_answers = answers.values.iter();
    commits
        .values
        .retain(|(_, count)| of_answers.next().is_some_and(|(_, answers)| 2 * answers < *count));
    let of_path = |name, path| curve(name, Stage::Commit(Some(path)), paths::style(path, theme));
    let mut recovered = of_path("recovered", Path::Recovery);
    recovered.values.retain(|(_, count)| *count > 0);
    let others = [of_path("slow path", Path::Slow), commits, recovered];
    [answers].into_iter().chain(others.into_iter().filter(|curve| curve.most() > Some(0))).collect()
}

/// Names each period in which clients waited, and none got an answer.
fn render_stalls(frame: &mut Frame, chart: Rect, axis: &TimeAxis, cx: &Context) {
    let plot = axis.plot(chart);
    let mut labels = LabelRow::new(plot, plot.y);
    // The newest stall has the first claim to the row.
    for stall in cx.view().series.stalls().rev() {
        let seconds = micros(stall.start).div_ceil(1_000_000)..=stall.end.as_secs();
        let Some(first) = axis.seconds().find(|second| seconds.contains(second)) else { continue };
        let label = stall_label(&stall);
        let width = offers::columns(&label);
        let x = axis.middle(first).min(plot.right().saturating_sub(width)).max(plot.x);
        if labels.is_free(x..x + width + 1) {
            labels.put(frame, x, &Line::styled(label, cx.theme().bad()));
        }
    }
}

/// With this top, a single command stays low.
const TOP_MIN: u64 = 4;
