//! The work of each replica: the commands that it has led, and its messages by kind.
//!
//! Each kind is a column, so that the charts keep their height when a fault brings new kinds.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};
use ratatui::widgets::Clear;

use crate::area::{split, take_top};
use crate::context::Context;
use crate::draw::draw_lines;
use crate::draw::phases::kind_style;
use crate::panes::charts::figures::whole_run;
use crate::panes::counters::reply_to;
use crate::text::{self, brief};
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::instance::Phase;
use epaxos_protocol::message::MessageKind;

/// The rows for which the table has room.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Rows {
    Sum,
    Replicas,
    Both,
}

/// A replica, or `None` for all of them.
type Row = Option<ReplicaId>;

#[derive(Clone)]
struct Column {
    heading: String,
    style: Style,
    cells: Vec<Span<'static>>,
}

impl Column {
    /// Returns the width with the space before the column.
    fn width(&self) -> usize {
        1 + self.cells.iter().map(|cell| cell.content.len()).fold(self.heading.len(), usize::max)
    }
}

/// Returns the title of the table, the fullest form first.
pub fn titles(has_own_row: bool, cx: &Context) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let period = Span::styled(format!(", {}", whole_run(cx)), theme.dim());
    let forms = ["messages sent/received by each replica", "msgs sent/received", "sent/received"];
    let title = |words| Line::from(vec![Span::styled(words, theme.strong()), period.clone()]);
    forms.into_iter().skip(usize::from(!has_own_row)).map(title).collect()
}

pub fn render(frame: &mut Frame, mut area: Rect, rows: Rows, cx: &Context) {
    let mut shown: Vec<Row> = Vec::new();
    if rows != Rows::Sum {
        shown.extend(cx.view.ids().map(Some));
    }
    if rows != Rows::Replicas {
        shown.push(None);
    }
    let led = led_column(&shown, cx);
    let room = usize::from(area.width).saturating_sub(NAME + led.width() + 1);
    let columns = message_columns(&shown, room, cx);
    let spare = room.saturating_sub(columns.iter().map(Column::width).sum());
    let gap = (spare.saturating_sub(BAR_MIN) / (columns.len() + BAR_SHARES)).min(GAP_MAX);
    let bar = (spare - gap * columns.len()).min(usize::from(area.width) / 5);

    let blank = |width| Span::raw(" ".repeat(width));
    let aligned =
        |span: &Span, width: usize| Span::styled(format!("{:>width$}", span.content), span.style);
    let own = NAME + led.width() + bar;
    let mut headings = vec![match LED.len() + 1 {
        end if end <= own => (end, Span::raw(LED)),
        _ => (own - bar, Span::raw(&led.heading)),
    }];
    let mut end = own;
    for column in &columns {
        end += column.width() + gap;
        headings.push((end, Span::styled(&column.heading, column.style)));
    }
    render_headings(frame, take_top(&mut area, 1), headings);
    let mut lines = Vec::new();
    for (index, row) in shown.iter().enumerate() {
        let mut line = Line::from(vec![name(*row, cx), aligned(&led.cells[index], led.width())]);
        line.push_span(row.map_or_else(|| blank(bar), |id| led_bar(id, bar, cx)));
        line.extend(
            columns.iter().map(|column| aligned(&column.cells[index], column.width() + gap)),
        );
        lines.push(line);
    }
    draw_lines(frame, area, lines);
}

/// Draws each heading so that it ends at a column. A line of the frame stays in sight between them.
fn render_headings(frame: &mut Frame, row: Rect, headings: Vec<(usize, Span)>) {
    let columns = |count: usize| u16::try_from(count).unwrap_or(u16::MAX);
    for (end, heading) in headings {
        let place = split(split(row, columns(end + 1)).0, columns(end - heading.width() - 1)).1;
        frame.render_widget(Clear, place);
        frame.render_widget(heading, split(place, 1).1);
    }
}

fn name(row: Row, cx: &Context) -> Span<'static> {
    let is_down = row.is_some_and(|id| !cx.view.replica(id).is_available());
    let style = if is_down { cx.theme().bad() } else { cx.theme().strong() };
    text::whole(&row.map_or(" all".to_owned(), |id| format!(" {id}")), NAME, style)
}

fn sum(row: Row, cx: &Context, count: impl Fn(ReplicaId) -> u64) -> u64 {
    row.map_or_else(|| cx.view.ids().map(&count).sum(), &count)
}

/// Whether the monitor has never reached this replica.
fn is_unknown(row: Row, cx: &Context) -> bool {
    let replica = row.map(|id| cx.view.replica(id));
    replica.is_some_and(|replica| replica.steps == 0 && replica.unreachable.is_some())
}

