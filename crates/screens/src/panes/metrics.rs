//! The metrics: counters of messages and events for each replica, and latencies.

mod histograms;
mod rate;

use std::iter;

use ratatui::Frame;
use ratatui::text::{Line, Span};

use crate::command::UiCommand;
use crate::context::{Context, Ticked};
use crate::draw::{COPIED_COLUMNS, clock, draw_lines, framed, legend, plain};
use crate::glyphs;
use crate::list::ListState;
use crate::pane::{Handled, Pane, Placement};
use crate::panes::charts::figures;
use crate::panes::metrics::rate::Rate;
use crate::text;
use crate::text::{cell, number};
use crate::theme::Theme;
use epaxos_core::observe::count::counted;
use epaxos_core::observe::counters::Counters;
use epaxos_protocol::event::{Reason, Rule};
use epaxos_protocol::message::MessageKind;

/// The pane.
#[derive(Clone, Debug, Default)]
pub struct MetricsPane {
    /// The scroll position.
    scroll: ListState,
    /// The execution rate over time.
    rate: Rate,
    /// How often the displayed cluster had been replaced when the rate began.
    switches: u64,
}

impl Pane for MetricsPane {
    fn titles(&self) -> &'static [&'static str] {
        &["Metrics"]
    }

    fn sync(&mut self, place: Placement, cx: &mut Context) {
        if std::mem::replace(&mut self.switches, cx.timeline.switches) != self.switches {
            self.rate = Rate::default();
        }
        let area = place.rows(0);
        if !area.is_empty() {
            let lines = lines(&self.rate, cx, usize::from(area.width)).len();
            self.scroll.clamp_offset(lines, usize::from(area.height));
        }
    }

    fn handle(&mut self, command: UiCommand, place: Placement, _cx: &mut Context) -> Handled {
        let UiCommand::Go(to) = command else { return Handled::Ignored };
        self.scroll.scroll(to.by(place.height(0)));
        Handled::Done
    }

    fn can_handle(&self, command: UiCommand, _cx: &Context) -> Option<bool> {
        matches!(command, UiCommand::Go(_)).then_some(true)
    }

    /// Records the execution rate, whether the pane is visible or not.
    fn changes_with(&mut self, ticked: Ticked, cx: &Context) -> bool {
        let executed = cx.view.replicas.iter().map(|replica| replica.counters.executed).max();
        let second_over = self.rate.tick(ticked.now, executed.unwrap_or(0));
        second_over && self.rate.seconds().rev().take(2).any(|rate| rate > 0)
    }

    fn text_to_copy(&self, cx: &Context) -> Option<String> {
        Some(plain(&lines(&self.rate, cx, COPIED_COLUMNS)))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &Context) {
        let area = place.rows(0);
        let height = usize::from(area.height);
        let lines = lines(&self.rate, cx, usize::from(area.width));
        let offset = self.scroll.offset.min(lines.len().saturating_sub(height));
        let remark = match lines.len().saturating_sub(offset + height) {
            0 => String::new(),
            below => format!("{below} more below"),
        };
        let rows = framed(frame, place, cx.theme(), "Metrics", &remark);
        legend::render(frame, place.area, clock::legend(cx));
        draw_lines(frame, rows, lines.into_iter().skip(offset).take(height).collect());
    }
}

/// Returns all tables: side by side if two of them fit, otherwise one below the other.
fn lines(rate: &Rate, cx: &Context, columns: usize) -> Vec<Line<'static>> {
    let total = cx.view.total();
    let half = columns.saturating_sub(GAP) / 2;
    let two = half >= NAMES + NUMBER + REPLICA * cx.view.replicas.len();
    let width = if two { half } else { columns };
    let mut lines =
        vec![execution_rate(rate, cx, columns), share(cx, &total), retained(cx), Line::default()];
    lines.extend(histograms::lines(cx, &total));
    lines.push(Line::default());
    let mut left = message_rows(cx, &total, width);
    let right = event_rows(cx, &total, width);
    if !two {
        lines.extend(left.into_iter().chain(right));
        return lines;
    }
    let rows = left.len().max(right.len());
    left.resize(rows, Line::default());
    let mut right = right.into_iter();
    for mut line in left {
        let other = right.next().unwrap_or_default();
        line.push_span(Span::raw(" ".repeat((half + GAP).saturating_sub(line.width()))));
        line.extend(other.spans);
        lines.push(line);
    }
    lines
}

