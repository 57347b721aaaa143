//! The bars below the charts: the distribution of the answers, and where the slowest tenth has waited. Each bar leads
//! to its requests, and the main cause to the experiment that proves it.

use std::time::Duration;

use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::area::{split, take_bottom};
use crate::cells::{glyphs, text};
use crate::command::offer::Offer;
use crate::model::context::Context;
use crate::panes::charts::caption::caption;
use crate::panes::charts::distribution::{Band, bands};
use crate::widgets::draw::{draw_lines, offers};
use crate::widgets::frame::Frame;
use epaxos_analysis::explain::repair_name;
use epaxos_observe::text::count::counted;
use epaxos_observe::text::time::{short_duration, time_word};
use epaxos_observe::view::View;
use epaxos_observe::view::tail::{Share, Tail};
use epaxos_observe::view::wait::Root;
use epaxos_protocol::terms::instance::Phase;

/// The bars. An index counts the causes first, and then the bands.
#[derive(Clone, Debug, Default)]
pub(super) struct TailBars {
    tail: Tail,
    /// The number of causes that have room.
    causes: usize,
    bands: Vec<Band>,
}

impl TailBars {
    pub(super) fn of(view: &View, rows: usize) -> Self {
        if rows == 0 {
            return Self::default();
        }
        let tail = view.tail();
        // The last row is for the experiment.
        let causes = tail.shares.len().min(rows - 1);
        Self { tail, causes, bands: bands(&view.series, rows) }
    }

    pub(super) fn len(&self) -> usize {
        self.causes + self.bands.len()
    }

    /// Returns the filter for the requests of a bar.
    pub(super) fn filter(&self, index: usize) -> Option<String> {
        let Some(band) = index.checked_sub(self.causes) else {
            let least = Duration::from_millis(self.tail.least.as_millis().try_into().ok()?);
            let root = self.tail.shares[index].root.name();
            return Some(format!("answer>={} {root}", time_word(least)));
        };
        self.bands.get(band).map(Band::filter)
    }

    /// Returns the index of the bar at a position.
    pub(super) fn at(&self, at: Position, area: Rect) -> Option<usize> {
        let row = usize::from(at.y.checked_sub(area.y)?);
        let (bands, causes) = halves(area);
        if causes.contains(at) {
            return (row < self.causes).then_some(row);
        }
        (bands.contains(at) && row < self.bands.len()).then_some(self.causes + row)
    }

    pub(super) fn render(
        &self,
        frame: &mut Frame,
        [heading, area]: [Rect; 2],
        selected: Option<usize>,
        cx: &Context,
    ) {
        let theme = cx.theme();
        let title = |words: String| Line::from(Span::styled(words, theme.strong()));
        let (left, right) = halves(heading);
        let answers = self.bands.iter().map(|band| band.count).sum();
        caption(frame, left, [title(answers_title(answers, cx.view()))]);
        caption(frame, right, [title(self.title()), title("the slowest tenth".to_owned())]);
        let (left, mut right) = halves(area);
        let mark = |index: usize| {
            Span::styled(
                if selected == Some(index) { glyphs::SELECTED } else { " " },
                theme.accent(),
            )
        };
        let marked =
            |(index, line): (usize, Line<'static>)| [mark(index)].into_iter().chain(line).collect();
        let bands = (self.causes..).zip(self.band_lines(left.width, cx));
        draw_lines(frame, left, bands.map(marked).collect());
        if let Some(line) = self.tail.main_share().and_then(|share| experiment(share, cx.view())) {
            let row = take_bottom(&mut right, 1);
            draw_lines(
                frame,
                row,
                vec![Line::styled(format!(" to prove it, type {line}"), theme.dim())],
            );
            offers::mark(frame, row, [Offer::line(&line)], cx);
        }
        let causes = self.cause_lines(right.width, cx).into_iter().enumerate();
        draw_lines(frame, right, causes.map(marked).collect());
    }

    fn title(&self) -> String {
        const TITLE: &str = "where the slowest tenth waited";
        match self.tail.requests {
            0 => TITLE.to_owned(),
            _ => format!("{TITLE}, from {}", short_duration(self.tail.least)),
        }
    }

    fn band_lines(&self, columns: u16, cx: &Context) -> Vec<Line<'static>> {
        let theme = cx.theme();
        let names = text::column(self.bands.iter().map(Band::name), 0);
        let most = self.bands.iter().map(|band| band.count).max().unwrap_or(0);
        let room = usize::from(columns).saturating_sub(names + most.to_string().len() + 3);
        let line = |band: &Band| {
            let is_of_tail = self.tail.requests > 0 && band.least >= self.tail.least;
            let style = if is_of_tail { theme.tail() } else { theme.phase(Phase::Executed) };
            Line::from(vec![
                text::cell(&band.name(), names, theme.text()),
                bar(band.count, most, room, style),
                Span::styled(format!(" {}", band.count), theme.text()),
            ])
        };
        self.bands.iter().map(line).collect()
    }

