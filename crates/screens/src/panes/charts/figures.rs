//! The present figures, each with the time over which it counts.

use std::borrow::Cow;
use std::time::Duration;

use ratatui::text::{Line, Span};

use crate::context::Context;
use crate::panes::charts::commands;
use crate::panes::charts::scale::short_time;
use crate::theme::Theme;
use epaxos_core::observe::series::Tally;
use epaxos_protocol::instance::Path;

/// The figures of the last seconds.
pub struct Figures<'a> {
    /// The time over which the rate counts. It does not reach back beyond the first commit.
    span: Duration,
    /// The commands of that time. `None` if the monitor may have missed some.
    recent: Option<u64>,
    /// What the other figures count.
    tally: Cow<'a, Tally>,
    /// The name of the whole run, if they count that because no command is recent.
    whole: Option<&'static str>,
    /// What stands for a missing latency.
    no_latency: &'static str,
}

/// The words around the figures.
struct Wording {
    gap: &'static str,
    rate: &'static str,
    fast: &'static str,
    median: &'static str,
    messages: &'static str,
}

/// The longest first.
const WORDINGS: [Wording; 5] = [
    Wording {
        gap: "   ",
        rate: " commands/s",
        fast: " fast path",
        median: "commit p50 ",
        messages: " messages per command",
    },
    Wording {
        gap: "  ",
        rate: " commands/s",
        fast: " fast",
        median: "p50 ",
        messages: " msgs/command",
    },
    Wording { gap: "  ", rate: " cmds/s", fast: " fast", median: "p50 ", messages: " msgs/cmd" },
    Wording { gap: "  ", rate: "/s", fast: " fast", median: "p50 ", messages: " msgs/cmd" },
    Wording { gap: " ", rate: "/s", fast: " fast", median: "p50 ", messages: " msgs/cmd" },
];

impl<'a> Figures<'a> {
    pub fn of(cx: &'a Context) -> Self {
        let series = &cx.view.series;
        let first = series.present().as_secs().saturating_sub(SECONDS - 1);
        let start = Duration::from_secs(first).max(series.first_commit().unwrap_or_default());
        let recent = series.tally_since(first);
        let is_idle = recent.committed() == 0 && series.total().committed() > 0;
        Self {
            span: series.present().saturating_sub(start).max(Duration::from_secs(1)),
            recent: (!recent.is_partial).then(|| recent.committed()),
            tally: if is_idle { Cow::Borrowed(series.total()) } else { Cow::Owned(recent) },
            whole: is_idle.then(|| whole_run(cx)),
            no_latency: if cx.view.config.external { "?" } else { "-" },
        }
    }

    fn last_seconds(&self) -> String {
        let seconds = if self.span.as_secs() >= SECONDS - 1 {
            SECONDS.into()
        } else {
            self.span.as_micros().div_ceil(1_000_000)
        };
        format!("last {seconds}s")
    }

