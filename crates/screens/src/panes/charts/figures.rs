//! The present figures, each with the time over which it counts.

use std::borrow::Cow;
use std::ops::Range;
use std::time::Duration;

use ratatui::text::{Line, Span};

use crate::cells::theme::Theme;
use crate::model::context::Context;
use crate::panes::charts::paths;
use crate::panes::charts::scale::{micros, short_time};
use epaxos_analysis::explain::Obstacle;
use epaxos_observe::metrics::series::{LONG_WAIT, Series, Stage, Tally};
use epaxos_observe::text::count::ratio;
use epaxos_protocol::terms::instance::Path;

/// The figures of the last seconds.
pub(crate) struct Figures<'a> {
    cx: &'a Context,
    /// The time over which the rates count.
    span: Duration,
    /// What has happened in that time.
    recent: Tally,
    /// What the latencies and the shares count.
    tally: Cow<'a, Tally>,
    /// The name of their period, if it is not that of the rates.
    period: Option<&'static str>,
    /// What clients wait for, if they have waited long or cannot go on.
    obstacle: Option<Obstacle>,
}

impl<'a> Figures<'a> {
    pub(crate) fn of(cx: &'a Context) -> Self {
        let series = &cx.view().series;
        let now = series.present().as_secs();
        let is_stalled = cx.view().conditions.paused || series.wait_after(now) > Some(LONG_WAIT);
        let obstacle = is_stalled.then(|| Obstacle::of(cx.view())).flatten();
        // A mean over many seconds would hide a stall.
        let (span, recent) = last(series, if obstacle.is_some() { 2 } else { SECONDS });
        let usual = if obstacle.is_some() { last(series, SECONDS).1 } else { recent.clone() };
        let timed = usual.timed(Stage::Answer).min(usual.timed(Stage::Commit(None)));
        let is_few = timed < FEW && usual.committed() < series.total().committed();
        let (tally, period) = if is_few {
            (Cow::Borrowed(series.total()), Some(whole_run(cx)))
        } else {
            (Cow::Owned(usual), obstacle.is_some().then_some("last 10s"))
        };
        Self { cx, span, recent, tally, period, obstacle }
    }

    /// Returns the line that asks why clients wait.
    pub(crate) fn question(&self) -> Option<String> {
        self.obstacle.as_ref().map(|obstacle| format!("why {}", obstacle.question))
    }

