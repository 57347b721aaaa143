//! The pane 'Messages': the number of messages of each kind that has occurred.

mod summary;

use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::{cell, number};
use crate::model::context::{Context, Ticked};
use crate::panes::counters::summary::{RowForm, SummaryRow};
use crate::widgets::draw::counts;
use crate::widgets::draw::counts::Counts;
use crate::widgets::draw::phases::kind_style;
use crate::widgets::draw::{COPIED_COLUMNS, COPIED_ROWS, draw_lines, framed, plain};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Pane, Placement};
use epaxos_observe::metrics::counters::Counters;
use epaxos_protocol::terms::message::MessageKind;

/// The counters of messages, with a short history.
#[derive(Clone, Debug, Default)]
pub(crate) struct CountersPane {}

impl Pane for CountersPane {
    fn titles(&self) -> &'static [&'static str] {
        &["Messages"]
    }

    /// The history moves with the clock, as long as it has a message.
    fn changes_with(&mut self, _ticked: Ticked, cx: &Context) -> bool {
        let series = &cx.view().series;
        let now = series.present().as_secs();
        cx.derived.charts.has_moved
            && series.steps_until(now.saturating_sub(SECONDS + 1)) < cx.view().log.len()
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        let size = |count| u16::try_from(count).unwrap_or(u16::MAX);
        Some(plain(&lines(cx, Rect::new(0, 0, size(COPIED_COLUMNS), size(COPIED_ROWS)))))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let sent = counts::of(cx.view(), Counters::sends_total)[0];
        let remark = format!("{} sent", counts::text(sent, usize::MAX));
        let rows = framed(frame, place, cx.theme(), "Messages", &remark);
        draw_lines(frame, rows, lines(cx, rows));
    }
}

/// Returns the fullest form that fits into an area. Each form counts every message.
fn lines(cx: &Context, area: Rect) -> Vec<Line<'static>> {
    let width = usize::from(area.width);
    let height = usize::from(area.height);
    let kinds = counts::kinds(cx.view());
    if kinds.is_empty() {
        return vec![Line::styled(" No messages yet.", cx.theme().dim())];
    }
    let most = kinds.iter().filter_map(|kind| counts::sent(cx.view(), &[*kind])[0]).max();
    let digits = counts::text(most, usize::MAX).len();
    let cell = width.saturating_sub(KIND + DIRECTION) / (cx.replicas() + 1);
    if cell >= NUMBER_MIN.max(digits + 1) && height >= FULL_ROWS && height > kinds.len() {
        let has_received = height > 2 * kinds.len();
        return by_replica(cx, &kinds, cell.min(NUMBER.max(digits + 1)), width, has_received);
    }
    // Digits come first. Only then do names get longer, and the history has what is left.
    let fits = |rows: &Vec<SummaryRow>| {
        let names = text::column(rows.iter().map(|row| row.name.trim_end_matches(" more")), 0);
        names + text::column(rows.iter().map(|row| &row.count), 0) <= width
    };
    let rows_in = |form| summary::rows(cx.view(), &kinds, height, form);
    let forms = (DIGITS_MIN..=digits.max(DIGITS_MIN)).rev();
    let forms = forms.flat_map(|digits| ["+Reply", "+R"].map(|reply| RowForm { digits, reply }));
    let rows = forms.map(rows_in).find(fits);
    let rows = rows.unwrap_or_else(|| rows_in(RowForm { digits: DIGITS_MIN, reply: "+R" }));
    let counts = text::column(rows.iter().map(|row| &row.count), NUMBER_MIN);
    let names = text::column(rows.iter().map(|row| &row.name), KIND);
    let names = names.min(width.saturating_sub(counts));
    let lines = rows.into_iter().map(|SummaryRow { kind, name, count }| {
        // Long counts leave less room, and the number of further kinds must stay whole.
        let name = if name.len() < names { &name } else { name.trim_end_matches(" more") };
        let name = text::whole(&format!(" {name}"), names, kind_style(cx.theme(), kind));
        let history = history(cx, kind, width.saturating_sub(names + counts));
        Line::from(vec![name, number(&count, counts, cx.theme().text()), history])
    });
    lines.collect()
}

/// Returns the messages that each replica has sent, and maybe received, in cells of this width.
fn by_replica(
    cx: &Context,
    kinds: &[MessageKind],
    columns: usize,
    width: usize,
    has_received: bool,
) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let mut heading = Line::from(" ".repeat(KIND + DIRECTION));
    heading.extend(counts::headings(cx, columns));
    let room = width.saturating_sub(heading.width());
    let row = |name: Span<'static>, direction, all: Counts| {
        let mut line = Line::from(vec![name, text::whole(direction, DIRECTION, theme.dim())]);
        line.extend(counts::cells(all, columns, theme));
        line
    };
    let mut lines = vec![heading];
    for kind in kinds {
        let sends = counts::sent(cx.view(), &[*kind]);
        let mut sent =
            row(cell(&format!(" {kind}"), KIND, kind_style(theme, *kind)), "sent", sends);
        sent.push_span(history(cx, *kind, room));
        lines.push(sent);
        if has_received {
            lines.push(row(
                cell("", KIND, theme.text()),
                "received",
                counts::received(cx.view(), &[*kind]),
            ));
        }
    }
    lines
}

/// Returns a bar for each of the last seconds that fit into `columns`. All kinds have one scale.
fn history(cx: &Context, kind: MessageKind, columns: usize) -> Span<'static> {
    let series = &cx.view().series;
    let now = series.present().as_secs();
    let ages = (0..SECONDS.min(columns.saturating_sub(1) as u64)).rev();
    let tallies = ages.map(|age| {
        series.tally(now.checked_sub(age).filter(|second| !series.is_filling(*second))?)
    });
    let counts =
        tallies.clone().flatten().flat_map(|tally| MessageKind::ALL.map(|kind| tally.sent(kind)));
    let most = counts.fold(1, u64::max);
    // The highest bar leaves a gap to the row above.
    let levels = glyphs::BARS.len() as u64 - 2;
    let bars = tallies.map(|tally| match tally {
        Some(tally) if tally.is_partial && !cx.view().config.external => "?",
        Some(tally) => {
            glyphs::BARS[usize::try_from((tally.sent(kind) * levels).div_ceil(most)).unwrap_or(0)]
        }
        None => " ",
    });
    Span::styled(std::iter::once(" ").chain(bars).collect::<String>(), kind_style(cx.theme(), kind))
}

/// The length of the history.
const SECONDS: u64 = 20;

/// The widths of the columns.
const KIND: usize = 16;
const DIRECTION: usize = 8;
const NUMBER: usize = 6;
const NUMBER_MIN: usize = 5;

/// The characters of a count in the narrowest pane.
const DIGITS_MIN: usize = 3;

/// The height from which the pane shows each replica: a heading, and two rows for each kind of the
/// slow path.
const FULL_ROWS: usize = 11;