/// Returns the figures for a monitor without a screen. It leaves out the counters that are zero.
pub(crate) fn as_text(cx: &Context) -> Vec<String> {
    let total = cx.view.total();
    let messages = total.sends_total().max(total.receives_total());
    let largest = total.plain().into_iter().map(|(_, sum)| sum).fold(messages, u64::max);
    let digits = largest.to_string().len();
    let width = (digits + 2).max(REPLICA - 1);
    let line = |name: &str, cells: Vec<String>| {
        let cells: Vec<_> = cells.iter().map(|cell| format!("{cell:>width$}")).collect();
        format!("{name:NAMES$}{}", cells.concat())
    };
    let heading = |name| {
        let replicas = cx.view.ids().map(|id| id.to_string());
        line(name, iter::once("sum".to_owned()).chain(replicas).collect())
    };
    let row = |name: &str, value: &dyn Fn(&Counters) -> u64| {
        let all =
            iter::once(&total).chain(cx.view.replicas.iter().map(|replica| &replica.counters));
        line(&format!("  {name}"), all.map(|counters| value(counters).to_string()).collect())
    };
    let mut lines = figures::as_text(cx);
    let led = cx.view.ids().map(|id| cx.view.series.led_by(id));
    let led = iter::once(led.clone().sum()).chain(led);
    let led = led.map(|count| count.map_or("?".to_owned(), |count| count.to_string()));
    lines.extend([String::new(), heading("commands"), line("  led", led.collect())]);
    let directions: [(&str, CountsByKind); 2] = [
        ("messages sent", |counters| &counters.sends),
        ("messages received", |counters| &counters.receives),
    ];
    for (title, counts) in directions {
        lines.push(heading(title));
        let kinds = MessageKind::ALL.iter().filter(|kind| counts(&total)[kind.index()] > 0);
        lines
            .extend(kinds.map(|kind| row(kind.name(), &|counters| counts(counters)[kind.index()])));
        lines.push(row("total", &|counters| counts(counters).iter().sum()));
    }
    lines.push(heading("other counters"));
    for (index, (name, sum)) in total.plain().into_iter().enumerate() {
        let is_known = !cx.view.config.external || Counters::is_inferable(name);
        if is_known && (sum > 0 || name == "proposals") {
            lines.push(row(name, &|counters| counters.plain()[index].1));
        }
    }
    let mut summary = vec![Line::default(), share(cx, &total)];
    summary.extend(histograms::lines(cx, &total));
    lines.extend(plain(&summary).lines().map(str::to_owned));
    lines
}

type CountsByKind = fn(&Counters) -> &[u64];

/// Returns how much of the run the monitor retains, and the memory that this takes.
fn retained(cx: &Context) -> Line<'static> {
    let theme = cx.theme();
    let log = &cx.view.log;
    let megabytes = |bytes: usize| format!("{}.{}", bytes / 1_000_000, bytes / 100_000 % 10);
    let amounts = format!(
        "{} of {}, {} of {}; {} of {} MB",
        log.iter().len(),
        counted(log.len(), "step"),
        cx.view.trace.len(),
        counted(cx.view.trace_len, "line"),
        megabytes(log.bytes()),
        megabytes(log.bytes_max()),
    );
    let name = cell("retained", NAMES - 2, theme.heading());
    Line::from(vec![name, Span::styled(amounts, theme.text())])
}

