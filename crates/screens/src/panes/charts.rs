//! The metrics as charts. Each chart has one series, so none needs colour.

use std::collections::BTreeMap;

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::symbols::Marker;
use ratatui::text::Line;
use ratatui::widgets::{Axis, Bar, BarChart, Chart, Dataset, GraphType};

use crate::area::take_top;
use crate::command::UiCommand;
use crate::context::{Context, Ticked};
use crate::draw::{framed, legend, offers};
use crate::pane::{Pane, Placement};
use crate::text;
use epaxos_core::observe::count::counted;
use epaxos_core::observe::counters::Counters;
use epaxos_core::observe::series::Second;
use epaxos_protocol::instance::Path;

/// The pane.
#[derive(Clone, Debug, Default)]
pub struct ChartsPane {}

/// The content of one chart.
enum Plot {
    OverTime(Measure),
    /// Counts with their labels.
    Counts(Vec<(String, u64)>),
}

impl Plot {
    fn has_values(&self, cx: &Context) -> bool {
        match self {
            Self::OverTime(measure) => over_period(*measure, cx).any(|(_, value)| value > 0),
            Self::Counts(counts) => counts.iter().any(|(_, count)| *count > 0),
        }
    }
}

/// Returns the seconds of the displayed period that have a value.
fn over_period((value, _): Measure, cx: &Context) -> impl Iterator<Item = (u64, u64)> + Clone {
    let series = &cx.view.series;
    series
        .seconds
        .range(series.period())
        .filter_map(move |(at, second)| Some((*at, value(second)?)))
}

impl Pane for ChartsPane {
    fn titles(&self) -> &'static [&'static str] {
        &["Charts"]
    }

    /// The time axis ends at the present.
    fn changes_with(&mut self, _ticked: Ticked, cx: &Context) -> bool {
        cx.has_axis_moved
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &Context) {
        let theme = cx.theme();
        let inner = place.rows(0);
        let plots: Vec<_> =
            Self::plots(cx).into_iter().filter(|(_, plot)| plot.has_values(cx)).collect();
        let columns = usize::from((inner.width + 2) / 25).clamp(1, 3);
        let rows = usize::from(inner.height / 5).clamp(1, plots.len().div_ceil(columns).max(2));
        let numbers = cx.offer_in_pane(place.focused, UiCommand::FocusNext, "shows numbers");
        let remark = match plots.len().saturating_sub(rows * columns) {
            _ if cx.view.replicas.iter().any(|it| it.counters.skipped > 0) => {
                "without skipped steps".to_owned()
            }
            _ if cx.view.series.untimed > 0 => format!(
                "{} untimed: the clocks stood still",
                counted(cx.view.series.untimed, "command")
            ),
            0 => numbers.text(),
            hidden => format!("{hidden} more with more room"),
        };
        framed(frame, place, theme, "Charts", &remark);
        offers::mark_in_title(frame, place.area, [numbers], cx);
        if cx.view.series.was_slowed() {
            legend::render(
                frame,
                place.area,
                Line::styled(" all times on your clock ", theme.dim()),
            );
        }
        let gap = u16::from(usize::from(inner.height) >= 7 * rows);
        let rows = Layout::vertical(vec![Constraint::Fill(1); rows]).spacing(gap).split(inner);
        let across = Layout::horizontal(vec![Constraint::Fill(1); columns]).spacing(2);
        let areas = rows.iter().flat_map(|row| across.split(*row).to_vec());
        if plots.is_empty() {
            frame.render_widget(
                Line::styled("Charts appear with the first command.", theme.dim()),
                inner,
            );
        }
        for ((title, plot), mut area) in plots.into_iter().zip(areas) {
            frame.render_widget(Line::styled(title, theme.strong()), take_top(&mut area, 1));
            match plot {
                Plot::OverTime(measure) => Self::over_time(frame, area, measure, cx),
                Plot::Counts(counts) => bars(frame, area, &counts, cx),
            }
        }
    }
}

/// A value for each second, and its notation.
type Measure = (fn(&Second) -> Option<u64>, fn(u64) -> String);

