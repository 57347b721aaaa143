//! The full table of the metrics, for the screen and as text: latencies, and the counters of each replica.

mod histograms;

use std::iter;

use ratatui::text::{Line, Span};

use crate::cells::text::cell;
use crate::command::pane_key::PaneKey;
use crate::model::context::Context;
use crate::panes::charts::{figures, tail};
use crate::widgets::draw::counts;
use crate::widgets::draw::counts::Counts;
use crate::widgets::draw::{COPIED_COLUMNS, clock, draw_lines, framed, plain};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::list::ListState;
use crate::widgets::pane::{Handled, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_core::script::topology;
use epaxos_observe::metrics::counters::Counters;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_protocol::event::{Reason, Rule};
use epaxos_protocol::terms::message::MessageKind;

/// The pane.
#[derive(Clone, Debug, Default)]
pub(crate) struct MetricsPane {
    /// The scroll position.
    scroll: ListState,
}

impl Pane for MetricsPane {
    fn titles(&self) -> &'static [&'static str] {
        &["Metrics"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        let area = place.rows(0);
        if !area.is_empty() {
            let lines = lines(cx, usize::from(area.width)).len();
            self.scroll.clamp_offset(lines, usize::from(area.height));
        }
    }

    fn handle(&mut self, command: PaneKey, place: Placement, _cx: &mut PaneContext) -> Handled {
        let PaneKey::Go(to) = command else { return Handled::Ignored };
        self.scroll.scroll(to.by(place.height(0)));
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, _cx: &Context) -> Option<bool> {
        matches!(command, PaneKey::Go(_)).then_some(true)
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        Some(plain(&lines(cx, COPIED_COLUMNS)))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let area = place.rows(0);
        let height = usize::from(area.height);
        let lines = lines(cx, usize::from(area.width));
        let offset = self.scroll.offset.min(lines.len().saturating_sub(height));
        let remark = match lines.len().saturating_sub(offset + height) {
            0 => figures::whole_run(cx).to_owned(),
            below => format!("{}; {below} more below", figures::whole_run(cx)),
        };
        let rows = framed(frame, place, cx.theme(), "Metrics", &remark);
        draw_lines(frame, rows, lines.into_iter().skip(offset).take(height).collect());
    }
}

/// Returns all tables. Those of the messages stand beside the others if both fit.
fn lines(cx: &Context, columns: usize) -> Vec<Line<'static>> {
    let numbers = cx.view().replicas.len() + 1;
    let half = columns.saturating_sub(GAP) / 2;
    let has_two = half >= NAMES + NUMBER_MIN * numbers;
    let width = if has_two { half } else { columns }.saturating_sub(NAMES) / numbers;
    let mut lines = histograms::lines(cx);
    lines.extend(clock::remark(cx).map(Line::raw));
    lines.extend(figures::savings(cx).find(|form| form.width() <= columns));
    lines.extend([retained(cx), Line::default()]);
    let [mut left, mut right] =
        groups(cx.view(), label).map(|groups| table(groups, width.min(NUMBER), cx));
    if has_two {
        left.resize(left.len().max(right.len()), Line::default());
        for (line, other) in left.iter_mut().zip(right.drain(..)) {
            line.push_span(" ".repeat((half + GAP).saturating_sub(line.width())));
            line.extend(other);
        }
    }
    lines.extend(left.into_iter().chain(right));
    lines
}

/// Returns the figures for a monitor without a screen.
pub(crate) fn as_text(cx: &Context) -> Vec<String> {
    let mut lines = figures::as_text(cx);
    lines.extend(clock::remark(cx));
    lines.extend(tail::as_text(cx.view()));
    let groups: Vec<_> = groups(cx.view(), |name| name).into_iter().flatten().collect();
    let rows = groups.iter().flat_map(|(_, rows)| rows);
    let digits = rows.filter_map(|(_, counts)| counts[0]).fold(0, u64::max).to_string().len();
    let mut tables = vec![Line::default()];
    tables.extend(table(groups, (digits + 2).max(NUMBER_MIN - 1), cx));
    tables.extend([Line::default()].into_iter().chain(histograms::lines(cx)));
    lines.extend(plain(&tables).lines().map(str::to_owned));
    if cx.view().conditions.topology.is_some() {
        lines.extend([String::new()].into_iter().chain(topology::table(cx.view(), true)));
    }
    lines
}

/// Returns how much of the run the monitor retains, and the memory that this takes.
fn retained(cx: &Context) -> Line<'static> {
    let theme = cx.theme();
    let log = &cx.view().log;
    let megabytes = |bytes: usize| format!("{}.{}", bytes / 1_000_000, bytes / 100_000 % 10);
    let amounts = format!(
        "{} of {}, {} of {}; {} of {} MB",
        log.iter().len(),
        counted(log.len(), "step"),
        cx.view().trace.len(),
        counted(cx.view().trace_len, "line"),
        megabytes(log.bytes()),
        megabytes(log.bytes_max()),
    );
    let name = cell("retained", NAMES - 4, theme.heading());
    Line::from(vec![name, Span::styled(amounts, theme.text())])
}

