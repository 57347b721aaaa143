//! The matrix of the links: a row for each sender, a column for each receiver.

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::{cell, left, whole};
use crate::cells::theme::Theme;
use crate::model::context::Context;
use crate::widgets::draw::clock;
use crate::widgets::draw::members;
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::id::ReplicaId;

/// The width of a row's name with its mark.
const LABEL: usize = 5;

/// The minimum width of the column with the timers.
const TIMER: usize = 19;

/// The minimum number of lines below the matrix.
const BELOW: usize = 2;

/// The matrix, with its dimensions for one size of the pane.
pub(crate) struct LinkMatrix {
    /// The selected cell: a link, or a replica if both ends are equal.
    selected: LinkId,
    /// The number of replicas.
    replicas: usize,
    /// The first visible row.
    first: usize,
    /// The number of visible rows.
    height: usize,
    /// The width of a cell with its brackets.
    cell: usize,
    /// The width of the column with the timers.
    timer: usize,
}

impl LinkMatrix {
    /// Fits the matrix into an area. The row of the selected cell is always visible.
    pub(crate) fn of(selected: LinkId, replicas: usize, area: Rect) -> Self {
        let width = usize::from(area.width);
        let cell = (width.saturating_sub(LABEL + TIMER) / replicas.max(1)).clamp(5, 9);
        let height = usize::from(area.height).saturating_sub(1 + BELOW).clamp(1, replicas.max(1));
        let first = (selected.from.index() + 1).saturating_sub(height);
        let timer = width.saturating_sub(LABEL + replicas * cell + 1);
        Self { selected, replicas, first, height, cell, timer }
    }

    fn rows(&self) -> impl Iterator<Item = ReplicaId> + use<> {
        (self.first..self.first + self.height).map(ReplicaId::from_index)
    }

    /// Returns the link, or the replica on the diagonal, at a visible row and a column of the area.
    pub(crate) fn cell_at(&self, row: usize, column: usize) -> Option<LinkId> {
        let from = self.rows().nth(row)?;
        let to = ReplicaId::all(self.replicas).nth(column.checked_sub(LABEL)? / self.cell)?;
        Some(LinkId { from, to })
    }

    /// Returns the heading and the visible rows.
    pub(crate) fn lines(&self, cx: &Context) -> Vec<Line<'static>> {
        let rows = self.rows().map(|id| self.row(cx, id));
        std::iter::once(self.heading(cx.theme())).chain(rows).collect()
    }

    fn heading(&self, theme: Theme) -> Line<'static> {
        let mut spans = vec![cell("", LABEL, theme.heading())];
        for id in ReplicaId::all(self.replicas) {
            let selected = id == self.selected.to;
            let style =
                if selected { theme.accent().patch(theme.strong()) } else { theme.heading() };
            spans.push(cell(&format!(" {id}"), self.cell, style));
        }
        spans.push(whole(" next timer", self.timer + 1, theme.heading()));
        Line::from(spans)
    }

    fn row(&self, cx: &Context, from: ReplicaId) -> Line<'static> {
        let theme = cx.theme();
        let selected = from == self.selected.from;
        let mark = if selected { glyphs::SELECTED } else { " " };
        let name = if selected { theme.accent().patch(theme.strong()) } else { theme.heading() };
        let mut spans =
            vec![cell(mark, 2, theme.accent()), cell(&from.to_string(), LABEL - 2, name)];
        for to in ReplicaId::all(self.replicas) {
            let crossing = LinkId { from, to };
            let (shown, style) = cell_text(cx, crossing, self.cell - 2);
            let shown = left(&shown, self.cell - 2);
            if crossing == self.selected {
                spans.push(Span::styled(format!("[{shown}]"), style.patch(theme.selection())));
            } else {
                spans.extend([Span::raw(" "), Span::styled(shown, style), Span::raw(" ")]);
            }
        }
        let (timer, style) = timer(cx, from, self.timer);
        spans.extend([Span::raw(" "), whole(&timer, self.timer, style)]);
        Line::from(spans)
    }
}

/// Returns the content of a cell in `room` columns.
fn cell_text(cx: &Context, crossing: LinkId, room: usize) -> (String, Style) {
    let theme = cx.theme();
    if crossing.from == crossing.to {
        return match (cx.view().replica(crossing.from).up, room) {
            (true, _) => ("up".to_owned(), theme.good()),
            (false, 4..) => ("DOWN".to_owned(), theme.bad()),
            (false, _) => ("DWN".to_owned(), theme.bad()),
        };
    }
    let conditions = &cx.view().conditions;
    let wrong = [
        ('X', conditions.cuts.contains(&crossing)),
        ('L', conditions.loss.of(crossing) > 0),
        ('D', !conditions.link_delays.of(crossing).is_none()),
        ('U', conditions.duplicates.of(crossing) > 0),
    ];
    let letters: String =
        wrong.iter().filter(|(_, is)| *is).map(|(letter, _)| *letter).take(room).collect();
    let style = match letters.chars().next() {
        None => theme.text(),
        Some('X') => theme.bad(),
        Some(_) => theme.notable(),
    };
    let waiting = cx.derived.held.on(crossing);
    if waiting == 0 {
        return (if letters.is_empty() { "·".to_owned() } else { letters }, style);
    }
    let gap = if letters.is_empty() { "" } else { " " };
    let shown = [format!("{letters}{gap}{waiting}"), format!("{letters}{waiting}")];
    let fitting = shown.into_iter().find(|shown| shown.len() <= room);
    let style = if letters.is_empty() { theme.strong() } else { style };
    (fitting.unwrap_or_else(|| format!("{letters}+")), style)
}

/// Returns the next timer of a replica, or why it has none.
fn timer(cx: &Context, id: ReplicaId, room: usize) -> (String, Style) {
    let theme = cx.theme();
    let replica = cx.view().replica(id);
    match (replica.timer, &replica.panic) {
        _ if replica.up && cx.view().config.external => ("?".to_owned(), theme.dim()),
        _ if replica.up && replica.timer.is_none() => {
            members::state(cx, id).unwrap_or(("-".to_owned(), theme.dim()))
        }
        (_, Some(_)) => ("DOWN, failed".to_owned(), theme.bad()),
        (None, None) => ("DOWN".to_owned(), theme.bad()),
        (Some((_, timer)), None) => {
            let brief = timer.to_string();
            // The clock is exact only during a pause; otherwise it is that of the last step.
            let long = format!("{brief} in {}", text::duration(clock::until_timer(cx, id)));
            let fits = cx.view().conditions.paused && text::width(&long) <= room;
            (if fits { long } else { brief }, theme.text())
        }
    }
}