/// The width of the names.
const NAMES: usize = 20;

/// The preferred width of a number.
const NUMBER: usize = 8;

/// The minimum width of a replica's number.
const REPLICA: usize = 6;

/// The counters that are single numbers, by what they count.
const UNITS: [(&str, &[&str]); 8] = [
    ("commands", &["proposals", "repeated", "aggregated"]),
    ("instances led", &["fasts", "slows"]),
    ("instances in log", &["exec_candidates", "blips", "executed", "noops", "truncated"]),
    ("dependencies", &["graph_edges"]),
    ("snapshots", &["snapshots_installed"]),
    ("attempts", &["recoveries"]),
    ("steps", &["timers", "unseen"]),
    ("messages", &["dropped", "duplicated", "lost"]),
];

/// The gap between two tables.
const GAP: usize = 2;

/// Returns the table of messages sent and received, by kind.
fn message_rows(cx: &Context, total: &Counters, width: usize) -> Vec<Line<'static>> {
    let mut table = MetricsTable::new(cx, total, width);
    table.heading("messages");
    let is_shown = |kind: &&MessageKind| {
        !kind.is_change() || total.sends[kind.index()] + total.receives[kind.index()] > 0
    };
    let kinds = || MessageKind::ALL.iter().filter(is_shown).map(|kind| (kind.index(), kind.name()));
    for (kind, name) in kinds() {
        table.row(&format!("sent {name}"), |counters| counters.sends[kind]);
    }
    table.row("sent in total", Counters::sends_total);
    for (kind, name) in kinds() {
        table.row(&format!("got {name}"), |counters| counters.receives[kind]);
    }
    table.row("got in total", Counters::receives_total);
    table.lines
}

/// Returns the tables of the other counters. The heading of each says what it counts.
fn event_rows(cx: &Context, total: &Counters, width: usize) -> Vec<Line<'static>> {
    let mut table = MetricsTable::new(cx, total, width);
    table.plain_rows(cx.view.config.external);
    if cx.view.config.external {
        table.lines.push(Line::styled("the other counters are unknown", cx.theme().dim()));
        return table.lines;
    }
    table.heading("ignored messages");
    // These reasons are rare, and appear only after they have occurred.
    let rare = [
        Reason::TooFarAhead,
        Reason::NoRoom,
        Reason::Lagging,
        Reason::Sealed,
        Reason::OtherEpoch,
        Reason::NotAMember,
    ];
    let shown = |reason: &Reason| !rare.contains(reason) || total.ignored[*reason as usize] > 0;
    for reason in Reason::ALL.into_iter().filter(shown) {
        table.row(&format!("  {reason}"), |counters| counters.ignored[reason as usize]);
    }
    if total.recoveries > 0 {
        table.heading("recoveries by rule");
    }
    for rule in Rule::ALL.into_iter().filter(|rule| total.rules[*rule as usize] > 0) {
        table.row(&format!("  {}", rule.name()), |counters| counters.rules[rule as usize]);
    }
    table.lines
}

struct MetricsTable<'a> {
    theme: Theme,
    each: Vec<&'a Counters>,
    total: &'a Counters,
    width: usize,
    lines: Vec<Line<'static>>,
}

impl<'a> MetricsTable<'a> {
    fn new(cx: &'a Context, total: &'a Counters, width: usize) -> Self {
        let each: Vec<_> = cx.view.replicas.iter().map(|replica| &replica.counters).collect();
        let width = width.saturating_sub(NAMES + NUMBER) / each.len().max(1);
        Self { theme: cx.theme(), each, total, width: width.min(NUMBER), lines: Vec::new() }
    }

    fn heading(&mut self, name: &str) {
        let style = self.theme.heading();
        let mut heading = vec![cell(name, NAMES, style), number("sum", NUMBER, style)];
        let each = (0..self.each.len()).map(|id| number(&format!("R{id}"), self.width, style));
        heading.extend(each);
        self.lines.push(Line::from(heading));
    }

