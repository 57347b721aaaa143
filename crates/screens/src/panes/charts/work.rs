//! The work of each replica: the commands that it has led, and its messages by kind.
//!
//! Each kind is a column, so that the charts keep their height when a fault brings new kinds.

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::text;
use crate::model::context::Context;
use crate::panes::charts::figures::whole_run;
use crate::widgets::draw::phases::kind_style;
use crate::widgets::draw::{counts, draw_lines};
use crate::widgets::frame::Frame;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::MessageKind;

/// The messages of one kind, or of several.
struct Column {
    heading: Span<'static>,
    /// In the order of [`counts::Counts`].
    cells: Vec<Span<'static>>,
    /// With the space before the column.
    width: usize,
}

impl Column {
    fn new(heading: Span<'static>, kinds: &[MessageKind], digits: usize, cx: &Context) -> Self {
        let cells = message_cells(kinds, digits, cx);
        let width = text::column(cells.iter().chain([&heading]).map(|cell| &cell.content), 0);
        Self { heading, cells, width }
    }
}

/// Draws the table, and returns the headings of the messages.
pub(crate) fn render(frame: &mut Frame, area: Rect, cx: &Context) -> Line<'static> {
    let theme = cx.theme();
    let led = counts::led(cx.view());
    let led_texts: Vec<_> = led.iter().map(|count| counts::text(*count, DIGITS_MAX + 1)).collect();
    let led_width = text::column(&led_texts, 0);
    let mut names = vec![Span::styled(" all", theme.strong())];
    names.extend(cx.view().ids().map(|id| Span::styled(format!(" {id} "), name_style(id, cx))));

    let room = usize::from(area.width).saturating_sub(NAME + led_width + 1);
    let columns = message_columns(room, cx);
    let spare = room.saturating_sub(width(&columns));
    let gap = (spare.saturating_sub(BAR_MIN) / (columns.len() + BAR_SHARES)).min(GAP_MAX);
    let bar = spare - gap * columns.len();
    let cell =
        |column: &Column, span: &Span| text::number(&span.content, column.width + gap, span.style);

    // A bar has at most one cell for each command, so that a single one does not fill it.
    let cells = bar.saturating_sub(1).min(BAR_MAX) as u64;
    let most = led[1..].iter().flatten().fold(cells.max(1), |most, count| most.max(*count));
    let line = |row: usize| {
        let own = if row > 0 && bar >= BAR_MIN { led[row].unwrap_or(0) } else { 0 };
        let length = usize::try_from((own * cells).div_ceil(most)).unwrap_or(0);
        let mut line = Line::from(vec![
            names[row].clone(),
            text::number(&led_texts[row], led_width, theme.text()),
            text::whole(&format!(" {}", "■".repeat(length)), bar, theme.phase(Phase::Committed)),
        ]);
        line.extend(columns.iter().map(|column| cell(column, &column.cells[row])));
        line
    };
    draw_lines(frame, area, (1..names.len()).chain([0]).map(line).collect());
    columns.iter().map(|column| cell(column, &column.heading)).collect()
}

/// Returns the commands that each replica has led as one line, the fullest form first.
pub(crate) fn led_captions(cx: &Context) -> [Line<'static>; 3] {
    let theme = cx.theme();
    let led = counts::led(cx.view());
    let of_replica = |(id, count): (ReplicaId, &Option<u64>)| {
        [
            Span::styled(format!(" {id} "), name_style(id, cx)),
            counts::text(*count, DIGITS + 1).into(),
        ]
    };
    let spans: Vec<_> = cx.view().ids().zip(&led[1..]).flat_map(of_replica).collect();
    [
        format!("commands led, {}:", whole_run(cx)),
        format!("led, {}:", whole_run(cx)),
        "led:".to_owned(),
    ]
    .map(|title| [Span::styled(title, theme.dim())].into_iter().chain(spans.clone()).collect())
}

fn name_style(id: ReplicaId, cx: &Context) -> Style {
    if cx.view().replica(id).is_available() { cx.theme().strong() } else { cx.theme().bad() }
}

fn width(columns: &[Column]) -> usize {
    columns.iter().map(|column| column.width).sum()
}

/// Returns the kinds that have occurred. With less room, the total goes first, and then the rare kinds share
/// a column.
fn message_columns(room: usize, cx: &Context) -> Vec<Column> {
    let kinds = counts::kinds(cx.view());
    let of_kinds = |digits: usize| {
        let heading = |kind: MessageKind| Span::styled(kind.name(), kind_style(cx.theme(), kind));
        kinds
            .iter()
            .map(|kind| Column::new(heading(*kind), &[*kind], digits, cx))
            .collect::<Vec<_>>()
    };
    // All digits matter more than the bars and the total, but less than a column for each kind.
    let digits = if width(&of_kinds(DIGITS_MAX)) <= room { DIGITS_MAX } else { DIGITS };
    let mut columns = of_kinds(digits);
    columns.push(Column::new("total".into(), &kinds, digits, cx));
    if width(&columns) + columns.len() + 2 * BAR_MIN > room {
        columns.pop();
    }
    for kept in (0..kinds.len().saturating_sub(1)).rev() {
        if width(&columns) <= room {
            break;
        }
        columns.truncate(kept);
        let heading = format!("{} more", kinds.len() - kept);
        columns.push(Column::new(heading.into(), &kinds[kept..], digits, cx));
    }
    columns
}

/// Returns `sent/received` for each row, with the slashes one below the other.
fn message_cells(kinds: &[MessageKind], digits: usize, cx: &Context) -> Vec<Span<'static>> {
    let shown = |count: &Option<u64>| counts::text(*count, digits + 1);
    let sent = counts::sent(cx.view(), kinds);
    let received = counts::received(cx.view(), kinds);
    let width = text::column(received.iter().map(shown), 1) - 1;
    let cell = |(sent, received): (&Option<u64>, _)| {
        let is_zero = sent.max(received) == &Some(0);
        let style = if is_zero { cx.theme().dim() } else { cx.theme().text() };
        Span::styled(format!("{}/{:width$}", shown(sent), shown(received)), style)
    };
    sent.iter().zip(&received).map(cell).collect()
}

/// The width of a replica's name.
const NAME: usize = 4;

/// The most digits of a count, without and with room. A larger one is in thousands or millions.
const DIGITS: usize = 4;
const DIGITS_MAX: usize = 7;

/// Of the spare columns, the bars get as many as this number of gaps.
const BAR_SHARES: usize = 3;
const BAR_MIN: usize = 4;
const BAR_MAX: usize = 24;
const GAP_MAX: usize = 8;