type Row = (String, Counts);

/// Rows under a heading that says what they count.
type Group = (&'static str, Vec<Row>);

/// Returns the words for a counter on the screen. Programs read its short name.
fn label(name: &'static str) -> &'static str {
    match name {
        "proposals" => "proposed",
        "aggregated" => "added to a batch",
        "fasts" => "fast path",
        "slows" => "slow path",
        "exec_candidates" => "searched to execute",
        "blips" => "waited for unseen",
        "noops" => "no-ops",
        "graph_edges" => "followed",
        "snapshots_installed" => "installed",
        "timers" => "timers fired",
        name => name,
    }
}

/// Returns the counters of messages, and the others with their labels.
fn groups(view: &View, label: fn(&'static str) -> &'static str) -> [Vec<Group>; 2] {
    let row =
        |name: &str, count: &dyn Fn(&Counters) -> u64| (name.to_owned(), counts::of(view, count));
    let messages = |count: fn(&View, &[MessageKind]) -> Counts| {
        let kinds = MessageKind::ALL.map(|kind| (kind.name().to_owned(), count(view, &[kind])));
        kinds.into_iter().chain([("total".to_owned(), count(view, &MessageKind::ALL))]).collect()
    };
    let work = vec![
        ("commands", vec![("led".to_owned(), counts::led(view))]),
        ("messages sent", messages(counts::sent)),
        ("messages received", messages(counts::received)),
    ];

    let names = view.replicas[0].counters.plain().map(|(name, _)| name);
    let is_known = |name| !view.config.external || Counters::is_inferable(name);
    let of_unit = |(unit, own): (&'static str, &[&str])| {
        let known =
            names.iter().enumerate().filter(|(_, name)| own.contains(name) && is_known(name));
        (
            unit,
            known
                .map(|(index, name)| row(label(name), &|counters| counters.plain()[index].1))
                .collect(),
        )
    };
    let mut others = Vec::from(UNITS.map(of_unit));
    if !view.config.external {
        let ignored =
            Reason::ALL.map(|reason| row(&reason.to_string(), &|own| own.ignored[reason as usize]));
        let rules = Rule::ALL.map(|rule| row(rule.name(), &|own| own.rules[rule as usize]));
        others.extend([("ignored messages", ignored.into()), ("recoveries by rule", rules.into())]);
    }
    [work, others]
}

/// Formats the groups with numbers of this width. It leaves out the rows of zeros.
fn table(groups: Vec<Group>, width: usize, cx: &Context) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let of_group = |(name, mut rows): Group| {
        rows.retain(|(_, counts)| counts[0] != Some(0));
        let heading =
            iter::once(cell(name, NAMES, theme.heading())).chain(counts::headings(cx, width));
        let line = move |(name, counts): Row| {
            let name = cell(&format!("  {name}"), NAMES, theme.text());
            iter::once(name).chain(counts::cells(counts, width, theme)).collect()
        };
        (!rows.is_empty()).then(|| heading.collect()).into_iter().chain(rows.into_iter().map(line))
    };
    groups.into_iter().flat_map(of_group).collect()
}

/// The width of the names.
const NAMES: usize = 22;

/// The preferred and the least width of a number.
const NUMBER: usize = 8;
const NUMBER_MIN: usize = 6;

/// The counters that are single numbers, by what they count.
const UNITS: [(&str, &[&str]); 8] = [
    ("requests", &["proposals", "repeated", "aggregated"]),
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{MonitorSettings, RunKind, Theme, key_bindings};
    use epaxos_observe::events::cluster_event::ClusterConfig;
    use epaxos_observe::metrics::counters::Counters;

    fn with_counters(change: impl FnOnce(&mut Counters)) -> Context {
        let settings = MonitorSettings::new(Theme::Dark, key_bindings());
        let mut cx = Context::new(RunKind::default(), ClusterConfig::new(5), settings);
        change(&mut cx.timeline.shown_mut().view.replicas[0].counters);
        cx
    }

    #[test]
    fn each_counter_has_a_unit() {
        let cx = with_counters(|own| {
            [own.proposals, own.aggregated, own.fasts, own.exec_candidates, own.executed] = [1; 5];
            [own.repeated, own.slows, own.graph_edges, own.blips, own.noops, own.truncated] =
                [1; 6];
            [own.snapshots_installed, own.recoveries, own.timers] = [1; 3];
            [own.dropped, own.duplicated, own.lost, own.skipped] = [1; 4];
        });
        let lines = as_text(&cx);
        for (name, _) in cx.view().total().plain() {
            let has_row = lines.iter().any(|line| line.split_whitespace().next() == Some(name));
            assert!(has_row, "{name} has no unit: {lines:#?}");
        }
    }

    #[test]
    fn the_columns_have_room_for_the_largest_counter() {
        let lines = as_text(&with_counters(|own| own.proposals = 100_000));
        assert!(lines.iter().any(|line| line.contains(" 100000  100000 ")), "{lines:#?}");
    }
}
