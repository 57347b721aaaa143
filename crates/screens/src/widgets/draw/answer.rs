//! The text of an answer, with a selected clause, and the offers of other questions.

use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::text;
use crate::command::action::Action;
use crate::command::action::ScreenAction;
use crate::command::offer::Offer;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::Context;
use epaxos_analysis::explain::answer::Answer;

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
    let question = text::wrap(&answer.question, columns).into_iter();
    let mut lines: Vec<Line> = question.map(|line| Line::styled(line, theme.strong())).collect();
    let (paragraph, row) = paragraph(cx, answer, columns, focused);
    let room = rows.saturating_sub(lines.len()).max(1);
    let hidden = (row + 1).saturating_sub(room);
    lines.extend(paragraph.into_iter().skip(hidden));
    lines
}

/// Returns the ways on from an answer: to the evidence of its selected clause, and to the other questions.
pub(crate) fn offers(
    cx: &Context,
    answer: Option<&Answer>,
    offer: impl Fn(Action, &str) -> Offer,
) -> Vec<Offer> {
    let clause = answer.and_then(|answer| answer.clauses.get(cx.questions.clause));
    let question = cx.questions.question;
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

/// Returns the clauses as a paragraph, and the line in which the selected clause begins.
fn paragraph(
    cx: &Context,
    answer: &Answer,
    columns: usize,
    focused: bool,
) -> (Vec<Line<'static>>, usize) {
    let theme = cx.theme();
    let selected = cx.questions.clause.min(answer.clauses.len().saturating_sub(1));
    let mut lines: Vec<Vec<Span<'static>>> = vec![Vec::new()];
    let (mut used, mut row) = (0, 0);
    for (index, clause) in answer.clauses.iter().enumerate() {
        let style = if focused && index == selected { theme.selection() } else { theme.text() };
        for (number, word) in clause.text.split(' ').enumerate() {
            let word = text::cut(word, columns);
            let width = text::width(&word);
            if used > 0 && used + 1 + width > columns {
                lines.push(Vec::new());
                used = 0;
            }
            if index == selected && number == 0 {
                row = lines.len() - 1;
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