    /// Returns the fullest wording that fits into one line, or else two lines.
    pub fn lines(&self, columns: u16, theme: Theme) -> Vec<Line<'static>> {
        let mut halves = Vec::new();
        for wording in &WORDINGS {
            let [first, second] = self.worded(wording, theme);
            let line = Line::from([&first[..], &[Span::raw(wording.gap)], &second].concat());
            if line.width() <= usize::from(columns) {
                return vec![line];
            }
            halves = vec![Line::from(first), Line::from(second)];
        }
        halves
    }

    fn worded(&self, wording: &Wording, theme: Theme) -> [Vec<Span<'static>>; 2] {
        let tally = &self.tally;
        let value = |text: String| Span::styled(text, theme.strong());
        let period = |name: &str| Span::styled(format!("{name}: "), theme.dim());
        let latency =
            |percent| tally.latency(percent, None).map_or(self.no_latency.to_owned(), short_time);
        let micros = u64::try_from(self.span.as_micros()).unwrap_or(u64::MAX);
        let rate = self.recent.map_or("?".to_owned(), |count| ratio(count * 1_000_000, micros));
        let messages = if tally.is_partial {
            "?".to_owned()
        } else {
            ratio(tally.messages, tally.committed())
        };
        let gap = || Span::raw(wording.gap);
        let mut first = vec![period(&self.last_seconds()), value(rate), wording.rate.into(), gap()];
        first.extend(self.whole.map(period));
        first.extend([value(fast_share(tally)), wording.fast.into()]);
        let mut second = vec![wording.median.into(), value(latency(50)), gap()];
        second.extend(["p99 ".into(), value(latency(99)), gap()]);
        second.extend([value(messages), wording.messages.into()]);
        [first, second]
    }

    /// Returns the median commit latency of each path, and their period. It is the whole run if only that
    /// can compare the fast path with the slow one.
    pub(super) fn medians(&self, cx: &Context) -> Vec<Span<'static>> {
        let median = |tally: &Tally, path| tally.latency(50, Some(path));
        let has_both =
            |tally| [Path::Fast, Path::Slow].iter().all(|path| median(tally, *path).is_some());
        let total = cx.view.series.total();
        let (tally, period) = if self.whole.is_some() || !has_both(&self.tally) && has_both(total) {
            (total, whole_run(cx).to_owned())
        } else {
            (&*self.tally, self.last_seconds())
        };
        let span = |path| {
            let text = format!("  {} {}", commands::name(path), short_time(median(tally, path)?));
            Some(Span::styled(text, commands::style(path, cx.theme())))
        };
        let mut spans: Vec<_> = Path::ALL.into_iter().filter_map(span).collect();
        if !spans.is_empty() {
            spans.push(Span::styled(format!(" ({period})"), cx.theme().dim()));
        }
        spans
    }
}

/// Returns the figures for a monitor without a screen.
pub fn as_text(cx: &Context) -> Vec<String> {
    let figures = Figures::of(cx);
    let mut lines = figures.lines(u16::MAX, cx.theme());
    let medians = figures.medians(cx);
    if !medians.is_empty() {
        lines.push(std::iter::once("commit p50 by path:".into()).chain(medians).collect());
    }
    lines.extend(savings(cx).into_iter().next());
    lines.iter().map(ToString::to_string).collect()
}

/// Returns the name of all that the monitor has counted.
pub(super) fn whole_run(cx: &Context) -> &'static str {
    match () {
        () if cx.view.config.external => "whole run",
        () if cx.view.series.total().is_partial => "seen steps",
        () if cx.is_elsewhere() => "since attach",
        () => "whole run",
    }
}

/// Returns what thriftiness and batches save, the fullest form first.
pub fn savings(cx: &Context) -> Vec<Line<'static>> {
    let total = cx.view.series.total();
    let size = ratio(total.committed(), total.instances);
    let peers = cx.view.quorums().replicas() - 1;
    // A PreAccept and its reply for each peer that is asked, and a Commit for all.
    let messages = |asked: usize| 2 * asked + peers;
    let fewest = messages(cx.view.quorums().fast() - 1);
    let most = messages(peers);
    let (mode, used, other) = if cx.view.config.options.thrifty {
        ("thrifty", fewest, most)
    } else {
        ("not thrifty", most, fewest)
    };
    let mut forms = Vec::new();
    if !cx.view.config.external {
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
    forms.into_iter().map(Line::from).collect()
}

/// Rounds to a percent, but only all commands make 100, and only none make 0.
fn fast_share(tally: &Tally) -> String {
    let fast = tally.commands[Path::Fast as usize];
    let all = tally.committed();
    match (100 * fast + all / 2).checked_div(all) {
        Some(percent) if fast == 0 || fast == all => format!("{percent}%"),
        Some(percent) => format!("{}%", percent.clamp(1, 99)),
        None if tally.is_partial => "?".to_owned(),
        None => "-".to_owned(),
    }
}

#[expect(clippy::cast_precision_loss, reason = "a ratio is shown to a few digits")]
fn ratio(amount: u64, per: u64) -> String {
    match amount as f64 / per as f64 {
        _ if per == 0 => "-".to_owned(),
        ratio @ (0.0 | 100.0..) => format!("{ratio:.0}"),
        ratio @ ..0.1 => format!("{ratio:.3}"),
        ratio => format!("{ratio:.1}"),
    }
}

/// How many seconds the figures count, including the present one.
const SECONDS: u64 = 10;