    fn cause_lines(&self, columns: u16, cx: &Context) -> Vec<Line<'static>> {
        let theme = cx.theme();
        let room = usize::from(columns).saturating_sub(PERCENT_COLUMNS + 2);
        let bar_columns = room.saturating_sub(WORDS_COLUMNS).clamp(BAR_MIN, BAR_MAX);
        let main = self.tail.main_share();
        let line = |share: &Share| {
            let is_main = Some(share) == main;
            let style = if is_main { theme.strong() } else { theme.text() };
            let percent = self.tail.percent(share);
            let mut bar =
                bar(percent, 100, bar_columns, if is_main { theme.tail() } else { theme.faint() });
            bar.content = text::left(&bar.content, bar_columns).into();
            let room = room.saturating_sub(bar_columns);
            let mut forms = wordings(share, cx.view());
            let shortest = forms.pop().unwrap_or_default();
            let words =
                forms.into_iter().find(|form| text::width(form) <= room).unwrap_or(shortest);
            Line::from(vec![
                Span::styled(format!("{percent:>3}% "), style),
                bar,
                Span::styled(format!(" {}", text::cut(&words, room)), style),
            ])
        };
        self.tail.shares.iter().take(self.causes).map(line).collect()
    }
}

/// Returns the columns of the bands, and those of the causes.
fn halves(area: Rect) -> (Rect, Rect) {
    split(area, area.width / 8 * 3)
}

/// Returns a bar that is empty only for zero.
fn bar(value: u64, most: u64, columns: usize, style: Style) -> Span<'static> {
    let length = (value * columns as u64).div_ceil(most.max(1));
    Span::styled("■".repeat(usize::try_from(length).unwrap_or(columns)), style)
}

fn answers_title(answers: u64, view: &View) -> String {
    let series = &view.series;
    let is_part = series.ended_count() > series.latest_requests().len() as u64;
    format!("{}{}", if is_part { "last " } else { "" }, counted(answers, "answer"))
}

/// Describes a share, the fullest form first. Each begins with the name of its root.
fn wordings(share: &Share, view: &View) -> Vec<String> {
    let listed = |words: Vec<String>| Some(words.join(" ")).filter(|words| !words.is_empty());
    let replicas = listed(share.replicas.iter().map(|id| id.to_string()).collect());
    let subject = match share.root {
        Root::Crash => replicas.map(|replicas| format!(" of {replicas}")),
        Root::Partition => replicas.map(|replicas| format!(", {replicas} cut off")),
        Root::SlowLink => listed(share.links.iter().map(ToString::to_string).collect())
            .map(|links| format!(" {links}")),
        Root::Conflict => Some(": further round trips".to_owned()),
        Root::RoundTrip => Some(": every command needs one".to_owned()),
        Root::Hold => Some(": a rule holds messages".to_owned()),
        Root::Change => Some(" changes".to_owned()),
        Root::Unknown => Some(": steps were not seen".to_owned()),
        Root::Loss | Root::Timeout => None,
    };
    let name = share.root.name().to_owned();
    let subject = format!("{name}{}", subject.unwrap_or_default());
    let repairs: Vec<_> =
        share.repairs.iter().map(|own| repair_name(*own, &view.config.options)).collect();
    let with_repairs = (1..=repairs.len())
        .rev()
        .map(|count| format!("{subject}, until {}", repairs[..count].join(" or ")));
    let brief = repairs.first().map(|first| format!("{subject}, {first}"));
    with_repairs.chain(brief).chain([subject.clone(), name]).collect()
}

/// Returns the line that repeats the run without the cause of a share, if a simulator can.
fn experiment(share: &Share, view: &View) -> Option<String> {
    let change = match share.root {
        _ if view.config.external => return None,
        Root::Loss => "loss 0".to_owned(),
        Root::SlowLink | Root::Crash | Root::Partition | Root::Hold | Root::Conflict => {
            format!("no {}", share.root.name())
        }
        Root::Timeout | Root::Change | Root::Unknown | Root::RoundTrip => return None,
    };
    Some(format!("what-if {change}"))
}

/// Returns the bars for a monitor without a screen.
pub(crate) fn as_text(view: &View) -> Vec<String> {
    let bars = TailBars::of(view, PRINTED_ROWS);
    let mut lines = Vec::new();
    if !bars.bands.is_empty() {
        let answers = bars.bands.iter().map(|band| band.count).sum();
        let bands = bars.bands.iter().map(|band| format!("{} {}", band.count, band.name()));
        lines.push(format!(
            "{}: {}",
            answers_title(answers, view),
            bands.collect::<Vec<_>>().join(", ")
        ));
    }
    if let Some(main) = bars.tail.main_share() {
        lines.push(format!("{}:", bars.title()));
        lines.extend(bars.tail.shares.iter().map(|share| {
            format!("  {}% {}", bars.tail.percent(share), wordings(share, view).swap_remove(0))
        }));
        lines.extend(experiment(main, view).map(|line| format!("to prove it, type {line}")));
    }
    lines
}

const PERCENT_COLUMNS: usize = 5;

/// The columns that the words of a cause keep beside its bar.
const WORDS_COLUMNS: usize = 56;
const BAR_MIN: usize = 6;
const BAR_MAX: usize = 24;

const PRINTED_ROWS: usize = 7;
