//! The chart of the commits per second, stacked by path, and of the answers. Ratatui has no stacked bars.

use std::ops::Range;
use std::time::Duration;

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::glyphs::BARS;
use crate::cells::text;
use crate::cells::theme::Theme;
use crate::command::offer::Offer;
use crate::model::context::Context;
use crate::panes::charts::axis::TimeAxis;
use crate::panes::charts::marks::LabelRow;
use crate::panes::charts::scale::{EIGHTHS, Scale, micros, short_time};
use crate::widgets::draw::offers;
use crate::widgets::frame::Frame;
use epaxos_observe::metrics::series::{Stage, Tally};
use epaxos_protocol::terms::instance::{Path, Phase};

/// Returns the legend with the paths that have occurred, the fullest form first.
pub(crate) fn headings(
    fast_share: Option<String>,
    cx: &Context,
) -> impl Iterator<Item = Line<'static>> {
    let theme = cx.theme();
    let share = fast_share.map(|share| format!(" {share}")).unwrap_or_default();
    let forms = [
        (" per second", [" path", " path (conflict or timeout)", " instance"]),
        ("/s", ["", " (conflict)", ""]),
        ("/s", [""; 3]),
        ("", [""; 3]),
    ];
    let has_occurred = |path: &Path| cx.view().series.total().commands[*path as usize] > 0;
    let heading = |(unit, remarks): (&str, [&str; 3])| {
        let mut line = Line::from(vec![
            Span::styled(format!("● answers{unit}"), theme.phase(Phase::Executed).bold()),
            Span::styled(format!("  commits{unit}"), theme.strong()),
        ]);
        for path in Path::ALL.into_iter().filter(has_occurred) {
            let sample = pattern(path, cx).unwrap_or("■");
            let share = if path == Path::Fast { share.as_str() } else { "" };
            let entry = format!(" {sample} {}{}{share}", name(path), remarks[path as usize]);
            line.push_span(Span::styled(entry, style(path, theme)));
        }
        line
    };
    forms.map(heading).into_iter().chain([Line::styled("● answers", theme.strong())])
}

pub(crate) fn name(path: Path) -> &'static str {
    match path {
        Path::Fast => "fast",
        Path::Slow => "slow",
        Path::Recovery => "recovered",
    }
}

/// A path has the colour of the last phase before its commit, like the messages of that phase.
pub(crate) fn style(path: Path, theme: Theme) -> Style {
    match path {
        Path::Fast => theme.phase(Phase::PreAccepted),
        Path::Slow => theme.phase(Phase::Accepted),
        Path::Recovery => theme.bad(),
    }
}

/// Returns the character that fills whole cells of a path, where colours or blocks are missing.
fn pattern(path: Path, cx: &Context) -> Option<&'static str> {
    match path {
        Path::Slow if has_patterns(cx) => Some("s"),
        Path::Recovery if has_patterns(cx) => Some("r"),
        _ => None,
    }
}

fn has_patterns(cx: &Context) -> bool {
    cx.settings.ascii || cx.theme() == Theme::Mono
}

pub(crate) fn render(frame: &mut Frame, chart: Rect, axis: &TimeAxis, cx: &Context) {
    if chart.is_empty() {
        return;
    }
    let theme = cx.theme();
    let tallies = || axis.seconds().map(|second| (second, cx.view().series.tally(second)));
    let most = tallies().filter_map(|(_, tally)| tally.map(Tally::committed)).max().unwrap_or(0);
    // The answers after a stall come all at once. On their scale, the other seconds would be flat.
    let counts = axis.seconds().map(|second| answers(second, cx));
    let most = counts.filter(|count| *count <= most + most / 2).fold(most, u64::max);
    let scale = Scale::up_to(most.max(TOP_MIN));
    scale.render(frame, chart, |count| text::brief(count, 6), theme);
    for (second, tally) in tallies() {
        let cells = match tally {
            _ if cx.view().series.is_filling(second) => Vec::new(),
            Some(tally) if tally.is_partial => vec![("?", theme.dim())],
            Some(tally) if tally.committed() > 0 => bar(&layers(tally, scale, chart.height), cx),
            _ => vec![("_", theme.faint())],
        };
        for (y, (symbol, style)) in (chart.top()..chart.bottom()).rev().zip(cells) {
            for x in axis.columns(second) {
                frame.buffer_mut()[(x, y)].set_symbol(symbol).set_style(style);
            }
        }
    }
    axis.render_lines(frame, chart, cx);
    render_answers(frame, chart, scale, axis, cx);
    if cx.view().log.is_empty() {
        // Commands conflict only if their messages take time.
        let lines = ["delay 100ms", "load 10/s conflict=80"];
        let both = lines.join(", then ");
        axis.note(frame, chart, &format!("To see both paths, type {both}."), cx);
        offers::mark(frame, chart, [Offer::typed(both, lines.map(str::to_owned))], cx);
    }
}