fn led_column(rows: &[Row], cx: &Context) -> Column {
    let cell = |row: &Row| {
        let own = cx.view.ids().filter(|id| row.is_none_or(|shown| shown == *id));
        match own.map(|id| cx.view.series.led_by(id)).sum() {
            Some(count) if !is_unknown(*row, cx) => Span::raw(brief(count, DIGITS + 1)),
            _ => Span::styled("?", cx.theme().dim()),
        }
    };
    Column {
        heading: "led".to_owned(),
        style: cx.theme().text(),
        cells: rows.iter().map(cell).collect(),
    }
}

/// Returns a bar of at most one cell for each command, so that a single one does not fill it.
fn led_bar(id: ReplicaId, width: usize, cx: &Context) -> Span<'static> {
    let led = |id| cx.view.series.led_by(id).unwrap_or(0);
    let cells = if width < BAR_MIN { 0 } else { width as u64 - 1 };
    let most = cx.view.ids().map(led).fold(cells.max(1), u64::max);
    let length = usize::try_from((led(id) * cells).div_ceil(most)).unwrap_or(0);
    let bar = format!(" {}", "■".repeat(length));
    Span::styled(format!("{bar:width$.width$}"), cx.theme().phase(Phase::Committed))
}

/// Returns the kinds that have occurred. With less room, the total goes first, then the long names of
/// replies, and at last the rare kinds share a column.
fn message_columns(rows: &[Row], room: usize, cx: &Context) -> Vec<Column> {
    let theme = cx.theme();
    let has_occurred = |kind: &MessageKind| {
        let mut counters = cx.view.replicas.iter().map(|replica| &replica.counters);
        counters.any(|counters| counters.sends[kind.index()] + counters.receives[kind.index()] > 0)
    };
    let kinds: Vec<_> = MessageKind::ALL.into_iter().filter(has_occurred).collect();
    let width = |columns: &[Column]| columns.iter().map(Column::width).sum::<usize>();
    let is_tight = |columns: &[Column]| width(columns) + columns.len() + 2 * BAR_MIN > room;
    let column = |heading: &str, style, kinds: &[MessageKind]| Column {
        heading: heading.to_owned(),
        style,
        cells: message_cells(kinds, rows, cx),
    };
    let of_kind = |kind: &MessageKind| column(kind.name(), kind_style(theme, *kind), &[*kind]);
    let mut columns: Vec<_> = kinds.iter().map(of_kind).collect();
    columns.push(column("total", theme.text(), &kinds));
    if is_tight(&columns) {
        columns.pop();
    }
    if is_tight(&columns) {
        for (pair, column) in kinds.windows(2).zip(columns.iter_mut().skip(1)) {
            if reply_to(pair[0]) == Some(pair[1]) {
                "Reply".clone_into(&mut column.heading);
            }
        }
    }
    for kept in (0..kinds.len().saturating_sub(1)).rev() {
        if width(&columns) <= room {
            break;
        }
        columns.truncate(kept);
        columns.push(column(&format!("{} more", kinds.len() - kept), theme.text(), &kinds[kept..]));
    }
    columns
}

/// Returns `sent/received` for each row, with the slashes one below the other.
fn message_cells(kinds: &[MessageKind], rows: &[Row], cx: &Context) -> Vec<Span<'static>> {
    let of_kinds = |counts: &[u64]| kinds.iter().map(|kind| counts[kind.index()]).sum();
    let counts = |row: &Row| {
        if is_unknown(*row, cx) {
            return ["?", "?"].map(str::to_owned);
        }
        let sent = sum(*row, cx, |id| of_kinds(&cx.view.replica(id).counters.sends));
        let received = sum(*row, cx, |id| of_kinds(&cx.view.replica(id).counters.receives));
        [sent, received].map(|count| brief(count, DIGITS + 1))
    };
    let counts: Vec<_> = rows.iter().map(counts).collect();
    let width = counts.iter().map(|[_, received]| received.len()).max().unwrap_or(0);
    let cell = |[sent, received]: [String; 2]| {
        let is_zero = sent == "0" && received == "0";
        let style = if is_zero { cx.theme().dim() } else { cx.theme().text() };
        Span::styled(format!("{sent}/{received:width$}"), style)
    };
    counts.into_iter().map(cell).collect()
}

const LED: &str = "commands led";

/// The width of a replica's name.
const NAME: usize = 4;

/// The most digits of a count. A larger one is in thousands or millions.
const DIGITS: usize = 4;

/// Of the spare columns, the bars get as many as this number of gaps.
const BAR_SHARES: usize = 3;
const BAR_MIN: usize = 4;
const GAP_MAX: usize = 8;