    /// Returns the fullest wording that fits into one line, or else two lines.
    pub(crate) fn lines(&self, columns: u16) -> Vec<Line<'static>> {
        let mut lines: Vec<Line> = Vec::new();
        for (gap, has_span, messages) in WORDINGS {
            lines.clear();
            for part in self.parts(gap, has_span, messages) {
                let needed = gap.len() + part.width();
                match lines.last_mut().filter(|line| line.width() + needed <= columns.into()) {
                    Some(line) => line.extend([gap.into()].into_iter().chain(part)),
                    None => lines.push(part),
                }
            }
            if lines.len() == 1 {
                break;
            }
        }
        lines.truncate(2);
        lines
    }

    /// Returns the figures of the clients, in parts between which a line may break.
    fn parts(
        &self,
        gap: &'static str,
        has_span: bool,
        per_command: &'static str,
    ) -> Vec<Line<'static>> {
        let view = self.cx.view();
        let theme = self.cx.theme();
        let style = if self.obstacle.is_some() { theme.bad() } else { theme.strong() };
        let figure =
            |value, name: &'static str| Line::from(vec![Span::styled(value, style), name.into()]);
        let mut rate = figure(self.rate(Stage::Answer), " answers/s");
        if has_span {
            rate.spans.insert(0, period(&self.last_seconds(), theme));
        }
        let waiting = if view.config.external { None } else { view.series.waiting() };
        let waiting = waiting.map_or("?".to_owned(), |count| count.to_string());
        let mut parts = vec![rate, figure(waiting, " waiting")];
        if let Some(obstacle) = &self.obstacle {
            let oldest = view.series.wait_after(view.series.present().as_secs());
            if let Some(oldest) = oldest.filter(|wait| *wait > LONG_WAIT) {
                parts[1]
                    .extend([" up to ".into(), Span::styled(short_time(micros(oldest)), style)]);
            }
            parts[1].push_span(format!(" for {}", obstacle.brief));
            parts.extend(self.question().map(Line::from));
        }
        parts.push(self.others(gap, per_command));
        parts
    }

    /// Returns the latencies, the failures and the messages, which share their period.
    fn others(&self, gap: &'static str, per_command: &'static str) -> Line<'static> {
        let theme = self.cx.theme();
        let tally = &self.tally;
        let missing = if self.cx.view().config.external || tally.is_partial { "?" } else { "-" };
        let latency = |percent| {
            let time = tally.percentile(percent, Stage::Answer).map(short_time);
            Span::styled(time.unwrap_or(missing.into()), theme.strong())
        };
        let mut line = Line::from_iter(self.period.map(|name| period(name, theme)));
        line.extend(["p50 ".into(), latency(50), "  p99 ".into(), latency(99), gap.into()]);
        if tally.failures > 0 {
            let failures = Span::styled(tally.failures.to_string(), theme.bad());
            line.extend([failures, " failed".into(), gap.into()]);
        }
        let messages = ratio(tally.messages, tally.committed());
        let messages = if tally.is_partial { "?".to_owned() } else { messages };
        line.extend([Span::styled(messages, theme.strong()), per_command.into()]);
        line
    }

    fn last_seconds(&self) -> String {
        let is_full = self.span.as_secs() >= SECONDS - 1;
        let seconds =
            if is_full { SECONDS.into() } else { self.span.as_micros().div_ceil(1_000_000) };
        format!("last {seconds}s")
    }

    /// Returns how many commands reach a stage per second.
    pub(super) fn rate(&self, stage: Stage) -> String {
        // Of another implementation, the monitor sees only the answers to its own clients.
        let is_unseen = self.cx.view().config.external
            && stage == Stage::Answer
            && self.recent.reached(stage) == 0
            && self.recent.committed() > 0;
        if self.recent.is_partial || is_unseen {
            return "?".to_owned();
        }
        ratio(self.count(stage) * 1_000_000, micros(self.span))
    }

    /// Returns that rate without its fraction.
    pub(super) fn whole_rate(&self, stage: Stage) -> u64 {
        self.count(stage) * 1_000_000 / micros(self.span)
    }

    fn count(&self, stage: Stage) -> u64 {
        // The time of the charts stands still, and that of the clients does not.
        let is_stopped = self.cx.view().conditions.paused && self.obstacle.is_some();
        if is_stopped { 0 } else { self.recent.reached(stage) }
    }

    /// Returns a percentile of the latency, in microseconds.
    pub(super) fn latency(&self, percent: u64, stage: Stage) -> Option<u64> {
        self.tally.percentile(percent, stage)
    }

    fn fast_share(&self) -> Option<String> {
        self.tally.fast_percent().map(|percent| format!("{percent}%"))
    }

    /// Returns the share of the fast path, and what each path takes, the fullest form first.
    pub(super) fn medians_caption(&self) -> impl Iterator<Item = Line<'static>> {
        let style = paths::style(Path::Fast, self.cx.theme());
        let share =
            self.fast_share().map(|share| Span::styled(format!("{share} fast path"), style));
        let medians = self.medians();
        let with_medians = share.clone().filter(|_share| !medians.is_empty()).map(|share| {
            let heading = Span::styled("   commit p50:", self.cx.theme().dim());
            [share, heading].into_iter().chain(medians).collect()
        });
        with_medians.into_iter().chain(share.map(Line::from))
    }

    /// Returns the median commit latency of each path.
    fn medians(&self) -> Vec<Span<'static>> {
        let span = |path| {
            let median = short_time(self.tally.latency(50, Some(path))?);
            let text = format!("  {} {median}", paths::name(path));
            Some(Span::styled(text, paths::style(path, self.cx.theme())))
        };
        Path::ALL.into_iter().filter_map(span).collect()
    }
}