impl ChartsPane {
    fn plots(cx: &Context) -> [(&'static str, Plot); 9] {
        let total = cx.view.total();
        // Both paths have the same classes, so that a reader can compare them.
        let limits = latency_limits(&cx.view.series.commits);
        let latencies = |path, committed: u64| {
            let timed = &cx.view.series.commits[path as usize];
            let mut counts = classes(timed, &limits);
            let rest = committed.saturating_sub(timed.values().sum());
            counts.extend(
                (rest > 0 && !cx.view.config.external).then(|| ("untimed".to_owned(), rest)),
            );
            Plot::Counts(counts)
        };
        let by_size = |counts: &BTreeMap<u64, u64>, one: &str| {
            let sizes = [(1, one), (3, "2-3"), (15, "4-15"), (u64::MAX, "16+")];
            let sizes = sizes.map(|(max, label)| (max, label.to_owned()));
            let mut counts = classes(counts, &sizes);
            // Without a batch or a cycle, the chart would only count the instances again.
            if counts.iter().all(|(class, _)| class == one) {
                counts.clear();
            }
            Plot::Counts(counts)
        };
        let components = &cx.view.replica(cx.view.furthest_replica()).counters.components;
        let load = cx.view.replicas.iter().enumerate().map(|(id, replica)| {
            (format!("R{id}"), replica.counters.sends_total() + replica.counters.receives_total())
        });
        [
            (
                "commands per second",
                Plot::OverTime((|it| Some(it.answers.into()), |it| text::brief(it, 6))),
            ),
            ("mean commit latency", Plot::OverTime((|it| it.commit.micros(), text::micros))),
            ("mean execute latency", Plot::OverTime((|it| it.execute.micros(), text::micros))),
            ("instances by path", paths(&total, cx.view.recovered)),
            ("fast commands by latency", latencies(Path::Fast, cx.view.series.fast_commands)),
            ("slow commands by latency", latencies(Path::Slow, cx.view.series.slow_commands)),
            ("messages sent+received", Plot::Counts(load.collect())),
            ("instances by size", by_size(&cx.view.series.batches, "1 command")),
            ("components by size", by_size(components, "1 instance")),
        ]
    }

    #[expect(clippy::cast_precision_loss, reason = "a chart has few rows and columns")]
    fn over_time(frame: &mut Frame, area: Rect, measure @ (_, notation): Measure, cx: &Context) {
        let values = over_period(measure, cx);
        let top = values.clone().map(|(_, value)| value).max().unwrap_or(0);
        let points: Vec<_> = values.map(|(at, value)| (at as f64, value as f64)).collect();
        let marker = if cx.settings.ascii { Marker::Block } else { Marker::HalfBlock };
        let bars = Dataset::default().data(&points).graph_type(GraphType::Bar).marker(marker);
        let period = <[u64; 2]>::from(cx.view.series.period().into_inner());
        let axis = Axis::default().style(cx.theme().dim());
        let time = axis
            .clone()
            .bounds(period.map(|it| it as f64))
            .labels(period.map(|it| format!("{it}s")));
        let height = axis.bounds([0.0, top as f64]).labels(["0".to_owned(), notation(top)]);
        frame.render_widget(
            Chart::new(vec![bars.style(cx.theme().dim())]).x_axis(time).y_axis(height),
            area,
        );
    }
}

/// Draws counts as bars: lying with their numbers if the rows suffice, and otherwise upright.
fn bars(frame: &mut Frame, area: Rect, counts: &[(String, u64)], cx: &Context) {
    let top = counts.iter().map(|(_, count)| *count).max().unwrap_or(0);
    let number = u16::try_from(counts.len()).unwrap_or(u16::MAX);
    let names = counts.iter().map(|(name, _)| text::width(name)).max().unwrap_or(0);
    let lies = number <= area.height;
    let bars = counts.iter().map(|(name, count)| {
        let label = match area.width / number {
            _ if lies => {
                text::left(name, names)
                    + &text::right(&text::brief(*count, 6), top.to_string().len().min(5) + 2)
            }
            ..=2 => name.trim_start_matches('R').to_owned(),
            room if text::width(name) < usize::from(room) => name.clone(),
            _ => name.split([' ', '-']).next().unwrap_or_default().to_owned(),
        };
        Bar::with_label(label, *count).text_value("")
    });
    let bars: Vec<_> = bars.collect();
    let chart = if lies {
        BarChart::horizontal(bars).bar_gap(u16::from(2 * number <= area.height + 1))
    } else {
        BarChart::vertical(bars).bar_width((area.width / number).saturating_sub(1).max(1))
    };
    frame.render_widget(chart.bar_style(cx.theme().dim()).label_style(cx.theme().text()), area);
}

/// Returns the number and the share of the instances on each path.
fn paths(total: &Counters, recovered: u64) -> Plot {
    let all = (total.fasts + total.slows + recovered).max(1);
    let share = |name, count: u64| (format!("{name} {}%", (100 * count + all / 2) / all), count);
    let mut counts = vec![share("fast", total.fasts), share("slow", total.slows)];
    counts.extend((recovered > 0).then(|| share("recovered", recovered)));
    Plot::Counts(counts)
}

/// Returns the least value that so many percent of the counted ones do not exceed.
fn percentile(counts: &BTreeMap<u64, u64>, percent: u64) -> Option<u64> {
    let rank = (counts.values().sum::<u64>() * percent).div_ceil(100);
    let mut seen = 0;
    counts.iter().find_map(|(value, count)| {
        seen += count;
        (seen >= rank).then_some(*value)
    })
}

/// Adds the count of each value to the first class whose limit includes it. Omits empty classes.
fn classes(values: &BTreeMap<u64, u64>, limits: &[(u64, String)]) -> Vec<(String, u64)> {
    let mut counts: Vec<_> = limits.iter().map(|(_, label)| (label.clone(), 0)).collect();
    for (value, count) in values {
        let class = limits.partition_point(|(limit, _)| limit < value);
        counts[class.min(limits.len() - 1)].1 += count;
    }
    counts.retain(|(_, count)| *count > 0);
    counts
}

/// Returns the limits of four classes of latencies, in microseconds. They are round and evenly spaced. If
/// both paths occur, their medians lie in different classes, and else the classes cover most values.
fn latency_limits(commits: &[BTreeMap<u64, u64>]) -> [(u64, String); 4] {
    let mut rounds = (0..48_u32).map(|index| [1, 2, 5][index as usize % 3] * 10_u64.pow(index / 3));
    let median = |path: Path| percentile(&commits[path as usize], 50);
    let (lowest, step) = match (median(Path::Fast), median(Path::Slow)) {
        (Some(fast), Some(slow)) if slow > fast + fast / 10 => {
            (fast, rounds.rfind(|step| *step <= (slow - fast).div_ceil(2)))
        }
        _ => {
            let of_paths =
                |percent| commits.iter().filter_map(move |counts| percentile(counts, percent));
            let least = of_paths(0).min().unwrap_or(0);
            let most = of_paths(95).max().unwrap_or(0);
            (least, rounds.find(|step| *step >= (most.saturating_sub(least) / 3).max(most / 10)))
        }
    };
    let step = step.unwrap_or(1);
    let [first, second, third] = [1, 2, 3].map(|class| (lowest / step + class) * step);
    let range = |from, to| {
        let (from, to) = (round_time(from), round_time(to));
        let unit = to.trim_start_matches(|sign: char| !sign.is_alphabetic());
        let number = from.strip_suffix(unit).filter(|it| !it.ends_with(char::is_alphabetic));
        format!("{}-{to}", number.unwrap_or(&from))
    };
    [
        (first - 1, format!("<{}", round_time(first))),
        (second - 1, range(first, second)),
        (third - 1, range(second, third)),
        (u64::MAX, format!("{}+", round_time(third))),
    ]
}

/// Formats a round number of microseconds exactly.
#[expect(clippy::cast_precision_loss, reason = "a round number has few digits")]
fn round_time(micros: u64) -> String {
    match micros {
        0..1_000 => format!("{micros}µs"),
        1_000..1_000_000 => format!("{}ms", micros as f64 / 1e3),
        _ => format!("{}s", micros as f64 / 1e6),
    }
}