    fn row(&mut self, name: &str, value: impl Fn(&Counters) -> u64) {
        let each: Vec<u64> = self.each.iter().map(|counters| value(counters)).collect();
        self.push(name, value(self.total), &each);
    }

    /// Adds a row for each counter that is a single number, under the heading of its unit.
    /// `inferred` omits the unknown ones.
    fn plain_rows(&mut self, inferred: bool) {
        let is_known = |name: &str| !inferred || Counters::is_inferable(name);
        let each: Vec<_> = self.each.iter().map(|counters| counters.plain()).collect();
        for (unit, names) in UNITS {
            let names: Vec<_> = names.iter().copied().filter(|name| is_known(name)).collect();
            if !names.is_empty() {
                self.heading(unit);
            }
            let plain = self.total.plain().into_iter().enumerate();
            for (index, (name, all)) in plain.filter(|(_, (name, _))| names.contains(name)) {
                let each: Vec<u64> = each.iter().map(|counters| counters[index].1).collect();
                self.push(name, all, &each);
            }
        }
    }

    fn push(&mut self, name: &str, all: u64, each: &[u64]) {
        let theme = self.theme;
        let style = |value: u64| if value == 0 { theme.dim() } else { theme.text() };
        let shown = |value: u64, width: usize| text::brief(value, width);
        let mut spans = vec![cell(name, NAMES, theme.text())];
        spans.push(number(&shown(all, NUMBER), NUMBER, style(all).patch(theme.strong())));
        let columns =
            each.iter().map(|value| number(&shown(*value, self.width), self.width, style(*value)));
        spans.extend(columns);
        self.lines.push(Line::from(spans));
    }
}

/// Returns the number of executed instances in each of the last seconds, as bars.
fn execution_rate(rate: &Rate, cx: &Context, columns: usize) -> Line<'static> {
    let theme = cx.theme();
    let room = columns.saturating_sub(NAMES + 24);
    let shown: Vec<u64> = rate.seconds().rev().take(room).collect();
    let now = shown.first().copied().unwrap_or(0);
    let most = shown.iter().copied().max().unwrap_or(0).max(1);
    let levels = glyphs::BARS.len() as u64 - 1;
    let bar = |executed: u64| {
        let level = executed.saturating_mul(levels).div_ceil(most);
        glyphs::BARS[usize::try_from(level).unwrap_or(0).min(glyphs::BARS.len() - 1)]
    };
    let now = if cx.view.config.external { "?".to_owned() } else { format!("{now}/s") };
    let bars: String = shown.iter().rev().map(|executed| bar(*executed)).collect();
    Line::from(vec![
        cell("executed", NAMES - 2, theme.text()),
        number(&now, NUMBER, theme.strong()),
        Span::styled("  instances", theme.text()),
        Span::styled(format!("  {bars}"), theme.dim()),
    ])
}

/// Returns the share of instances committed on the fast path.
#[expect(clippy::cast_precision_loss, reason = "a share is shown to a few digits")]
fn share(cx: &Context, total: &Counters) -> Line<'static> {
    let (theme, recovered) = (cx.theme(), cx.view.recovered);
    let share = match total.fasts + total.slows + recovered {
        0 => "-".to_owned(),
        all => format!("{:.1}%", 100.0 * total.fasts as f64 / all as f64),
    };
    let recovered = if recovered > 0 { format!("  {recovered} recovered") } else { String::new() };
    Line::from(vec![
        cell("fast path", NAMES - 2, theme.text()),
        number(&share, NUMBER, theme.strong()),
        Span::styled("  of instances:", theme.text()),
        Span::styled(format!(" {} fast", total.fasts), theme.text()),
        Span::styled(format!("  {} slow", total.slows), theme.text()),
        Span::styled(recovered, theme.text()),
    ])
}