/// Returns the answers of a second, or 0 if the monitor may have missed some.
fn answers(second: u64, cx: &Context) -> u64 {
    let tally = cx.view().series.tally(second).filter(|tally| !tally.is_partial);
    tally.map_or(0, |tally| tally.reached(Stage::Answer))
}

/// Draws a dot for the answers of each second, and zeros with a label for each stall.
fn render_answers(frame: &mut Frame, chart: Rect, scale: Scale, axis: &TimeAxis, cx: &Context) {
    let theme = cx.theme();
    let mut labels = LabelRow::new(chart, chart.y);
    for second in axis.seconds().filter(|second| !cx.view().series.is_filling(*second)) {
        let commits = cx.view().series.tally(second).map_or(0, Tally::committed);
        let (y, symbol) = match answers(second, cx) {
            0 => continue,
            // The dot would hide the path of a single command, and there is no gap to show.
            1 if commits == 1 && axis.columns(second).len() == 1 => continue,
            count if count <= scale.top() => (scale.row(count, chart), "●".to_owned()),
            // The top row is for the labels.
            count => (chart.y + u16::from(chart.height > 2), format!("↑{}", text::brief(count, 5))),
        };
        axis.put(frame, second, y, &symbol, theme.phase(Phase::Executed));
    }
    // The newest stall has the first claim to the row of the labels.
    for stall in cx.view().series.stalls().rev() {
        let seconds = micros(stall.start).div_ceil(1_000_000)..=stall.end.as_secs();
        let mut shown = axis.seconds().filter(|second| seconds.contains(second)).peekable();
        let Some(first) = shown.peek().map(|second| axis.middle(*second)) else { continue };
        let label = label(&stall);
        let x = first.min(chart.right().saturating_sub(offers::columns(&label))).max(chart.x);
        if labels.is_free(x..x + offers::columns(&label) + 1) {
            labels.put(frame, x, &Line::styled(label, theme.bad()));
        }
        for second in shown.filter(|second| answers(*second, cx) == 0) {
            axis.put(frame, second, chart.bottom() - 1, "0", theme.bad());
        }
    }
}

pub(crate) fn label(stall: &Range<Duration>) -> String {
    let length = short_time(micros(stall.end.saturating_sub(stall.start)));
    format!("from {}s: no answer for {length}", stall.start.as_secs())
}

/// Returns the path of each eighth of a bar, from the bottom. The rare paths lie there, where their heights
/// are easy to compare.
fn layers(tally: &Tally, scale: Scale, rows: u16) -> Vec<Path> {
    let mut layers = Vec::new();
    let mut sum = 0;
    for path in [Path::Recovery, Path::Slow, Path::Fast] {
        let count = tally.commands[path as usize];
        if count > 0 {
            sum += count;
            let top = usize::try_from(scale.height(sum, rows)).unwrap_or(0);
            layers.resize(top.max(layers.len() + 1), path);
        }
    }
    layers
}

/// Returns the cells of a bar, from the bottom. A full cell can show two paths, with its background.
fn bar(layers: &[Path], cx: &Context) -> Vec<(&'static str, Style)> {
    let theme = cx.theme();
    let full = usize::try_from(EIGHTHS).unwrap_or(1);
    let mut below = None;
    let cell = |eighths: &[Path]| {
        let lowest = eighths[0];
        let own = eighths.iter().take_while(|path| **path == lowest).count();
        let is_new = below.replace(lowest) != Some(lowest);
        // The top cell cannot show two paths and blank space. It leaves out the upper path or the space.
        let blank = full - eighths.len();
        if eighths.len() - own > blank && !has_patterns(cx) {
            let upper = style(eighths[own], theme).fg;
            return (BARS[own], Style { bg: upper, ..style(lowest, theme) });
        }
        // A rare path keeps its only cell.
        let path = if is_new { lowest } else { eighths[eighths.len() / 2] };
        (pattern(path, cx).unwrap_or(BARS[eighths.len()]), style(path, theme))
    };
    layers.chunks(full).map(cell).collect()
}

/// With this top, a single command has a short bar.
const TOP_MIN: u64 = 4;
