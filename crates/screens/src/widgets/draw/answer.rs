//! The text of an answer, with a selected clause, and the offers of other questions.

use std::time::Duration;

use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::{glyphs, text};
use crate::command::action::Action;
use crate::command::action::ScreenAction;
use crate::command::offer::Offer;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::Context;
use epaxos_analysis::explain::answer::{Answer, Bar};
use epaxos_observe::text::time::short_duration;

/// Returns the question and its answer in lines of at most `columns`. If they exceed `rows`, the
/// first lines are omitted so that the selected clause is visible.
pub(crate) fn lines(
    cx: &Context,
    answer: Option<&Answer>,
    columns: usize,
    rows: usize,
    focused: bool,
) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let Some(answer) = answer else {
        return vec![Line::styled("Select an instance or an event.", theme.dim())];
    };
    let selected = cx.questions.clause_of(answer);
    let strong = |line| Line::styled(line, theme.strong());
    let facts = answer.facts.iter().flat_map(|fact| text::fold(fact, columns));
    let mut lines: Vec<Line> = facts.map(strong).collect();
    let mut selected_row = 0;
    for (index, clause) in answer.clauses.iter().enumerate() {
        let Some(bar) = clause.bar else { break };
        lines.extend(waterfall_row(cx, bar, &clause.text, columns, focused && index == selected));
        if index == selected {
            selected_row = lines.len() - 1;
        }
    }
    lines.extend((!lines.is_empty()).then(Line::default));
    lines.extend(text::wrap(&answer.question, columns).into_iter().map(strong));
    // The first lines say what the rest is about.
    let fixed = if answer.facts.is_empty() { lines.len() } else { 1 };
    let (paragraph, row) = paragraph(cx, answer, columns, focused);
    let selected_row = row.map_or(selected_row, |row| lines.len() + row);
    lines.extend(paragraph);
    let hidden = (selected_row + 1).saturating_sub(rows.max(fixed + 1));
    lines.drain(fixed..fixed + hidden);
    lines
}

/// Returns a part of a wait: its duration, its place in the whole wait, and its cause.
fn waterfall_row(
    cx: &Context,
    bar: Bar,
    cause: &str,
    columns: usize,
    is_selected: bool,
) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let style = if is_selected { theme.selection() } else { theme.text() };
    let width = (columns / 5).min(BAR_MAX);
    let column = |time: Duration| {
        let scaled = (time.as_micros() * width as u128).checked_div(bar.whole.as_micros());
        scaled.and_then(|it| usize::try_from(it).ok()).unwrap_or(0)
    };
    // Even the shortest part has a cell.
    let first = column(bar.start).min(width.saturating_sub(1));
    let length = column(bar.start + bar.took).saturating_sub(first).max(1);
    let cells = format!("{}{}", " ".repeat(first), glyphs::BARS[7].repeat(length));
    let mut front = vec![
        Span::styled(if is_selected { glyphs::SELECTED } else { " " }, theme.accent()),
        Span::styled(format!("{:>5} ", short_duration(bar.took)), theme.strong()),
        Span::styled(
            text::left(&cells, width + 1),
            if bar.is_fault { theme.bad() } else { theme.dim() },
        ),
    ];
    let indent: usize = front.iter().map(Span::width).sum();
    let wrapped = text::wrap(cause, columns.saturating_sub(indent).max(1)).into_iter();
    let row = |words| {
        let mut spans = std::mem::replace(&mut front, vec![Span::raw(" ".repeat(indent))]);
        spans.push(Span::styled(words, style));
        Line::from(spans)
    };
    wrapped.map(row).collect()
}

/// The most columns of the bars of a wait.
const BAR_MAX: usize = 30;

/// Returns the ways on from an answer: to the evidence of its selected clause, and to the other questions.
pub(crate) fn offers(
    cx: &Context,
    answer: Option<&Answer>,
    offer: impl Fn(Action, &str) -> Offer,
) -> Vec<Offer> {
    let clause = answer.and_then(|answer| answer.clauses.get(cx.questions.clause_of(answer)));
    let question = cx.questions.index();
    let count = cx.suggested_questions().len();
    let ways = [
        (
            clause.is_some_and(|it| it.link.is_some()),
            Action::Screen(ScreenAction::FollowLink),
            "evidence",
        ),
        (question > 0, Action::Pane(PaneKey::Go(Movement::Left)), "previous"),
        (question + 1 < count, Action::Pane(PaneKey::Go(Movement::Right)), "next question"),
    ];
    let open = ways.into_iter().filter(|(is_open, ..)| *is_open);
    open.map(|(_, command, label)| offer(command, label)).collect()
}

/// Returns the clauses as a paragraph, and the line in which the selected clause begins, if it is one of them.
fn paragraph(
    cx: &Context,
    answer: &Answer,
    columns: usize,
    focused: bool,
) -> (Vec<Line<'static>>, Option<usize>) {
    let theme = cx.theme();
    let selected = cx.questions.clause_of(answer);
    let mut lines: Vec<Vec<Span<'static>>> = vec![Vec::new()];
    let (mut used, mut row) = (0, None);
    for (index, clause) in answer.clauses.iter().enumerate().filter(|(_, it)| it.bar.is_none()) {
        let style = if focused && index == selected { theme.selection() } else { theme.text() };
        for (number, word) in clause.text.split(' ').enumerate() {
            let word = text::cut(word, columns);
            let width = text::width(&word);
            if used > 0 && used + 1 + width > columns {
                lines.push(Vec::new());
                used = 0;
            }
            if index == selected && number == 0 {
                row = Some(lines.len() - 1);
            }
            let Some(line) = lines.last_mut() else { continue };
            if used > 0 {
                // A space within a clause has the style of the clause; a space between clauses has
                // none.
                let space = if number == 0 { Style::new() } else { style };
                line.push(Span::styled(" ", space));
                used += 1;
            }
            line.push(Span::styled(word, style));
            used += width;
        }
    }
    (lines.into_iter().map(Line::from).collect(), row)
}