pub(super) fn stall_label(stall: &Range<Duration>) -> String {
    let length = short_time(micros(stall.end.saturating_sub(stall.start)));
    format!("from {}s: no answer for {length}", stall.start.as_secs())
}

fn period(name: &str, theme: Theme) -> Span<'static> {
    Span::styled(format!("{name}: "), theme.dim())
}

/// Returns the time and the tally of the last seconds, including the present one.
fn last(series: &Series, seconds: u64) -> (Duration, Tally) {
    let first = series.present().as_secs().saturating_sub(seconds - 1);
    (series.span_since(first), series.tally_since(first))
}

/// Returns the figures for a monitor without a screen.
pub(crate) fn as_text(cx: &Context) -> Vec<String> {
    let figures = Figures::of(cx);
    let mut lines = figures.lines(u16::MAX);
    let rate = figures.rate(Stage::Commit(None));
    let mut commits = Line::from(format!("{}: {rate} commits/s", figures.last_seconds()));
    if let Some(share) = figures.fast_share() {
        let period = figures.period.map(|name| format!("{name}: ")).unwrap_or_default();
        commits.push_span(format!("   {period}{share} fast path"));
    }
    let medians = figures.medians();
    commits.extend((!medians.is_empty()).then(|| Span::raw("   commit p50:")));
    commits.extend(medians);
    lines.push(commits);
    lines.extend(cx.view().series.stalls().map(|stall| stall_label(&stall).into()));
    lines.extend(savings(cx).next());
    lines.iter().map(ToString::to_string).collect()
}

/// Returns the name of all that the monitor has counted.
pub(crate) fn whole_run(cx: &Context) -> &'static str {
    match () {
        () if cx.view().config.external => "whole run",
        () if cx.view().series.total().is_partial => "seen steps",
        () if cx.is_elsewhere() => "since attach",
        () => "whole run",
    }
}

/// Returns what thriftiness and batches save, the fullest form first.
pub(crate) fn savings(cx: &Context) -> impl Iterator<Item = Line<'static>> {
    let total = cx.view().series.total();
    let size = ratio(total.committed(), total.instances);
    let peers = cx.view().quorums().replicas() - 1;
    // A PreAccept and its reply for each peer that is asked, and a Commit for all.
    let messages = |asked: usize| 2 * asked + peers;
    let fewest = messages(cx.view().quorums().fast() - 1);
    let most = messages(peers);
    let (mode, used, other) = if cx.view().config.options.thrifty {
        ("thrifty", fewest, most)
    } else {
        ("not thrifty", most, fewest)
    };
    let mut forms = Vec::new();
    if !cx.view().config.external {
        forms.extend([
            format!(
                "{mode}: a fast instance takes {used} messages, not {other}; \
                 batching: {size} commands per instance ({})",
                whole_run(cx)
            ),
            format!("{mode}: at best {used} messages, not {other}; {size} commands/batch"),
            format!("{mode}: best {used} msgs, not {other}; {size} cmds/batch"),
            format!("{mode}: {used} msgs, not {other}; {size} cmds/batch"),
        ]);
    }
    forms.extend([format!("{size} commands per instance"), format!("{size} cmds/batch")]);
    forms.into_iter().map(Line::from)
}

/// The gap between two figures, whether the rate names its period, and the unit of the messages.
const WORDINGS: [(&str, bool, &str); 3] = [
    ("   ", true, " messages per command"),
    ("  ", true, " msgs/command"),
    ("  ", false, " msgs/cmd"),
];

/// How many seconds the figures count, including the present one.
const SECONDS: u64 = 10;

/// If those seconds have fewer latencies, the figures count the whole run.
const FEW: u64 = 5;
